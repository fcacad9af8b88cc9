"""What a backup costs, beside BGSAVE of a peer with the same keys.

The data are strings of 1,000 random bytes, and one list with 30 % of the bytes. The load overwrites random strings, and
another client rotates the list. Each side makes three backups: without load for the CPU time, under full load for the
throughput and the memory, and under 30 % of that load for the longest wait. The files are written to $TMPDIR.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import functools
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

import machine
import manual
import servers
from generator import Load, fill, send
from servers import Server
from tables import OURS, markdown, number, with_legend

from harness import BINARY, Client, wait_for  # servers.py has put it on the path
from shipped import enter_private_network

VALUE_BYTES, LIST_SHARE, LIGHT_LOAD = 1000, 0.3, 0.3
PATIENCE_SECONDS = 300
ROWS = ("writes meanwhile, over writes before", "longest wait of a small request at 30 % load, ms",
        "the same without a backup, ms", "largest growth of a process under full load, % of the data",
        "CPU time of all processes without load, s", "duration without load, s", "duration under full load, s")

# Makes a backup. Returns the bytes that it took in a process outside the server, such as a forked child.
Backup = Callable[[Server], int]


def bgsave(server: Server) -> int:
    with Client(server.port, PATIENCE_SECONDS) as client:
        client.call("BGSAVE")
        wait_for("the end of BGSAVE", lambda: b"rdb_bgsave_in_progress:0" in client.call("INFO", "persistence"),
                 PATIENCE_SECONDS, every=0.1)
        info = dict(line.partition(":")[::2] for line in client.call("INFO", "persistence").decode().splitlines())
    if info["rdb_last_bgsave_status"] != "ok":
        sys.exit("bench: BGSAVE has failed")
    return int(info.get("rdb_last_cow_size", 0))


def export(directory: str, server: Server) -> int:
    peak = 0
    with subprocess.Popen([BINARY, "export", f"{directory}/backup.rdb", "--port", str(server.port)],
                          stdout=subprocess.DEVNULL) as command:
        while command.poll() is None:
            with contextlib.suppress(StopIteration):  # it has just exited
                peak = machine.peak_resident_bytes(command.pid)
            time.sleep(0.02)
    if command.returncode != 0:
        sys.exit("bench: the export has failed")
    return peak


def cpu_seconds(server: Server) -> float:
    """Of the server's processes, and of their children and ours that have exited."""
    own = server.cpu_microseconds()
    stats = (pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split() for pid in [*own, os.getpid()])
    return sum(own.values()) / 1e6 + sum(int(stat[13]) + int(stat[14]) for stat in stats) * machine.TICK_SECONDS


@contextlib.contextmanager
def small_requests(server: Server) -> Iterator[list[float]]:
    """Rotates the list and writes counters in turn. The result fills with the milliseconds that each request took."""
    waits: list[float] = []
    ended = threading.Event()

    def repeat() -> None:
        with Client(server.port, PATIENCE_SECONDS) as client:
            while not ended.wait(0.002):
                for request in ("RPOPLPUSH", "list", "list"), ("INCR", f"counter:{len(waits) % 100}"):
                    begun = time.perf_counter()
                    client.call(*request)
                    waits.append(1000 * (time.perf_counter() - begun))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(repeat)
        try:
            yield waits
        finally:
            ended.set()
        running.result()


def longest_wait(server: Server, load: Load, during: Callable[[], object]) -> float:
    with small_requests(server) as waits:
        send(server, load, during=during)
    return max(waits)


def measure(server: Server, back_up: Backup, megabytes: int, seconds: float) -> list[float]:
    """Returns the figures of ROWS."""
    values = megabytes * 1_000_000 // VALUE_BYTES
    load = Load(connections=8, keys=int(values * (1 - LIST_SHARE)), value_bytes=VALUE_BYTES)
    fill(server, load)
    fill(server, dataclasses.replace(load, keys=values - load.keys, first=("RPUSH", "list", "__value__")))

    cpu, begun = cpu_seconds(server), time.perf_counter()
    resident = {pid: machine.resident_bytes(pid) for pid in server.cpu_microseconds()}
    for pid in resident:
        pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")  # resets the peak
    growths = [back_up(server)]
    cpu, duration = cpu_seconds(server) - cpu, time.perf_counter() - begun

    with small_requests(server):
        before = send(server, load, seconds)
        meanwhile = send(server, load, during=lambda: growths.append(back_up(server)))
    growths += [machine.peak_resident_bytes(pid) - size for pid, size in resident.items()]

    light = dataclasses.replace(load, rate=int(LIGHT_LOAD * before["rate"]))
    usual_wait = longest_wait(server, light, lambda: time.sleep(seconds))
    return [meanwhile["rate"] / before["rate"], longest_wait(server, light, lambda: back_up(server)), usual_wait,
            100 * max(growths) / (values * VALUE_BYTES), cpu, duration, meanwhile["seconds"]]


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench backup", description=__doc__)
    parser.add_argument("--megabytes", type=servers.positive, default=2000, help="of all values; default: 2000")
    parser.add_argument("--seconds", type=servers.positive, default=5, help="of load without a backup; default: 5")
    parser.add_argument("--bgsave", action="store_true", help="send BGSAVE to Chainring, instead of running export")
    servers.add_peer_option(parser, "redis")
    servers.add_unsharded_option(parser)
    manual.add_write_option(parser)
    options = parser.parse_args()
    peers = servers.chosen_peers(parser, options)
    enter_private_network()
    legend = (f"{options.megabytes:,} MB of values, of which one list has {LIST_SHARE * options.megabytes:,.0f} MB. "
              f"Chainring has three copies and runs `{'BGSAVE' if options.bgsave else 'chainring export'}`. A peer has "
              f"one copy, and its growth is what its fork has copied. {servers.describe_sharding(options)}"
              f"{servers.conditions(peers)}")
    columns = {}
    with tempfile.TemporaryDirectory(prefix="chainring-bench-") as directory:
        with servers.Chainring(3, *options.sharding, scale=8).start() as server:
            to_file: Backup = functools.partial(export, directory)
            columns[OURS] = measure(server, bgsave if options.bgsave else to_file, options.megabytes, options.seconds)
    for peer in peers:
        with peer.start() as server:
            columns[peer.name] = measure(server, bgsave, options.megabytes, options.seconds)
    rows = [[title, *map(number, figures)] for title, *figures in zip(ROWS, *columns.values())]
    table = with_legend(markdown(["measurement", *columns], rows), legend)
    print(table)
    if options.write:
        manual.write_parts({"backup": table})


if __name__ == "__main__":
    main()
