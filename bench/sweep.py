"""Times every command in CPU time of all processes, beside Redis with two replicas. All servers have their logs on.

By default, the rows of bench/sweep_rows.txt run on small and large values, alone and in a pipeline.

The sizes:

  small      40 elements, values of 64 B, and strings of 1,600 B.
  large      100,000 elements, values of 40 kB, and strings of 4 MB.
  huge       A million elements, and strings of 100 MB. Only some rows have this size.

The ways:

  alone      One request at a time.
  pipeline   Up to 1,000 requests at once. Long requests, such as HGETALL of a large hash, are left out.
  multi      A pipeline of transactions, each with ten requests or one long one.
  script     The same with scripts.
  resp3      A pipeline over RESP3.
  tls        A pipeline with TLS.
  spread     A pipeline to four nodes, over which all keys are spread.

Without a PATTERN, the last five ways run on small values, and on large ones for the rows that also have a huge size.
"""

import argparse
import contextlib
import dataclasses
import os
import re
import statistics
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence

import servers
from manual import add_write_option, write_parts
from nodes import Hosts
from persistence import MIN_SIZE, NEVER
from servers import Peer, Replicated
from slices import Rounds, alternate
from sweep_client import ALONE, PIPELINE, SPREAD, TLS, WAYS, Runner, Target, can_run, fill
from sweep_rows import PREFIX, SIZES, Row, Size, read_rows
from tables import OURS, aligned, markdown, number, with_legend

from harness import BINARY, Client, RedisError  # servers.py has put both on the path
from shipped import enter_private_network

PEER, BEFORE = "the peer", "the earlier program"
DEFAULT_SIZES, DEFAULT_WAYS = ("small", "large"), (ALONE, PIPELINE)
WORST_ROWS = 10
MEMORY_SCALE = 8
# With rare heartbeats, most slices have no idle work at all, and a long request on a busy machine causes no failover.
PATIENT = ("--heartbeat-ms", "1000", "--raft-heartbeat-ms", "250", "--election-ms", "1000", "--slow-host-ms", "0",
           "--request-timeout-ms", "30000")
LEASE_MS = 10_000


@dataclasses.dataclass(frozen=True)
class Result:
    row: Row
    size: str
    way: str
    rounds: Rounds

    @property
    def ratio(self) -> float:
        return self.rounds.ratio("cpu", OURS, PEER).median

    def cells(self) -> list[str]:
        others = [side for side in (PEER, BEFORE) if side in self.rounds[0]]
        return [f"`{self.row.request}`", self.size, self.way,
                *(number(self.rounds.median("cpu", side)) for side in (OURS, PEER)),
                *(str(self.rounds.ratio("cpu", OURS, side)) for side in others)]


@contextlib.contextmanager
def started(peer: Peer, ways: Sequence[str], options: argparse.Namespace) -> Iterator[dict[str, Target]]:
    # Redis rewrites its log in a child process, whose CPU time would not count. So no side rewrites.
    logging = *servers.LOGGING, f"--{MIN_SIZE}", NEVER
    with contextlib.ExitStack() as stack:
        context, tls_options = None, []
        if TLS in ways:
            from certificates import Authority  # Only this way needs the package cryptography.
            authority = Authority(stack.enter_context(tempfile.TemporaryDirectory(prefix="chainring-bench-")))
            context, tls_options = authority.context(), authority.issue("server").options()
        targets = {}
        for name, program in (OURS, options.program), (BEFORE, options.before):
            if program:
                side = Hosts(name, 4, [f"{PREFIX}**"]) if SPREAD in ways else Hosts(name, 3)
                side.program, side.scale, side.coordinators, side.lease_ms = program, MEMORY_SCALE, 3, LEASE_MS
                server = stack.enter_context(side.start(*logging, *PATIENT, *tls_options))
                targets[name] = Target(server, server.port, context)
        server = stack.enter_context(Replicated(peer, 2).start(*logging))
        if context:
            with Client(server.port) as client:
                client.call("CONFIG", "SET", *(word.removeprefix("--") for word in tls_options), "tls-port",
                            server.port - 1)
        yield targets | {PEER: Target(server, server.port - 1, context)}


def ways_of(row: Row, size: Size, ways: Sequence[str], options: argparse.Namespace) -> list[str]:
    is_everywhere = options.patterns or size.name == "small" or size.name == "large" and row.has(SIZES["huge"])
    return [way for way in ways if row.has(size) and can_run(row, size, way) and (is_everywhere or way in DEFAULT_WAYS)]


class Sweep:
    def __init__(self, peer: Peer, options: argparse.Namespace) -> None:
        self.peer, self.options = peer, options
        self.results: list[Result] = []
        self.failures: list[str] = []

    def measure(self, rows: Sequence[Row], size: Size, ways: Sequence[str]) -> None:
        """Runs the rows on new servers. A value is stored when the first row needs it."""
        plan = {row: chosen for row in rows if (chosen := ways_of(row, size, ways, self.options))}
        if not plan:
            return
        with started(self.peer, ways, self.options) as targets:
            filled: set[str] = set()
            for row, chosen in plan.items():
                for name in sorted(row.values() - filled):
                    fill(targets.values(), name, size)
                filled |= row.values()
                with self.reporting(f"{row.request}, {size.name}"), contextlib.ExitStack() as stack:
                    runners = {name: stack.enter_context(contextlib.closing(Runner(target, row, size)))
                               for name, target in targets.items()}
                    for way in chosen:
                        with self.reporting(f"{row.request}, {size.name}, {way}"):
                            self.measure_way(runners, row, size, way)

    def measure_way(self, runners: Mapping[str, Runner], row: Row, size: Size, way: str) -> None:
        for runner in runners.values():
            runner.begin(way)
        rounds = alternate({name: runner.slice for name, runner in runners.items()}, self.options.seconds)
        self.results.append(Result(row, size.name, way, rounds))
        print(f"{self.results[-1].ratio:7.2f}  {row.request}, {size.name}, {way}", file=sys.stderr, flush=True)

    @contextlib.contextmanager
    def reporting(self, title: str) -> Iterator[None]:
        try:
            yield
        except (RedisError, OSError) as error:
            self.failures.append(f"{title}: {error}")
            print(f"FAILED   {self.failures[-1]}", file=sys.stderr, flush=True)


def distribution(results: Sequence[Result]) -> str:
    groups = {(way, size): [one.ratio for one in results if (one.way, one.size) == (way, size)]
              for way in WAYS for size in SIZES} | {("all", "all"): [one.ratio for one in results]}
    return markdown(["way", "size", "rows", "median", "below 1", "worst"],
                    [[*group, f"{len(ratios):,}", f"{statistics.median(ratios):.2f}",
                      f"{100 * sum(ratio < 1 for ratio in ratios) / len(ratios):.0f} %", f"{max(ratios):.2f}"]
                     for group, ratios in groups.items() if ratios])


def worst_of_each(results: Sequence[Result]) -> list[Result]:
    """Only the worst way and size of each request, so that a few requests do not fill the table."""
    worst: dict[str, Result] = {}
    for result in results:
        worst.setdefault(result.row.request, result)
    return list(worst.values())


def report(results: Sequence[Result], peer: Peer, conditions: str, options: argparse.Namespace) -> None:
    results = sorted(results, key=lambda result: -result.ratio)
    header = ["request", "size", "way", f"{OURS}, us", f"{peer.name}, us", "ratio",
              *([f"ratio to {BEFORE}"] if options.before else [])]
    parts = {
        "commands": with_legend(distribution(results),
                                f"A row's figure is the CPU time of all processes, divided by that of {peer.name} with "
                                f"two replicas and `WAIT 2`. All servers have `appendonly yes`. {conditions}"),
        "worst commands": with_legend(markdown(header, [one.cells() for one in worst_of_each(results)[:WORST_ROWS]]),
                                      "Each request is shown in its worst size and way. The times are for one request, "
                                      f"and a ratio has its 95 % interval. {conditions}")}
    if options.rows:
        print(aligned(header, [result.cells() for result in results]))
    print(*parts.values(), sep="\n", end="")
    if options.write:
        write_parts(parts)


def program_path(text: str) -> str:
    if not os.access(text, os.X_OK):
        raise argparse.ArgumentTypeError(f"{text} is not a program")
    return os.path.abspath(text)


def pattern(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text, re.IGNORECASE)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"{text} is not a regular expression: {error}") from error


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench commands", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", type=pattern, metavar="PATTERN",
                        help="run only the requests in which one of these regular expressions is found")
    parser.add_argument("--size", action="append", choices=SIZES, help="repeatable (default: small and large)")
    parser.add_argument("--way", action="append", choices=WAYS, help="repeatable (default: alone and pipeline)")
    parser.add_argument("--all", action="store_true", help="make all sizes and all ways the default")
    parser.add_argument("--rows", action="store_true", help="also print all rows, the worst first")
    parser.add_argument("--seconds", type=servers.positive, default=0,
                        help="repeat each row for so long, for a narrower interval (default: six rounds)")
    parser.add_argument("--program", type=program_path, default=BINARY, metavar="PATH",
                        help="the chainring program to measure")
    parser.add_argument("--before", type=program_path, metavar="PROGRAM",
                        help="also compare with this chainring program")
    add_write_option(parser)
    servers.add_peer_option(parser, "redis")
    options = parser.parse_args()
    if options.write and (options.before or options.patterns or options.size or options.way):
        parser.error("--write takes no pattern, --size, --way or --before")
    rows = [row for row in read_rows()[0]
            if not options.patterns or any(one.search(row.request) for one in options.patterns)]
    peers = servers.chosen_peers(parser, options)
    if len(peers) != 1:
        parser.error("this benchmark needs exactly one peer")
    enter_private_network()
    conditions, sweep = servers.conditions(peers, program=options.program), Sweep(peers[0], options)
    ways = list(dict.fromkeys(options.way or (WAYS if options.all else DEFAULT_WAYS)))
    for size in dict.fromkeys(options.size or (SIZES if options.all else DEFAULT_SIZES)):
        for group in [way for way in ways if way != SPREAD], [way for way in ways if way == SPREAD]:
            sweep.measure(rows, SIZES[size], group)
    options.write = options.write and not sweep.failures
    if sweep.results:
        report(sweep.results, peers[0], conditions, options)
    if sweep.failures:
        sys.exit("\n".join(["bench: no page was changed, and these rows have failed:", *sweep.failures]))
    if not sweep.results:
        sys.exit("bench: no row has such a request, size and way")


if __name__ == "__main__":
    main()
