"""Describes a load, and sends it to a server with load/batches.cc."""

import contextlib
import dataclasses
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Sequence

from servers import Server
from slices import Figures

ENDLESS = 2 ** 62
KEY = "key:__rand_int__"
CONSTANT_SET = ("SET", KEY, "x" * 64)
# Slices of 0.1 s give about the same ratios, but intervals that are twice as wide after the same time.
WARM_SECONDS, SLICE_SECONDS = 0.005, 0.025


@dataclasses.dataclass(frozen=True)
class Load:
    """Each connection sends a batch of requests, and waits for all its replies before it sends the next one.

    In a request, `__rand_int__` at the end of a word becomes a number below `keys`, and the word `__value__` becomes
    random bytes. If the server has replicas, a batch with a write ends with a WAIT, which does not count as a request.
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


class Generator(contextlib.AbstractContextManager["Generator"]):
    """Its connections stay open between the runs."""

    def __init__(self, server: Server, load: Load) -> None:
        self.server = server
        numbers = (server.port, load.connections, load.batch, load.keys, int(load.in_order), load.write_percent,
                   server.replicas, load.rate, load.value_bytes)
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
        return {"rate": sent / took, "seconds": took, "p50": p50, "p99": p99, "p99.9": p999, "cpu": sum(cpu.values()),
                "busiest node": max((cpu[process.pid] for process in self.server.processes), default=0)}

    def slice(self) -> Figures:
        self.run(WARM_SECONDS)  # The other sides have displaced this one from the processor's caches.
        return self.run(SLICE_SECONDS)


def send(server: Server, load: Load, seconds: float = ENDLESS, requests: int = ENDLESS,
         during: Callable[[], object] | None = None) -> Figures:
    with Generator(server, load) as generator:
        return generator.run(seconds, requests, during)


def fill(server: Server, load: Load) -> None:
    """Writes each key of the load. The batches are large, because each of them waits for the replicas."""
    send(server, dataclasses.replace(load, write_percent=100, batch=min(load.keys, 5000), connections=1, in_order=True,
                                     rate=0), requests=load.keys)
