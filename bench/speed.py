"""Chainring's speed beside Redis, as one Markdown table. These parts run by default:

  everyday   Three copies on each side, with what applications send: values of up to 100 kB, MGET, MULTI and scripts.
  mixed      Three copies on each side, with 10 % writes in batches of 16.
  unbatched  The same without batches.
  writes     Three copies on each side, with only writes in batches of 16.
  serial     Three copies on each side, with one request at a time. This shows the latency.
  node       A lone node beside one process of the peer, with 10 % writes in batches of 16.
  full       The same servers, with SETs into a full cache.

These parts run only if you name them:

  kilobyte   The loads of `mixed` and `full`, with values of 1 KiB.
  router     Three copies behind a router, beside a peer without replicas.
  types      A lone node, with commands on each type of value.

Each everyday load is also a part of its own:

{everyday}

With --write, all default parts run, but only in the layout of `chainring host`, which is what the manual shows.

The top of bench/run.sh lists the other benchmarks.
"""

import argparse
import contextlib
import dataclasses
import itertools
import os
import sys
import time
from collections.abc import Iterator, Sequence

import servers
from commands import RATE_LIMITER
from everyday import EVERYDAY
from generator import Generator, Load, prepare
from manual import add_write_option, write_parts
from persistence import LOGS
from servers import HOST_LAYOUT, SHARDED, Chainring, Peer, Replicated, Server, Side
from slices import TOLERANCE, Rounds, alternate
from tables import OURS, markdown, number, with_legend

from harness import BINARY, Client  # servers.py has put it on the path
from shipped import enter_private_network

TWIN, BEFORE, NO_URING = "the same program", "the earlier program", " without io_uring"
APART = " with sharding and a separate router"
SECONDS_MIN, SECONDS_PER_ROW = 210, 15


@dataclasses.dataclass(frozen=True)
class Layout:
    name: str
    nodes: int
    replicas: int = 0  # of the peer
    maxmemory_mb: int = 0


@dataclasses.dataclass(frozen=True)
class Row:
    layout: Layout
    name: str
    load: Load

    def __str__(self) -> str:
        return f"{self.layout.name}, {self.name}"


COPIES, UNEQUAL = Layout("three copies", 3, replicas=2), Layout("three copies", 3)
NODE, FULL = Layout("a lone node", 1), Layout("a lone node", 1, maxmemory_mb=32)
HSET = "HSET hash:__rand_int__ name someone visits __rand_int__ state active".split()
WRITES = [*map(str.split, ("SET key:__rand_int__ __value__", "SETEX expiring:__rand_int__ 3600 __value__",
                           "INCR counter:__rand_int__", "SADD set element:__rand_int__", "LPUSH list xxx",
                           "ZADD zset __rand_int__ element:__rand_int__", "XADD stream * field xxx")),
          HSET, ["EVAL", RATE_LIMITER, "1", "limit:__rand_int__", "60000"]]
EVERYDAY_PARTS = {name: [Row(COPIES, title, load)] for name, (title, load) in EVERYDAY.items()}
DEFAULT_PARTS = {
    "everyday": [row for rows in EVERYDAY_PARTS.values() for row in rows],
    "mixed": [Row(COPIES, "10 % writes, batches of 16", Load(10))],
    "unbatched": [Row(COPIES, "10 % writes, no batches", Load(10, batch=1))],
    "writes": [Row(COPIES, "only writes, batches of 16", Load())],
    "serial": [Row(COPIES, f"one {name} at a time", Load(percent, batch=1, connections=1))
               for name, percent in (("GET", 0), ("SET", 100))],
    "node": [Row(NODE, "10 % writes, batches of 16", Load(10))],
    "full": [Row(FULL, "SET into a full cache, batches of 16", Load(keys=3_000_000))],
}
PARTS = DEFAULT_PARTS | EVERYDAY_PARTS | {
    "kilobyte": [Row(COPIES, "10 % writes of 1 KiB, batches of 16", Load(10, keys=100_000, value_bytes=1024)),
                 Row(FULL, "SET of 1 KiB into a full cache, batches of 16", Load(keys=300_000, value_bytes=1024))],
    "router": [Row(UNEQUAL, f"{name}, batches of {batch}", Load(percent, batch))
               for batch in (1, 16) for name, percent in (("GET", 0), ("SET", 100))],
    "types": [Row(NODE, "GET, batches of 16", Load(0, keys=100_000)),
              Row(NODE, "HGETALL, batches of 16", Load(0, keys=100_000, read=("HGETALL", HSET[1]), write=HSET)),
              *(Row(NODE, f"{words[0]}, batches of 16", Load(keys=100_000, write=words)) for words in WRITES)],
}


def sides_of(layout: Layout, peers: Sequence[Peer], options: argparse.Namespace) -> Iterator[Side]:
    """The earlier program has sharding and a separate router, because it may know no other layout."""
    ring = ("--io-uring", options.io_uring or "yes")
    inside = ("--router-inside", "yes") if layout.nodes > 1 else ()
    host = HOST_LAYOUT if inside else ()
    for name, program, router in ((OURS, BINARY, host), (TWIN, BINARY, host), (BEFORE, options.before, ())):
        if program:
            yield Chainring(layout.nodes, *ring, *router, name=name, program=program)
        if program and name != TWIN and not options.io_uring:
            yield Chainring(layout.nodes, "--io-uring", "no", *router, name=name + NO_URING, program=program)
    if inside and not options.write:
        yield Chainring(layout.nodes, *ring, *inside, name=OURS + SHARDED)
        yield Chainring(layout.nodes, *ring, name=OURS + APART)
    yield from (Replicated(peer, layout.replicas) if layout.replicas else peer for peer in peers)


def require_io_uring(server: Server) -> None:
    with Client(server.port) as client:
        if b"multiplexing_api:io_uring" not in client.call("INFO", "server"):
            sys.exit("bench: this system does not allow io_uring; measure with --io-uring no")


def measure(rows: Sequence[Row], peers: Sequence[Peer], options: argparse.Namespace) -> Iterator[Rounds]:
    """Each row may use an equal share of the time that is left. Neighboring rows share their servers if they can."""
    seconds_left, rows_left = options.seconds or max(SECONDS_MIN, SECONDS_PER_ROW * len(rows)), len(rows)
    for layout, group in itertools.groupby(rows, lambda row: row.layout):
        settings = (servers.cache_settings(layout.maxmemory_mb) if layout.maxmemory_mb else
                    LOGS if layout.replicas else ())
        with servers.running(sides_of(layout, peers, options), *settings) as started:
            if options.io_uring != "no":
                require_io_uring(started[OURS])
            filled = None
            for row in group:
                data = (row.load.keys, row.load.write, row.load.first, row.load.scripts, row.load.value_bytes)
                with contextlib.ExitStack() as stack:
                    sides = {}
                    for name, server in started.items():
                        generator = stack.enter_context(Generator(server, row.load))
                        sides[name] = generator.slice
                        if layout.maxmemory_mb:
                            while 2 * server.processes[0].info("evicted_keys") <= server.keys():
                                generator.slice()
                        elif data != filled:
                            prepare(server, row.load)
                    begun = time.monotonic()
                    rounds = alternate(sides, seconds_left / rows_left, (OURS, TWIN))
                    seconds_left -= time.monotonic() - begun
                print(f"{row}: {len(rounds)} rounds", file=sys.stderr, flush=True)
                filled, rows_left = data, rows_left - 1
                yield rounds


def table(results: Sequence[tuple[Row, Rounds]], others: Sequence[str], variants: Sequence[str]) -> str:
    lines = []
    for (row, rounds), other in itertools.product(results, others):
        setup = "" if other in (BEFORE, TWIN) else ", two replicas, `WAIT 2`" if row.layout.replicas else ", alone"
        ratios = [rounds.ratio(figure, OURS + variant, other + variant if other + variant in rounds[0] else other)
                  if OURS + variant in rounds[0] else ""
                  for variant in variants for figure in ("rate", "cpu")]
        lines.append([str(row), number(rounds.median("rate", OURS)), number(rounds.median("cpu", OURS)), other + setup,
                      *map(str, ratios), f"{100 * rounds.noise(OURS, TWIN):.1f} %"])
    titles = [f"{figure} ratio{variant}" for variant in variants for figure in ("throughput", "CPU")]
    return markdown(["load", "requests a second", "CPU time a request, us", "peer", *titles, "noise"], lines)


def describe_ratios(results: Sequence[tuple[Row, Rounds]]) -> str:
    noisy = sum(rounds.noise(OURS, TWIN) > TOLERANCE for _, rounds in results)
    limit = f"{100 * TOLERANCE:.0f} %"
    verdict = (f"**The time ran out before the noise was within {limit} for {noisy} of {len(results)} loads.**"
               if noisy else f"It is within {limit} for all loads.")
    return (
        "A ratio is Chainring's figure divided by the peer's, with its 95 % interval. CPU time is that of all server "
        f"processes. *Noise* is how far from 1 the intervals reach when Chainring is compared with itself. {verdict}")


def legend(results: Sequence[tuple[Row, Rounds]], conditions: str) -> str:
    return (
        "Three copies run as under `chainring host`, with `sharding no` and the router inside a node, unless the "
        "column says otherwise. Where the peer has replicas, all servers of both sides have `appendonly yes`. "
        f"{describe_ratios(results)} {conditions}")


def page_part(results: Sequence[tuple[Row, Rounds]], peer: str, conditions: str) -> str:
    lines = [[row.name if row.layout == COPIES else str(row), number(rounds.median("rate", OURS)),
              *(str(rounds.ratio(figure, OURS, peer)) for figure in ("rate", "cpu"))] for row, rounds in results]
    return with_legend(
        markdown(["load", "requests a second", "throughput ratio", "CPU ratio"], lines),
        f"Chainring has three copies, with `sharding no` and the router inside a node. The peer is {peer} with two "
        "replicas and `WAIT 2`. All servers have `appendonly yes`. A lone node is compared with one process of the "
        f"peer, and neither has a log. {describe_ratios(results)} {conditions}")


def main() -> None:
    everyday = "\n".join(f"  {name:<13} {title}" for name, (title, _) in EVERYDAY.items())
    parser = argparse.ArgumentParser(prog="./dev bench", description=__doc__.format(everyday=everyday),
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("--seconds", type=servers.positive,
                        help="the time limit for all parts, without starting and filling "
                             f"(default: {SECONDS_PER_ROW} for each load, and at least {SECONDS_MIN})")
    parser.add_argument("--io-uring", choices=("yes", "no"),
                        help="measure only with or without it (default: both, or yes with --write)")
    parser.add_argument("--before", metavar="PROGRAM", help="also compare with this chainring program")
    add_write_option(parser)
    servers.add_peer_option(parser, "redis")
    options = parser.parse_args()
    if unknown := [part for part in options.parts if part not in PARTS]:
        parser.error(f"there is no part '{unknown[0]}'; the parts are {', '.join(PARTS)}")
    if options.before and not os.access(options.before, os.X_OK):
        parser.error("--before takes the path of a program")
    options.before = options.before and os.path.abspath(options.before)
    peers = servers.chosen_peers(parser, options)
    enter_private_network()
    others = [peer.name for peer in peers] + ([BEFORE] if options.before else [])
    if len(set(others)) < len(others):
        parser.error("the peers must differ in their name or version")
    parts = options.parts or DEFAULT_PARTS
    if options.write and (options.before or options.parts or len(peers) != 1):
        parser.error("--write needs exactly one peer, and takes neither parts nor --before")
    if options.write:
        options.io_uring = options.io_uring or "yes"

    conditions = (f"Measured{NO_URING if options.io_uring == 'no' else ''} on {servers.describe(peers)}. "
                  + servers.describe_build())
    rows = [row for part in parts for row in PARTS[part]]
    results = list(zip(rows, measure(rows, peers, options), strict=True))
    if options.write:
        text = page_part(results, peers[0].name, conditions)
        print(text, end="")
        write_parts({"requests": text})
    else:
        text = table(results, others or [TWIN], ["", SHARDED, APART] + ([] if options.io_uring else [NO_URING]))
        print(with_legend(text, legend(results, conditions)), end="")


if __name__ == "__main__":
    main()
