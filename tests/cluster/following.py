"""Commands that follow a cluster and keep running, for the tests of standbys and of `export --follow`."""

import contextlib
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from harness import BINARY, Cluster, Process, RedisError, wait_for
from transfers import Teller

NOTE = "chainring:standby"
SMALL = ("--nodes", 1, "--coordinators", 1, "--copies", 1, "--lease-ms", 2000, "--request-timeout-ms", 10000)
BACKLOG = ("--stream-backlog", "256mb")


class Command:
    """`chainring WORDS`, with all that it prints in a file."""

    def __init__(self, path, words, environment):
        self.path = path
        with open(path, "wb") as output:
            self.process = Process([BINARY, *map(str, words)], stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=subprocess.STDOUT, env=environment)

    def output(self):
        return self.path.read_text()

    def await_output(self, text, count=1):
        wait_for(f"'{text}' in {self.path.name}", lambda: self.output().count(text) >= count, 60)


def answer(site, *words, db=0):
    """The reply of a router, or None while the cluster cannot give one."""
    with contextlib.suppress(OSError, RedisError), site.client() as client:
        client.call("SELECT", db)
        return client.call(*words)
    return None


def note_of(site):
    return dict(word.split("=") for word in (answer(site, "GET", NOTE) or b"").decode().split())


class FollowingCase(unittest.TestCase):
    def setUp(self):
        super().setUp()
        self.scratch = pathlib.Path(tempfile.mkdtemp(prefix="chainring-test-"))
        self.addCleanup(shutil.rmtree, self.scratch, ignore_errors=True)
        self.commands = []
        self.marks = 0

    def cluster(self, *options):
        return self.enterContext(Cluster(*options))

    def background(self, cluster, *words):
        command = Command(self.scratch / f"{len(self.commands)}.log", [*words, "--dir", cluster.directory],
                          cluster.environment)
        self.commands.append(command)
        self.addCleanup(lambda: print(f"---- {words}", command.output(), sep="\n"))
        self.addCleanup(command.process.end)
        return command

    def succeeds(self, cluster, *words):
        run = cluster.command(*words)
        print(run.stdout, run.stderr)
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        return run.stdout

    def fails(self, cluster, *words):
        run = cluster.command(*words)
        self.assertEqual(run.returncode, 1, run.stdout + run.stderr)
        return run.stderr

    def catch_up(self, source, standby):
        """Returns when the standby has all that the source has acknowledged."""
        self.marks += 1
        wait_for("the source to take a write", lambda: answer(source, "SET", "mark", self.marks))
        wait_for("the standby to catch up", lambda: answer(standby, "GET", "mark") == b"%d" % self.marks, 60, 0.05)

    def teller(self, source):
        teller = Teller("teller")
        teller.start(source.client)
        self.addCleanup(teller.stop)
        wait_for("the first steps", lambda: teller.steps > 10)
        return teller

    def check_teller(self, teller, site):
        teller.stop()
        with site.client() as client:
            self.assertEqual(teller.check(client, teller.steps), [])
