"""Draws how Chainring compares with the best peer: plot.py FILE.png, with the rows as JSON on standard input.

The input is {title: {row: advantage}}. An advantage above 1 means that Chainring is so many times better. This is a
program of its own, because it needs Debian's Python with python3-matplotlib.
"""

import json
import sys

import matplotlib.figure
import matplotlib.ticker

BETTER, WORSE = "#1b7f5c", "#c0532b"
TICKS = (0.25, 0.5, 1, 2, 4)


def main() -> None:
    panels: dict[str, dict[str, float]] = json.load(sys.stdin)
    heights = [len(rows) + 1 for rows in panels.values()]
    figure = matplotlib.figure.Figure(figsize=(8, 0.22 * sum(heights) + 1.6), layout="constrained")
    axes = figure.subplots(len(panels), sharex=True, gridspec_kw={"height_ratios": heights}, squeeze=False)[:, 0]
    advantages = [value for rows in panels.values() for value in rows.values()]
    for axis, (title, rows) in zip(axes, panels.items()):
        bars = axis.barh(list(rows), [value - 1 for value in rows.values()], left=1,
                         color=[BETTER if value > 1 else WORSE for value in rows.values()])
        axis.bar_label(bars, [f"{value:.2f}" for value in rows.values()], padding=3, fontsize=8)
        axis.set_title(title, loc="left", fontsize=10)
        axis.set_xscale("log")
        axis.set_xlim(min(*advantages, 0.5) / 1.3, max(*advantages, 2) * 1.3)
        axis.xaxis.set_major_locator(matplotlib.ticker.FixedLocator(TICKS))
        axis.xaxis.set_major_formatter("{x:g}")
        axis.xaxis.set_minor_locator(matplotlib.ticker.NullLocator())
        axis.tick_params(labelsize=8)
        axis.axvline(1, color="black", linewidth=0.8)
        axis.invert_yaxis()
    axes[-1].set_xlabel("How many times better Chainring is than the best peer (below 1 it is worse)")
    figure.savefig(sys.argv[1], dpi=100)


if __name__ == "__main__":
    main()
