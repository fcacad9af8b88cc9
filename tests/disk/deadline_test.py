"""Real processes stop within stop-within, and keep their last copies.

[stop-in-time]"""

import signal
import unittest

from harness import BINARY, Processes, wait_for
from stop_test import READS, WRITES, ask, is_served

NODES = ("n1", "n2", "n3")
LONG_SAVE = "which is too long for stop-within"


class WithDeadline(Processes):
    options = ("--stop-within", "4")

    def incarnations(self, name):
        """Of the processes with this name that have a lease."""
        members = (self.status() or {}).get("members", [])
        return {one["incarnation"] for one in members if one["name"] == name and one["lease_ms"] > 0}


class Deadline(unittest.TestCase):
    def test_a_rollout_that_outruns_the_copies_loses_nothing(self):
        with WithDeadline() as cluster:
            wait_for("the cluster to serve", cluster.is_whole, 60)
            port = cluster.ports["r1"]
            # At this rate a node that hands all its slots over would take ten minutes to exit.
            ask(port, [("CONFIG", "SET", "copy-rate", 1000), *WRITES])
            before = ask(port, READS)
            for name in NODES:
                earlier = cluster.incarnations(name)
                cluster.stop(name)
                cluster.start(BINARY, name)
                wait_for(f"{name} to have a lease", lambda: cluster.incarnations(name) - earlier, 60)
            self.assertRegex(cluster.logged("n3"), r"saved \d+ slots")
            wait_for("the saved slots to come back", lambda: is_served(cluster), 60)
            self.assertEqual(ask(port, READS), before)

            # Most slots have one copy now, and all processes are stopped at once.
            for process in cluster.running.values():
                process.send_signal(signal.SIGTERM)
            self.assertEqual({process.wait(60) for process in cluster.running.values()}, {0})
            self.assertNotIn(LONG_SAVE, cluster.logged("n1"))
            cluster.options = ("--stop-within", "1")
            for name in cluster.ports:
                cluster.start(BINARY, name)
            wait_for("the cluster to serve again", lambda: is_served(cluster), 60)
            self.assertEqual(ask(port, READS), before)
            self.assertEqual(cluster.logged("n1").count(LONG_SAVE), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
