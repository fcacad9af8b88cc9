"""The results of bench/rivals.py as Markdown tables, and their places in the manual.

A generated part of a page stands between two comments, `<!-- bench: NAME -->` and `<!-- end -->`.
"""

import dataclasses
import re
import statistics
from collections.abc import Mapping, Sequence

OURS = "Chainring"
CONSTANT = "constant answer"  # the limit of this machine; it is shown, but it is no peer

Samples = dict[str, list[float]]  # of each side, one for each round


def number(value: float) -> str:
    """Whole numbers from 100 on, and three significant digits below that."""
    return f"{value:,.{0 if value >= 99.95 else 1 if value >= 9.995 else 2}f}"


def markdown(header: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in [header, ["---"] * len(header), *rows])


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
        peers = [side for side in self.rows[row] if side not in (OURS, CONSTANT)]
        return (min if self.lower_is_better else max)(peers, key=lambda side: self.median(row, side))

    def ratio(self, row: tuple[str, ...]) -> float:
        return self.median(row, OURS) / self.median(row, self.best_peer(row))

    def wins(self, row: tuple[str, ...]) -> bool:
        return self.ratio(row) < 1 if self.lower_is_better else self.ratio(row) > 1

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


@dataclasses.dataclass(frozen=True)
class Headline:
    """A row of the README's table."""

    measurement: str
    comparison: str
    row: tuple[str, ...]
    settings: str  # of the peer


def headline_table(headlines: Sequence[Headline], comparisons: Mapping[str, Comparison]) -> str:
    """Each row has the best peer. The better figure is bold."""
    rows = []
    for headline in headlines:
        comparison, row = comparisons[headline.comparison], headline.row
        peer = comparison.best_peer(row)
        figures = [number(comparison.median(row, side)) for side in (OURS, peer)]
        better = 0 if comparison.wins(row) else 1
        figures[better] = f"**{figures[better]}**"
        rows.append([headline.measurement, *figures, f"{peer}, {headline.settings}"])
    return markdown(["measurement", OURS, "best peer", "that peer and its settings"], rows)


def replace_parts(page: str, parts: Mapping[str, str]) -> str:
    """Raises ValueError unless the page has exactly one place for each part."""
    for name, text in parts.items():
        places = list(re.finditer(rf"^<!-- bench: {re.escape(name)} -->\n(.*?)^<!-- end -->$", page, re.M | re.S))
        if len(places) != 1:
            raise ValueError(f"the page has {len(places)} places for '{name}'")
        page = f"{page[:places[0].start(1)]}\n{text}\n{page[places[0].end(1):]}"
    return page
