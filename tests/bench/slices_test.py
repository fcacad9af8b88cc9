"""The intervals of bench/slices.py are right, and its rounds end only when equal sides agree or the time is over."""

import itertools
import unittest
from unittest import mock

from slices import ROUNDS_MIN, STEADY_ROUNDS_MIN, TOLERANCE, Ratio, Rounds, alternate, estimate


def run(seconds: int, cpu: list[float], rate: float = 1) -> Rounds:
    """Compares a side that repeats these figures with a constant one. A round takes one second."""
    values = itertools.cycle(cpu)
    sides = {"a": lambda: {"cpu": next(values), "rate": rate}, "b": lambda: {"cpu": 1, "rate": 1}}
    with mock.patch("time.monotonic", side_effect=itertools.count()):
        return alternate(sides, seconds, ("a", "b"))


class Slices(unittest.TestCase):
    def test_the_interval_has_the_ranks_of_the_sign_test(self) -> None:
        for count, low, high in ((6, 1, 6), (10, 2, 9), (20, 6, 15), (100, 40, 61)):
            self.assertEqual(estimate(range(count, 0, -1)), Ratio((count + 1) / 2, low, high))

    def test_noise_that_affects_a_whole_round_cancels_out(self) -> None:
        rounds = Rounds({"a": {"cpu": 2 * noise}, "b": {"cpu": noise}} for noise in range(1, 10))
        self.assertEqual(str(rounds.ratio("cpu", "a", "b")), "2.00 (2.00 to 2.00)")

    def test_twins_that_agree_end_the_rounds(self) -> None:
        self.assertEqual(len(run(100, [0.97, 1.03])), STEADY_ROUNDS_MIN)

    def test_a_wide_interval_or_a_bias_uses_all_the_time(self) -> None:
        for rounds in (run(100, [0.8, 1.2]), run(100, [1.1]), run(100, [1], 0.9)):
            self.assertGreaterEqual(len(rounds), 100)
            self.assertGreater(rounds.noise("a", "b"), TOLERANCE)

    def test_there_are_always_enough_rounds_for_an_interval(self) -> None:
        self.assertEqual(len(run(0, [1])), ROUNDS_MIN)


if __name__ == "__main__":
    unittest.main()
