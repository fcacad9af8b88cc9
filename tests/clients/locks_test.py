"""Lock libraries on protected keys and on Raft locks, and the examples of docs/locks.md."""

import itertools
import os
import re
import subprocess
import unittest

from harness import wait_for
from locks.support import LONG_MS, LockTest, warnings
from pages import blocks, text_of
from programs import DEBIAN_PYTHON, FOLDER, PROGRAM_SECONDS, Program

PAGE = "locks.md"


class Locks(LockTest):
    OPTIONS = ("--routers", 3, *LockTest.PATIENT)
    ROUTERS = ("r1", "r2", "r3")

    def run_libraries(self, name):
        ports = ",".join(str(self.cluster.endpoints()[router][1]) for router in self.ROUTERS)
        for program in ("lock_libraries/redis_py.py", "lock_libraries/node_redlock.js"):
            with self.subTest(program=program), Program(program, name, ROUTER_PORTS=ports, PYTHONPATH=FOLDER) as run:
                run.finish()

    def test_libraries_with_their_own_names(self):
        token = self.status()["locks"]["token"]
        self.run_libraries("report")
        self.assertEqual(self.status()["locks"]["token"], token)

    def test_libraries_with_lock_names(self):
        token = self.status()["locks"]["token"]
        self.run_libraries("lock:report")
        self.assertGreater(self.status()["locks"]["token"], token)

    def test_libraries_with_their_own_names_and_a_pattern(self):
        self.change_pattern("ADD", "report**")
        self.addCleanup(self.change_pattern, "REMOVE", "report**")
        token = self.status()["locks"]["token"]
        self.run_libraries("report")
        self.assertGreater(self.status()["locks"]["token"], token)

    def test_the_status_notices_redlock_on_an_ordinary_key(self):
        routers = [self.connect(router) for router in self.ROUTERS]
        self.assertEqual(warnings(self.cluster, "Redlock"), [])
        attempts = itertools.count()

        # The leader counts only what a node adds after its first sample of that node, so the client keeps trying.
        def try_to_acquire():
            value = f"{next(attempts):032}"
            replies = [router.call("SET", "report", value, "NX", "PX", LONG_MS) for router in routers]
            self.assertEqual(replies, ["OK", None, None])
            self.client.call("DEL", "report")
            return warnings(self.cluster, "Redlock")
        wait_for("the warning", try_to_acquire)

    def test_the_examples_print_what_the_page_shows(self):
        run = subprocess.run([DEBIAN_PYTHON, "-"], input=blocks(PAGE, "python"), capture_output=True, text=True,
                             env={**os.environ, "CHAINRING_PORT": str(self.port)}, timeout=PROGRAM_SECONDS, check=False)
        self.assertEqual((run.returncode, run.stderr), (0, ""))
        self.assertEqual(run.stdout, blocks(PAGE, "text"))

    def test_the_commands_in_the_table_of_the_page_work(self):
        rows = re.findall(r"(?m)^\| (?:acquire|renew|release) \| `(.*)` \| `(.*)` \|$", text_of(PAGE))
        self.assertEqual(len(rows), 3)
        for column in zip(*rows):
            for command in column:
                self.assertTrue(self.client.call(*command.split()), command)

    def test_each_pattern_on_the_page_matches_its_example(self):
        section = text_of(PAGE).split("## Lock libraries\n\n")[1].split("\n\n")[0]
        rows = [row.split("|")[2:4] for row in section.splitlines()[2:]]
        self.assertGreater(len(rows), 10)
        for example, advice in rows:
            key, patterns = example.split("`")[1], advice.split("`")[1:2]
            with self.subTest(key=key):
                for pattern in patterns:
                    self.change_pattern("ADD", pattern)
                    self.addCleanup(self.change_pattern, "REMOVE", pattern)
                self.hold(key, "ann")
                self.release(key, "ann")


if __name__ == "__main__":
    unittest.main(verbosity=2)
