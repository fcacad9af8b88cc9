"""The servers that the benchmarks compare: Chainring, and the peers of peers.py or those that the user names.

A peer is any program that takes the command line of redis-server. A side is a recipe for a server: each start gives a
new and empty one.
"""

import argparse
import contextlib
import dataclasses
import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator, Sequence

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
from harness import BINARY, Client, RedisServer, free_base_port, wait_for  # noqa: E402
from shipped import ShippedCluster  # noqa: E402
from peers import VERSIONS, current  # noqa: E402
from tables import OURS  # noqa: E402

UNSHARDED = "--sharding", "no"
HOST_LAYOUT = *UNSHARDED, "--router-inside", "yes"  # as under `chainring host`
LOGGING = "--appendonly", "yes", "--appendfsync", "everysec"
SHARDED = " with sharding"  # the end of the name of a side or a column


@dataclasses.dataclass(frozen=True)
class Process:
    """A process that holds data."""

    port: int
    pid: int

    def info(self, field: str) -> int:
        with Client(self.port) as client:
            found = re.search(rf"^{field}:(\d+)".encode(), client.call("INFO"), re.MULTILINE)
        if not found:
            sys.exit(f"bench: INFO has no field {field}")
        return int(found[1])


@dataclasses.dataclass(frozen=True)
class Server:
    """A running server. Clients connect to `port`."""

    port: int
    processes: Sequence[Process]
    others: Sequence[int] = ()  # the pids of the processes without data
    replicas: int = 0  # for which a client has to WAIT before its writes are on all copies

    def cpu_microseconds(self) -> dict[int, float]:
        """The CPU time so far, by pid."""
        pids = [*(process.pid for process in self.processes), *self.others]
        return {pid: machine.cpu_nanoseconds(pid) / 1000 for pid in pids}

    def keys(self) -> int:
        with Client(self.port) as client:
            return client.call("DBSIZE")


class Side:
    name: str

    @functools.cached_property
    def port(self) -> int:
        """All starts of a side share this port, because the harness reserves each port until the program exits."""
        return free_base_port()

    def start(self, *settings: str) -> contextlib.AbstractContextManager[Server]:
        """Starts a server with these command-line settings, and stops it when the context ends."""
        raise NotImplementedError


class Chainring(Side):
    """Each key has three copies, or one on each node. Clients connect to the router, or directly to a lone node."""

    coordinators = 1
    lease_ms = 2000  # The long lease keeps a busy machine from causing a failover.

    def __init__(self, nodes: int, *settings: str, name: str = OURS, program: str = BINARY, scale: int = 1) -> None:
        self.scale = scale  # of the chart's memory limits
        self.name = name
        self.program = program
        self.nodes = nodes
        self.settings = settings

    @contextlib.contextmanager
    def start(self, *settings: str) -> Iterator[Server]:
        cluster = ShippedCluster("--nodes", self.nodes, "--copies", min(self.nodes, 3), "--coordinators",
                                 self.coordinators, "--lease-ms", self.lease_ms, "--save-on-stop", "no", *self.settings,
                                 *settings, port=self.port, scale=self.scale)
        cluster.program = self.program
        with cluster:
            nodes = [Process(port, cluster.pid(name))
                     for name, (role, port) in cluster.endpoints().items() if role == "node"]
            others = sorted(set(cluster.pids()) - {node.pid for node in nodes})
            yield Server(nodes[0].port if self.nodes == 1 else cluster.port, nodes, others)


class PeerServer(RedisServer):
    def __init__(self, program: str, port: int, settings: Sequence[str]) -> None:
        self.PROGRAM = program
        super().__init__(*settings, port=port)


class Peer(Side):
    def __init__(self, program: str) -> None:
        """Raises ValueError unless the program reports its version as redis-server does."""
        self.program = shutil.which(program) or program
        try:
            # Debian's program acts as a server only under this name; see RedisServer.
            printed = subprocess.run(["redis-server", "--version"], executable=self.program, capture_output=True,
                                     text=True, timeout=10, check=False).stdout
        except (OSError, subprocess.TimeoutExpired) as error:
            raise ValueError(f"cannot run {program}: {error}") from error
        found = re.match(r"(\S+) server v=(\S+)", printed)
        if not found:
            raise ValueError(f"{program} does not report its version as redis-server does")
        self.name = f"{found[1]} {found[2]}"

    @contextlib.contextmanager
    def start(self, *settings: str) -> Iterator[Server]:
        with PeerServer(self.program, self.port, settings) as server:
            yield Server(server.port, [Process(server.port, server.process.pid)])


class Replicated(Side):
    """A peer with replicas."""

    def __init__(self, peer: Peer, replicas: int) -> None:
        self.name = peer.name
        self.peer = peer
        self.replicas = replicas

    @contextlib.contextmanager
    def start(self, *settings: str) -> Iterator[Server]:
        with contextlib.ExitStack() as stack:
            master = stack.enter_context(self.peer.start("--repl-diskless-sync-delay", "0", *settings))
            processes = list(master.processes)
            for _ in range(self.replicas):
                replica = stack.enter_context(PeerServer(self.peer.program, free_base_port(),
                                                         ["--replicaof", "127.0.0.1", str(master.port), *settings]))
                processes.append(Process(replica.port, replica.process.pid))
            with Client(master.port) as client:
                wait_for("the replicas", lambda: client.call("WAIT", self.replicas, 100) == self.replicas)
            yield Server(master.port, processes, replicas=self.replicas)


@contextlib.contextmanager
def running(sides: Iterable[Side], *settings: str) -> Iterator[dict[str, Server]]:
    with contextlib.ExitStack() as stack:
        yield {side.name: stack.enter_context(side.start(*settings)) for side in sides}


def add_peer_option(parser: argparse.ArgumentParser, *defaults: str) -> None:
    parser.set_defaults(default_peers=defaults or VERSIONS)
    parser.add_argument("--peer", action="append",
                        help="'redis' or 'valkey' for the current version, 'debian' for Debian's redis-server, the "
                             f"path of a server, or 'none'; repeatable (default: {' and '.join(defaults or VERSIONS)} "
                             "if micromamba is installed, otherwise debian)")


def add_unsharded_option(parser: argparse.ArgumentParser) -> None:
    """`options.sharding` then has the settings for a new cluster."""
    parser.add_argument("--unsharded", dest="sharding", action="store_const", const=UNSHARDED, default=(),
                        help="run Chainring with `sharding no`")


def describe_sharding(options: argparse.Namespace) -> str:
    return "Chainring runs with `sharding no`. " if options.sharding else ""


def chosen_peers(parser: argparse.ArgumentParser, options: argparse.Namespace) -> list[Peer]:
    named = [(current(name) or parser.error(f"--peer {name} needs micromamba")) if name in VERSIONS else name
             for name in options.peer or ()]
    programs = named or [program for program in map(current, options.default_peers) if program] or ["debian"]
    if programs == ["none"]:
        return []
    if "none" in programs:
        parser.error("--peer none cannot be combined with another --peer")
    try:
        return [Peer(RedisServer.PROGRAM if program == "debian" else program) for program in programs]
    except ValueError as error:
        parser.error(str(error))


def positive(text: str) -> int:
    """The type of an option that takes a number above zero."""
    if int(text) <= 0:
        raise ValueError(text)
    return int(text)


def cache_settings(maxmemory_mb: int, policy: str = "allkeys-lru") -> tuple[str, ...]:
    return "--maxmemory", str(maxmemory_mb << 20), "--maxmemory-policy", policy


def describe_build(program: str = BINARY) -> str:
    is_profiled = "profiled" in pathlib.Path(program).parts
    build = "the profile-optimized build of the package" if is_profiled else "built as by `./dev up`"
    return f"Chainring is {build}."


def describe(peers: Sequence[Peer], program: str = BINARY) -> str:
    """The machine, and the name and version of each server."""
    version = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout.split()[1]
    return f"{machine.describe()}; " + ", ".join([f"Chainring {version}", *(peer.name for peer in peers)])


def conditions(peers: Sequence[Peer], *others: str, program: str = BINARY) -> str:
    """The end of a table's legend. Call it before measuring, because it names the machine's load."""
    return f"Measured on {', '.join([describe(peers, program), *others])}. {describe_build(program)}"
