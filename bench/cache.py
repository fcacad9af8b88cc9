"""What a full cache costs in memory, beside peers.

The tables:
  resident  Values grow from 400 B to 150 kB, while some small keys stay in use. The table shows the growth of resident
            memory over maxmemory. Chainring runs three nodes with three copies, and its largest node counts.
  bytes     The table shows the resident bytes for each key of 16 bytes with a value of 32 bytes, without and with a
            TTL. Chainring runs a lone node.
  copies    The resident memory of three full nodes with real values, over that of one peer with the same values.
  cpu       The CPU time of a SET into a full lone node, for values that do not compress.
  kept      The hit ratio beside keys that evict-only keeps, and that of a cache that has the remaining memory alone.
  summary   The main figures of `bytes` and `copies`.
"""

import argparse
import os
import random
import sys
import time
from collections.abc import Callable, Sequence

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import cache_costs  # noqa: E402
import machine  # noqa: E402
import real_values  # noqa: E402
import replay  # noqa: E402
import servers  # noqa: E402
from harness import Client, RedisError  # noqa: E402
from manual import add_write_option, write_parts  # noqa: E402
from shipped import enter_private_network  # noqa: E402
from servers import Chainring, Peer, Server, Side, positive  # noqa: E402
from tables import markdown, number, with_legend  # noqa: E402

MB = 1 << 20

STEP_VALUE_BYTES = (400, 1_000, 2_500, 7_000, 20_000, 55_000, 150_000)
HOT_KEY_DISTANCE = 50  # One of so many keys of the first step stays in use.
HOT_READS_PER_STEP = 8
BATCH_BYTES = 256 << 10  # Small batches keep the buffers of clients out of the figures.
BATCH_KEYS = 200
REPORT_SECONDS = (5, 10, 30)
STABLE_SHARE = 0.01  # Resident memory is stable while it varies by less than this share of maxmemory.

KEY_BYTES = 16
VALUE_BYTES = 32
TTL_SECONDS = 86_400
REHASH_SECONDS = 2
SUMMARY_KEYS = 1_000_000


class Growth:
    """The growth of resident memory since this object was made, in the process of a server that has grown most."""

    def __init__(self, server: Server) -> None:
        self.empty = {process.pid: machine.resident_bytes(process.pid) for process in server.processes}

    def now(self) -> int:
        return max(machine.resident_bytes(pid) - empty for pid, empty in self.empty.items())

    def peak(self) -> int:
        return max(machine.peak_resident_bytes(pid) - empty for pid, empty in self.empty.items())


def enable_defragmentation(client: Client) -> bool:
    """Returns whether the peer supports it. The default of active-defrag-ignore-bytes is above a small maxmemory."""
    try:
        client.call("CONFIG", "SET", "activedefrag", "yes")
        client.call("CONFIG", "SET", "active-defrag-ignore-bytes", MB)
    except RedisError:
        return False
    return True


def count_present(client: Client, keys: Sequence[int]) -> int:
    """Reads the keys. A key that was evicted is not written again."""
    return sum(sum(replay.exchange(client, [], keys[at:at + BATCH_KEYS])) for at in range(0, len(keys), BATCH_KEYS))


def write(client: Client, values: dict[int, bytes]) -> int:
    """Returns how many writes were refused for lack of memory. Even an evicting server may refuse some."""
    replies = client.pipeline([("SET", replay.name_of(key), value) for key, value in values.items()])
    for reply in replies:
        if reply != "OK" and not str(reply).startswith("OOM"):
            raise replay.UnexpectedReply(f"SET returned '{reply}'")
    return len(replies) - replies.count("OK")


def write_growing_values(client: Client, hot: Sequence[int], maxmemory: int, step_seconds: int) -> int:
    """Writes maxmemory bytes of values in each step, and keeps reading the hot keys. Returns the refused writes.

    The load is paced, because the LRU clock of Redis counts whole seconds. If the whole cache were replaced within a
    second, Redis could not tell hot keys from cold ones.
    """
    generator = random.Random(1)
    written = refused = 0
    for size in STEP_VALUE_BYTES:
        first, batch = written, max(1, min(BATCH_KEYS, BATCH_BYTES // size))
        for part in range(1, HOT_READS_PER_STEP + 1):
            due = time.monotonic() + step_seconds / HOT_READS_PER_STEP
            end = first + maxmemory // size * part // HOT_READS_PER_STEP
            for at in range(written, end, batch):
                refused += write(client, {key: generator.randbytes(size) for key in range(at, min(at + batch, end))})
            written = end
            count_present(client, [key for key in hot if key < written])
            time.sleep(max(0, due - time.monotonic()))
    return refused


def watch(growth: Growth, keep_reading: Callable[[], int], options: argparse.Namespace) -> list[int]:
    """Returns the growth at each second from now on, until it is stable or the wait is over."""
    start = time.monotonic()
    samples = [growth.now()]
    for second in range(1, options.wait + 1):
        keep_reading()
        time.sleep(max(0, start + second - time.monotonic()))
        samples.append(growth.now())
        recent = samples[-options.stable_seconds - 1:]
        if second >= options.stable_seconds and max(recent) - min(recent) < STABLE_SHARE * options.maxmemory_mb * MB:
            break
    return samples


def resident_row(side: Side, marks: Sequence[int], options: argparse.Namespace) -> list[str]:
    maxmemory = options.maxmemory_mb * MB
    with side.start(*servers.cache_settings(options.maxmemory_mb)) as server, Client(server.port) as client:
        note = ""
        if isinstance(side, Peer):
            note = ", `activedefrag yes`" if enable_defragmentation(client) else ", built without `activedefrag`"
        growth = Growth(server)
        hot = range(0, maxmemory // STEP_VALUE_BYTES[0], HOT_KEY_DISTANCE)
        refused = write_growing_values(client, hot, maxmemory, options.step_seconds)
        samples = watch(growth, lambda: count_present(client, hot), options)
        ratios = [f"{max(growth.peak(), *samples) / maxmemory:.2f}"]
        ratios += [f"{samples[mark] / maxmemory:.2f}" if mark < len(samples) else f"({samples[-1] / maxmemory:.2f})"
                   for mark in marks]
        used = max(process.info("used_memory") for process in server.processes)
        return [side.name + note, *ratios, f"{used / maxmemory:.2f}", f"{count_present(client, hot):,} of {len(hot):,}",
                f"{refused:,}"]


def resident_table(peers: Sequence[Peer], options: argparse.Namespace) -> tuple[str, str]:
    marks = [*(mark for mark in REPORT_SECONDS if mark < options.wait), options.wait]
    header = ["server", "peak", *(f"{mark} s" for mark in marks), "`used_memory`", "hot keys kept", "refused writes"]
    return (markdown(header, [resident_row(side, marks, options) for side in (Chainring(3), *peers)]),
            f"The figures are the growth of resident memory divided by a `maxmemory` of {options.maxmemory_mb} MB, at "
            "the peak and after the load. A figure in brackets is the last one measured: memory had been stable for "
            f"{options.stable_seconds} s.")


def bytes_per_key(side: Side, keys: int, ttl: bool) -> tuple[float, float]:
    """Returns the growth of resident memory and of used_memory, for each key."""
    generator = random.Random(1)
    expiry = ("EX", TTL_SECONDS) if ttl else ()
    request = Client.encode(("SET", b"k" * KEY_BYTES, b"v" * VALUE_BYTES, *expiry))
    template = request.replace(b"k" * KEY_BYTES, b"key:%%0%dd" % (KEY_BYTES - 4)).replace(b"v" * VALUE_BYTES, b"%b")
    with side.start() as server, Client(server.port) as client:
        used = server.processes[0].info("used_memory")
        growth = Growth(server)
        for at in range(0, keys, BATCH_KEYS):
            batch = range(at, min(at + BATCH_KEYS, keys))
            client.send(b"".join(template % (key, generator.randbytes(VALUE_BYTES)) for key in batch))
            for _ in batch:
                if (reply := client.read()) != "OK":
                    raise replay.UnexpectedReply(f"SET returned '{reply}'")
        time.sleep(REHASH_SECONDS)  # A server may still hold the table that it has outgrown.
        return growth.now() / keys, (server.processes[0].info("used_memory") - used) / keys


def bytes_table(peers: Sequence[Peer], options: argparse.Namespace) -> tuple[str, str]:
    sides, rows = (Chainring(1), *peers), []
    for keys in options.keys or [1_000_000]:
        for ttl in (False, True):
            figures = [bytes_per_key(side, keys, ttl) for side in sides]
            best = min((resident for resident, _ in figures[1:]), default=0)
            rows.append([f"{keys:,}", "yes" if ttl else "no",
                         *(f"{resident:.1f} ({used:.1f})" for resident, used in figures),
                         f"{figures[0][0] / best:.2f}" if best > 0 else ""])
    return (markdown(["keys", "TTL", *(side.name for side in sides), "ratio to the best peer"], rows),
            f"The figures are resident bytes for each key of {KEY_BYTES} bytes with a value of {VALUE_BYTES} bytes. "
            "The figure in brackets is by `used_memory`.")


def summary_table(peers: Sequence[Peer], options: argparse.Namespace) -> tuple[str, str]:
    rows = []

    def add(data: str, peer: Peer, ours: float, theirs: float) -> None:
        rows.append([data, number(ours), peer.name, number(theirs), f"{ours / theirs:.2f}"])

    for ttl in (False, True):
        ours = bytes_per_key(Chainring(1), SUMMARY_KEYS, ttl)[0]
        for peer in peers:
            add(f"one copy of a small key{' with a TTL' if ttl else ''}, bytes", peer, ours,
                bytes_per_key(peer, SUMMARY_KEYS, ttl)[0])
    real = real_values.by_kind()
    hosts = Chainring(3, *servers.HOST_LAYOUT)
    hosts.coordinators = 3
    for kind, title in (("mixed", "real values"), ("random", "values that do not compress")):
        values = cache_costs.Values(kind, real)
        cache = cache_costs.full_cache(hosts, values, options.cache_mb)
        for peer in peers:
            add(f"three copies of a full cache of {title}, MB", peer, cache.whole / MB,
                cache_costs.resident_with(peer, cache.keys, values) / MB)
    return (
        markdown(["resident memory of", "Chainring", "peer", "one process of the peer", "ratio"], rows),
        f"A small key has {KEY_BYTES} bytes and a value of {VALUE_BYTES} bytes, and there are {SUMMARY_KEYS:,} of "
        f"them. A full cache has the nodes, routers and coordinators of three hosts, without sharding. Each node has a "
        f"`maxmemory` of {options.cache_mb} MB. The peer holds the same keys once.")


# Each function returns a table and its legend.
TABLES = {"resident": resident_table, "bytes": bytes_table, "copies": cache_costs.copies_table,
          "cpu": cache_costs.cpu_table, "kept": cache_costs.kept_table, "summary": summary_table}
PARTS = {"resident": "resident", "summary": "memory"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tables", nargs="*", metavar="TABLE",
                        help=f"of {', '.join(TABLES)}; all but summary by default")
    servers.add_peer_option(parser)
    parser.add_argument("--maxmemory-mb", type=positive, default=64, help="resident; default: %(default)s")
    parser.add_argument("--step-seconds", type=positive, default=4,
                        help="resident: the least time for each size of values; default: %(default)s")
    parser.add_argument("--wait", type=positive, default=30,
                        help="resident: seconds to watch memory after the load; default: %(default)s")
    parser.add_argument("--stable-seconds", type=positive, default=10,
                        help="resident: stop waiting once memory has been stable so long; default: %(default)s")
    parser.add_argument("--keys", type=positive, action="append", help="bytes: repeatable; default: 1000000")
    parser.add_argument("--cache-mb", type=positive, default=256,
                        help="copies, cpu, kept, summary: the maxmemory of each node; default: %(default)s")
    parser.add_argument("--before", metavar="PROGRAM", type=lambda path: os.path.abspath(path),
                        help="copies, cpu, kept: an earlier build of Chainring to compare with")
    parser.add_argument("--values", choices=cache_costs.VALUE_KINDS, action="append",
                        help="copies: repeatable; default: mixed and random")
    add_write_option(parser)
    options = parser.parse_args()
    if not set(options.tables) <= TABLES.keys():
        parser.error(f"the tables are {', '.join(TABLES)}")
    peers = servers.chosen_peers(parser, options)
    if "summary" in options.tables and not peers:
        parser.error("the summary needs a peer")
    names = options.tables or [name for name in TABLES if name != "summary"]
    if options.write and (options.before or not peers or not PARTS.keys() & names):
        parser.error(f"--write needs a peer and one of the tables {', '.join(PARTS)}, and does not take --before")
    if {"copies", "summary"} & set(names):
        real_values.by_kind()  # The private network allows no download.
    enter_private_network()
    conditions = servers.conditions(peers)
    try:
        for name in names:
            table, legend = TABLES[name](peers, options)
            text = with_legend(table, f"{legend} {conditions}")
            print(text, flush=True)
            if options.write and name in PARTS:
                write_parts({PARTS[name]: text})
    except replay.UnexpectedReply as error:
        sys.exit(f"bench: {error}")


if __name__ == "__main__":
    main()
