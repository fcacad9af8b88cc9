"""Runs each test of a file in namespaces of its own, several at a time. Scenes mostly wait, so this saves much time."""

import concurrent.futures
import os
import pathlib
import subprocess
import sys
import unittest

IN_NAMESPACES = pathlib.Path(__file__).resolve().parents[1] / "torture" / "in_namespaces.sh"
INSIDE = "CHAINRING_TEST_HAS_NAMESPACES"


def names_in(tests):
    if isinstance(tests, unittest.TestCase):
        return [tests.id().removeprefix("__main__.")]
    return [name for test in tests for name in names_in(test)]


def passes(name):
    command = ["setpriv", "--pdeathsig", "KILL", IN_NAMESPACES, sys.executable, "-B", sys.argv[0], name]
    done = subprocess.run(command, env={**os.environ, INSIDE: "yes"}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    print(done.stdout, flush=True)
    return done.returncode == 0


class Runner:
    def __init__(self, at_once):
        self._at_once = at_once

    def run(self, tests):
        names = names_in(tests)
        with concurrent.futures.ThreadPoolExecutor(self._at_once) as pool:
            failed = [name for name, passed in zip(names, pool.map(passes, names)) if not passed]
        print(f"{len(names) - len(failed)} of {len(names)} tests have passed.", *(f"Failed: {name}" for name in failed),
              sep="\n")
        sys.exit(0 if names and not failed else 1)


def main(at_once=3):
    """Takes the place of unittest.main(), and selects tests in the same way."""
    unittest.main(verbosity=2, testRunner=None if INSIDE in os.environ else Runner(at_once))
