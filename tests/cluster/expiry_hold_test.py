"""What an import asks of a cluster of real processes: expiry is held while a node is killed, and tokens are raised.

[import-holds-expiry] [tokens-go-on]"""

import os
import signal
import unittest

from harness import Cluster, RedisError, wait_for

KEYS = [f"key:{number}" for number in range(300)]


class ExpiryHoldTest(unittest.TestCase):
    def test_held_keys_outlive_a_node_and_expire_afterwards(self):
        with Cluster("--lease-ms", 3000, "--request-timeout-ms", 10000) as cluster:
            with cluster.client(timeout=60) as importer, cluster.client(timeout=60) as other:
                self.assertEqual(importer.call("RING", "EXPIRY", "HOLD"), "OK")
                importer.pipeline([("SET", key, 1, "PXAT", 1000) for key in KEYS])
                before = cluster.pid("n1")
                os.kill(before, signal.SIGKILL)
                self.assertEqual(importer.pipeline([("INCR", key) for key in KEYS]), [2] * len(KEYS))
                cluster.new_pid("n1", before)
                wait_for("the new node to head slots again", lambda: self.keys_at(cluster, "n1") > 0)
                self.assertEqual(other.call("EXISTS", *KEYS), len(KEYS))
                self.assertEqual(importer.call("RING", "EXPIRY", "CHECK"), "OK")
                wait_for("the status to show the hold", lambda: (cluster.status() or {}).get("expiry_held"))
                self.assertEqual(importer.call("PERSIST", KEYS[0]), 1)
                self.assertEqual(importer.call("RING", "EXPIRY", "RESUME"), "OK")
                self.assertEqual(other.call("KEYS", "*"), [KEYS[0].encode()])

                bound = other.call("RING", "TOKENS")
                self.assertLess(other.call("LOCK", "ACQUIRE", "lock:a", "me", "TTL", 1000)[0], bound)
                self.assertEqual(importer.call("RING", "TOKENS", "ABOVE", bound), "OK")
                self.assertGreater(other.call("LOCK", "ACQUIRE", "lock:b", "me", "TTL", 1000)[0], bound)

    @staticmethod
    def keys_at(cluster, name):
        try:
            with cluster.client(name) as node:
                return len(node.call("KEYS", "*"))
        except (OSError, RedisError):
            return 0  # It has not started yet.


if __name__ == "__main__":
    unittest.main(verbosity=2)
