"""Nodes that die and stay away. What comes back, or dies while clients work, is tests/torture's.

[self-repair]
[early-failover]"""

import os
import signal
import unittest

from harness import Cluster, wait_for


class LoseNodes(unittest.TestCase):
    KEYS = [f"key:{i}" for i in range(5000)]

    def test_the_others_fill_its_chains_up_and_each_holds_everything(self):
        with Cluster("--nodes", 4, "--copies", 3, "--repair-after-ms", 1000, "--no-restart") as cluster:
            with cluster.client() as client:
                client.call("MSET", *(word for key in self.KEYS for word in (key, f"value of {key}")))
            os.kill(cluster.pid("n1"), signal.SIGKILL)

            def filled_up():
                status = cluster.status()
                if not status or status["slots"]["short"] or status["slots"]["served"] != 16384:
                    return False
                return sorted(member["name"] for member in status["members"] if member["slots"]) == ["n2", "n3", "n4"]
            wait_for("three copies of every slot without n1", filled_up, 60)
            self.check(cluster)
            # Three nodes are left, so each has a copy of every slot: in the end one alone has to know all keys.
            for victim in ("n2", "n3"):
                os.kill(cluster.pid(victim), signal.SIGKILL)
                self.check(cluster)

    def check(self, cluster):
        with cluster.client() as client:
            self.assertEqual(client.call("MGET", *self.KEYS), [f"value of {key}".encode() for key in self.KEYS])


class KeptCopies(unittest.TestCase):
    def test_serve_older_waits_for_a_frozen_node_and_takes_the_latest_copy(self):
        with Cluster("--no-restart") as cluster, cluster.client() as client:
            def member(name):
                return next(one for one in wait_for("a status", cluster.status)["members"] if one["name"] == name)

            def serve_older():
                return cluster.command("serve-older", "--yes", "--gone", "n1")
            try:
                for name in ("n3", "n2"):
                    client.call("SET", "last seen by", name)
                    os.kill(cluster.pid(name), signal.SIGSTOP)
                    wait_for(f"{name} to drop out", lambda name=name: member(name)["slots"] == 0)
                os.kill(cluster.pid("n1"), signal.SIGKILL)
                os.kill(cluster.pid("n3"), signal.SIGCONT)
                wait_for("the hint at n2", lambda: "add --gone n2" in serve_older().stderr)
            finally:
                for name in ("n3", "n2"):
                    os.kill(cluster.pid(name), signal.SIGCONT)
            wait_for("the copies of n2", lambda: "the copies that n2 kept" in serve_older().stdout)
            self.assertEqual(client.call("GET", "last seen by"), b"n2")


class ExitsUnderUp(unittest.TestCase):
    """The lease is far longer than these tests wait for anything."""

    OPTIONS = ("--lease-ms", 290_000, "--request-timeout-ms", 300_000, "--repair-after-ms", 600_000)

    @staticmethod
    def holders(cluster):
        """{name: incarnation} of the members that have slots."""
        return {member["name"]: member["incarnation"]
                for member in wait_for("a status", cluster.status)["members"] if member["slots"]}

    def test_a_killed_node_is_replaced_at_once_and_its_next_process_gets_its_name(self):
        with Cluster(*self.OPTIONS) as cluster, cluster.client(timeout=60) as client:
            for count in (1, 2):
                killed = self.holders(cluster)["n1"]
                os.kill(cluster.pid("n1"), signal.SIGKILL)
                self.assertEqual(client.call("INCR", "counter"), count)
                wait_for("the next process of n1 to get slots",
                         lambda killed=killed: self.holders(cluster).get("n1", killed) != killed, 60)

    def test_a_stopped_node_keeps_its_lease_while_a_killed_one_loses_it(self):
        with Cluster("--nodes", 4, "--no-restart", *self.OPTIONS) as cluster:
            def states():
                return {member["name"]: member["state"] for member in wait_for("a status", cluster.status)["members"]}
            stopped = cluster.pid("n1")
            os.kill(stopped, signal.SIGSTOP)
            try:
                os.kill(cluster.pid("n2"), signal.SIGKILL)
                wait_for("n2 to be absent", lambda: states()["n2"] == "absent", 60)
                self.assertEqual(states()["n1"], "up")
            finally:
                os.kill(stopped, signal.SIGCONT)
            with cluster.client(timeout=60) as client:
                self.assertEqual(client.call("SET", "key", 1), "OK")
            self.assertIn("n1", self.holders(cluster))


if __name__ == "__main__":
    unittest.main(verbosity=2)
