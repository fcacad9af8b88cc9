"""What bench/failover.py has measured: figures of each round, the tables made of them, and the file that keeps what was
seen and which rounds are done, so that a run can be made in parts."""

import json
import math
import os
import statistics


class Results:
    """Rows of figures, one for each key (system, clients, incident ...), with a list of what each round gave."""

    def __init__(self):
        self.rows = {}

    def add(self, key, figures):
        row = self.rows.setdefault(tuple(key), {})
        for name, value in figures.items():
            row.setdefault(name, []).append(value)

    def join(self, other):
        """Takes over the rounds of `other`."""
        for key, row in other.rows.items():
            mine = self.rows.setdefault(key, {})
            for name, values in row.items():
                mine.setdefault(name, []).extend(values)


class Record:
    """Results by kind, and the rounds that gave them. `file` (or None) keeps them; what is in it already counts, if it
    was measured with the same `settings`."""

    def __init__(self, file, settings, kinds):
        self.file, self.settings = file, settings
        self.results = {kind: Results() for kind in kinds}
        self.machines, self.done, self.troubles = [], [], []
        if file and os.path.exists(file):
            self.read()

    def read(self):
        with open(self.file, encoding="utf-8") as file:
            kept = json.load(file)
        if kept["settings"] != self.settings:
            raise ValueError(f"{self.file} was measured with other settings: {kept['settings']}")
        self.machines, self.done, self.troubles = kept["machines"], kept["done"], kept["troubles"]
        for kind, results in self.results.items():
            results.rows = {tuple(row.pop("of")): row for row in kept["results"][kind]}

    def finish(self, name, found, troubles=()):
        """A round is complete. `found`: {kind: Results}; `troubles`: what ended a part of it"""
        for kind, results in found.items():
            self.results[kind].join(results)
        self.done.append(name)
        self.troubles.extend(troubles)
        self.write()

    def write(self):
        if not self.file:
            return
        rows = {kind: [{"of": key, **row} for key, row in results.rows.items()]
                for kind, results in self.results.items()}
        with open(self.file + ".new", "w", encoding="utf-8") as file:
            json.dump({"settings": self.settings, "machines": self.machines, "done": self.done,
                       "troubles": self.troubles, "results": rows}, file)
        os.replace(self.file + ".new", self.file)


# ---- tables

def print_failures(results):
    print_table(("system", "clients at", "incident", "slots", "rounds", "longest gap", "p99", "longest wait", "errors",
                 "lost", "older reads"),
                [[*key, len(row["gap"]), spread(row["gap"]), spread(row["p99"]), spread(row["longest"]),
                  total(row["failed"]), total(row["lost"]), total(row["older"])]
                 for key, row in results.rows.items()])


def print_pauses(results):
    """Pauses of all rounds count together: each is one of a slot."""
    print_table(("system", "clients at", "change", "slots", "rounds", "pauses seen", "median", "p99", "greatest",
                 "before: median", "p99", "greatest", "errors", "lost"),
                [[*key, len(row["pauses"]), total(map(len, row["pauses"])), *of_all(row["pauses"]),
                  *of_all(row["before"]), total(row["failed"]), total(row["lost"])]
                 for key, row in results.rows.items()])
    print_trouble(results)


def ratio(row, figure, choose, *others):
    """The median of the rounds' figures, each divided by one of the other figures of its round."""
    usual = map(choose, *(row[other] for other in others))
    return middle([value / max(base, 1) for value, base in zip(row[figure], usual)], 2)


def print_moves(results):
    print_table(("system", "clients at", "load", "change", "rounds", "copies of slots", "seconds", "MB/s",
                 "writes/s before", "meanwhile", "of these on changed slots", "after", "rate kept", "p99 before", "p99",
                 "p99 over usual", "longest wait", "longest gap", "errors", "lost"),
                [[*key, len(row["seconds"]), middle(row["copies"]),
                  f"{middle(row['seconds'], 1)} ({max(row['seconds']):,.1f})", middle(row["rate"], 1),
                  middle(row["steady"]), middle(row["writes"]), middle(row["moved_writes"]), middle(row["later"]),
                  ratio(row, "writes", min, "steady", "later"), spread(row["steady_p99"]), spread(row["p99"]),
                  ratio(row, "p99", max, "steady_p99", "later_p99"), spread(row["longest"]), spread(row["gap"]),
                  total(row["failed"]), total(row["lost"])]
                 for key, row in results.rows.items()])
    print_trouble(results)


def print_trouble(results):
    for key, row in results.rows.items():
        for trouble in dict.fromkeys(sum(row["trouble"], [])):
            print(f"\n{', '.join(key)}: {trouble}")


def print_table(columns, rows):
    for cells in (columns, ["---"] * len(columns), *rows):
        print("| " + " | ".join(str(cell) for cell in cells) + " |")


def total(values):
    return f"{sum(values):,}"


def middle(values, digits=0):
    return f"{statistics.median(values):,.{digits}f}"


def milliseconds(micros):
    return f"{micros / 1000:,.0f}" if micros >= 10000 else f"{micros / 1000:.1f}"


def spread(values):
    return f"{milliseconds(statistics.median(values))} ({milliseconds(max(values))})"


def quantile(values, share):
    """The least value that `share` of them do not exceed."""
    return sorted(values)[max(1, math.ceil(share * len(values))) - 1]


def of_all(rounds):
    """Median, p99 and greatest of what all rounds have seen."""
    values = sum(rounds, [])
    return [milliseconds(quantile(values, share)) for share in (0.5, 0.99, 1)] if values else ["-"] * 3
