"""Nodes that die and stay away. What comes back, or dies while clients work, is tests/torture's.

[self-repair]"""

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


if __name__ == "__main__":
    unittest.main(verbosity=2)
