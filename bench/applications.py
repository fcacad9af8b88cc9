"""Real libraries with their defaults, on hosts that are apart: jobs a second, and the servers' CPU time for a job.

Three nodes run as under `chainring host`, without sharding and with routers inside. A second cluster has sharding.
Chainring has three copies, and the peer has two replicas. The workers have a host of their own, which is equally far
from all servers. bench/README.md says what a job is. With --move as the first argument, it measures how a new placement
rule moves the keys of a busy queue. With --grown, it compares three hosts with more.
"""

import argparse
import contextlib
import dataclasses
import functools
import itertools
import os
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence

import machine
import servers
from crew import APPLICATIONS, WAIT_SECONDS_MAX, Application, Crew
from distance import apart
from failover_sick import Replicas
from harness import BINARY, wait_for
from journal import Failure
from manual import add_write_option, write_parts
from network import Network
from processes import Cluster, Server, ShippedHostCluster
from shipped import chart_megabytes
from slices import Figures, Rounds, alternate
from tables import OURS, markdown, narrowed, number, with_legend
from zones import connect, enter_namespaces

BEFORE, SHARDED = "before", OURS + servers.SHARDED
WORKERS = 1, 16
NODES_MAX = 12
FIRST_WARM_SECONDS = 0.5
WARM_SECONDS = 0.1
SLICE_SECONDS = 0.4
PINGS = 200
HEADER = ["application", "workers", "peer", "jobs a second", "peer's jobs a second", "throughput ratio",
          "CPU time a job, us", "peer's CPU time, us", "CPU ratio", "machine busy", "busy with peer",
          "delays a job", "peer's delays"]
SHARDED_HEADER = [title + servers.SHARDED for title in ("throughput ratio", "CPU ratio", "delays")]
PAGE_HEADER = ["application", "workers", "jobs a second", "peer's jobs a second", "throughput ratio", SHARDED_HEADER[0]]
QUEUES = "celery", "rq", "bullmq", "laravel-queue"


@dataclasses.dataclass(frozen=True)
class Side:
    name: str
    entrances: Sequence[Server]  # the workers are spread over these
    servers: Sequence[Server]


def has_routers_inside(options: argparse.Namespace) -> bool:
    return not options.local_router and options.router_workers == 1


class Bench(contextlib.ExitStack):
    """The hosts and the servers of all sides. Each side has its own hosts, so that their ports cannot collide."""

    def __init__(self, options: argparse.Namespace, programs: dict[str, str], peers: Sequence[servers.Peer],
                 hosts: int = 0) -> None:
        """By default, there are as many `hosts` as the programs and the peers need."""
        super().__init__()
        self.options = options
        self.programs = programs
        self.peers = peers
        self.network = Network(hosts or 1 + len(self.programs) * options.nodes + 3 * len(peers))
        self.unused_hosts = iter(self.network.hosts)
        self.workers_host = next(self.unused_hosts)
        self.sides: list[Side] = []
        self.delayer_pid = self.enter_context(apart(self.network, options.delay_ms))

    def directory(self) -> str:
        return self.enter_context(tempfile.TemporaryDirectory(prefix="chainring-bench-"))

    def start(self, memory_scale: int = 1) -> None:
        for name, program in self.programs.items():
            # The earlier program has separate routers, because it may know no other layout.
            cluster = self.make_cluster(self.options.nodes, name != OURS, name in (OURS, SHARDED), program,
                                        memory_scale)
            cluster.keep_logs()
            cluster.start(cluster.members)
            wait_for("the cluster", cluster.is_whole, every=0.1)
            self.sides.append(Side(name, cluster.role("router"), list(cluster.members.values())))
        for peer in self.peers:
            replicas = Replicas(list(itertools.islice(self.unused_hosts, 3)), self.directory(), peer,
                                *servers.LOGGING)
            self.callback(replicas.end)
            replicas.start()
            self.sides.append(Side(peer.name, [replicas.entrance()], replicas.servers))

    def make_cluster(self, nodes: int, is_sharded: bool, may_pair: bool = True, program: str = BINARY,
                     memory_scale: int = 1) -> Cluster:
        """Starts no process. With `may_pair`, the routers are inside the nodes if the options allow that."""
        options = self.options
        hosts = list(itertools.islice(self.unused_hosts, nodes))
        # The long lease keeps a busy machine from causing a failover.
        cluster = ShippedHostCluster(hosts, self.directory(),
                                     [self.workers_host] if options.local_router else hosts[:3],
                                     group=("--placement-rules", "") if options.no_rules else (),
                                     initial_nodes=nodes, settings=("--lease-ms", "2000"), scale=memory_scale)
        if not is_sharded:
            cluster.begin_unsharded()
        if may_pair and has_routers_inside(options):
            cluster.put_routers_inside()
            for member in (*cluster.role("node"), *cluster.role("router")):  # Each role takes half of its limit.
                member.limit_memory(2 * memory_scale * chart_megabytes(member.role))
        for member in {*cluster.members.values(), *cluster.role("router")}:
            member.command[member.command.index(BINARY)] = program
            member.set_option("--local-sockets", "yes")
        for router in cluster.role("router"):
            router.port += len(self.sides)  # With --local-router, the routers of two sides share a host.
            router.set_option("--port", router.port)
            router.set_option("--workers", options.router_workers)
        self.callback(cluster.end)
        return cluster

    def round_trip_ms(self) -> float:
        """The median time of a PING from the workers' host to another host."""
        times = []
        with connect(self.workers_host, next(one for one in self.sides[0].servers if one.name == "n1")) as client:
            for _ in range(PINGS):
                began = time.monotonic()
                client.call("PING")
                times.append(time.monotonic() - began)
        return 1000 * statistics.median(times)

    def clocks(self, side: Side) -> list[float]:
        """In seconds: the time, the CPU time of the servers and of the delay, and the idle time of all cores."""
        groups = [pid for server in side.servers for pid in server.pids()], [self.delayer_pid]
        return [time.monotonic(), *(sum(map(machine.cpu_nanoseconds, pids)) / 1e9 for pids in groups),
                machine.idle_seconds()]

    def run_slice(self, side: Side, crew: Crew, seconds: float = SLICE_SECONDS) -> Figures:
        crew.check()
        crew.signal(signal.SIGCONT)
        crew.work(WARM_SECONDS)
        before = self.clocks(side)
        jobs = crew.work(seconds)
        elapsed, cpu, delay, idle = (now - earlier for now, earlier in zip(self.clocks(side), before))
        crew.signal(signal.SIGSTOP)
        for server in side.servers:
            if not server.is_running():
                raise Failure(f"{crew.name}: {server.name} has exited: {server.last_words()}")
        capacity = elapsed * (os.cpu_count() or 1)
        return {"rate": jobs / elapsed, "cpu": 1e6 * cpu / jobs, "busy": 1 - idle / capacity, "delay": delay / capacity}

    def measure(self, application: Application, workers: int) -> Rounds:
        with contextlib.ExitStack() as stack:
            crews = [stack.enter_context(Crew(f"{application.name} on {side.name}", application, workers,
                                              side.entrances)) for side in self.sides]
            for side, crew in zip(self.sides, crews):
                with side.entrances[0].client(WAIT_SECONDS_MAX) as client:
                    client.call("FLUSHDB")
                crew.start(self.workers_host)
                self.run_slice(side, crew, FIRST_WARM_SECONDS)
            rounds = alternate({side.name: functools.partial(self.run_slice, side, crew)
                                for side, crew in zip(self.sides, crews)}, self.options.seconds)
            for crew in crews:
                crew.finish()
        return rounds


def percent(share: float) -> str:
    return f"{100 * share:.0f} %"


def cells(rounds: Rounds, other: str, round_trip_ms: float) -> Iterator[str]:
    def delays(side: str) -> str:
        return number(1000 / rounds.median("rate", side) / (round_trip_ms / 2))

    for figure in ("rate", "cpu"):
        yield from (number(rounds.median(figure, side)) for side in (OURS, other))
        yield str(rounds.ratio(figure, OURS, other))
    yield from (percent(rounds.median("busy", side)) for side in (OURS, other))
    yield from map(delays, (OURS, other))
    yield from (str(rounds.ratio(figure, SHARDED, other)) for figure in ("rate", "cpu"))
    yield delays(SHARDED)


def report(bench: Bench, conditions: str) -> None:
    """Prints each row as soon as it is measured, so that a failure does not lose the earlier ones."""
    options, round_trip_ms, delay_shares = bench.options, bench.round_trip_ms(), []
    header, rows = HEADER + SHARDED_HEADER, []
    print(markdown(header, []), end="", flush=True)
    for name, workers in itertools.product(options.applications or APPLICATIONS, options.workers or WORKERS):
        rounds = bench.measure(APPLICATIONS[name], workers)
        delay_shares += [rounds.median("delay", side.name) for side in bench.sides]
        for other in (side for side in bench.sides if side.name not in (OURS, SHARDED)):
            row = [APPLICATIONS[name].describe(), str(workers), other.name, *cells(rounds, other.name, round_trip_ms)]
            rows.append(row)
            print(f"| {' | '.join(row)} |", flush=True)
    routers = "a router on the workers' host" if options.local_router else "three routers"
    if options.router_workers > 1:
        routers += f" with `workers {options.router_workers}`"
    if has_routers_inside(options):
        routers = "a router inside each"
    sharding = "It runs with `sharding no`, unless the column says otherwise. "
    legend = (
        f"A ratio is Chainring's figure divided by the peer's, with its 95 % interval. Chainring has {options.nodes} "
        f"nodes, {routers}, and {'no' if options.no_rules else 'the default'} placement rules. {sharding}Hosts are "
        f"{options.delay_ms:g} ms apart, and a PING without load took {round_trip_ms:.2f} ms. Delaying and delivering "
        f"the packets took up to {percent(max(delay_shares))} of the machine. All servers have `appendonly yes`.")
    delays = "*Delays* are the time from one finished job to the next, divided by half the time of that PING."
    print(with_legend("", f"{legend} {delays} {conditions}"), end="")
    if options.write:
        legend = f"The peer is {bench.sides[-1].name} with two replicas. {legend} {conditions}"
        write_parts({"applications": with_legend(narrowed(header, rows, PAGE_HEADER), legend)})


def command_line() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="./dev bench applications", description=__doc__)
    parser.add_argument("applications", nargs="*", metavar="APPLICATION",
                        help=f"{', '.join(APPLICATIONS)} (default: all)")
    parser.add_argument("--workers", type=servers.positive, action="append",
                        help="of the application; repeatable (default: 1 and 16)")
    parser.add_argument("--seconds", type=servers.positive, default=11,
                        help="for the rounds of a row, of which there are at least six (default: %(default)s)")
    parser.add_argument("--delay-ms", type=float, default=0.5,
                        help="between two hosts, in each direction (default: %(default)s)")
    parser.add_argument("--router-workers", type=servers.positive, default=1, metavar="N",
                        help="the processes of each router (default: %(default)s)")
    parser.add_argument("--local-router", action="store_true",
                        help="run one router on the workers' host, instead of three on the hosts of nodes")
    parser.add_argument("--no-rules", action="store_true", help="bootstrap the cluster without placement rules")
    parser.add_argument("--before", metavar="PROGRAM", help="also compare with this chainring program")
    add_write_option(parser)
    servers.add_peer_option(parser, "redis")
    parser.set_defaults(nodes=3)
    return parser


def main() -> None:
    parser = command_line()
    options = parser.parse_intermixed_args()
    if unknown := [name for name in options.applications if name not in APPLICATIONS]:
        parser.error(f"there is no application '{unknown[0]}'; the applications are {', '.join(APPLICATIONS)}")
    if not 0 <= options.delay_ms <= 20:
        parser.error("--delay-ms takes a number from 0 to 20")
    if options.before and not (os.path.isfile(options.before) and os.access(options.before, os.X_OK)):
        parser.error("--before takes the path of a program")
    options.before = options.before and os.path.abspath(options.before)
    peers = servers.chosen_peers(parser, options)
    if not peers and not options.before:
        parser.error("--peer none needs --before")
    if options.write and (options.before or options.applications or options.workers or len(peers) != 1):
        parser.error("--write needs all applications and exactly one peer, and takes neither --before nor --workers")
    if len({peer.name for peer in peers}) < len(peers):
        parser.error("the peers must differ in their name or version")
    enter_namespaces()
    conditions = servers.conditions(peers)
    programs = dict.fromkeys([OURS, SHARDED], BINARY)
    if options.before:
        programs[BEFORE] = options.before
    try:
        with Bench(options, programs, peers) as bench:
            bench.start()
            report(bench, conditions)
    except Failure as failure:
        sys.exit(f"bench: {failure}")


if __name__ == "__main__":
    main()
