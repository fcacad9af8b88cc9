"""SETs with `appendfsync always` on three nodes, beside Redis and etcd with the same promise.

The sides take turns, and the table has the medians of the rounds. All files are written below $TMPDIR.
"""

import argparse
import concurrent.futures
import contextlib
import os
import shutil
import statistics
import tempfile
import time
from collections.abc import Callable
from typing import IO

import lock_load
import peers
import persistence
import servers
from etcd import Etcd
from lock_load import Workload, command, field
from manual import add_write_option, write_parts
from servers import Chainring, Peer, Replicated, Server
from tables import OURS, markdown, number, with_legend

from harness import free_base_port  # on the path by servers.py
from shipped import enter_private_network

ALWAYS = ("--appendonly", "yes", "--appendfsync", "always", f"--{persistence.MIN_SIZE}", persistence.NEVER)
VALUE = "x" * 64
MANY_CLIENTS = 50
SYNCS = 300

SET = Workload("resp", "own", lambda client: (b"", command("SET", f"key:{client}", VALUE), b""))
SET_AND_WAIT = Workload("resp", "own", lambda client: (b"", SET.requests(client)[1], command("WAITAOF", 1, 2, 0)))
PUT = Workload("grpc", "own", lambda client: (
    b"", b"/etcdserverpb.KV/Put\n" + field(1, f"key:{client}") + field(2, VALUE), b""))

Sides = dict[str, tuple[Workload, Callable[[], int]]]  # with the port of the server


def sync_microseconds(files: int) -> float:
    """The median time to append 200 bytes to so many files at once and to sync them, on an idle disk."""
    def sync(file: IO[bytes]) -> None:
        file.write(bytes(200))
        os.fdatasync(file.fileno())

    times = []
    with contextlib.ExitStack() as stack:
        first, *others = [stack.enter_context(tempfile.TemporaryFile(buffering=0)) for _ in range(files)]
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(files))
        for _ in range(SYNCS):
            began = time.perf_counter()
            running = [pool.submit(sync, file) for file in others]
            sync(first)
            concurrent.futures.wait(running)
            times.append(time.perf_counter() - began)
    return statistics.median(times) * 1e6


def start_sides(stack: contextlib.ExitStack, peer: Peer, etcd: Etcd | None) -> tuple[Sides, Server]:
    """Also returns the cluster with `always`."""
    def at(server: Server) -> Callable[[], int]:
        return lambda: server.port

    def cluster(*settings: str) -> Server:
        return stack.enter_context(Chainring(3, *servers.HOST_LAYOUT).start(*settings))

    ours = cluster(*ALWAYS)
    sides = {f"{OURS}, always": (SET, at(ours)), f"{OURS}, everysec": (SET, at(cluster(*servers.LOGGING))),
             f"one {peer.name}, always": (SET, at(stack.enter_context(peer.start(*ALWAYS)))),
             f"{peer.name} with two such replicas and WAITAOF":
                 (SET_AND_WAIT, at(stack.enter_context(Replicated(Peer(peer.program), 2).start(*ALWAYS))))}
    if etcd:
        stack.enter_context(etcd.start())
        sides[f"{etcd.name}, three members"] = PUT, etcd.leader_port
    return sides, ours


def cell(values: list[float]) -> str:
    return f"{number(statistics.median(values))} ({number(min(values))} to {number(max(values))})"


def compare(sides: Sides, options: argparse.Namespace) -> str:
    found: dict[tuple[str, int], list[lock_load.Figures]] = {}
    for turn in range(options.rounds):
        for name, (workload, port) in list(sides.items())[::-1 if turn % 2 else 1]:
            for clients in 1, MANY_CLIENTS:
                figures = lock_load.measure(workload, port(), clients, lambda: time.sleep(options.seconds))
                found.setdefault((name, clients), []).append(figures)
    rates = {name: [one["rate"] for one in found[name, MANY_CLIENTS]] for name in sides}
    ours = statistics.median(rates[f"{OURS}, always"])
    rows = [[name, cell([one["p50"] for one in found[name, 1]]), cell(rates[name]),
             number(ours / statistics.median(rates[name]))] for name in sides]
    return markdown(["server", "a lone write, us", f"writes a second, {MANY_CLIENTS} clients",
                     "the first row's rate over this one"], rows)


def during_passes(ours: Server, options: argparse.Namespace) -> str:
    passes = [persistence.measure_rewrite(options.keys, options.rate, ours) for _ in range(options.rounds)]
    return (f"At {options.rate:,} SETs a second, the p99 is {cell([one['quiet'] / 1000 for one in passes])} ms, and "
            f"{cell([one['p99'] / 1000 for one in passes])} ms while all nodes rewrite their logs of {options.keys:,} "
            "keys.")


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench durable", description=__doc__)
    parser.add_argument("--rounds", type=servers.positive, default=3, help="3 by default")
    parser.add_argument("--seconds", type=float, default=1, help="of each measurement")
    parser.add_argument("--keys", type=servers.positive, default=500_000, help="in the logs that are rewritten")
    parser.add_argument("--rate", type=servers.positive, default=5_000, help="SETs a second meanwhile")
    parser.add_argument("--redis", metavar="PATH", help="7.2 or later; by default the current Redis")
    parser.add_argument("--etcd", metavar="PATH", default=shutil.which("etcd"), help="by default the installed one")
    add_write_option(parser)
    options = parser.parse_args()
    try:
        peer = Peer(options.redis or peers.current("redis") or parser.error("name the peer with --redis"))
        etcd = Etcd(options.etcd, free_base_port() + 10) if options.etcd else None
    except ValueError as error:
        parser.error(str(error))
    if options.write and not etcd:
        parser.error("--write needs etcd")
    enter_private_network()
    conditions = f"Rounds: {options.rounds}. {servers.conditions([peer], *([etcd.name] if etcd else []))}"
    sync = (f"One sync takes {number(sync_microseconds(1))} us, "
            f"and three at once take {number(sync_microseconds(3))} us.")
    with contextlib.ExitStack() as stack:
        sides, ours = start_sides(stack, peer, etcd)
        part = with_legend(compare(sides, options), f"{sync} {during_passes(ours, options)} {conditions}")
    print(part)
    if options.write:
        write_parts({"always": part})


if __name__ == "__main__":
    main()
