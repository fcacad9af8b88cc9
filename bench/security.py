"""What users and TLS cost, beside what they cost in Valkey. The parts are:

  node      GET and SET at a lone node.
  router    The same through a router, with three copies.
  idle      The memory of an idle connection, plain and by TLS.

The clients take turns. The output is Markdown, and has the medians of the rounds.
"""

import argparse
import contextlib
import dataclasses
import os
import resource
import statistics
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence

import machine
import peers
import servers
from commands import KEYS, benchmark
from generator import CONSTANT_SET, KEY
from servers import Chainring, Peer, Server, Side
from slices import Figures
from tables import markdown, number

from certificates import Authority  # servers.py has put both on the path
from harness import Client
from shipped import enter_private_network

NO_USERS, BEFORE, WITH_USERS, LIMITED, BY_TLS = ("default, no users", "default, the program of --before",
                                                 "default, with users", "a user with three patterns", "default, by TLS")
# The keys of the requests match the last pattern.
LIMITED_USER = ("ACL", "SETUSER", "app", "on", ">app", "+@all", "~session:*", "~cart:*", "~key:*")
STRINGS = {"GET, 64 bytes": ("GET", KEY), "SET, 64 bytes": CONSTANT_SET}
LOADS = [(name, pipeline) for pipeline in (1, 16) for name in STRINGS]
SHORT_RUN = 3200  # requests; each connection sends some
IDLE_CONNECTIONS = 2000


@dataclasses.dataclass(frozen=True)
class Way:
    """How a client reaches a server."""

    server: Server
    options: Sequence[str] = ()  # of redis-benchmark

    def measure(self, words: Sequence[str], count: int, pipeline: int) -> Figures:
        """A short run is subtracted from the long one, so that the handshakes of the connections do not count."""
        def totals(sent: int) -> tuple[float, float]:
            before = sum(self.server.cpu_microseconds().values())
            rate = benchmark(self.server.port, [*self.options, *words], sent, pipeline)
            return sum(self.server.cpu_microseconds().values()) - before, sent / rate
        (short_cpu, short_seconds), (cpu, seconds) = totals(SHORT_RUN), totals(SHORT_RUN + count)
        return {"cpu": (cpu - short_cpu) / count, "rate": count / max(seconds - short_seconds, 0.001)}


def warm_up(*started: Server) -> None:
    """Creates the keys, so that the first round is like the others."""
    for server in started:
        benchmark(server.port, CONSTANT_SET, 3 * KEYS, 100)


class Setup:
    def __init__(self, options: argparse.Namespace, peer: Peer, folder: str) -> None:
        self.rounds, self.scale = options.rounds, options.scale
        self.before = options.before and os.path.abspath(options.before)
        self.peer = peer
        self.authority = Authority(folder)
        self.tls_options = self.authority.issue("server").options()

    @contextlib.contextmanager
    def with_tls(self, side: Side) -> Iterator[tuple[Server, Server]]:
        """Yields the server twice: with its plain port, and with its port for TLS."""
        is_peer = side is self.peer
        with side.start(*self.tls_options, *(("--tls-port", str(side.port - 1)) if is_peer else ())) as server:
            yield server, dataclasses.replace(server, port=side.port - 1) if is_peer else server

    def ways(self, stack: contextlib.ExitStack, without_users: Side, with_users: Side) -> dict[str, Way]:
        first = stack.enter_context(without_users.start())
        plain, encrypted = stack.enter_context(self.with_tls(with_users))
        with Client(plain.port) as client:
            client.call(*LIMITED_USER)
        warm_up(first, plain)
        return {NO_USERS: Way(first), WITH_USERS: Way(plain), LIMITED: Way(plain, ("--user", "app", "-a", "app")),
                BY_TLS: Way(encrypted, ("--tls", "--cacert", self.authority.cert))}


def ratio(samples: Sequence[Figures], base: Sequence[Figures], figure: str) -> str:
    """Compares the measurements of one round with each other, because the machine changes between rounds."""
    return f"{statistics.median(one[figure] / other[figure] for one, other in zip(samples, base)):.2f}"


def table(title: str, samples: Mapping[tuple[str, int, str, str], list[Figures]], ours: str, peer: str) -> str:
    rows = []
    for (request, pipeline, side, client), measured in samples.items():
        if side != ours:
            continue
        row = [request, str(pipeline), client]
        for figure in ("cpu", "rate"):
            theirs = samples.get((request, pipeline, peer, client))
            row += [number(statistics.median(one[figure] for one in measured)),
                    ratio(measured, samples[request, pipeline, ours, NO_USERS], figure),
                    ratio(theirs, samples[request, pipeline, peer, NO_USERS], figure) if theirs else ""]
        rows.append(row)
    header = ["request", "pipeline", "client", "CPU time of all processes, us", "ratio", f"ratio of {peer}",
              "requests a second", "ratio", f"ratio of {peer}"]
    return f"{title}. Each ratio compares with `{NO_USERS}` on the same kind of server.\n\n" + markdown(header, rows)


def requests(title: str, nodes: int, setup: Setup) -> str:
    ours = Chainring(nodes)
    with contextlib.ExitStack() as stack:
        ways = {(ours.name, client): way for client, way in setup.ways(stack, ours, Chainring(nodes)).items()}
        if setup.before:
            ways[ours.name, BEFORE] = Way(stack.enter_context(Chainring(nodes, program=setup.before).start()))
            warm_up(ways[ours.name, BEFORE].server)
        for client, way in setup.ways(stack, Peer(setup.peer.program), setup.peer).items():
            ways[setup.peer.name, client] = way
        samples: dict[tuple[str, int, str, str], list[Figures]] = {
            (*load, *name): [] for load in LOADS for name in ways if name[1] != BY_TLS or load[1] == 1}
        for done in range(setup.rounds):
            print(f"{title}: round {done + 1} of {setup.rounds}", file=sys.stderr, flush=True)
            for key in reversed(samples) if done % 2 else samples:
                request, pipeline, side, client = key
                count = int(setup.scale * (100_000 if pipeline == 1 else 600_000))
                samples[key].append(ways[side, client].measure(STRINGS[request], count, pipeline))
    return table(title, samples, ours.name, setup.peer.name)


def node(setup: Setup) -> str:
    return requests("A lone node", 1, setup)


def router(setup: Setup) -> str:
    return requests("Three copies behind a router, beside the peer without replicas", 3, setup)


def kilobytes_of_each(server: Server, connections: int, authority: Authority | None) -> float:
    """The first connections are not counted, because they also pay for what all of them share."""
    context = authority and authority.context()
    resident = []
    with contextlib.ExitStack() as stack:
        for count in (connections // 4, connections):
            for _ in range(count):
                stack.enter_context(Client(server.port, tls=context)).call("PING")
            resident.append(machine.resident_bytes(server.processes[0].pid))
    return (resident[1] - resident[0]) / connections / 1000


def idle(setup: Setup) -> str:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    connections = int(setup.scale * IDLE_CONNECTIONS)
    rows = []
    for side in (Chainring(1), setup.peer):
        with setup.with_tls(side) as (plain, _):
            row = [side.name, number(kilobytes_of_each(plain, connections, None))]
        with setup.with_tls(side) as (_, encrypted):
            rows.append([*row, number(kilobytes_of_each(encrypted, connections, setup.authority))])
    return (f"Resident memory for each of {connections:,} idle connections, in KB.\n\n" +
            markdown(["server", "plain", "TLS"], rows))


PARTS = {part.__name__: part for part in (node, router, idle)}


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench security", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help="all by default")
    parser.add_argument("--rounds", type=servers.positive, default=5, help="5 by default")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the numbers of requests and connections")
    parser.add_argument("--valkey", metavar="PATH", help="the peer, built with TLS; by default the current Valkey")
    parser.add_argument("--before", metavar="PROGRAM", help="also measure `default` with another chainring program")
    options = parser.parse_args()
    if unknown := [part for part in options.parts if part not in PARTS]:
        parser.error(f"there is no part '{unknown[0]}'; the parts are {', '.join(PARTS)}")
    if not options.scale >= 0.01:
        parser.error("--scale must be at least 0.01")
    if options.before and not os.access(options.before, os.X_OK):
        parser.error("--before takes the path of a program")
    try:
        peer = Peer(options.valkey or peers.current("valkey") or parser.error("name the peer with --valkey"))
    except ValueError as error:
        parser.error(str(error))
    enter_private_network()
    print(f"Measured on {servers.describe([peer])}. Rounds: {options.rounds}.\n", flush=True)
    with tempfile.TemporaryDirectory(prefix="chainring-bench-") as folder:
        setup = Setup(options, peer, folder)
        for part in options.parts or PARTS:
            print(PARTS[part](setup), flush=True)


if __name__ == "__main__":
    main()
