"""idle_time.py hides no failure, and leaves no process behind."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().with_name("idle_time.py")


class IdleTime(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        os.mkfifo(self.folder / "pipe")

    def run_both(self, first, second):
        done = subprocess.run([sys.executable, SCRIPT, first, second], cwd=self.folder, stdout=subprocess.PIPE,
                              text=True, check=False)
        return done.returncode, done.stdout

    def test_the_commands_run_at_once_and_their_output_is_not_mixed(self):
        self.assertEqual(self.run_both("cat pipe", "echo second >&2; echo first >pipe"), (0, "first\nsecond\n"))

    def test_a_failure_of_the_second_command_counts(self):
        self.assertEqual(self.run_both("true", "echo reason; exit 3"), (3, "reason\n"))

    def test_a_failure_of_the_first_command_ends_the_children_of_the_second(self):
        os.mkfifo(self.folder / "held")
        with subprocess.Popen(["cat", self.folder / "held"]) as reader:  # it ends when the last writer has ended
            self.assertEqual(self.run_both("cat pipe; exit 4", "(: >pipe; exec sleep infinity) >held & wait"), (4, ""))
        self.assertEqual(reader.returncode, 0)


if __name__ == "__main__":
    unittest.main()
