"""The servers that the benchmarks compare: Chainring, and the peers of peers.py or those that the user names.

A peer is any program that takes the command line of redis-server. A side is a recipe for a server: each start gives a
new and empty one.
"""

import argparse
import contextlib
import dataclasses
import functools
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
from harness import BINARY, Client, Cluster, RedisServer, free_base_port, wait_for  # noqa: E402
from peers import all_current  # noqa: E402
from tables import CONSTANT, OURS  # noqa: E402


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
    others: Mapping[str, Sequence[int]] = dataclasses.field(default_factory=dict)  # pids without data, by role
    replicas: int = 0  # for which a client has to WAIT before its writes are on all copies

    def cpu_microseconds(self) -> dict[str, float]:
        """The CPU time so far, by role. The processes that hold data have the role "node"."""
        pids: dict[str, Sequence[int]] = {"node": [process.pid for process in self.processes], **self.others}
        return {role: sum(map(machine.cpu_nanoseconds, of_role)) / 1000 for role, of_role in pids.items()}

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
    """Every node holds a copy of every key. Clients connect to the router, or directly to a lone node."""

    def __init__(self, nodes: int, *settings: str, name: str = OURS, program: str = BINARY) -> None:
        self.name = name
        self.program = program
        self.nodes = nodes
        self.settings = settings

    @contextlib.contextmanager
    def start(self, *settings: str) -> Iterator[Server]:
        # The long lease keeps a busy machine from causing a failover.
        cluster = Cluster("--nodes", self.nodes, "--copies", self.nodes, "--coordinators", 1, "--lease-ms", 2000,
                          "--save-on-stop", "no", *self.settings, *settings, port=self.port)
        cluster.program = self.program
        with cluster:
            nodes = [Process(port, cluster.pid(name))
                     for name, (role, port) in cluster.endpoints().items() if role == "node"]
            others = {role: [cluster.pid(name)] for name, (role, _) in cluster.endpoints().items() if role != "node"}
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


class Constant(Side):
    """The server of load/constant.cc, which answers OK to everything."""

    name = CONSTANT

    @contextlib.contextmanager
    def start(self, *settings: str) -> Iterator[Server]:
        with subprocess.Popen([os.environ["CONSTANT_BINARY"], str(self.port)]) as process:
            try:
                wait_for("the server with a constant answer", self.answers)
                yield Server(self.port, [Process(self.port, process.pid)])
            finally:
                process.terminate()

    def answers(self) -> bool:
        try:
            with Client(self.port) as client:
                return client.call("PING") == "OK"
        except OSError:
            return False


def add_peer_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--peer", action="append", metavar="PATH",
                        help="a redis-server or valkey-server to compare with; repeatable; 'debian' is Debian's "
                             "redis-server; 'none' runs Chainring alone (default: the current Redis and Valkey if "
                             "micromamba is installed, otherwise Debian's)")


def chosen_peers(parser: argparse.ArgumentParser, options: argparse.Namespace) -> list[Peer]:
    programs = options.peer or all_current() or ["debian"]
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


def describe(peers: Sequence[Peer]) -> str:
    """The machine, and the name and version of each server."""
    version = subprocess.run([BINARY, "--version"], capture_output=True, text=True, check=True).stdout.split()[1]
    return f"{machine.describe()}; " + ", ".join([f"Chainring {version}", *(peer.name for peer in peers)])
