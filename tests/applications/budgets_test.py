"""Ordinary clients pay nothing for the memory budgets of the chart."""

import contextlib
import random
import resource
import unittest

from shipped import ShippedCluster, enter_private_network

PATIENT = "--lease-ms", 5000, "--request-timeout-ms", 60_000, "--coordinators", 1, "--save-on-stop", "no"
POOL_CONNECTIONS = 1000
POOL_ROUNDS = 10
PAGE = b"v" * 20_000


class Budgets(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(ShippedCluster(*PATIENT))

    def test_a_pool_of_connections_loses_no_packets(self):
        order = random.Random(1)
        with contextlib.ExitStack() as stack:
            pool = [stack.enter_context(self.cluster.client()) for _ in range(POOL_CONNECTIONS)]
            for _ in range(POOL_ROUNDS):
                for number, client in enumerate(order.sample(pool, len(pool))):
                    self.assertEqual(client.call("SET", "page", PAGE), "OK")
                    if number % 100 == 0:  # Each drop delays the test, so it fails early.
                        self.cluster.drops.check()

    def test_a_transaction_of_70_000_commands_runs(self):
        for prefix in ("{one slot}", "many slots"):
            with self.subTest(prefix), self.cluster.client(timeout=120) as client:
                commands = [("INCRBY", f"{prefix}{number}", number) for number in range(70_000)]
                reply = client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]
                self.assertTrue(reply == list(range(70_000)), str(reply)[:200])

    def test_a_zadd_of_600_000_members_runs(self):
        with self.cluster.client(timeout=120) as client:
            words = (word for number in range(600_000) for word in (number, f"member:{number}"))
            self.assertEqual(client.call("ZADD", "board", *words), 600_000)
            self.assertEqual(client.call("ZRANK", "board", "member:599999"), 599_999)

    def test_a_process_with_little_memory_refuses_many_arguments(self):
        """[parsed-size-counts]"""
        for names in (("n1", "n2", "n3"), ("r1",)):
            for name in ("n1", "n2", "n3", "r1"):
                with self.cluster.client(name) as client:
                    client.call("CONFIG", "SET", "memory-share", 2 if name in names else 20)
            with self.subTest(names), self.cluster.client(timeout=120) as client:
                refusal, length = client.pipeline([("RPUSH", "list", *[b""] * 1_000_000), ("LLEN", "list")])
                self.assertRegex(str(refusal), "^OOM there is too little memory for so many arguments")
                self.assertEqual(length, 0)


if __name__ == "__main__":
    enter_private_network()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    unittest.main()
