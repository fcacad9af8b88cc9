"""Scripts and transactions on locks: messages, scripts without keys, RENAME and COPY, and sizes."""

from harness import RedisError
from locks.support import LONG_MS, LockTest, transaction

RELEASE_AND_PUBLISH = "redis.call('DEL', KEYS[1]) return redis.call('PUBLISH', 'freed', ARGV[1])"


class Messages(LockTest):
    def setUp(self):
        super().setUp()
        self.listeners = [self.subscribe("freed", place) for place in ("r1", "r2", "n2")]

    def assert_heard(self, sender, *messages):
        """A last message from the same sender shows that there were no others."""
        sender.call("PUBLISH", "freed", "the end")
        for listener in self.listeners:
            self.assertEqual([listener.read()[2].decode() for _ in range(len(messages) + 1)], [*messages, "the end"])

    def test_a_script_publishes_through_a_router_and_through_a_node(self):
        for place in ("r1", "n1"):
            with self.subTest(place=place):
                self.hold("lock:a", "ann")
                sender = self.connect(place)
                self.assertEqual(sender.call("EVAL", RELEASE_AND_PUBLISH, 1, "lock:a", place), 0)
                self.assert_heard(sender, place)
                self.assertIsNone(self.info("lock:a"))

    def test_a_transaction_publishes_through_a_router_and_through_a_node(self):
        for place in ("r1", "n1"):
            with self.subTest(place=place):
                self.hold("lock:a", "ann")
                sender = self.connect(place)
                replies = transaction(sender, ("DEL", "lock:a"), ("PUBLISH", "freed", "one"),
                                      ("PUBLISH", "freed", "two"))
                self.assertEqual(replies, [1, 0, 0])
                self.assert_heard(sender, "one", "two")

    def test_a_script_that_changes_nothing_publishes(self):
        self.client.call("EVAL", RELEASE_AND_PUBLISH, 1, "lock:free", "nothing")
        self.assert_heard(self.client, "nothing")

    def test_a_script_on_a_lock_and_data_publishes_once(self):
        self.hold("lock:a", "ann")
        script = "redis.call('DEL', KEYS[1]) redis.call('PUBLISH', 'freed', 'both') return redis.call('INCR', 'data')"
        self.assertEqual(self.client.call("EVAL", script, 1, "lock:a"), 1)
        self.assert_heard(self.client, "both")

    def test_an_aborted_transaction_publishes_nothing(self):
        self.client.call("WATCH", "lock:a")
        self.connect().call("SET", "lock:a", "bob")
        self.assertIsNone(transaction(self.client, ("DEL", "lock:a"), ("PUBLISH", "freed", "aborted")))
        self.assert_heard(self.client)

    def test_spublish_reaches_its_subscribers(self):
        listener = self.connect("r2")
        listener.call("SSUBSCRIBE", "channel:{lock:a}")
        self.client.call("EVAL", "return redis.call('SPUBLISH', KEYS[2], 'now')", 2, "lock:a", "channel:{lock:a}")
        self.assertEqual(listener.read(), [b"smessage", b"channel:{lock:a}", b"now"])


class Commands(LockTest):
    def test_a_transaction_on_locks_runs_a_script_without_keys(self):
        self.hold("lock:a", "ann")
        self.assertEqual(transaction(self.client, ("GET", "lock:a"), ("EVAL", "return 1", 0)), [b"ann", 1])
        self.client.call("WATCH", "lock:a")
        self.assertEqual(transaction(self.client, ("EVAL", "return redis.call('SET', ARGV[1], 1)", 0, "data")), ["OK"])
        self.assertEqual(self.client.call("GET", "data"), b"1")

    def test_rename_and_copy_between_locks(self):
        token = self.hold("lock:a", "ann")
        self.assertEqual(self.client.call("RENAME", "lock:a", "lock:b"), "OK")
        self.assertEqual(self.client.call("COPY", "lock:b", "lock:c"), 1)
        self.assertEqual(self.client.call("RENAMENX", "lock:b", "lock:c"), 0)
        self.assertEqual(self.client.call("MGET", "lock:a", "lock:b", "lock:c"), [None, b"ann", b"ann"])
        for name in ("lock:b", "lock:c"):
            self.assertGreater(self.info(name)["token"], token)
            self.assertTrue(0 < self.client.call("PTTL", name) <= LONG_MS)

    def test_the_limits_on_sizes(self):
        self.hold("lock:a", "x" * (64 << 10))
        with self.assertRaises(RedisError):
            self.acquire("lock:b", "x" * ((64 << 10) + 1))
        replies = self.client.pipeline([("RPUSH", "lock:list", "x" * 50_000)] * 50)
        self.assertEqual(replies[:36], list(range(1, 37)))
        self.assertIsInstance(replies[-1], RedisError)
        self.assertEqual(self.client.call("LPOP", "lock:list"), b"x" * 50_000)
