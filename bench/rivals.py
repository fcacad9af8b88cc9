"""Chainring's speed beside the current Redis and Valkey. The parts are:

  mixed      One write for ten reads, with three copies on every side: throughput, CPU time and latency.
  writes     SETs in batches, with three copies on every side. The peers have two replicas, and their client sends WAIT.
  router     Three copies behind a router, beside peers without replicas.
  commands   The CPU time of a lone node for each command, beside the peers and a server that answers a constant.

All sides run at the same time and take turns. The output is Markdown, and has the medians of the rounds.
"""

import argparse
import os
import pathlib
import sys
import textwrap
from collections.abc import Mapping

import plot
import servers
from loads import PARTS, Effort
from tables import Comparison, Headline, headline_table, replace_parts

ROOT = pathlib.Path(__file__).resolve().parent.parent
FULL, QUICK = Effort(rounds=3, scale=1), Effort(rounds=1, scale=0.4)

WITH_WAIT = "two replicas, `WAIT 2` after writes"
ALONE = "one process, no replicas"
HEADLINES = (
    Headline("requests a second, ten GETs for each SET, batches of 16", "mixed", ("64 bytes",), WITH_WAIT),
    Headline("SETs a second, 8 connections, batches of 16", "writes", ("8", "16"), WITH_WAIT),
    Headline("SETs a second, 1 connection, no batches", "writes", ("1", "1"), WITH_WAIT),
    Headline("GETs a second, 50 connections, no pipeline", "router", ("GET, 64 bytes", "1"), ALONE),
    Headline("SETs a second, 50 connections, no pipeline", "router", ("SET, 64 bytes", "1"), ALONE),
    Headline("GETs a second, 50 connections, pipeline 16", "router", ("GET, 64 bytes", "16"), ALONE),
    Headline("SETs a second, 50 connections, pipeline 16", "router", ("SET, 64 bytes", "16"), ALONE),
)
PLOTTED = {
    "mixed": "Ten reads for each write, three copies on every side: requests a second",
    "writes": "Writes, three copies on every side: writes a second",
    "router": "Three copies and a router, beside one process: requests a second",
    "commands": "A lone node, beside one process: CPU time",
}


def advantages(comparison: Comparison) -> dict[str, float]:
    """For each row, how many times better Chainring is than the best peer."""
    def label(row: tuple[str, ...]) -> str:
        return ", ".join(f"{key} {value}" if value.isdigit() else value for key, value in zip(comparison.keys, row))
    return {label(row): comparison.ratio(row) ** (-1 if comparison.lower_is_better else 1) for row in comparison.rows}


def write_manual(conditions: str, comparisons: Mapping[str, Comparison]) -> None:
    tables = {name: comparison.table() for name, comparison in comparisons.items()}
    for page, parts in ((ROOT / "docs/benchmarks.md", {"conditions": conditions, **tables}),
                        (ROOT / "README.md", {"headlines": headline_table(HEADLINES, comparisons)})):
        page.write_text(replace_parts(page.read_text(encoding="utf-8"), parts), encoding="utf-8")
    groups = {title: advantages(comparisons[name]) for name, title in PLOTTED.items()}
    plot.draw(ROOT / "docs/pictures/speed.png", groups)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help="all by default")
    parser.add_argument("--rounds", type=servers.positive, help=f"{FULL.rounds} by default")
    parser.add_argument("--quick", action="store_true", help="run one short round, which takes two minutes")
    parser.add_argument("--write", action="store_true",
                        help="also put the tables and the plot into docs/benchmarks.md and README.md")
    servers.add_peer_option(parser)
    options = parser.parse_args()
    for part in options.parts:
        if part not in PARTS:
            parser.error(f"there is no part '{part}'; the parts are {', '.join(PARTS)}")
    if options.write and (options.parts or options.quick):
        parser.error("--write needs a full run of all parts")
    peers = servers.chosen_peers(parser, options)
    if not peers or len({peer.name for peer in peers}) < len(peers):
        parser.error("the comparison needs at least one peer, and the peers must differ in their name or version")
    effort = QUICK if options.quick else FULL
    effort = Effort(options.rounds or effort.rounds, effort.scale)

    is_profiled = "profiled" in pathlib.Path(os.environ["CHAINRING_BINARY"]).parts
    build = "the profile-optimized build of the package" if is_profiled else "built as by `./dev up`"
    conditions = textwrap.fill(f"Measured on {servers.describe(peers)}. Chainring is {build}. Rounds: {effort.rounds}.",
                               120) + "\n"
    print(conditions, flush=True)
    comparisons = {}
    for part in options.parts or PARTS:
        print(f"## {part}\n", flush=True)
        for comparison in PARTS[part](peers, effort):
            comparisons[comparison.name] = comparison
            print(comparison.table(), flush=True)
    if options.write:
        write_manual(conditions, comparisons)
        print("bench: docs/benchmarks.md, its plot and README.md are rewritten; check their prose", file=sys.stderr)


if __name__ == "__main__":
    main()
