"""Draws with gnuplot how Chainring compares with the best peer, as one bar for each load."""

import pathlib
import subprocess
from collections.abc import Mapping

BETTER, WORSE = 0x1b7f5c, 0xc0532b
ROW_PIXELS = 19


def draw(path: pathlib.Path, groups: Mapping[str, Mapping[str, float]]) -> None:
    """Writes a PNG file. `groups` is {title: {load: how many times better Chainring is}}."""
    titles, bars, line = [], [], 0
    for title, loads in groups.items():
        titles.append(f'set label "{title}" at screen 0.01, first {line + 1} font "sans bold,10" boxed front')
        line += 2
        for load, factor in loads.items():
            bars.append(f'{line} {factor} {BETTER if factor > 1 else WORSE} "{load}"')
            line += 1
    factors = [factor for loads in groups.values() for factor in loads.values()]
    script = [
        f'set terminal pngcairo noenhanced size 820,{ROW_PIXELS * line + 80} font "sans,9"',
        "set style textbox opaque noborder",
        *titles,
        "$bars << END", *bars, "END",
        'set xlabel "How many times better Chainring is than the best peer. Below 1 it is worse."',
        "unset key", "set border 1", "set tics nomirror scale 0", "set logscale x", "set xtics (0.25, 0.5, 1, 2, 4)",
        f"set xrange [{min(*factors, 0.5) / 1.3}:{max(*factors, 2) * 1.3}]", f"set yrange [{line}:0]",
        "set arrow from 1, graph 0 to 1, graph 1 nohead",
        "plot $bars using 2:1:(1):2:($1-0.35):($1+0.35):3:yticlabels(4) with boxxyerror fill solid lc rgb variable, "
        "$bars using ($2 > 1 ? $2 * 1.08 : $2 / 1.08):1:(sprintf('%.2f', $2)) with labels",
    ]
    path.write_bytes(subprocess.run(["gnuplot"], input="\n".join(script).encode(), stdout=subprocess.PIPE,
                                    check=True).stdout)
