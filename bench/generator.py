"""Describes a load, and sends it to a server with load/batches.cc."""

import contextlib
import dataclasses
import hashlib
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Sequence

from servers import Server
from slices import Figures

from harness import Client  # servers.py has put it on the path

ENDLESS = 2 ** 62
KEY = "key:__rand_int__"
CONSTANT_SET = ("SET", KEY, "x" * 64)
# Slices of 0.1 s give about the same ratios, but intervals that are twice as wide after the same time.
WARM_SECONDS, SLICE_SECONDS = 0.005, 0.025
# All connections begin a slice together, which favours batching. So a slow load gets a longer slice.
SLICE_ROUND_TRIPS, SLICE_SECONDS_MAX = 8, 0.1
FILL_BATCH_MAX, FILL_BATCH_BYTES_MAX = 5000, 1_000_000


@dataclasses.dataclass(frozen=True)
class Load:
    """Each connection sends a batch of requests, and waits for all its replies before it sends the next one.

    A request is one command, or several with the word `;` between them. At the end of a word, `__rand_int__` becomes a
    new number below `keys`, and `__same_int__` repeats the last one. The word `__value__` becomes random bytes, which
    are the same within one request. If the server has replicas, a batch with a write ends with a WAIT, which does not
    count as a request. An error in any reply ends the benchmark.
    """

    write_percent: int = 100
    batch: int = 16
    connections: int = 50
    keys: int = 500_000
    in_order: bool = False  # whether the keys are used one after the other, instead of at random
    rate: int = 0  # With a limit of so many requests a second, latency counts from when a batch was due.
    value_bytes: int = 64
    read: Sequence[str] = ("GET", KEY)
    write: Sequence[str] = ("SET", KEY, "__value__")
    first: Sequence[str] | None = None  # what `fill` sends for each key instead of `write`; it may be empty
    scripts: Sequence[str] = ()  # which `prepare` loads, for EVALSHA
    may_miss: bool = False  # Otherwise a null or an empty array counts as an error.


def digest(script: str) -> str:
    """The name of a script for EVALSHA."""
    return hashlib.sha1(script.encode()).hexdigest()


class Generator(contextlib.AbstractContextManager["Generator"]):
    """Its connections stay open between the runs."""

    def __init__(self, server: Server, load: Load) -> None:
        self.server = server
        numbers = (server.port, load.connections, load.batch, load.keys, int(load.in_order), load.write_percent,
                   server.replicas, load.rate, load.value_bytes, int(load.may_miss))
        command = [os.environ["BATCHES_BINARY"], *map(str, numbers), *load.read, "--", *load.write]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.read_line()

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()

    def read_line(self) -> str:
        assert self.process.stdout
        return self.process.stdout.readline() or sys.exit("bench: the load generator has failed")

    def run(self, seconds: float = ENDLESS, requests: int = ENDLESS,
            during: Callable[[], object] | None = None) -> Figures:
        """Runs until a limit is reached or `during` returns. Latencies and CPU times are in microseconds."""
        before = self.server.cpu_microseconds()
        print(seconds, requests, file=self.process.stdin, flush=True)
        if during:
            during()
            self.process.send_signal(signal.SIGINT)
        sent, took, p50, p99, p999 = map(float, self.read_line().split())
        cpu = {pid: (now - before[pid]) / sent for pid, now in self.server.cpu_microseconds().items()}
        return {"rate": sent / took, "requests": sent, "seconds": took, "p50": p50, "p99": p99, "p99.9": p999,
                "cpu": sum(cpu.values()),
                "busiest node": max((cpu[process.pid] for process in self.server.processes), default=0)}

    def slice(self) -> Figures:
        warm = self.run(WARM_SECONDS)  # The other sides have displaced this one from the processor's caches.
        return self.run(min(max(SLICE_SECONDS, SLICE_ROUND_TRIPS * warm["p50"] / 1e6), SLICE_SECONDS_MAX))


def send(server: Server, load: Load, seconds: float = ENDLESS, requests: int = ENDLESS,
         during: Callable[[], object] | None = None) -> Figures:
    with Generator(server, load) as generator:
        return generator.run(seconds, requests, during)


def fill(server: Server, load: Load) -> None:
    """Writes each key of the load."""
    if request := load.write if load.first is None else load.first:
        # The batches are large, because each of them waits for the replicas.
        batch = min(load.keys, FILL_BATCH_MAX, max(1, FILL_BATCH_BYTES_MAX // load.value_bytes))
        send(server, dataclasses.replace(load, write_percent=100, write=request, batch=batch, connections=1,
                                         in_order=True, rate=0), requests=load.keys)


def prepare(server: Server, load: Load) -> None:
    """Empties the server, so that no key of an earlier load expires. It then gets this load's scripts and keys."""
    with Client(server.port) as client:
        client.call("FLUSHALL", "SYNC")
        for script in load.scripts:
            client.call("SCRIPT", "LOAD", script)
    fill(server, load)
