"""Names that are too long for a lock pattern, and locks that get another name."""

from caches import figures
from harness import RedisError, wait_for
from locks.support import LONG_MS, LockTest, transaction

TOO_LONG = "may have at most 512 bytes"
SET_EACH = "for _, key in ipairs(ARGV) do redis.call('SET', key, 'ann') end"


class LongNames(LockTest):
    def add_pattern(self):
        self.change_pattern("ADD", "jobs:**")
        self.addCleanup(self.change_pattern, "REMOVE", "jobs:**")
        self.addCleanup(self.client.call, "LOCK", "FLUSH")

    def test_no_request_creates_a_key_that_is_too_long_for_its_pattern(self):
        self.add_pattern()
        self.hold("jobs:".ljust(512, "x"), "ann")
        self.client.call("SADD", "set", "a")
        for name in ("jobs:".ljust(513, "x"), "jobs:{set}".ljust(5000, "x"), "queue:{jobs:" + "x" * 600 + "}"):
            for number, command in enumerate((
                    ("SET", name, "ann", "NX"), ("MSETNX", "other", "ann", name, "ann"), ("RENAME", "set", name),
                    ("SUNIONSTORE", name, "set"), ("EVAL", SET_EACH, 1, name, name), ("EVAL", SET_EACH, 0, name),
                    ("EVAL", SET_EACH, 1, "other", "other", name), ("EVAL", SET_EACH, 1, "lock:a", "lock:a", name))):
                with self.subTest(name=name[:12], command=number):
                    self.assert_error(self.client.pipeline([command])[0], TOO_LONG)
                    self.assertIn(TOO_LONG, str(transaction(self.client, command)))
            with self.assertRaisesRegex(RedisError, "may have at most"):
                self.hold(name, "ann")
            at_nodes = [self.connect(node).pipeline([("SET", name, "ann")]) for node in ("n1", "n2", "n3")]
            self.assertIn(TOO_LONG, str(at_nodes))
        self.assertEqual(self.client.call("DBSIZE"), 2)
        self.assertEqual(self.client.call("SET", "x" * 5000, "jobs:" * 200), "OK")

    def test_a_long_key_that_is_older_than_its_pattern_is_served_until_it_is_removed(self):
        name = "jobs:".ljust(600, "x")
        self.client.call("SET", name, "ann", "NX")
        self.add_pattern()
        self.assertIsNone(self.client.call("SET", name, "bob", "NX"))
        self.assertEqual(self.client.call("EVAL", "return redis.call('PEXPIRE', KEYS[1], 600000)", 1, name), 1)
        self.assertEqual(self.client.call("RENAME", name, "jobs:short"), "OK")
        self.assertEqual(self.release("jobs:short", "ann"), 1)
        self.assert_error(self.client.pipeline([("SET", name, "bob", "NX")])[0], TOO_LONG)


class Renaming(LockTest):
    def test_a_protected_key_stays_protected(self):
        for size in (3, 2 << 20):
            for take in (("SET", "a", "x" * size, "NX"), ("HSETEX", "a", "NX", "FIELDS", 1, "ann", "x" * size)):
                self.client.pipeline([("FLUSHALL",), take, ("SET", "b", "data")])
                for command in (("RENAME", "a", "b"), ("RENAMENX", "b", "c"), ("RENAME", "c", "{c}d"),
                                ("EVAL", "return redis.call('RENAME', KEYS[1], 'e')", 1, "{c}d"), ("MOVE", "e", 1)):
                    self.assertTrue(self.client.call(*command))
                    wait_for(f"the protection of {size} bytes from {take[0]} after {command}",
                             lambda: figures(self.cluster, "protected_keys") == [1] * 3)

    def test_a_shared_lock_moves_with_data_but_does_not_become_data(self):
        token, _ = self.client.call("LOCK", "ACQUIRE", "lock:a", "ann", "TTL", LONG_MS, "SHARED")
        self.assert_error(self.client.pipeline([("RENAME", "lock:a", "data")])[0], "cannot move between locks")
        self.assertEqual(transaction(self.client, ("RENAME", "lock:a", "lock:b"), ("INCR", "moves")), ["OK", 1])
        self.assertEqual(self.client.call("LOCK", "RENEW", "lock:b", "ann", "TTL", LONG_MS)[0], token)
