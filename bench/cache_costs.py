"""The tables `copies`, `cpu` and `kept` of cache.py: what compression saves and costs, and what kept keys cost."""

import argparse
import contextlib
import dataclasses
import itertools
import random
import statistics
import time
from collections.abc import Callable, Iterable, Sequence

import machine
import real_values
import replay
import servers
from harness import Client
from servers import Chainring, Peer, Side
from tables import markdown

MB = 1 << 20
BATCH_BYTES = 256 << 10
BATCH_KEYS = 200

VALUE_KINDS = ("mixed", "random", "json", "html", "pickles")
TOKEN_BYTES = 64
TOKEN_SHARE = 0.01  # of the bytes
EVICTED_SHARE = 0.15  # A cache is full when it has evicted this share of the written bytes.
PROBED_KEYS = 2000
SETTLE_SECONDS = 6  # A node returns free pages within five seconds.

CPU_VALUE_BYTES = (300, 4_000, 100_000)
CPU_ROUNDS = 15

KEPT_PERCENTS = (50, 90)
KEPT_VALUE_BYTES = 1_000
CACHED_VALUE_BYTES = 6_000
ZIPF_EXPONENT = 0.9


def programs(nodes: int, options: argparse.Namespace) -> list[Side]:
    return [Chainring(nodes), *([Chainring(nodes, name="before", program=options.before)] if options.before else [])]


def store(client: Client, keys: Iterable[int], value: Callable[[int], bytes]) -> None:
    batch: list[tuple[int, bytes]] = []
    size = 0
    for key in keys:
        batch.append((key, value(key)))
        size += len(batch[-1][1])
        if size >= BATCH_BYTES or len(batch) == BATCH_KEYS:
            replay.exchange(client, batch, [])
            batch, size = [], 0
    replay.exchange(client, batch, [])


class Values:
    """The value of each key: real values and tokens in a random order, or random bytes of the same sizes."""

    def __init__(self, kind: str, real: dict[str, list[bytes]]) -> None:
        self.generator = random.Random(1)
        self.is_random = kind == "random"
        self.values = list(real.get(kind) or itertools.chain(*real.values()))
        tokens = int(sum(map(len, self.values)) * TOKEN_SHARE / TOKEN_BYTES)
        self.values += [self.generator.randbytes(TOKEN_BYTES) for _ in range(tokens)]
        self.generator.shuffle(self.values)
        self.mean_bytes = sum(map(len, self.values)) // len(self.values)

    def size(self, key: int) -> int:
        return len(self.values[key % len(self.values)])

    def __call__(self, key: int) -> bytes:
        return self.generator.randbytes(self.size(key)) if self.is_random else self.values[key % len(self.values)]


def fill(client: Client, values: Values, maxmemory: int) -> int:
    """Writes until the cache is full, and returns the bytes of the written values."""
    step = maxmemory // 4 // values.mean_bytes + 1
    sizes: list[int] = []
    generator = random.Random(1)
    while True:
        keys = range(len(sizes), len(sizes) + step)
        store(client, keys, values)
        sizes += map(values.size, keys)
        probes = generator.choices(range(len(sizes)), sizes, k=PROBED_KEYS)
        if client.pipeline([("EXISTS", replay.name_of(key)) for key in probes]).count(0) >= EVICTED_SHARE * PROBED_KEYS:
            return sum(sizes)


def stored_keys(client: Client) -> list[int]:
    keys: set[int] = set()
    cursor = None
    while cursor != b"0":
        cursor, names = client.call("SCAN", cursor or 0, "COUNT", 1000)
        keys.update(int(name.partition(b":")[2]) for name in names)
    return sorted(keys)


@dataclasses.dataclass(frozen=True)
class FullCache:
    keys: list[int]
    cpu_ms_per_mb: float  # of written values
    nodes: int  # resident bytes
    whole: int  # the same with the router and the coordinator


def full_cache(side: Side, values: Values, cache_mb: int) -> FullCache:
    with side.start(*servers.cache_settings(cache_mb)) as server, Client(server.port) as client:
        written = fill(client, values, cache_mb * MB)
        cpu_ms = sum(server.cpu_microseconds().values()) / 1000
        time.sleep(SETTLE_SECONDS)
        nodes = sum(machine.resident_bytes(process.pid) for process in server.processes)
        whole = nodes + sum(map(machine.resident_bytes, server.others))
        return FullCache(stored_keys(client), cpu_ms * MB / written, nodes, whole)


def resident_with(peer: Peer, keys: Iterable[int], values: Values) -> int:
    with peer.start() as server, Client(server.port) as client:
        store(client, keys, values)
        return machine.resident_bytes(server.processes[0].pid)


def copies_table(peers: Sequence[Peer], options: argparse.Namespace) -> tuple[str, str]:
    real = real_values.by_kind()
    header = ["values", "program", "keys", "MB of values", "CPU ms a written MB", "three nodes",
              *(title for peer in peers for title in (peer.name, f"ratio to {peer.name}"))]
    rows = []
    for kind, side in itertools.product(options.values or VALUE_KINDS[:2], programs(3, options)):
        values = Values(kind, real)
        cache = full_cache(side, values, options.cache_mb)
        row = [kind, side.name, f"{len(cache.keys):,}", f"{sum(map(values.size, cache.keys)) / MB:,.0f}",
               f"{cache.cpu_ms_per_mb:.1f}", f"{cache.nodes / MB:,.0f}"]
        for peer in peers:
            theirs = resident_with(peer, cache.keys, values)
            row += [f"{theirs / MB:,.0f}", f"{cache.nodes / theirs:.2f} ({cache.whole / theirs:.2f})"]
        rows.append(row)
    distinct = ", ".join(f"{len(ones):,} {kind} ({sum(map(len, ones)) / MB:.0f} MB)" for kind, ones in real.items())
    return (markdown(header, rows),
            f"The table has the resident MB of three full nodes with a `maxmemory` of {options.cache_mb} MB each, and "
            "of one peer with the same keys. The ratio in brackets includes the router and the coordinator. The "
            f"distinct values are {distinct}.")


def cpu_of_sets(sides: Sequence[Side], size: int, cache_mb: int) -> list[list[float]]:
    """Returns for each side the microseconds of a SET in each round. The sides alternate, so they share any noise."""
    generator = random.Random(1)
    full = cache_mb * MB // size
    step = min(full // 8 + 1, 20_000)
    rounds: list[list[float]] = [[] for _ in sides]
    with contextlib.ExitStack() as stack:
        running = [stack.enter_context(side.start(*servers.cache_settings(cache_mb))) for side in sides]
        clients = [stack.enter_context(Client(server.port)) for server in running]
        for first, end in itertools.pairwise([0, *(full + step * number for number in range(1, CPU_ROUNDS + 2))]):
            for server, client, times in zip(running, clients, rounds):
                start = machine.cpu_nanoseconds(server.processes[0].pid)
                store(client, range(first, end), lambda _: generator.randbytes(size))
                if first > 0:
                    times.append((machine.cpu_nanoseconds(server.processes[0].pid) - start) / 1000 / step)
    return rounds


def cpu_table(peers: Sequence[Peer], options: argparse.Namespace) -> tuple[str, str]:
    sides = [*programs(1, options), *peers]
    header = ["bytes of a value", *(side.name for side in sides),
              *(["over before (quartiles of the rounds)"] if options.before else [])]
    rows = []
    for size in CPU_VALUE_BYTES:
        rounds = cpu_of_sets(sides, size, options.cache_mb)
        rows.append([f"{size:,}", *(f"{statistics.mean(times):.2f}" for times in rounds)])
        if options.before:
            low, _, high = statistics.quantiles(ours / before for ours, before in zip(rounds[0], rounds[1]))
            rows[-1].append(f"{sum(rounds[0]) / sum(rounds[1]):.2f} ({low:.2f} to {high:.2f})")
    return (markdown(header, rows), "The figures are the mean microseconds of CPU time for a SET of random bytes into "
                                    f"a full cache of {options.cache_mb} MB.")


@dataclasses.dataclass(frozen=True)
class BesideKept:
    hit_percent: float
    kept_bytes: int
    lost_keys: int


def hit_percent(client: Client, trace: Sequence[int]) -> float:
    """The first half of the trace fills the cache, and does not count."""
    generator = random.Random(1)
    hits = list(replay.replay(client, trace, lambda _: generator.randbytes(CACHED_VALUE_BYTES), 32))
    return 100 * statistics.fmean(hits[len(hits) // 2:])


def beside_kept(side: Side, by_database: bool, percent: int, trace: Sequence[int], cache_mb: int) -> BesideKept:
    generator = random.Random(2)
    settings = (*servers.cache_settings(cache_mb), "--evict-only", "db=0" if by_database else "prefix=key:")
    with side.start(*settings) as server, Client(server.port) as client, Client(server.port) as keeper:
        keeper.call("SELECT", int(by_database))
        node = server.processes[0]
        empty = node.info("used_memory")
        batches: list[list[str]] = []
        while (kept_bytes := node.info("used_memory") - empty) < cache_mb * MB * percent // 100:
            batches.append([f"session:{len(batches)}:{number}" for number in range(BATCH_KEYS)])
            keeper.pipeline([("SET", name, generator.randbytes(KEPT_VALUE_BYTES)) for name in batches[-1]])
        hits = hit_percent(client, trace)
        lost = sum(keeper.pipeline([("EXISTS", name) for name in batch]).count(0) for batch in batches)
    return BesideKept(hits, kept_bytes, lost)


def kept_table(peers: Sequence[Peer], options: argparse.Namespace) -> tuple[str, str]:
    sides = [*programs(1, options), *peers]
    header = ["kept memory", "cache named by database", "cache named by prefix", "kept keys lost",
              *(f"{side.name} alone" for side in sides), "worst difference"]
    rows = []
    for percent in KEPT_PERCENTS:
        fitting = options.cache_mb * MB * (100 - percent) // 100 // CACHED_VALUE_BYTES
        weights = [rank ** -ZIPF_EXPONENT for rank in range(1, 10 * fitting)]
        trace = random.Random(1).choices(range(len(weights)), weights, k=max(7 * fitting, 40_000))
        by_database, by_prefix = (beside_kept(sides[0], by, percent, trace, options.cache_mb) for by in (True, False))
        remaining = str(options.cache_mb * MB - by_database.kept_bytes)
        alone = []
        for side in sides:
            with side.start("--maxmemory", remaining, "--maxmemory-policy", "allkeys-lru") as server:
                with Client(server.port) as client:
                    alone.append(hit_percent(client, trace))
        rows.append([f"{percent} %", f"{by_database.hit_percent:.1f} %", f"{by_prefix.hit_percent:.1f} %",
                     f"{by_database.lost_keys + by_prefix.lost_keys:,}", *(f"{hits:.1f} %" for hits in alone),
                     f"{min(by_database.hit_percent, by_prefix.hit_percent) - alone[0]:+.1f}"])
    return (markdown(header, rows), f"The figures are hit ratios beside idle kept keys in {options.cache_mb} MB, and "
                                    "alone in the remaining memory.")
