"""How `./dev test long` resumes, tried in a repository whose ./dev only notes its arguments."""

import contextlib
import io
import pathlib
import subprocess
import tempfile
import unittest

import long

DEV = """#!/bin/sh
echo "$*" >>build/calls
test ! -e "build/fail-$1"
"""


class Long(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-long-")))
        subprocess.run(["git", "init", "-q", self.root], check=True)
        (self.root / "build").mkdir()
        (self.root / ".gitignore").write_text("build\n", encoding="utf-8")
        (self.root / "dev").write_text(DEV, encoding="utf-8")
        (self.root / "dev").chmod(0o755)
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def calls(self, *parts, failing="nothing"):
        """The arguments of each call of ./dev in one run, in which the verb `failing` fails."""
        noted, fault = self.root / "build" / "calls", self.root / "build" / f"fail-{failing}"
        noted.write_text("", encoding="utf-8")
        fault.touch()
        failed = long.run(self.root, parts or long.PARTS)
        fault.unlink()
        calls = noted.read_text(encoding="utf-8").splitlines()
        self.assertEqual(failed, [f"./dev {call}" for call in calls if call.startswith(failing)])
        return calls

    def test_a_failed_step_does_not_stop_the_others_and_is_repeated_alone_with_its_seed(self):
        first = self.calls(failing="torture")
        self.assertEqual({call.split()[0] for call in first}, {"sim", "torture", "compare", "test", "mutate"})
        self.assertEqual(self.calls(), [call for call in first if call.startswith("torture")])

    def test_a_run_that_has_passed_is_followed_by_new_seeds(self):
        first, second = self.calls("seeds"), self.calls("seeds")
        self.assertEqual(len(set(first + second)), 2 * len(first))

    def test_changed_sources_start_the_run_again(self):
        first = self.calls(failing="mutate")
        (self.root / "new.cc").touch()
        self.assertEqual(len(self.calls()), len(first))

    def test_a_part_leaves_the_record_of_another_alone(self):
        self.calls("seeds", failing="torture")
        self.assertEqual(self.calls("containers"), ["test containers"])
        self.assertEqual({call.split()[0] for call in self.calls("seeds")}, {"torture"})


if __name__ == "__main__":
    unittest.main()
