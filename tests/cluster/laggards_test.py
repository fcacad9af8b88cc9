"""With little memory, a subscriber that does not read is closed, and the others miss nothing. [laggards-closed]"""

import unittest

from harness import Cluster, wait_for

OPTIONS = ("--memory-limit", "768mb", "--maxmemory", "auto", "--lease-ms", 5000, "--request-timeout-ms", 60000)
TEXT = b"x" * 100_000


class Laggards(unittest.TestCase):
    def check(self, cluster, name):
        with (cluster.client(name) as stalled, cluster.client(name) as prompt, cluster.client(name) as observer,
              cluster.client() as publisher):
            # Only the budget is left to close it.
            observer.call("CONFIG", "SET", "client-output-buffer-limit", "pubsub 0 0 0")
            for subscriber in (stalled, prompt):
                subscriber.call("SUBSCRIBE", "feed")
            for number in range(2000):
                receivers = publisher.call("PUBLISH", "feed", b"%d " % number + TEXT)
                self.assertTrue(prompt.read()[-1] == b"%d " % number + TEXT, f"message {number} is missing")
                if receivers == 1:
                    break
            self.assertEqual(receivers, 1)
            wait_for("the count of closed clients", lambda: b"evicted_clients:1\r" in observer.call("INFO", "stats"))

    def test_at_a_router_and_at_a_node(self):
        for router_inside in (False, True):
            with self.subTest(router_inside=router_inside), Cluster(*OPTIONS, router_inside=router_inside) as cluster:
                self.check(cluster, "n1" if router_inside else None)


if __name__ == "__main__":
    unittest.main()
