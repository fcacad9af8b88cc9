"""Runs the libraries on clusters that have grown from three hosts, beside a cache that is most of their memory.

By default, each library runs on three hosts and on the larger clusters in turn. With --live, all libraries run together
while three hosts become six and three again. That fails on any error, if anything but the cache is spread, or if the
job of a queue takes more network delays than before.
"""

import argparse
import contextlib
import functools
import itertools
import os
import random
import signal
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import servers
from applications import FIRST_WARM_SECONDS, NODES_MAX, QUEUES, Bench, Side
from applications_move import address, chainring
from backlog import call_all
from crew import APPLICATIONS, WAIT_SECONDS_MAX, Crew
from harness import Client, RedisError, wait_for
from journal import Failure
from manual import add_write_option, write_parts
from processes import Cluster, Server
from tables import markdown, narrowed, number, with_legend
from zones import connect, enter_namespaces

SIZES, LIVE_SIZE = (4, 12), 6
CACHE_KIND, CACHE_KEYS, VALUE_BYTES = "cache:#", 5000, 4000
CACHE_DATABASE = 1  # It survives when the libraries' database is flushed.
CLIENT_HOSTS = 30  # So many addresses are enough to make Sentinel name each of its routers.
PROBE_KEYS, PROBE_PAUSE_SECONDS = 10, 0.02
DELAYS_RATIO_MAX = 1.1
IDLE_SECONDS = 2


class Cache(contextlib.ExitStack):
    """A client that fills a cache, and knows all its values."""

    def __init__(self, router: Server) -> None:
        super().__init__()
        self.client: Client = self.enter_context(router.client(WAIT_SECONDS_MAX))
        self.client.call("SELECT", CACHE_DATABASE)
        self.values = {f"cache:{index}": os.urandom(VALUE_BYTES) for index in range(CACHE_KEYS)}
        self.keys = list(self.values)
        call_all(self.client, [("SET", *entry) for entry in self.values.items()])

    def check(self, keys: list[str]) -> None:
        if self.client.call("MGET", *keys) != [self.values[key] for key in keys]:
            raise Failure("the cache does not have the values that were written")

    def use(self) -> None:
        entries = {key: os.urandom(VALUE_BYTES) for key in random.sample(self.keys, PROBE_KEYS)}
        self.client.call("MSET", *(word for entry in entries.items() for word in entry))
        self.values |= entries
        self.check([*entries, *random.sample(self.keys, PROBE_KEYS)])


class Hosts:
    """A cluster that begins on three hosts, and has further ones to grow to."""

    def __init__(self, bench: Bench, nodes_max: int) -> None:
        self.bench, self.name = bench, f"{nodes_max} hosts"
        self.cluster: Cluster = bench.make_cluster(nodes_max, is_sharded=False)
        self.spares = [node.name for node in self.cluster.role("node")[3:nodes_max]]
        for coordinator in self.cluster.role("coordinator"):
            coordinator.set_option("--initial-nodes", 3)
        self.cluster.start(one.name for one in self.cluster.role("coordinator") + self.cluster.role("node")[:3])
        wait_for("the cluster", self.cluster.is_whole, every=0.1)
        self.cache = bench.enter_context(Cache(self.cluster.role("router")[0]))
        self.address = address(Side(self.name, self.cluster.role("router"), ()))

    def grow(self) -> None:
        """The cluster chooses by itself what to spread."""
        for name in self.spares:
            self.cluster.members[name].set_option("--join", "yes")
        self.cluster.start(self.spares)
        chainring("wait", "--nodes", str(3 + len(self.spares)), *self.address)

    def shrink(self) -> None:
        for name in self.spares:
            chainring("reshard", "remove", name, *self.address)
        chainring("wait", "--nodes", "3", *self.address)
        for name in self.spares:
            self.cluster.members[name].process.stop()

    def home(self) -> dict[str, Any]:
        home = self.cluster.status()["home"]
        has_grown = any(self.cluster.members[name].lives for name in self.spares)
        if home["spread_kinds"] != [CACHE_KIND] * has_grown:
            raise Failure(f"{self.name}: the spread kinds are {home['spread_kinds']}")
        return home

    def side(self) -> Side:
        """Its entrances are the routers that Sentinel names. Those of the home come first, in their chain's order."""
        routers = self.cluster.role("router")
        named = set()
        for host in self.bench.network.hosts:
            with connect(host, routers[0]) as client:
                named.add(client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[0].decode())
        order = [self.cluster.members[name].inner for name in self.home()["nodes"]]
        entrances = [router for router in dict.fromkeys(order + routers) if router.host.address in named]
        return Side(self.name, entrances, [member for member in self.cluster.members.values() if member.lives])


def delays(bench: Bench, rate: float, round_trip_ms: float) -> str:
    return number(1000 * bench.options.workers / rate / (round_trip_ms / 2))


def idle_shares(bench: Bench) -> dict[str, float]:
    """The share of one core that each side takes without any load."""
    before = [bench.clocks(side) for side in bench.sides]
    time.sleep(IDLE_SECONDS)
    return {side.name: (cpu - earlier[1]) / (now - earlier[0])
            for side, earlier in zip(bench.sides, before) for now, cpu, *_ in [bench.clocks(side)]}


def compare(bench: Bench) -> tuple[str, str]:
    """Prints all columns, and returns the table for the manual and its legend."""
    options, rows = bench.options, []
    clusters = [Hosts(bench, nodes) for nodes in (3, *options.nodes)]
    for hosts in clusters[1:]:
        hosts.grow()
    bench.sides = [hosts.side() for hosts in clusters]
    three, *grown = (side.name for side in bench.sides)
    round_trip_ms = bench.round_trip_ms()
    header = ["application", f"delays on {three}",
              *(f"{title}, {name}" for title in ("delays", "CPU") for name in grown), f"CPU above idle, {grown[-1]}"]
    print(markdown(header, []), end="", flush=True)
    for name in options.applications or APPLICATIONS:
        rounds = bench.measure(APPLICATIONS[name], options.workers)
        idle = idle_shares(bench)
        for figures, side in itertools.product(rounds, idle):
            figures[side]["above idle"] = figures[side]["cpu"] - 1e6 * idle[side] / figures[side]["rate"]
        rows.append([APPLICATIONS[name].describe(), delays(bench, rounds.median("rate", three), round_trip_ms),
                     *(str(rounds.ratio("rate", three, side)) for side in grown),
                     *(str(rounds.ratio("cpu", side, three)) for side in grown),
                     str(rounds.ratio("above idle", grown[-1], three))])
        print(f"| {' | '.join(rows[-1])} |", flush=True)
    for hosts in clusters:
        hosts.home()
    titles = [header[0], *(title for title in header if title.endswith(f", {grown[-1]}"))]
    return narrowed(header, rows, titles), (
        f"A ratio compares with {three}, and has its 95 % interval. Each library has {options.workers} "
        "workers at the routers that Sentinel names. *Delays* are the time that a worker takes for a job, divided by "
        f"half the time of a PING. Hosts are {options.delay_ms:g} ms apart, and a PING took {round_trip_ms:.2f} ms. "
        "The last column leaves out the CPU time of an idle cluster, which is this share of one core: "
        + ", ".join(f"{100 * share:.1f} % on {side}" for side, share in idle.items()) + ".")


def live(bench: Bench) -> None:
    options, hosts = bench.options, Hosts(bench, LIVE_SIZE)
    bench.sides = [hosts.side()]
    round_trip_ms = bench.round_trip_ms()
    crews = {name: bench.enter_context(Crew(name, APPLICATIONS[name], options.workers, bench.sides[0].entrances))
             for name in options.applications or APPLICATIONS}
    for crew in crews.values():
        crew.start(bench.workers_host)
    for crew in crews.values():
        crew.signal(signal.SIGCONT)

    def rates_during(title: str, activity: Callable[[], None]) -> dict[str, float]:
        began, slowest, jobs = time.monotonic(), 0.0, {name: crew.journal.jobs for name, crew in crews.items()}
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(activity)
            while not running.done():
                time.sleep(PROBE_PAUSE_SECONDS)
                sent = time.monotonic()
                hosts.cache.use()
                slowest = max(slowest, time.monotonic() - sent)
                for crew in crews.values():
                    crew.check()
            running.result()
        seconds, home = time.monotonic() - began, hosts.home()
        print(f"{title}: {seconds:.1f} s; the cache's MSET and MGET took up to {1000 * slowest:.0f} ms; "
              f"{home['bytes'] / 1e6:.1f} MB at home at {', '.join(home['nodes'])}; "
              f"{home['spread_bytes'] / 1e6:.1f} MB spread", flush=True)
        return {name: (crew.journal.jobs - jobs[name]) / seconds for name, crew in crews.items()}

    steady = functools.partial(time.sleep, options.seconds)
    rates_during("warming up", functools.partial(time.sleep, FIRST_WARM_SECONDS))
    phases: dict[str, Callable[[], None]] = {
        "three hosts": steady, "growing": hosts.grow, "six hosts": steady, "shrinking": hosts.shrink,
        "three again": steady}
    rates = {title: rates_during(title, activity) for title, activity in phases.items()}
    for crew in crews.values():
        crew.finish()
    hosts.cache.check(hosts.cache.keys)
    print(markdown(["delays a job", *phases], [
        [crew.application.describe(), *(delays(bench, rate[name], round_trip_ms) if rate[name] else "no job"
                                        for rate in rates.values())] for name, crew in crews.items()]))
    before, *later = (rates[title] for title, activity in phases.items() if activity is steady)
    if slower := [name for name in crews if name.removesuffix("-prefix") in QUEUES
                  and any(before[name] > DELAYS_RATIO_MAX * rate[name] for rate in later)]:
        raise Failure(f"a job takes more than {DELAYS_RATIO_MAX} times its earlier delays: {', '.join(slower)}")
    print(f"Nobody got an error, no job was lost or ran twice, and only {CACHE_KIND} was spread.")


def command_line() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="./dev bench applications --grown", description=__doc__)
    parser.add_argument("applications", nargs="*", metavar="APPLICATION",
                        help=f"{', '.join(APPLICATIONS)} (default: all)")
    parser.add_argument("--live", action="store_true", help="grow and shrink one cluster while all libraries run")
    parser.add_argument("--nodes", type=int, choices=range(4, NODES_MAX + 1), action="append", metavar="N",
                        help="the hosts of a larger cluster; repeatable (default: 4 and 12)")
    parser.add_argument("--workers", type=servers.positive,
                        help="of each application (default: 3, which is one for each router, or 1 with --live)")
    parser.add_argument("--seconds", type=servers.positive, default=20,
                        help="for the rounds of a row, or for each size with --live (default: %(default)s)")
    parser.add_argument("--delay-ms", type=servers.positive, default=5,
                        help="between two hosts, in each direction (default: %(default)s)")
    add_write_option(parser)
    parser.set_defaults(router_workers=1, local_router=False, no_rules=False)
    return parser


def main() -> None:
    parser = command_line()
    options = parser.parse_intermixed_args()
    if unknown := [name for name in options.applications if name not in APPLICATIONS]:
        parser.error(f"there is no application '{unknown[0]}'; the applications are {', '.join(APPLICATIONS)}")
    if options.live and (options.write or options.nodes):
        parser.error("--live takes neither --write nor --nodes")
    if options.write and options.applications:
        parser.error("--write needs all applications")
    options.nodes = [LIVE_SIZE] if options.live else sorted(set(options.nodes or SIZES))
    options.workers = options.workers or (1 if options.live else 3)
    enter_namespaces()
    conditions = servers.conditions([])
    try:
        with Bench(options, {}, [], hosts=max(CLIENT_HOSTS, 4 + sum(options.nodes))) as bench:
            if options.live:
                return live(bench)
            table, legend = compare(bench)
    except (Failure, RedisError) as failure:
        sys.exit(f"bench: {failure}")
    print(with_legend("", f"{legend} {conditions}"), end="")
    if options.write:
        write_parts({"grown": with_legend(table, f"{legend} {conditions}")})


if __name__ == "__main__":
    main()
