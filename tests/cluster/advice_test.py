"""The advice of `chainring status`, where it needs real processes or the operator's commands.

[advice-works] [unwritable-dir-named]"""

import json
import os
import re
import shutil
import signal
import subprocess
import unittest

from advice import following
from harness import Client, Cluster, wait_for
from metrics_test import HTTP_OFFSET, get
from scaling_test import KEYS, Pods

SMALL = ("--nodes", 1, "--copies", 1, "--coordinators", 1, "--lease-ms", 2000)


def start_filled(pods, nodes):
    pods.set_count(nodes)
    pods.start_base()
    pods.start_nodes(range(nodes))
    pods.wait()
    pods.fill()


class Advice(unittest.TestCase):
    def assert_done(self, run):
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)

    def test_the_only_copy_outlasts_the_repair_of_its_directory(self):
        with Pods("--copies", 1) as pods:
            start_filled(pods, 2)
            os.rename(pods.path("p-0"), pods.path("moved"))
            with following("dir_unwritable", pods.status, "make it writable"):
                os.rename(pods.path("moved"), pods.path("p-0"))
            shutil.rmtree(pods.path("p-0"))
            with following("dir_unwritable", pods.status, "restart these nodes") as advice:
                os.mkdir(pods.path("p-0"))
                self.assert_done(pods.run(*advice.command("chainring export"), pods.path("keys.rdb")))
                pods.stop("p-0")
                pods.start_nodes([0])
                wait_for("the slots", lambda: pods.status()["slots"]["served"] == 16384 or pods.run(
                    *advice.command("chainring serve-empty"), "--yes").returncode == 0)
                pods.wait()
                self.assert_done(pods.run(*advice.command("chainring import"), pods.path("keys.rdb")))
            self.assertEqual(pods.keys(), KEYS)

    def test_the_slots_of_a_crashed_node_and_of_a_dead_host_are_served_empty(self):
        with Pods("--copies", 1) as pods:
            start_filled(pods, 2)
            pods.processes["p-1"].kill()
            pods.stop("p-1")
            pods.start_nodes([1])
            with following("slots_lost", pods.status, "run chainring serve-empty") as advice:
                self.assert_done(pods.run(*advice.command("chainring serve-empty"), "--yes"))
            pods.wait()
            pods.processes["p-1"].kill()
            with following("slots_standing", pods.status, "never run again, run chainring serve-empty") as advice:
                self.assert_done(pods.run(*advice.command("chainring serve-empty"), "--yes"))
            self.assertTrue(0 < pods.keys() < KEYS)

    def test_the_keys_of_a_host_that_returns_too_late_are_imported(self):
        with Pods("--copies", 1) as pods:
            start_filled(pods, 2)
            with Client(pods.port) as client:
                client.call("CONFIG", "SET", "appendonly", "yes")
            wait_for("the logs", lambda: all(one.get("log") == "counts" for one in pods.status()["members"]), 60)
            pods.processes["p-1"].kill()
            pods.stop("p-1")

            def is_given_up():
                pods.run("serve-empty", "--gone", "p-1", "--yes")
                pods.run("serve-empty", "--yes")
                return pods.holders() == ["p-0"]
            wait_for("the empty slots", is_given_up, 60, 0.2)
            pods.start_nodes([1])
            pods.wait()
            self.assertLess(pods.keys(), KEYS)
            with following("began_empty", pods.status, "move the files that *.kept lists") as advice:
                os.mkdir(pods.path("old"))
                move = re.search(r"\((cat .*) DIRECTORY\)", advice.next)[1]
                subprocess.run(f"{move} ../old", shell=True, cwd=pods.path("p-1"), check=True)
                self.assert_done(pods.run(*advice.command("chainring export"), pods.path("keys.rdb")))
                pods.run(*advice.command("chainring import"), pods.path("old"))  # It reports the absent slots.
                self.assert_done(pods.run(*advice.command("chainring import"), pods.path("keys.rdb")))
            self.assertEqual(pods.keys(), KEYS)

    def test_the_cause_of_an_overload_is_found_and_made_cheaper(self):
        with Cluster(*SMALL) as cluster, cluster.client() as client, cluster.client() as operator:
            rounds = 20_000_000

            def call_script():
                client.send(client.encode(("EVAL", "for i = 1, ARGV[1] do end", 1, "hot", rounds)))

            def status_under_load():
                call_script()
                client.read()
                return json.loads(operator.call("RING", "STATUS", "JSON"))

            for _ in range(3):  # The node has work while the test reads the status.
                call_script()
            with following("overloaded", status_under_load, "make the commands of that slot cheaper") as advice:
                self.assertIn(b"hot", operator.call(*advice.command("SLOWLOG GET"))[0][3])
                rounds = 1

    def test_the_coordinator_that_does_not_run_is_named(self):
        with Cluster(*SMALL) as cluster:
            def page():
                return json.loads(get(cluster.port + HTTP_OFFSET, "/status.json")[2])

            os.kill(cluster.pid("c1"), signal.SIGSTOP)
            with following("no_leader", page, "a majority of them must be running") as advice:
                run = cluster.command(*advice.command("chainring status"))
                os.kill(cluster.pid("c1"), signal.SIGCONT)
            self.assertIn(str(cluster.endpoints()["c1"][1]), run.stdout + run.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
