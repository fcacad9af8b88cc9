"""Applications and their libraries as people have them, with their defaults, through two routers over three nodes: to
them it is one Redis. At the end all of them run together while a node is killed and another one is added.

With --unsharded, the cluster has `sharding no`, and a cache fills most of its memory. The added node makes it spread
that cache, and nothing else.
"""

import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest

from harness import BINARY, wait_for
from programs import PROGRAMS, Program
from shipped import ShippedCluster, enter_private_network

enter_private_network()

IS_UNSHARDED = "--unsharded" in sys.argv
CACHE_KEYS, CACHE_DATABASE = 5000, 15  # No application uses or flushes that database.
CLUSTER = ShippedCluster("--routers", 2, *("--sharding", "no") * IS_UNSHARDED)


def setUpModule():  # pylint: disable=invalid-name  # unittest's name
    CLUSTER.start()


def tearDownModule():  # pylint: disable=invalid-name
    CLUSTER.__exit__(None, None, None)


def commands():
    """How many commands the routers have executed."""
    total = 0
    for router in ("r1", "r2"):
        with CLUSTER.client(router) as client:
            total += int(re.search(rb"total_commands_processed:(\d+)", client.call("INFO", "stats"))[1])
    return total


def status():
    """Asks a coordinator, because the commands of the routers are counted. It has no answer during an election."""
    command = [BINARY, "status", "--json", "--port", str(CLUSTER.endpoints()["c1"][1])]

    def ask():
        run = subprocess.run(command, check=False, capture_output=True, timeout=30)
        return run.returncode == 0 and json.loads(run.stdout)
    return wait_for("the status", ask)


class Applications(unittest.TestCase):
    def begin(self, name, *go_on):
        routers = [f"redis://127.0.0.1:{CLUSTER.endpoints()[router][1]}" for router in ("r1", "r2")]
        program = Program(name, routers, CLUSTER.directory, *go_on)
        self.addCleanup(program.kill)
        return program

    def setUp(self):
        with CLUSTER.client() as client:
            client.call("FLUSHALL")

    def test_1_alone(self):
        for name in PROGRAMS:
            with self.subTest(name):
                self.begin(name).check()

    def test_2_together_while_the_ring_changes(self):
        with tempfile.NamedTemporaryFile(dir=CLUSTER.directory, prefix="go-on-") as go_on:
            programs = [self.begin(name, go_on.name) for name in PROGRAMS]
            for program in programs:  # a node that dies before they are at work shows nothing
                program.play_on(1)
            if IS_UNSHARDED:
                self.fill_a_cache()
            self.lose_a_node()
            self.add_a_node()
            for program, played in [(program, program.rounds()) for program in programs]:
                program.play_on(played + 1)
        for program in programs:
            with self.subTest(program.name):
                program.check()

    def fill_a_cache(self):
        with CLUSTER.client() as client:
            client.call("SELECT", CACHE_DATABASE)
            for first in range(0, CACHE_KEYS, 100):
                client.call("MSET", *(word for number in range(first, first + 100)
                                      for word in (f"cache:{number}", os.urandom(4000))))

    def lose_a_node(self):
        victim = next(member["id"] for member in status()["members"] if member["name"] == "n2")

        def served_without_it():
            now = status()
            return now["slots"]["served"] == now["slots"]["assigned"] and not any(
                member["id"] == victim and member["slots"] for member in now["members"])

        # `up` would report the exit, and the fail-over could end before the programs have had the processor.
        os.kill(CLUSTER.process.pid, signal.SIGSTOP)
        try:
            before = commands()
            os.kill(CLUSTER.pid("n2"), signal.SIGKILL)
            wait_for("all slots to be served without the node that was killed", served_without_it)
        finally:
            os.kill(CLUSTER.process.pid, signal.SIGCONT)
        self.assertGreater(commands() - before, 20, "the programs did nothing during the fail-over")

    def add_a_node(self):
        # `up` starts n2 again. Before that has its place back, it would be the one to add.
        wait_for("three copies of all slots", lambda: status()["slots"]["short"] == 0)
        before = commands()
        subprocess.run([BINARY, "reshard", "add", "--port", str(CLUSTER.port), "--dir", CLUSTER.directory], check=True,
                       capture_output=True, timeout=120)
        wait_for("the ring to come to rest", lambda: status()["reshard"]["state"] == "idle", 60)
        self.assertGreater(commands() - before, 100, "the programs did nothing while a node was added")
        if IS_UNSHARDED:
            wait_for("the cache to be spread",
                     lambda: (now := status())["home"]["spread_kinds"] and not now["keys_moving"], 60, every=0.5)
            self.assertEqual(status()["home"]["spread_kinds"], ["cache:#"])
            with CLUSTER.client() as client:
                client.call("SELECT", CACHE_DATABASE)
                self.assertEqual(client.call("DBSIZE"), CACHE_KEYS)


if __name__ == "__main__":
    unittest.main(argv=[word for word in sys.argv if word != "--unsharded"])
