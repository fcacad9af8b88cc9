"""This program starts on the folders of a stopped cluster of a released one: CHAINRING_RELEASED (build_released.sh)."""

import os
import unittest

from harness import BINARY, Cluster
from stop_test import ask


class Released(unittest.TestCase):
    def test_locks_and_ring_stay_and_from_then_on_the_data(self):
        cluster = Cluster("--nodes", 2, "--copies", 2, "--lease-ms", 2000)
        cluster.program = os.environ["CHAINRING_RELEASED"]
        with cluster:
            (token, _), _ = ask(cluster.port, [("LOCK", "ACQUIRE", "lock:a", "me", "TTL", 600000), ("SET", "old", 1)])
            before = cluster.status()
            self.assertEqual(cluster.stop(), 0)
            cluster.program = BINARY
            cluster.start()
            after = cluster.status()
            self.assertEqual((after["cluster_id"], after["copies"], after["problems"]), (before["cluster_id"], 2, []))
            # Released programs saved no keys.
            self.assertEqual(ask(cluster.port, [("GET", "lock:a"), ("GET", "old")]), [b"me", None])
            (later, _), _ = ask(cluster.port, [("LOCK", "ACQUIRE", "lock:b", "me", "TTL", 600000), ("SET", "new", 1)])
            self.assertGreater(later, token)
            self.assertEqual(cluster.stop(), 0)
            cluster.start()
            self.assertEqual(ask(cluster.port, [("GET", "new")]), [b"1"])


if __name__ == "__main__":
    unittest.main()
