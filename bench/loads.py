"""The loads of bench/rivals.py. Each part starts its servers, lets them take turns, and returns its comparisons."""

import contextlib
import dataclasses
import functools
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence

from commands import KEYS, RATE_LIMITER, benchmark
from servers import Chainring, Constant, Peer, Replicated, Server, Side
from tables import Comparison

COPIES = 3
READS_PER_WRITE = 10
CONNECTIONS = 8  # of the mixed load
WRITE_SHAPES = [(connections, batch) for connections in (1, 8) for batch in (1, 16, 100)]
FIXED_RATE = 4000  # requests a second, over all connections
BATCHES_SECONDS_MAX = 2.5  # a slow side gets fewer requests, so that it does not prolong the run

Row = tuple[str, ...]
Figures = dict[str, float]


@dataclasses.dataclass(frozen=True)
class Effort:
    rounds: int
    scale: float  # of the numbers of requests and keys

    def of(self, count: int) -> int:
        return int(count * self.scale)


@contextlib.contextmanager
def running(sides: Sequence[Side], *settings: str) -> Iterator[dict[str, Server]]:
    with contextlib.ExitStack() as stack:
        yield {side.name: stack.enter_context(side.start(*settings)) for side in sides}


def alternate(part: str, servers: Mapping[str, Server], loads: Mapping[Row, Callable[[Server], Figures]],
              effort: Effort) -> Iterator[tuple[Row, str, Figures]]:
    """Runs each load on one side after the other. Another side begins in each round."""
    names = list(servers)
    for number in range(effort.rounds):
        print(f"{part}: round {number + 1} of {effort.rounds}", file=sys.stderr, flush=True)
        first = number % len(names)
        for row, load in loads.items():
            for name in names[first:] + names[:first]:
                yield row, name, load(servers[name])


def send_command(words: Sequence[str], requests: int, pipeline: int, server: Server) -> Figures:
    before = server.cpu_microseconds()
    rate = benchmark(server.port, words, requests, pipeline)
    return {"rate": rate, **cpu_per_request(server, before, requests)}


def send_batches(server: Server, *, connections: int, batch: int, requests: int, keys: int, value_bytes: int = 64,
                 reads_per_write: int = 0, rate: float = 0, seconds_max: float = BATCHES_SECONDS_MAX,
                 meanwhile: Callable[[], None] | None = None) -> Figures:
    """Runs bench/load/batches.cc. With a `rate` in requests a second, latency counts from when a request was due. The
    `seconds_max` count from the end of `meanwhile`."""
    numbers = [server.port, connections, batch, requests, keys, server.replicas, rate / connections / batch,
               value_bytes, reads_per_write]
    before = server.cpu_microseconds()
    with subprocess.Popen([os.environ["BATCHES_BINARY"], *map(str, numbers)], stdout=subprocess.PIPE) as client:
        try:
            if meanwhile:
                meanwhile()
            printed, _ = client.communicate(timeout=seconds_max)
        except subprocess.TimeoutExpired:
            client.send_signal(signal.SIGINT)  # it finishes the batches in flight, and reports
            printed, _ = client.communicate()
        finally:
            client.kill()  # if `meanwhile` has failed
    if client.returncode != 0:
        sys.exit("bench: the client has failed")
    sent, seconds, p50, p99, p999 = map(float, printed.split())
    return {"rate": sent / seconds, "p50": p50, "p99": p99, "p99.9": p999, **cpu_per_request(server, before, sent)}


def cpu_per_request(server: Server, before: Figures, requests: float) -> Figures:
    """The CPU time of each role, and that of all of them as "cpu"."""
    roles = {role: (now - before[role]) / requests for role, now in server.cpu_microseconds().items()}
    return {"cpu": sum(roles.values()), **roles}


def fill(servers: Mapping[str, Server], keys: int, value_bytes: int = 64) -> None:
    """Three random writes for each key create 95 % of the keys."""
    for server in servers.values():
        # The batches are large, because each of them waits for the replicas.
        send_batches(server, connections=1, batch=20_000, requests=3 * keys, keys=keys, value_bytes=value_bytes,
                     seconds_max=120)


def command_loads(requests: Mapping[str, list[str]], unpipelined: Sequence[str], count: int,
                  effort: Effort) -> dict[Row, Callable[[Server], Figures]]:
    """All `requests` at pipeline 16, after those that are also sent without a pipeline. Those take longer."""
    rows = [(name, 1) for name in unpipelined] + [(name, 16) for name in requests]
    return {(name, str(pipeline)): functools.partial(send_command, requests[name],
                                                     effort.of(count if pipeline > 1 else count // 8), pipeline)
            for name, pipeline in rows}


SMALL, LARGE = "x" * 64, "x" * 1024
STRINGS = {
    "SET, 64 bytes": ["SET", "key:__rand_int__", SMALL],
    "GET, 64 bytes": ["GET", "key:__rand_int__"],
    "INCR": ["INCR", "counter:__rand_int__"],
}
OTHERS = {
    "SET, 1 KiB": ["SET", "large:__rand_int__", LARGE],
    "GET, 1 KiB": ["GET", "large:__rand_int__"],
    "SET with a TTL": ["SET", "expiring:__rand_int__", SMALL, "EX", "3600"],
    "HSET, three fields": ["HSET", "hash:__rand_int__", "name", "someone", "visits", "__rand_int__", "state", "active"],
    "HGETALL": ["HGETALL", "hash:__rand_int__"],
    "SADD": ["SADD", "set", "element:__rand_int__"],
    "LPUSH": ["LPUSH", "list", "xxx"],
    "RPOP": ["RPOP", "list"],
    "ZADD": ["ZADD", "zset", "__rand_int__", "element:__rand_int__"],
    "XADD": ["XADD", "stream", "*", "field", "xxx"],
    "EVAL, a rate limiter": ["EVAL", RATE_LIMITER, "1", "limit:__rand_int__", "60000"],
}
UNPIPELINED = ("SET, 64 bytes", "GET, 64 bytes")


def warm_up(servers: Mapping[str, Server]) -> None:
    """Creates the keys that the GETs without a pipeline read, so that the first round is like the others."""
    for server in servers.values():
        benchmark(server.port, STRINGS["SET, 64 bytes"], 3 * KEYS, 100)


def commands(peers: Sequence[Peer], effort: Effort) -> list[Comparison]:
    """A lone node, to which clients connect directly."""
    cpu = Comparison("commands", "CPU time of the server for each request, in us", ("request", "pipeline"), True)
    with running([Chainring(1), *peers, Constant()]) as servers:
        warm_up(servers)
        loads = command_loads(STRINGS | OTHERS, UNPIPELINED, 300_000, effort)
        for row, side, figures in alternate("commands", servers, loads, effort):
            cpu.add(row, side, figures["node"])
    return [cpu]


def router(peers: Sequence[Peer], effort: Effort) -> list[Comparison]:
    """Three copies behind a router, beside single processes without replicas."""
    rate = Comparison("router", "Requests a second", ("request", "pipeline"), False)
    mset = ["MSET", *["key:__rand_int__", SMALL] * 10]
    loads = command_loads(STRINGS, UNPIPELINED, 400_000, effort)
    loads |= command_loads({"MSET, 10 keys": mset}, (), 50_000, effort)
    with running([Chainring(COPIES), *peers]) as servers:
        warm_up(servers)
        for row, side, figures in alternate("router", servers, loads, effort):
            rate.add(row, side, figures["rate"])
    return [rate]


def with_three_copies(peers: Sequence[Peer]) -> list[Side]:
    return [Chainring(COPIES), *(Replicated(peer, COPIES - 1) for peer in peers)]


def writes(peers: Sequence[Peer], effort: Effort) -> list[Comparison]:
    """SETs that are acknowledged when three processes have them."""
    return writes_of(with_three_copies(peers), effort)


def writes_of(sides: Sequence[Side], effort: Effort, *settings: str,
              shapes: Sequence[tuple[int, int]] = WRITE_SHAPES) -> list[Comparison]:
    rate = Comparison("writes", "Writes a second", ("connections", "batch"), False)
    cpu = Comparison("writes cpu", "CPU time of all processes for each write, in us", rate.keys, True)
    keys = effort.of(1_000_000)
    loads: dict[Row, Callable[[Server], Figures]] = {
        (str(connections), str(batch)): functools.partial(
            send_batches, connections=connections, batch=batch, keys=keys,
            requests=effort.of(min(8000 * batch, 100_000) * (1 if connections == 1 else 3)))
        for connections, batch in shapes}
    with running(sides, *settings) as servers:
        fill(servers, keys)
        for row, side, figures in alternate("writes", servers, loads, effort):
            rate.add(row, side, figures["rate"])
            cpu.add(row, side, figures["cpu"])
    return [rate, cpu]


def mixed(peers: Sequence[Peer], effort: Effort) -> list[Comparison]:
    """One write for ten reads on three copies, at full speed and at a fixed rate."""
    rate = Comparison("mixed", "Requests a second, in batches of 16", ("values",), False)
    cpu = Comparison("mixed cpu", "CPU time for each of these requests, in us", ("values", "processes"), True)
    latency = Comparison("mixed latency", f"Latency at {FIXED_RATE:,} requests a second without batches, in us",
                         ("values", "percentile"), True)
    for name, value_bytes, keys in (("64 bytes", 64, effort.of(1_000_000)), ("1 KiB", 1024, effort.of(200_000))):
        send = functools.partial(send_batches, connections=CONNECTIONS, keys=keys, value_bytes=value_bytes,
                                 reads_per_write=READS_PER_WRITE)
        loads: dict[Row, Callable[[Server], Figures]] = {
            ("full",): functools.partial(send, batch=16, requests=effort.of(400_000)),
            ("fixed",): functools.partial(send, batch=1, requests=effort.of(2 * FIXED_RATE), rate=FIXED_RATE)}
        with running(with_three_copies(peers)) as servers:
            fill(servers, keys, value_bytes)
            for (speed,), side, figures in alternate(f"mixed, {name}", servers, loads, effort):
                if speed == "full":
                    rate.add((name,), side, figures["rate"])
                    cpu.add((name, "all"), side, figures["cpu"])
                    cpu.add((name, "those that hold data"), side, figures["node"])
                else:
                    for percentile in ("p50", "p99", "p99.9"):
                        latency.add((name, percentile), side, figures[percentile])
    return [rate, cpu, latency]


PARTS = {part.__name__: part for part in (mixed, writes, router, commands)}
