"""Condenses the long output of failover.py, locks.py and persistence.py into the tables of docs/benchmarks.md.

The functions are pure. Those that take `conditions`, the sentences that name the machine and the releases, return
parts for manual.py.
"""

import statistics
from collections.abc import Sequence

from results import Results, middle, milliseconds, ratio, spread
from rounds import OF_BOTH
from tables import OURS, Comparison, markdown, number, with_legend

INCIDENTS = {
    "kill": "node killed",
    "freeze": "node frozen",
    "cut host": "host disconnected",
    "cut host from its peers": "host disconnected from its peers, but not from clients",
    "kill leader": "leading coordinator killed",
    "freeze leader": "leading coordinator frozen",
    "cut leader's host": "host with the leading coordinator and a node disconnected",
}
MOVE = "add a node"
CONTENDING_CLIENTS = 16

Row = dict[str, list[float]]  # the values of each figure, one for each round


def side_name(system: str, way: str) -> str:
    return f"{OURS}, {way}" if system == "chainring" else system


def failures(results: Results, conditions: str) -> dict[str, str]:
    """REQUIRES: each side has run all incidents of OF_BOTH."""
    sides: dict[str, dict[str, list[Row]]] = {}  # An incident has a row for each group of slots.
    for (system, way, incident, _), row in results.rows.items():
        sides.setdefault(side_name(system, way), {}).setdefault(incident, []).append(row)

    def pause(groups: Sequence[Row]) -> str:
        gaps = max((row["gap"] for row in groups), key=statistics.median)
        return spread(gaps) if len(gaps) > 1 else milliseconds(gaps[0])

    def count(groups: Sequence[Row], figure: str) -> float:
        """Errors are counted for each group. The other figures cover all slots, so each group repeats them."""
        counts = [sum(row[figure]) for row in groups]
        return sum(counts) if figure == "failed" else max(counts)

    pauses = [[title, *(pause(side[incident]) if incident in side else "" for side in sides.values())]
              for incident, title in INCIDENTS.items()]
    totals = [[title, *(f"{sum(count(side[one], figure) for one in OF_BOTH):,}" for side in sides.values())]
              for figure, title in (("lost", "acknowledged writes lost"),
                                    ("older", "stale reads (older than an acknowledged write)"),
                                    ("failed", "operations that got an error"))]
    causes = "".join(f'"{name}" lost {lost:,} in the failure "{INCIDENTS[incident]}". '
                     for name, side in sides.items() for incident, groups in side.items()
                     if (lost := count(groups, "lost")))
    return {"pauses": with_legend(markdown(["failure", *sides], pauses), conditions),
            "losses": with_legend(markdown(["total", *sides], totals), causes + conditions)}


def resharding(results: Results, conditions: str) -> dict[str, str]:
    header = ["system", "load", "duration, s", "rate kept", "p99 meanwhile, ms", "longest pause, ms"]
    rows = [[side_name(system, way), load, middle(row["seconds"], 1), ratio(row, "writes", min, "steady", "later"),
             *(milliseconds(statistics.median(row[time])) for time in ("p99", "gap"))]
            for (system, way, load, move), row in results.rows.items() if move == MOVE]
    return {"resharding": with_legend(markdown(header, rows), conditions)}


def own_locks(results: Results, conditions: str) -> dict[str, str]:
    counts, sides = (list(dict.fromkeys(column)) for column in zip(*results.rows))
    rows = [[str(clients), *(middle(results.rows[clients, side]["rate"]) for side in sides)] for clients in counts]
    return {"own locks": with_legend(markdown(["clients, each with its own lock", *sides], rows), conditions)}


def contended_lock(results: Results, conditions: str) -> dict[str, str]:
    header = [f"{CONTENDING_CLIENTS} clients on one lock", "pairs a second", "p99, ms", "grants out of order"]
    rows = [[side, middle(row["rate"]), milliseconds(statistics.median(row["p99"])),
             f"{100 * sum(row['overtaking']) / max(sum(row['grants']), 1):.0f} %"]
            for (clients, side), row in results.rows.items() if clients == CONTENDING_CLIENTS and row]
    return {"contended lock": with_legend(markdown(header, rows), conditions)}


def log(comparisons: Sequence[Comparison], peer: str, conditions: str) -> dict[str, str]:
    """REQUIRES: all parts of persistence.py have run."""
    def row(title: str, name: str, *key: str, divisor: int = 1) -> list[str]:
        table = next(one for one in comparisons if one.name == name)
        return [title, *(number(table.median(key, side) / divisor) for side in (OURS, peer)), f"{table.ratio(key):.2f}",
                f"{100 * table.spread(key):.0f} %" if len(table.rows[key][OURS]) > 1 else ""]

    rows = [row("CPU time of all processes for a write, one at a time, us", "writes cpu", "1", "1"),
            row("the same with 8 connections and batches of 16, us", "writes cpu", "8", "16"),
            row("p99 without a rewrite, ms", "rewrite", "p99 without a rewrite, us", divisor=1000),
            row("p99 during a rewrite, ms", "rewrite", "p99 during the rewrite, us", divisor=1000),
            row("duration of that rewrite, s", "rewrite", "duration of the rewrite, s")]
    header = ["measurement", OURS, peer, "ratio", "spread of the rounds"]
    return {"log": with_legend(markdown(header, rows), conditions)}
