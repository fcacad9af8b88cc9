"""The results of benchmarks as Markdown tables, and their places in the manual.

A generated part of a page stands between two comments, `<!-- bench: NAME -->` and `<!-- end -->`.
"""

import dataclasses
import pathlib
import re
import statistics
import sys
import textwrap
from collections.abc import Mapping, Sequence

OURS = "Chainring"
ROOT = pathlib.Path(__file__).resolve().parent.parent

Samples = dict[str, list[float]]  # of each side, one for each round


def number(value: float) -> str:
    """Whole numbers from 100 on, and three significant digits below that."""
    return f"{value:,.{0 if value >= 99.95 else 1 if value >= 9.995 else 2}f}"


def markdown(header: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in [header, ["---"] * len(header), *rows])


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


def replace_parts(page: str, parts: Mapping[str, str]) -> str:
    """Raises ValueError unless the page has exactly one place for each part."""
    for name, text in parts.items():
        places = list(re.finditer(rf"^<!-- bench: {re.escape(name)} -->\n(.*?)^<!-- end -->$", page, re.M | re.S))
        if len(places) != 1:
            raise ValueError(f"the page has {len(places)} places for '{name}'")
        page = f"{page[:places[0].start(1)]}\n{text}\n{page[places[0].end(1):]}"
    return page


def write_part(page: str, name: str, text: str) -> None:
    """`page` is a path from the top of the repository."""
    path = ROOT / page
    path.write_text(replace_parts(path.read_text(encoding="utf-8"), {name: text}), encoding="utf-8")
    print(f"bench: the part '{name}' of {page} is rewritten; check the prose around it", file=sys.stderr)
