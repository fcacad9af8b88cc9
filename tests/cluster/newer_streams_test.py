"""The stream commands of Redis 7.4 to 8.8 through a router, on streams in different slots."""

import unittest

from harness import RedisError, SharedCluster, wait_for

KEYS = ("jobs:a", "jobs:b")
NEVER = 1_000_000_000  # an idle time that only released entries have


def ids_of(reply):
    return {key.decode(): [entry[0].decode() for entry in entries] for key, entries in reply}


class NewerStreams(SharedCluster):
    def setUp(self):
        self.client = self.cluster.client()
        self.waiter = self.cluster.client()
        self.addCleanup(self.client.close)
        self.addCleanup(self.waiter.close)
        self.client.call("DEL", *KEYS)
        for key in KEYS:
            self.client.call("XGROUP", "CREATE", key, "g", 0, "MKSTREAM")

    def deliver(self, key, count):
        for number in range(1, count + 1):
            self.client.call("XADD", key, number, "f", "v")
        self.client.call("XREADGROUP", "GROUP", "g", "first", "STREAMS", key, ">")

    def block(self, *words):
        self.waiter.send(self.waiter.encode(words))
        wait_for("the client to block", lambda: b"blocked_clients:1" in self.client.call("INFO", "clients"))

    @staticmethod
    def claim(idle, *options):
        return "XREADGROUP", "GROUP", "g", "second", "CLAIM", idle, *options, "STREAMS", *KEYS, ">", ">"

    def test_plus_reads_the_last_entry_of_each_stream_or_waits_for_one(self):
        self.block("XREAD", "BLOCK", 0, "STREAMS", *KEYS, "+", "+")
        self.client.call("XADD", KEYS[1], 7, "f", "v")
        self.assertEqual(ids_of(self.waiter.read()), {KEYS[1]: ["7-0"]})
        self.deliver(KEYS[0], 3)
        for options in ((), ("BLOCK", 0)):
            self.assertEqual(ids_of(self.client.call("XREAD", *options, "STREAMS", *KEYS, "+", "+")),
                             {KEYS[0]: ["3-0"], KEYS[1]: ["7-0"]})

    def test_a_blocked_reader_claims_what_becomes_idle(self):
        self.deliver(KEYS[1], 1)
        [[key, [[entry, _, idle, deliveries]]]] = self.waiter.call(*self.claim(200, "BLOCK", 0))
        self.assertEqual((key.decode(), entry, deliveries), (KEYS[1], b"1-0", 1))
        self.assertGreaterEqual(idle, 200)

    def test_a_blocked_reader_claims_what_a_transaction_over_two_slots_releases(self):
        self.deliver(KEYS[1], 3)
        self.block(*self.claim(NEVER, "BLOCK", 0))
        replies = self.client.pipeline([["MULTI"], ["XLEN", KEYS[0]], ["XNACK", KEYS[1], "g", "FAIL", "IDS", 2, 3, 1],
                                        ["EXEC"]])
        self.assertEqual(replies[-1], [0, 2])
        self.assertEqual(ids_of(self.waiter.read()), {KEYS[1]: ["3-0", "1-0"]})

    def test_a_claim_over_two_slots_that_fails_claims_nothing(self):
        self.deliver(KEYS[0], 2)
        self.client.call("XNACK", KEYS[0], "g", "FAIL", "IDS", 2, 2, 1)
        self.client.call("XGROUP", "DESTROY", KEYS[1], "g")
        with self.assertRaisesRegex(RedisError, "^NOGROUP"):
            self.client.call(*self.claim(NEVER))
        self.client.call("XGROUP", "CREATE", KEYS[1], "g", 0)
        script = "return redis.call(unpack(ARGV))"
        in_script = self.client.call("EVAL", script, 2, *KEYS, *self.claim(NEVER, "BLOCK", 0))
        self.assertEqual(ids_of(in_script), {KEYS[0]: ["2-0", "1-0"]})


if __name__ == "__main__":
    unittest.main()
