"""Lets a test follow the advice that the status prints for a problem. A unit test checks that each kind has one."""

import contextlib
import dataclasses
import re

from harness import wait_for

PATIENCE_SECONDS = 120


@dataclasses.dataclass
class Advice:
    what: str
    next: str

    def command(self, beginning):
        """The words of the printed command that begins so, with its options and without the name of the program."""
        printed = re.search(re.escape(beginning) + r"( --gone [\w.-]+| --[a-z-]+)*", self.next)
        assert printed, f"{beginning!r} is not in the advice {self.next!r}"
        return printed.group().removeprefix("chainring ").split()


@contextlib.contextmanager
def following(kind, status, words):
    """Waits for a problem whose advice has these words. The block does what they say, and the problem then has to go.

    status() returns the parsed status, or None while there is none."""
    def entries():
        report = status()
        return report and [one for one in report["problems"] + report.get("warnings", []) if one["kind"] == kind]

    entry = wait_for(f"{kind} with the advice {words!r}",
                     lambda: next((one for one in entries() or [] if words in one["next"]), None), PATIENCE_SECONDS)
    yield Advice(entry["what"], entry["next"])
    wait_for(f"{kind} to go", lambda: entries() == [], PATIENCE_SECONDS)
