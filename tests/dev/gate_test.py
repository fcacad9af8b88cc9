"""How .ci/run resumes, tried in a repository whose ./dev only notes its arguments."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from steps import ROOT

DEV = """#!/bin/sh
test "$1" = prepare || echo "$*" >>build/calls
test "$1 $2" != "$(cat build/failing)"
"""
SANITIZERS = "test asan ^(protocol|fuzz|engine)_test:"
CLOCKLESS = "test extended -L clockless"
ALL = {"fmt --check", "lint --scripts", "lint --warnings", "test", "test extended -LE clockless", SANITIZERS, CLOCKLESS,
       "lint --changed"}


class Gate(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-gate-")))
        subprocess.run(["git", "init", "-q", self.root], check=True)
        for name in (".ci", "tests/dev"):
            shutil.copytree(ROOT / name, self.root / name)
        shutil.copy(ROOT / ".gitignore", self.root)
        (self.root / "build").mkdir()
        (self.root / "dev").write_text(DEV)
        (self.root / "dev").chmod(0o755)

    def calls(self, *options, failing=""):
        (self.root / "build/calls").write_text("")
        (self.root / "build/failing").write_text(failing)
        done = subprocess.run(["bash", self.root / ".ci/run", *options], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 1 if failing else 0, done.stderr)
        self.output = done.stdout
        return set((self.root / "build/calls").read_text().splitlines())

    def test_each_whole_run_has_all_steps_and_their_times(self):
        for options in (["--resume"], [], ["--resume"]):
            self.assertEqual(self.calls(*options), ALL)
            self.assertRegex(self.output, rf"(\n +\d+ s  \./dev .*){{{len(ALL)}}}\nAll steps have passed.\nThis run")

    def test_a_failure_ends_the_run(self):
        self.assertEqual(self.calls(failing="lint --scripts"), {"fmt --check", "lint --scripts"})
        self.assertRegex(self.output, r"lint --scripts failed after \d+ s")

    def test_a_step_is_not_repeated_because_the_one_beside_it_has_failed(self):
        self.calls(failing="test asan")
        self.assertEqual(self.calls(), {SANITIZERS, CLOCKLESS, "lint --changed"})

    def test_changed_sources_start_the_run_again(self):
        self.calls(failing="lint --changed")
        (self.root / "new.cc").touch()
        self.assertEqual(self.calls("--resume", failing="lint --changed"), {"lint --changed"})
        self.assertEqual(self.calls(), ALL)

    def test_a_run_that_was_resumed_after_a_fix_says_so(self):
        self.calls(failing="lint --changed")
        (self.root / "new.cc").touch()
        self.assertEqual(self.calls("--resume"), {"lint --changed"})
        self.assertIn("before the last change", self.output)


if __name__ == "__main__":
    unittest.main()
