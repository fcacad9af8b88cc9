"""Three nodes with `appendonly yes`, beside Valkey with two replicas and `appendfsync everysec`. The parts are:

  writes    The rate of SETs, and the CPU time of all processes for each.
  rewrite   The latency of SETs at a fixed rate while all three processes rewrite their logs.

The sides take turns. The output is Markdown, and has the medians of the rounds. All files are written below $TMPDIR.
"""

import argparse
import os
from collections.abc import Iterator

import peers
import servers
import summaries
from generator import CONSTANT_SET, Load, fill, send
from manual import add_write_option, write_parts
from servers import LOGGING, Chainring, Peer, Process, Replicated, Server
from slices import Figures
from tables import Comparison

from harness import Client, wait_for  # on the path by servers.py
from shipped import enter_private_network

COPIES = 3
KEYS = 1_000_000
MIN_SIZE, NEVER = "auto-aof-rewrite-min-size", str(1 << 40)
LOGS = *LOGGING, f"--{MIN_SIZE}", str(512 << 20)  # Rewrites limit the disk space, but fall into few slices.
WRITE_SECONDS = 2
QUIET_SECONDS = 2
LONG_SECONDS = 600
POLL_SECONDS = 0.02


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


PARTS = {part.__name__: part for part in (writes, rewrite)}


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench persistence", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help="all by default")
    parser.add_argument("--rounds", type=servers.positive, default=3, help="3 by default")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the number of keys")
    parser.add_argument("--rate", type=servers.positive, default=20_000, help="SETs a second during a rewrite")
    parser.add_argument("--valkey", metavar="PATH", help="the peer; by default the current Valkey")
    add_write_option(parser)
    options = parser.parse_args()
    if options.write and options.parts:
        parser.error("--write needs all parts")
    if unknown := [part for part in options.parts if part not in PARTS]:
        parser.error(f"there is no part '{unknown[0]}'; the parts are {', '.join(PARTS)}")
    if not options.scale >= 0.01:
        parser.error("--scale must be at least 0.01")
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
        sizes = f"The rewrite has {int(KEYS * options.scale):,} keys and {options.rate:,} SETs a second."
        write_parts(summaries.log(tables, peer.name, f"{sizes} {conditions}"))


if __name__ == "__main__":
    main()
