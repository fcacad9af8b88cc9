"""The journal of `./dev bench applications` notices jobs that were repeated, skipped or lost."""

import unittest
from unittest import mock

from journal import Failure, Journal


def read(*chunks: bytes) -> Journal:
    """The journal of two series, whose file grows by these chunks."""
    journal = Journal(mock.Mock(read=mock.Mock(side_effect=chunks)), 2)
    for _ in chunks:
        journal.read()
    return journal


class Jobs(unittest.TestCase):
    def test_any_worker_may_continue_a_series(self) -> None:
        journal = read(b"0 0 0 0\n0 1 0 1\n", b"", b"5 0 1 1\n")
        self.assertEqual((journal.jobs, journal.workers, journal.is_complete()), (3, {0, 5}, True))

    def test_a_line_counts_when_it_is_whole(self) -> None:
        self.assertEqual(read(b"0 0 0").jobs, 0)
        self.assertEqual(read(b"0 0 0", b" 0\n").jobs, 1)

    def test_a_lost_job_leaves_the_journal_incomplete(self) -> None:
        self.assertFalse(read(b"0 0 0 1\n").is_complete())
        self.assertFalse(read(b"0 0 0 1\n0 1 0 0\n").is_complete())

    def test_a_repeated_skipped_or_unknown_job_fails(self) -> None:
        for lines in (b"0 0 0 0\n1 0 0 0\n", b"0 0 0 1\n1 0 0 1\n", b"0 0 0 0\n0 0 2 0\n", b"0 2 0 0\n"):
            with self.subTest(lines), self.assertRaises(Failure):
                read(lines)


if __name__ == "__main__":
    unittest.main()
