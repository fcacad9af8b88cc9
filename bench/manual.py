"""Puts the tables of benchmarks into docs/benchmarks.md, and derives the README's table from that page.

A generated part of a page stands between two comments, `<!-- bench: NAME -->` and `<!-- end -->`. It has one table,
and a legend that names the release. Run this file after changing which rows the README shows.
"""

import argparse
import pathlib
import re
import sys
from collections.abc import Iterator, Mapping

from tables import OURS, aligned, with_legend

ROOT = pathlib.Path(__file__).resolve().parent.parent
PAGE, README = ROOT / "docs" / "benchmarks.md", ROOT / "README.md"
SIZING = ROOT / "docs" / "operations" / "sizing.md"
PART = re.compile(r"^<!-- bench: (?P<name>[^\n]+) -->\n(?P<text>.*?)^<!-- end -->$", re.M | re.S)


def find_part(page: str, name: str) -> re.Match[str]:
    """Raises ValueError unless the page has exactly one place for the part."""
    places = [place for place in PART.finditer(page) if place["name"] == name]
    if len(places) != 1:
        raise ValueError(f"the page has {len(places)} places for '{name}'")
    return places[0]


def replace_parts(page: str, parts: Mapping[str, str]) -> str:
    for name, text in parts.items():
        start, end = find_part(page, name).span("text")
        page = f"{page[:start]}\n{text}\n{page[end:]}"
    return page


class Table:
    """The table of a generated part. All methods raise ValueError if the part lacks what they look for."""

    def __init__(self, page: str, name: str) -> None:
        text = find_part(page, name)["text"]
        release = re.search(rf"{OURS}\s(\d+\.\d+\.\d+)", text)
        if not release:
            raise ValueError(f"the table '{name}' names no release")
        self.name, self.release, self.text = name, release[1], text
        self.header, _, *rows = ([cell.strip() for cell in line[1:-1].split("|")]
                                 for line in text.splitlines() if line.startswith("|"))
        self.rows = [dict(zip(self.header, row, strict=True)) for row in rows]

    def row(self, *patterns: str) -> dict[str, str]:
        """The first row whose first cells match these regular expressions."""
        for row in self.rows:
            if all(map(re.fullmatch, patterns, row.values())):
                return row
        raise ValueError(f"the table '{self.name}' has no row '{', '.join(patterns)}'")

    def peer(self) -> str:
        """The first release of Redis or Valkey that the part names."""
        found = re.search(r"(Redis|Valkey)\s(\d+\.\d+\.\d+)", self.text)
        if not found:
            raise ValueError(f"the table '{self.name}' names no peer")
        return f"{found[1]} {found[2]}"

    def column(self, pattern: str) -> str:
        for title in self.header:
            if re.fullmatch(pattern, title):
                return title
        raise ValueError(f"the table '{self.name}' has no column '{pattern}'")


def figure(cell: str) -> str:
    """The cell without its interval or its worst round."""
    return cell.partition(" ")[0]


def value(cell: str) -> float:
    return float(figure(cell).replace(",", ""))


def product(peer: str) -> str:
    """The name and the version of a peer, without its settings."""
    return peer.partition(",")[0]


def verdict(advantage: float) -> str:
    return "wins" if advantage > 0 else "loses" if advantage < 0 else "ties"


def beside(ours: str, peer: str, theirs: str, unit: str) -> list[str]:
    """The cells of both sides, and the result. Higher is better for rates, and lower for all other units."""
    excess = value(ours) - value(theirs)
    return [figure(ours) + unit, f"{product(peer)}: {figure(theirs)}{unit}",
            verdict(excess if unit == "/s" else -excess)]


def overview_rows(page: str) -> Iterator[list[str]]:
    """The numbers in parentheses refer to the notes below the README's table."""
    for title, name, key, unit in (("writes lost in failovers", "losses", "acknowledged writes lost", ""),
                                   ("pause when a host is lost", "pauses", "host disconnected", " ms")):
        table = Table(page, name)
        row, peer = table.row(key), table.column(".*, 1 s")
        yield [title, *beside(row[f"{OURS}, router"], peer, row[peer], unit), "no (1)", table.release]

    table = Table(page, "own locks")
    row, peer = table.row("16"), table.column("etcd .*")
    yield ["lock and unlock, 16 clients", *beside(row[OURS], peer, row[peer], "/s"), "yes (2)", table.release]

    table = Table(page, "requests")
    for title, key in ("replicated SET of 64 B", "SET of 64 B with a TTL"), ("GET of 64 B", "GET of 64 B"):
        row = table.row(key)
        ratio = figure(row["throughput ratio"])
        yield [title, f"{row['requests a second']}/s", f"{ratio} times {table.peer()}",
               verdict(value(ratio) - 1), "yes (3)", table.release]

    table = Table(page, "home")
    ratio = figure(table.row("GET of 64 B")[table.column("four, spread")])
    yield ["CPU time of a GET, four hosts", "spread keys", f"{ratio} times {table.peer()}", verdict(1 - value(ratio)),
           "no (4)", table.release]

    table = Table(page, "always")
    rate = table.column("writes a second, .*")
    ours, theirs = (table.row(server)[rate] for server in (f"{OURS}, always", ".* WAITAOF"))
    yield ["durable writes, 50 clients", *beside(ours, table.peer(), theirs, "/s"), "yes (5)", table.release]

    table = Table(page, "applications")
    for title, key in ("cache jobs, django-redis", r"django-redis \S+"), ("queue jobs, Celery", r"Celery \S+"):
        row = table.row(key, "1")
        yield [title, *beside(row["jobs a second"], table.peer(), row["peer's jobs a second"], "/s"), "no (6)",
               table.release]

    table = Table(page, "memory")
    for title, key in ("memory, compressible cache", "real values"), ("memory, random bytes", ".* do not compress"):
        row = table.row(f"three copies of a full cache of {key}, MB")
        yield [title, *beside(row[OURS], row["peer"], row["one process of the peer"], " MB"), "no (7)", table.release]


def overview(page: str) -> str:
    """The README's table. Each of its figures is a cell of `page`."""
    header = ["measurement", OURS, "beside a peer", "result", "equal work", "release"]
    libraries = Table(page, "applications").rows

    def span(column: str) -> str:
        ratios = [value(row[column]) for row in libraries]
        return f"{min(ratios):.2f} to {max(ratios):.2f}"

    return with_legend(aligned(header, list(overview_rows(page))),
                       f"Over all measured cache and queue libraries, Chainring reaches {span('throughput ratio')} of "
                       "the peer's rate without sharding, which is the default of `chainring host`. With sharding, it "
                       f"reaches {span('throughput ratio with sharding')}.")


def add_write_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--write", action="store_true",
                        help="also put the results into docs/benchmarks.md, and update the table of README.md")


def write_parts(parts: Mapping[str, str], sizing: Mapping[str, str] | None = None) -> None:
    """Exits without changing a page if a part names no release, or lacks a figure that the README shows.

    `sizing` has parts for the page on sizing.
    """
    try:
        page = replace_parts(PAGE.read_text(encoding="utf-8"), parts)
        tables = [Table(page, name) for name in parts]
        readme = replace_parts(README.read_text(encoding="utf-8"), {"overview": overview(page)})
        if sizing:
            SIZING.write_text(replace_parts(SIZING.read_text(encoding="utf-8"), sizing), encoding="utf-8")
    except ValueError as error:
        sys.exit(f"bench: no page was changed: {error}")
    PAGE.write_text(page, encoding="utf-8")
    README.write_text(readme, encoding="utf-8")
    for table in tables:
        print(f"bench: the table '{table.name}' of {PAGE.name} is now from release {table.release}; check the prose "
              "around it", file=sys.stderr)


if __name__ == "__main__":
    write_parts({})
