"""Counts the jobs of applications.py, and checks that each ran once.

The workers append a line for each job to one file. It has four numbers: the worker, the job's series, its step in that
series, and 1 if it is the last of the series or else 0.
"""

from typing import BinaryIO


class Failure(Exception):
    """An application has not done its work correctly, so its figures mean nothing."""


class Journal:
    def __init__(self, file: BinaryIO, series: int) -> None:
        self.file = file
        self.jobs = 0
        self.workers: set[int] = set()  # those that have run a job
        self.next_steps = dict.fromkeys(range(series), 0)  # of the series that have not ended
        self.unfinished_line = b""

    def read(self) -> None:
        """Reads the new lines. Raises Failure if a job was repeated or skipped."""
        *lines, self.unfinished_line = (self.unfinished_line + self.file.read()).split(b"\n")
        for line in lines:
            worker, series, step, is_last = map(int, line.split())
            self.take(series, step)
            if not is_last:
                self.next_steps[series] = step + 1
            self.workers.add(worker)
            self.jobs += 1

    def take(self, series: int, step: int) -> None:
        """Notes that a job has left the queue. Raises Failure unless it was the next of its series."""
        if self.next_steps.pop(series, None) != step:
            raise Failure(f"job {step} of series {series} ran twice or out of order")

    def is_complete(self) -> bool:
        """Whether all series have ended. A series that has lost a job never does."""
        return not self.next_steps
