"""Heavy pipelines and overload: what they cost other clients, and how fast a lone bulk load is.

Chainring has three copies, and the peer has one. bench/README.md describes the parts.
"""

import argparse
import contextlib
import functools
import itertools
import os
import resource
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

import servers
from clusters import RedisNode
from distance import apart
from harness import BINARY, Client, wait_for
from manual import add_write_option, write_parts
from network import Host, Network
from pipelines import DATA_BYTES, SmallClient, offer, pipeline, reconnect
from processes import Server, ShippedHostCluster
from results import quantile
from slices import Figures, Rounds, alternate
from tables import OURS, markdown, number, with_legend
from zones import connect, enter_namespaces

USUAL_PARTS = ("loopback", "neighbour", "overload", "distance")
PARTS = (*USUAL_PARTS, "crowd")
SMALL, LARGE = 64, 100_000  # bytes of a value
BULK_REQUESTS = {SMALL: 80_000, LARGE: 600}
LINK_KBIT, LINK_QUEUE_MS = 1_000_000, 5
LINK_REQUESTS = 1000
OVERLOAD_FACTOR, OVERLOAD_CLIENTS, OVERLOAD_SECONDS = 3, 50, 3.5
CROWD_CLIENTS, CROWD_DEPTH, CROWD_PATIENCE_SECONDS, CROWD_SECONDS = 3000, 300, 0.5, 2
CROWD_MEMORY_SCALE = 16  # of the chart's limits, so that the pipelines of the closed connections fit
AS_HOST = ("--sharding", "no", "--router-inside", "yes")
FEW_CLIENTS = 20  # They use the whole capacity, and none of them waits for long.
USUAL_MS, USUAL_CALLS = 10, 20  # Latency is usual again when so many calls in a row are so quick.
PATIENCE_SECONDS = 60

Connect = Callable[[], Client]


def bulk(verb: str, value_bytes: int, count: int, dial: Connect) -> Figures:
    with dial() as client:
        return pipeline(client, verb, value_bytes, count)


def beside_pipeline(verb: str, value_bytes: int, count: int, dial: Connect) -> Figures:
    with dial() as heavy, dial() as client, ThreadPoolExecutor(1) as pool:
        small, load = SmallClient(client), pool.submit(pipeline, heavy, verb, value_bytes, count)
        while small.call() and not load.done():
            pass
    return load.result() | {"p99": quantile(small.waits_ms, 0.99), "errors": load.result()["errors"] + small.errors}


def overload(dial: Connect) -> Figures:
    """The overload ends when its clients disconnect."""
    capacity = bulk("GET", LARGE, LINK_REQUESTS // 3, dial)["rate"]
    with dial() as client:
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(dial()) for _ in range(OVERLOAD_CLIENTS)]
            served = offer(clients, LARGE, OVERLOAD_FACTOR * capacity, OVERLOAD_SECONDS)
        small, quick = SmallClient(client), 0
        ended = usual_from = time.monotonic()
        while quick < USUAL_CALLS and usual_from < ended + PATIENCE_SECONDS:
            quick = quick + 1 if small.call() < USUAL_MS else 0
            if quick <= 1:
                usual_from = time.monotonic()
    return {"served": capacity and served["rate"] / capacity, "recovery": 1000 * (usual_from - ended),
            "errors": served["errors"] + small.errors}


def crowd(dial: Connect) -> Figures:
    """The next load begins when the requests of the closed connections have run."""
    with dial() as client:
        load = functools.partial(reconnect, client.socket.getpeername(), depth=CROWD_DEPTH,
                                 patience=CROWD_PATIENCE_SECONDS)
        capacity = load(FEW_CLIENTS, seconds=CROWD_SECONDS / 2)["rate"]
        served = load(CROWD_CLIENTS, seconds=CROWD_SECONDS)
        wait_for("the end of the crowd", lambda: b"connected_clients:1\r" in client.call("INFO", "clients"), every=0.1)
    return served | {"served": capacity and served["rate"] / capacity}


def patient_client(host: Host, server: Server) -> Client:
    client = connect(host, server)
    client.socket.settimeout(PATIENCE_SECONDS)
    return client


class Bench(contextlib.ExitStack):
    def __init__(self, options: argparse.Namespace, peers: Sequence[servers.Peer]) -> None:
        super().__init__()
        self.seconds, self.peers = options.seconds, peers
        self.programs = {OURS: BINARY} | ({"before": os.path.abspath(options.before)} if options.before else {})
        self.names = [*self.programs, *(peer.name for peer in peers)]
        self.network = Network(2 + 3 * len(self.programs) + len(peers))
        self.unused_hosts = iter(self.network.hosts)
        self.routers_host, self.far_host = itertools.islice(self.unused_hosts, 2)
        self.header = ["figure", *self.names, *(f"ratio to {name}" for name in self.names[1:])]
        self.rows: list[list[str]] = []

    def directory(self) -> str:
        return self.enter_context(tempfile.TemporaryDirectory(prefix="chainring-bench-"))

    def start_chainring(self, name: str) -> Server:
        # The long lease keeps a busy machine from causing a failover.
        cluster = ShippedHostCluster(list(itertools.islice(self.unused_hosts, 3)), self.directory(),
                                     [self.routers_host], settings=("--lease-ms", "1900"))
        for member in cluster.members.values():
            member.command[member.command.index(BINARY)] = self.programs[name]
        router = cluster.members["r1"]
        router.port += self.names.index(name)
        router.set_option("--port", router.port)
        self.callback(cluster.end)
        cluster.start(cluster.members)
        wait_for("the cluster", cluster.is_whole, every=0.1)
        return router

    def start_peer(self, peer: servers.Peer) -> Server:
        server = RedisNode(peer.program, "peer", next(self.unused_hosts), 6379, self.directory())
        server.start()
        self.callback(server.kill, 0)
        server.wait_until_up()
        return server

    @functools.cached_property
    def entrances(self) -> dict[str, Server]:
        started = [*map(self.start_chainring, self.programs), *map(self.start_peer, self.peers)]
        for server in started:
            bulk("SET", LARGE, DATA_BYTES // LARGE, server.client)
        return dict(zip(self.names, started))

    def clients_at(self, host: Host) -> dict[str, Connect]:
        return {name: functools.partial(patient_client, host, server) for name, server in self.entrances.items()}

    def measure(self, sides: Mapping[str, Connect], load: Callable[[Connect], Figures], **titles: str) -> None:
        """Prints a row for each figure that has a title."""
        rounds = alternate({name: functools.partial(load, dial) for name, dial in sides.items()}, self.seconds)
        for figure, title in titles.items():
            ratios = [str(rounds.ratio(figure, OURS, other)) if all(one[other][figure] for one in rounds) else ""
                      for other in self.names[1:]]
            cells = [title, *(cell(rounds, figure, name) for name in self.names), *ratios]
            self.rows.append(cells)
            print(f"| {' | '.join(cells)} |", flush=True)

    def measure_bulk(self, sides: Mapping[str, Connect], where: str) -> None:
        for (size, count), verb in itertools.product(BULK_REQUESTS.items(), ("SET", "GET")):
            self.measure(sides, functools.partial(bulk, verb, size, count),
                         rate=f"{verb}s of {size:,} bytes a second, {where}")
        self.measure(sides, functools.partial(beside_pipeline, "SET", SMALL, 3 * BULK_REQUESTS[SMALL]),
                     p99=f"p99 of a small client beside SETs of {SMALL} bytes, {where}, ms")

    @contextlib.contextmanager
    def on_loopback(self, *settings: str, memory_scale: int = 1) -> Iterator[dict[str, Connect]]:
        ours = [servers.Chainring(3, *settings, name=name, program=program, scale=memory_scale)
                for name, program in self.programs.items()]
        with servers.running([*ours, *self.peers]) as running:
            yield {name: functools.partial(Client, one.port) for name, one in running.items()}

    def run(self, parts: Sequence[str]) -> None:
        print(markdown(self.header, []), end="")
        if "loopback" in parts:
            with self.on_loopback() as sides:
                self.measure_bulk(sides, "loopback")
        if "crowd" in parts:
            with self.on_loopback(*AS_HOST, memory_scale=CROWD_MEMORY_SCALE) as sides:
                self.measure(sides, crowd, served="share of the capacity that a reconnecting crowd gets")
        self.network.throttle(self.routers_host, LINK_KBIT, burst_kb=256, queue_ms=LINK_QUEUE_MS)
        for verb in ("GET", "SET") if "neighbour" in parts else ():
            self.measure(self.clients_at(self.routers_host),
                         functools.partial(beside_pipeline, verb, LARGE, LINK_REQUESTS),
                         p99=f"p99 of a small client beside {verb}s that fill 1 Gbit/s, ms",
                         rate=f"those {verb}s a second")
        if "overload" in parts:
            self.measure(self.clients_at(self.routers_host), overload,
                         served=f"share of the capacity that is served when {OVERLOAD_FACTOR} times as much is offered",
                         recovery="time until latency is usual after that, ms")
        self.network.heal()
        if "distance" in parts:  # This part is the last, because the delay cannot be removed.
            self.enter_context(apart(self.network, 1))
            self.measure_bulk(self.clients_at(self.far_host), "1 ms between hosts")


def cell(rounds: Rounds, figure: str, side: str) -> str:
    errors = sum(one[side]["errors"] for one in rounds)
    return number(rounds.median(figure, side)) + (f" (errors: {errors:,.0f})" if errors else "")


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench pipe", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)} (default: all but crowd)")
    parser.add_argument("--seconds", type=servers.positive, default=6,
                        help="for the rounds of a load, of which there are at least six (default: %(default)s)")
    parser.add_argument("--before", metavar="PROGRAM", help="also compare with this chainring program")
    add_write_option(parser)
    servers.add_peer_option(parser, "redis")
    options = parser.parse_intermixed_args()
    if unknown := [name for name in options.parts if name not in PARTS]:
        parser.error(f"there is no part '{unknown[0]}'; the parts are {', '.join(PARTS)}")
    if options.before and not (os.path.isfile(options.before) and os.access(options.before, os.X_OK)):
        parser.error("--before takes the path of a program")
    peers = servers.chosen_peers(parser, options)
    if options.write and (options.before or options.parts or not peers):
        parser.error("--write needs a peer, and takes neither parts nor --before")
    enter_namespaces()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)  # for the crowd
    conditions = servers.conditions(peers)
    with Bench(options, peers) as bench:
        bench.run(options.parts or USUAL_PARTS)
    legend = f"A ratio is Chainring's figure divided by the other's, with its 95 % interval. {conditions}"
    print(with_legend("", legend), end="")
    if options.write:
        write_parts({"pipelines": with_legend(markdown(bench.header, bench.rows), legend)})


if __name__ == "__main__":
    main()
