"""Three nodes with `appendonly yes`, beside Valkey with two replicas and `appendfsync everysec`. The parts are:

  writes    The rate of SETs, and the CPU time of all processes for each.
  rewrite   The latency of SETs at a fixed rate while all three processes rewrite their logs.
  start     The time from starting all processes after a SIGKILL until a SET succeeds.

The sides take turns. The output is Markdown, and has the medians of the rounds. All files are written below $TMPDIR.
"""

import argparse
import contextlib
import functools
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from typing import Any

import peers
import servers
import summaries
from generator import CONSTANT_SET, Load, fill, send
from manual import add_write_option, write_parts
from servers import Chainring, Peer, PeerServer, Process, Replicated, Server
from slices import Figures
from tables import OURS, Comparison

from harness import BINARY, Client, RedisError, alive, free_base_port, wait_for  # on the path by servers.py
from shipped import ShippedCluster, enter_private_network

COPIES = 3
KEYS, START_KEYS = 1_000_000, 10_000_000
LOGGING = ("--appendonly", "yes", "--appendfsync", "everysec")
MIN_SIZE, NEVER = "auto-aof-rewrite-min-size", str(1 << 40)
WRITE_SECONDS = 2
QUIET_SECONDS = 2
LONG_SECONDS = 600
POLL_SECONDS = 0.02
DISTINCT = 2 ** 62  # so many possible keys that no random one repeats


def ask(port: int, *words: object) -> object:
    with Client(port, LONG_SECONDS) as client:
        return client.call(*words)


def is_rewriting(process: Process) -> bool:
    return process.info("aof_rewrite_in_progress") != 0


def take_turns(peer: Peer, keys: int, rounds: int) -> Iterator[tuple[str, Server]]:
    """Yields each side once in each round. The sides have all keys, and do not rewrite their logs by themselves."""
    sides = Chainring(COPIES), Replicated(peer, COPIES - 1)
    with servers.running(sides, *LOGGING, f"--{MIN_SIZE}", NEVER) as started:
        for server in started.values():
            fill(server, Load(keys=keys, write=CONSTANT_SET))
        for number in range(rounds):
            yield from reversed(started.items()) if number % 2 else started.items()


def writes(peer: Peer, options: argparse.Namespace) -> list[Comparison]:
    """Short slices would miss the syncs, which come once a second."""
    rate = Comparison("writes", "Writes a second", ("connections", "batch"), False)
    cpu = Comparison("writes cpu", "CPU time of all processes for each write, in us", rate.keys, True)
    keys = int(KEYS * options.scale)
    for side, server in take_turns(peer, keys, options.rounds):
        for connections, batch in ((1, 1), (8, 16), (8, 100)):
            load = Load(batch=batch, connections=connections, keys=keys, write=CONSTANT_SET)
            figures = send(server, load, WRITE_SECONDS)
            rate.add((str(connections), str(batch)), side, figures["rate"])
            cpu.add((str(connections), str(batch)), side, figures["cpu"])
    return [rate, cpu]


def rewrite_logs(server: Server) -> None:
    """Returns when all processes have written a new copy of their data."""
    before = [process.info("aof_rewrites") for process in server.processes]
    if server.replicas:
        for process in server.processes:
            ask(process.port, "BGREWRITEAOF")
    else:
        ask(server.port, "CONFIG", "SET", MIN_SIZE, 1)
    for process, count in zip(server.processes, before):
        wait_for("a rewrite", lambda: process.info("aof_rewrites") > count and not is_rewriting(process),
                 LONG_SECONDS, POLL_SECONDS)
    ask(server.port, "CONFIG", "SET", MIN_SIZE, NEVER)


def measure_rewrite(keys: int, rate: int, server: Server) -> Figures:
    # A node begins a pass only when its log has doubled. One write for each key is about enough for that.
    def has_doubled() -> bool:
        fill(server, load)
        return all(process.info("aof_current_size") > 2 * process.info("aof_base_size")
                   for process in server.processes)

    load = Load(batch=10, connections=2, keys=keys, rate=rate, write=CONSTANT_SET)
    wait_for("the logs to double", has_doubled, LONG_SECONDS)
    os.sync()  # so that neither side pays for the bytes that were written before
    quiet = send(server, load, QUIET_SECONDS)["p99"]
    return send(server, load, during=lambda: rewrite_logs(server)) | {"quiet": quiet}


def rewrite(peer: Peer, options: argparse.Namespace) -> list[Comparison]:
    keys = int(KEYS * options.scale)
    table = Comparison("rewrite", f"Rewriting the logs of {keys:,} keys, at {options.rate:,} SETs a second",
                       ("figure",), True)
    names = {"p99": "p99 during the rewrite, us", "p99.9": "p99.9 during the rewrite, us",
             "quiet": "p99 without a rewrite, us", "seconds": "duration of the rewrite, s"}
    for side, server in take_turns(peer, keys, options.rounds):
        figures = measure_rewrite(keys, options.rate, server)
        for figure, name in names.items():
            table.add((name,), side, figures[figure])
    return [table]


def kill_with_children(processes: "Sequence[subprocess.Popen[Any]]") -> None:
    pids = [process.pid for process in processes if process.poll() is None]
    # The children go first, because the death of `chainring up` would make them save.
    pids[:0] = [int(child) for pid in pids
                for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_bytes().split()]
    for how in (signal.SIGSTOP, signal.SIGKILL):  # so that none notices the death of another
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, how)
    wait_for("all processes to exit", lambda: not any(map(alive, pids)), LONG_SECONDS)
    for process in processes:
        process.wait()


def wait_for_a_write(port: int, server: "subprocess.Popen[Any]") -> None:
    def succeeds() -> bool:
        if server.poll() is not None:
            sys.exit(f"bench: {server.args!r} has exited with status {server.returncode}")
        try:
            return ask(port, "SET", "probe", 1) == "OK"
        except (OSError, RedisError):
            return False
    wait_for("a write", succeeds, LONG_SECONDS, POLL_SECONDS)


@contextlib.contextmanager
def our_processes(port: int, directory: pathlib.Path) -> Iterator[int]:
    """Starts the processes, yields the port for clients as soon as a write succeeds, and then kills them."""
    # A start waits for the leases of the dead nodes, so these have their default length here.
    cluster = ShippedCluster("--coordinators", 1, *LOGGING, port=port, directory=str(directory), scale=4)
    cluster.launch()
    try:
        wait_for_a_write(cluster.port, cluster.process)
        yield cluster.port
        cluster.drops.check()
    finally:
        kill_with_children([cluster.process])


@contextlib.contextmanager
def peer_processes(peer: Peer, ports: Sequence[int], directory: pathlib.Path) -> Iterator[int]:
    """The same for a primary at the first port, and its replicas at the others."""
    with contextlib.ExitStack() as stack:
        processes = []
        for port in ports:
            (directory / str(port)).mkdir(parents=True, exist_ok=True)
            follows = ["--replicaof", "127.0.0.1", str(ports[0])]
            role = ["--repl-diskless-sync-delay", "0"] if port == ports[0] else follows
            server = PeerServer(peer.program, port, [*LOGGING, "--dir", str(directory / str(port)), *role])
            processes.append(stack.push(server).process)
        try:
            wait_for_a_write(ports[0], processes[0])
            yield ports[0]
        finally:
            kill_with_children(processes)


def write_distinct_keys(port: int, replicas: int, keys: int) -> None:
    load = Load(batch=5000, connections=2, keys=DISTINCT, write=CONSTANT_SET)
    send(Server(port, [], replicas=replicas), load, requests=keys)
    time.sleep(5)  # the longest loss that Chainring allows itself


def copy_file(source: str, target: str) -> None:
    """A start changes none of the large files, except that Valkey appends the SET that ends the measurement."""
    if source.endswith((".aof", ".rdb")):
        os.link(source, target)
    elif os.path.isfile(source):
        shutil.copy2(source, target)


def start(peer: Peer, options: argparse.Namespace) -> list[Comparison]:
    keys = int(START_KEYS * options.scale)
    table = Comparison("start", f"Seconds from the start after a crash until a SET succeeds, with {keys:,} keys",
                       ("processes",), True)
    ports = [peer.port, *(free_base_port() for _ in range(COPIES - 1))]
    alone = f"{peer.name}, primary alone"
    sides = {OURS: functools.partial(our_processes, free_base_port()),
             peer.name: functools.partial(peer_processes, peer, ports),
             alone: functools.partial(peer_processes, peer, ports[:1])}
    with tempfile.TemporaryDirectory(prefix="chainring-bench-") as folder:
        live = pathlib.Path(folder, "live")
        for name, replicas in ((OURS, 0), (peer.name, COPIES - 1)):
            print(f"start: filling {name}", file=sys.stderr, flush=True)
            with sides[name](live) as port:
                write_distinct_keys(port, replicas, keys)
            live.rename(live.with_name(name))
        for number in range(options.rounds):
            print(f"start: round {number + 1} of {options.rounds}", file=sys.stderr, flush=True)
            seconds = {}
            for name in reversed(sides) if number % 2 else sides:
                filled = OURS if name == OURS else peer.name
                shutil.copytree(live.with_name(filled), live, copy_function=copy_file)
                os.sync()
                begun = time.perf_counter()
                with sides[name](live) as port:
                    seconds[name] = time.perf_counter() - begun
                    if (found := Server(port, []).keys()) <= keys:  # the probe is a key too
                        sys.exit(f"bench: {name} has {found} of {keys} keys after its start")
                shutil.rmtree(live)
            for row, theirs in (("three on each side", peer.name), ("the peer's primary alone", alone)):
                table.add((row,), OURS, seconds[OURS])
                table.add((row,), peer.name, seconds[theirs])
    return [table]


def time_restarts(program: str, appendonly: str, keys: int) -> Iterator[tuple[str, float]]:
    def launch() -> float:
        begun = time.perf_counter()
        cluster.launch()
        wait_for_a_write(cluster.port, cluster.process)
        seconds = time.perf_counter() - begun
        if (found := Server(cluster.port, []).keys()) <= keys:
            sys.exit(f"bench: {program} has {found} of {keys} keys after its start")
        return seconds
    cluster = ShippedCluster("--coordinators", 1, "--appendonly", appendonly, scale=4)
    cluster.program = program
    with cluster:
        write_distinct_keys(cluster.port, 0, keys)
        begun = time.perf_counter()
        cluster.stop(signal.SIGTERM, LONG_SECONDS)
        yield "graceful stop", time.perf_counter() - begun
        yield "start after it", launch()
        kill_with_children([cluster.process])
        if appendonly == "yes":
            yield "start after a crash", launch()
            kill_with_children([cluster.process])


def restarts(before: str, options: argparse.Namespace) -> list[Comparison]:
    keys = int(START_KEYS * options.scale)
    table = Comparison("restarts", f"Seconds with {keys:,} keys", ("appendonly", "step"), True)
    programs = {OURS: BINARY, "before": before}
    for number in range(options.rounds):
        for appendonly in ("no", "yes"):
            for name in reversed(programs) if number % 2 else programs:
                for step, seconds in time_restarts(programs[name], appendonly, keys):
                    table.add((appendonly, step), name, seconds)
    return [table]


PARTS = {part.__name__: part for part in (writes, rewrite, start)}


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench persistence", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help="all by default")
    parser.add_argument("--rounds", type=servers.positive, default=3, help="3 by default")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the numbers of keys")
    parser.add_argument("--rate", type=servers.positive, default=20_000, help="SETs a second during a rewrite")
    parser.add_argument("--valkey", metavar="PATH", help="the peer; by default the current Valkey")
    parser.add_argument("--before", metavar="PROGRAM",
                        help="in the part `start`, compare with another chainring program")
    add_write_option(parser)
    options = parser.parse_args()
    if options.write and options.parts:
        parser.error("--write needs all parts")
    if unknown := [part for part in options.parts if part not in PARTS]:
        parser.error(f"there is no part '{unknown[0]}'; the parts are {', '.join(PARTS)}")
    if not options.scale >= 0.01:
        parser.error("--scale must be at least 0.01")
    if options.before:
        if options.parts != ["start"] or not os.access(options.before, os.X_OK):
            parser.error("--before takes the path of a program, and needs the part start alone")
        enter_private_network()
        print(f"Measured on {servers.describe([])}. Rounds: {options.rounds}.\n", flush=True)
        for table in restarts(os.path.abspath(options.before), options):
            print(table.table(), flush=True)
        return
    try:
        peer = Peer(options.valkey or peers.current("valkey") or parser.error("name the peer with --valkey"))
    except ValueError as error:
        parser.error(str(error))
    enter_private_network()
    conditions, tables = f"Rounds: {options.rounds}. {servers.conditions([peer])}", []
    print(f"{conditions}\n", flush=True)
    for part in options.parts or PARTS:
        for table in PARTS[part](peer, options):
            tables.append(table)
            print(table.table(), flush=True)
    if options.write:
        sizes = (f"The rewrite has {int(KEYS * options.scale):,} keys and {options.rate:,} SETs a second. "
                 f"The start has {int(START_KEYS * options.scale):,} keys.")
        write_parts(summaries.log(tables, peer.name, f"{sizes} {conditions}"))


if __name__ == "__main__":
    main()
