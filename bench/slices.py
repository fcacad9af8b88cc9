"""Compares servers on a noisy machine.

In a round, each side gets one short slice of the load. Only slices of the same round are divided by each other, so
noise that lasts longer than a round cancels out. The median of these ratios ignores the shorter noise.
"""

import dataclasses
import itertools
import math
import random
import statistics
import time
from collections.abc import Callable, Mapping, Sequence

TOLERANCE = 0.05
ROUNDS_MIN = 6  # Fewer values have no 95 % interval.
STEADY_ROUNDS_MIN = 60  # A few rounds may agree by chance.

Figures = dict[str, float]


@dataclasses.dataclass(frozen=True)
class Ratio:
    median: float
    low: float
    high: float

    def __str__(self) -> str:
        return f"{self.median:.2f} ({self.low:.2f} to {self.high:.2f})"


def estimate(values: Sequence[float]) -> Ratio:
    """The median with its 95 % interval by the sign test, which assumes no particular distribution."""
    ordered, count = sorted(values), len(values)
    assert count >= ROUNDS_MIN
    tails = itertools.accumulate(math.comb(count, below) for below in range(count))
    rank = next(below for below, ways in enumerate(tails) if ways / 2 ** count > 0.025)
    return Ratio(statistics.median(ordered), ordered[rank - 1], ordered[-rank])


class Rounds(list[dict[str, Figures]]):
    """Each round has the figures of each side."""

    def median(self, figure: str, side: str) -> float:
        return statistics.median(one[side][figure] for one in self)

    def ratio(self, figure: str, side: str, other: str) -> Ratio:
        return estimate([one[side][figure] / one[other][figure] for one in self])

    def noise(self, side: str, twin: str) -> float:
        """How far from 1 the intervals of two equal sides reach."""
        ratios = [self.ratio(figure, side, twin) for figure in ("cpu", "rate")]
        return max(max(1 - ratio.low, ratio.high - 1) for ratio in ratios)


def alternate(sides: Mapping[str, Callable[[], Figures]], seconds: float,
              twins: tuple[str, str] | None = None) -> Rounds:
    """Runs rounds until the time is over, or until the `twins`, which are the same program, agree."""
    deadline, rounds = time.monotonic() + seconds, Rounds()
    while len(rounds) < ROUNDS_MIN or time.monotonic() < deadline:
        # The order is random, so that no side always follows the same one, or keeps in step with a timer.
        rounds.append({name: sides[name]() for name in random.sample(list(sides), len(sides))})
        if twins and len(rounds) >= STEADY_ROUNDS_MIN and rounds.noise(*twins) <= TOLERANCE:
            break
    return rounds
