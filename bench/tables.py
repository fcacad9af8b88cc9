"""The results of benchmarks as Markdown tables."""

import dataclasses
import statistics
import textwrap
from collections.abc import Sequence

OURS = "Chainring"

Samples = dict[str, list[float]]  # of each side, one for each round


def number(value: float) -> str:
    """Whole numbers from 100 on, and three significant digits below that."""
    return f"{value:,.{0 if value >= 99.95 else 1 if value >= 9.995 else 2}f}"


def markdown(header: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in [header, ["---"] * len(header), *rows])


def narrowed(header: Sequence[str], rows: Sequence[Sequence[str]], titles: Sequence[str]) -> str:
    """A table with only the columns that have these titles."""
    return markdown(titles, [[row[header.index(title)] for title in titles] for row in rows])


def aligned(header: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """A table whose columns also line up in plain text."""
    widths = [max(map(len, column)) for column in zip(header, *rows)]
    rule = ["-" * width for width in widths]
    return "".join(f"| {' | '.join(map(str.ljust, row, widths))} |\n" for row in [header, rule, *rows])


def with_legend(table: str, legend: str) -> str:
    return f"{table}\n{textwrap.fill(legend, 120, break_on_hyphens=False)}\n"


@dataclasses.dataclass
class Comparison:
    """One figure, measured on each side for several loads. A row is named by its values of the `keys`."""

    name: str
    title: str
    keys: tuple[str, ...]
    lower_is_better: bool
    rows: dict[tuple[str, ...], Samples] = dataclasses.field(default_factory=dict)

    def add(self, row: tuple[str, ...], side: str, value: float) -> None:
        self.rows.setdefault(row, {}).setdefault(side, []).append(value)

    def median(self, row: tuple[str, ...], side: str) -> float:
        return statistics.median(self.rows[row][side])

    def best_peer(self, row: tuple[str, ...]) -> str:
        peers = [side for side in self.rows[row] if side != OURS]
        return (min if self.lower_is_better else max)(peers, key=lambda side: self.median(row, side))

    def ratio(self, row: tuple[str, ...]) -> float:
        return self.median(row, OURS) / self.median(row, self.best_peer(row))

    def spread(self, row: tuple[str, ...]) -> float:
        """The difference between the highest and the lowest round over the median. Only the ratio's sides count."""
        sides = self.rows[row][OURS], self.rows[row][self.best_peer(row)]
        return max((max(values) - min(values)) / statistics.median(values) for values in sides)

    def table(self) -> str:
        sides = list(next(iter(self.rows.values())))
        rows = [[*row, *(number(self.median(row, side)) for side in sides), f"{self.ratio(row):.2f}",
                 f"{self.spread(row):.0%}" if len(self.rows[row][OURS]) > 1 else ""] for row in self.rows]
        better = "Lower" if self.lower_is_better else "Higher"
        return f"{self.title}. {better} is better.\n\n" + markdown([*self.keys, *sides, "ratio", "spread"], rows)
