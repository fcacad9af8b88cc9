"""./dev bench failover --sick: what a sick host costs, in Chainring and in Valkey with two replicas.

  pause     A node pauses for 2 s under load. How soon are all copies back, and how much is sent to it?
  repair    A node restarts empty. How fast does it get its data, without jitter and with 1 to 7 ms of it?
  latency   A host becomes slow or lossy. What is the p99 of writes before, and 15 s later?
  election  Syncs take 500 ms, and the leading coordinator dies. How soon are keys served again?

The sides alternate, and each measurement has a fresh cluster. bench/README.md says what the figures mean.
"""

import argparse
import contextlib
import functools
import math
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from clusters import MASTER_PORT, SLOTS, WHOLE_SECONDS, Chainring, RedisNode
from failover import CLIENTS, HOSTS, ROUTER_ATTEMPT_MS, VALUE_BYTES, choose_peer, environment, interrupt
from harness import RedisError, wait_for
from incidents import ALL
from loader import Loader
from network import Host, Network, Wire, run
from processes import Server, slow_syncs
from results import quantile
from servers import Peer
from tables import OURS, Samples, markdown, number

BALLAST_VALUE_BYTES = 1000
LOAD_KEYS = 50_000
PAUSE_SECONDS = 2
WARM_SECONDS = 1
WINDOW_SECONDS = 4
SICK_SECONDS = 15
PROBE_SECONDS = 0.005
POLL_SECONDS = 0.05
SYNC_MS = 500
JITTER = Wire(delay_ms=1, jitter_ms=6, in_order=True)
SINK_PORT = 7800
SINK = f"""import socket
listener = socket.create_server(("", {SINK_PORT}))
print(flush=True)
connection, buffer = listener.accept()[0], bytearray(1 << 20)
while connection.recv_into(buffer): pass
"""

Figures = Iterator[tuple[str, float]]


class Ours(Chainring):
    name = OURS
    confirmation: list[tuple[Any, ...]] = []

    def entrance(self) -> Server:
        return self.cluster.role("router")[0]

    def way(self) -> dict[str, Any]:
        return self.ways()["router"]

    def has_all_copies(self) -> bool:
        status = self.cluster.status()
        return bool(status) and status["slots"]["short"] == 0 and status["slots"]["served"] == SLOTS


class Replicas:
    """The peer's primary and two replicas, each on its own host."""

    confirmation: list[tuple[Any, ...]] = [("WAIT", 2, 0)]

    def __init__(self, hosts: list[Host], directory: str, peer: Peer, *further: str) -> None:
        self.name = peer.name
        # The ballast is far more compressible than real data. Like a node, a replica loads its copy without a disk.
        settings = ["--rdbcompression", "no", "--repl-diskless-load", "swapdb", *further]
        follow = ["--replicaof", hosts[0].address, str(MASTER_PORT)]
        self.servers = [RedisNode(peer.program, host.name, host, MASTER_PORT, directory, *settings, *more)
                        for host, more in zip(hosts, ([], follow, follow))]

    def start(self) -> None:
        for server in self.servers:
            server.start()
            server.wait_until_up()
        self.wait_until_whole()

    def end(self) -> None:
        for server in self.servers:
            if server.process:
                server.kill(0)

    def entrance(self) -> Server:
        return self.servers[0]

    def way(self) -> dict[str, Any]:
        return {"servers": [self.servers[0].address], "cluster": False}

    def some_node(self, index: int) -> Server:
        return self.servers[1 + index % 2]

    def has_all_copies(self) -> bool:
        with self.entrance().client(WHOLE_SECONDS) as client:
            return client.pipeline([("SET", "probe", 1), ("WAIT", 2, 100)])[1] == 2

    def wait_until_whole(self) -> None:
        wait_for("both replicas", self.has_all_copies, WHOLE_SECONDS)


def tcp_rate(sender: Host, receiver: Host, megabytes: int) -> float:
    """The MB/s at which one plain connection carries so much."""
    with subprocess.Popen(receiver.inside(sys.executable, "-c", SINK), stdout=subprocess.PIPE) as sink:
        try:
            assert sink.stdout and sink.stdout.readline(), "the receiver does not listen"
            began = time.monotonic()
            run(*sender.inside("bash", "-c",
                               f"dd if=/dev/zero bs=1MB count={megabytes} >/dev/tcp/{receiver.address}/{SINK_PORT}"))
            sink.wait()
            return megabytes / (time.monotonic() - began)
        finally:
            sink.kill()


class Trial:
    """One measurement of a side that has started."""

    def __init__(self, options: argparse.Namespace, network: Network, directory: str, side: Ours | Replicas) -> None:
        self.options, self.network, self.directory, self.side = options, network, directory, side

    def loader(self, index: int, keys: int, value_bytes: int) -> Loader:
        return Loader(str(index), self.network.hosts[CLIENTS], self.directory, index, keys=keys, read_percent=0,
                      attempt_ms=ROUTER_ATTEMPT_MS, value_bytes=value_bytes, **self.side.way())

    def fill(self, default_megabytes: int) -> int:
        """Writes the ballast, and returns its size in MB."""
        megabytes = self.options.mb or default_megabytes
        with self.loader(0, megabytes * 1_000_000 // BALLAST_VALUE_BYTES, BALLAST_VALUE_BYTES) as loader:
            loader.fill()
        self.side.wait_until_whole()
        return megabytes

    @contextlib.contextmanager
    def load(self) -> Iterator[Loader]:
        with self.loader(1, LOAD_KEYS, VALUE_BYTES) as loader:
            loader.run(rate=self.options.rate)
            time.sleep(WARM_SECONDS)
            yield loader
            self.network.heal()
            if lost := loader.check()["lost"]:
                raise RuntimeError(f"{lost} acknowledged writes are lost")

    def seconds_until(self, condition: Callable[[], bool]) -> float:
        """Returns infinity when the patience has run out."""
        began = time.monotonic()
        try:
            wait_for("the end of the measurement", condition, self.options.patience, every=POLL_SECONDS)
        except AssertionError:
            return math.inf
        return time.monotonic() - began

    def pause(self) -> Figures:
        megabytes, node = self.fill(1000), self.side.some_node(0)
        with self.load():
            node.signal(signal.SIGSTOP)
            before = node.host.received_bytes()
            time.sleep(PAUSE_SECONDS)
            node.signal(signal.SIGCONT)
            seconds = self.seconds_until(self.side.has_all_copies)
            sent = (node.host.received_bytes() - before) / 1e6
        yield f"pause with {megabytes:,} MB: all copies are back, s", seconds
        yield f"pause with {megabytes:,} MB: sent to the host, % of the data", 100 * sent / megabytes

    def repair_rate(self, node: Server, megabytes: int) -> float:
        node.kill(0)
        wait_for("the loss of a copy", lambda: not self.side.has_all_copies())
        time.sleep(WARM_SECONDS)  # The failover is not part of the repair.
        before = node.host.received_bytes()
        node.start()
        seconds = self.seconds_until(self.side.has_all_copies)
        if math.isinf(seconds):
            return min(megabytes, (node.host.received_bytes() - before) / 1e6) / self.options.patience
        return megabytes / seconds

    def repair(self) -> Figures:
        megabytes, node, hosts = self.fill(200), self.side.some_node(0), self.network.hosts[:3]
        calm = self.repair_rate(node, megabytes)
        self.side.wait_until_whole()
        for host in hosts:
            self.network.around(host, JITTER, others=hosts)
        plain = tcp_rate(next(host for host in hosts if host is not node.host), node.host, megabytes)
        rate = self.repair_rate(node, megabytes)
        for name, value in {"without jitter, MB/s": calm, "with jitter, MB/s": rate,
                            "plain TCP with jitter, MB/s": plain, "with jitter over without": rate / calm,
                            "with jitter over plain TCP": rate / plain}.items():
            yield f"repair of {megabytes:,} MB: {name}", value

    def p99_ms(self, loader: Loader) -> dict[str, float]:
        loader.watch()
        times: list[float] = []
        until = time.monotonic() + WINDOW_SECONDS
        with self.side.entrance().client(WHOLE_SECONDS) as client:
            while (began := time.monotonic()) < until:
                write = [("SET", f"probe:{len(times)}", "x" * VALUE_BYTES), *self.side.confirmation]
                wait_for("a write", lambda: client.pipeline(write)[0] == "OK", WHOLE_SECONDS)
                times.append(time.monotonic() - began)
                time.sleep(PROBE_SECONDS)
        return {"the load": loader.report(ALL)["groups"]["all"]["write_times"]["p99"] / 1000,
                "replicated writes": quantile(times, 0.99) * 1000}

    def latency(self, name: str, wire: Wire) -> Figures:
        self.fill(10)
        with self.load() as loader:
            before = self.p99_ms(loader)
            self.network.around(self.side.some_node(0).host, wire, outward=not wire.delay_ms)
            time.sleep(SICK_SECONDS)
            after = self.p99_ms(loader)
        for writes in before:
            yield f"{name}: p99 of {writes} before, ms", before[writes]
            yield f"{name}: p99 of {writes} after {SICK_SECONDS} s, ms", after[writes]
            yield f"{name}: p99 of {writes}, after over before", after[writes] / before[writes]

    def election(self) -> Figures:
        assert isinstance(self.side, Ours)
        self.fill(10)
        cluster = self.side.cluster

        def serves() -> bool:
            """The old leases outlast their leader for a moment, so only service under new ones counts."""
            status = cluster.status()
            return (bool(status) and all(member["renewed"] for member in status["members"]) and cluster.serves()
                    and cluster.ask("SET", "probe", 1) == "OK")
        leader = self.side.leader()
        with slow_syncs([one for one in cluster.role("coordinator") if one is not leader], SYNC_MS):
            leader.kill(0)
            yield f"syncs of {SYNC_MS} ms: service after the leader's death, s", self.seconds_until(serves)


PARTS: dict[str, list[Callable[[Trial], Figures]]] = {
    "pause": [Trial.pause],
    "repair": [Trial.repair],
    "latency": [functools.partial(Trial.latency, name="a host is 50 ms late", wire=Wire(delay_ms=50)),
                functools.partial(Trial.latency, name="a host loses 10 %", wire=Wire(loss=0.1))],
    "election": [Trial.election]}


def run_round(options: argparse.Namespace, network: Network, top: str, rows: dict[str, Samples]) -> Iterator[str]:
    """Adds the figures to `rows`, and yields the reason for each measurement that failed."""
    trials = [(part, measure, system) for part in options.parts for measure in PARTS[part]
              for system in options.systems if system == "chainring" or part != "election"]
    for part, measure, system in trials:
        directory = tempfile.mkdtemp(prefix=f"{part}-{system}-", dir=top)
        side: Ours | Replicas = (Ours(network, directory) if system == "chainring"
                                 else Replicas(network.hosts, directory, options.peer))
        print(f"  {side.name}: {part}", file=sys.stderr, flush=True)
        try:
            side.start()
            for name, value in measure(Trial(options, network, directory, side)):
                rows.setdefault(name, {}).setdefault(side.name, []).append(value)
        except (AssertionError, OSError, RedisError, RuntimeError) as error:  # The others are still worth measuring.
            yield f"{side.name}, {part}: {error}"
        finally:
            network.heal()
            side.end()


def table(rows: dict[str, Samples], sides: list[str], patience: float) -> str:
    def text(value: float) -> str:
        return f"over {patience:g}" if math.isinf(value) else number(value)

    def cell(values: list[float]) -> str:
        interval = f" ({text(min(values))} to {text(max(values))})" if len(values) > 1 else ""
        return text(statistics.median(values)) + interval if values else ""
    return markdown(["figure", *sides],
                    [[name, *(cell(row.get(side, [])) for side in sides)] for name, row in rows.items()])


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench failover --sick", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", default=list(PARTS), help="what to measure (default: all)")
    parser.add_argument("--rounds", type=int, default=3, help="how often to measure (default: 3)")
    parser.add_argument("--mb", type=int, help="the size of the data (default: 1000 in pause, 200 in repair, else 10)")
    parser.add_argument("--rate", type=int, default=5000, help="writes a second in pause and latency (default: 5000)")
    parser.add_argument("--patience", type=float, default=30, metavar="SECONDS",
                        help="the longest wait for copies or for service (default: 30)")
    parser.add_argument("--systems", default="chainring,redis", help="chainring, redis or both (default), by commas")
    parser.add_argument("--peer", metavar="PATH", help="the other server, or 'debian' (default: the current Valkey)")
    parser.add_argument("--logs", metavar="DIR", help="a directory in which all logs are kept")
    options = parser.parse_args()
    options.systems = options.systems.split(",")
    if not set(options.parts) <= set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    if not set(options.systems) <= {"chainring", "redis"}:
        parser.error("--systems are chainring and redis")
    options.peer = choose_peer(parser, options.peer)
    return options


def main() -> int:
    options = parse_options()
    signal.signal(signal.SIGTERM, interrupt)  # The first process of a namespace would not notice it otherwise.
    network = Network(HOSTS)
    rows: dict[str, Samples] = {}
    troubles: list[str] = []
    with tempfile.TemporaryDirectory(prefix="chainring-bench-") as temporary:
        directory = options.logs or temporary
        os.makedirs(directory, exist_ok=True)
        print(environment(directory, options.peer), flush=True)
        try:
            for _ in range(options.rounds):
                troubles += run_round(options, network, directory, rows)
                options.systems.reverse()
        finally:
            print(f"\nThe load is {options.rate:,} writes a second. Cells show the median (lowest to highest round).\n")
            print(table(rows, [OURS, options.peer.name], options.patience))
            for trouble in troubles:
                print(f"Ended early: {trouble}")
    return 1 if troubles else 0


if __name__ == "__main__":
    sys.exit(main())
