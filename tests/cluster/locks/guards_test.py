"""Guarded writes: LOCK GUARD in MULTI, and connections named guard/OWNER/NAME."""

from harness import RedisError, wait_for
from locks.support import LONG_MS, LockTest, Threads, transaction

WRITING_SCRIPT = "return redis.call('INCR', KEYS[1])"
READING_SCRIPT = "return redis.call('GET', KEYS[1])"


class GuardTest(LockTest):
    def guarded_connection(self, owner, name="lock:a", at=None):
        client = self.connect(at)
        self.assertEqual(client.call("CLIENT", "SETNAME", f"guard/{owner}/{name}"), "OK")
        return client

    def increment(self, owner, *options):
        return transaction(self.client, ("LOCK", "GUARD", "lock:a", owner, *options), ("INCR", "count"))


class Transactions(GuardTest):
    def test_the_holder_writes_to_several_slots(self):
        token = self.hold("lock:a", "ann")
        replies = transaction(self.client, ("SET", "x", 1), ("LOCK", "GUARD", "lock:a", "ann", "TOKEN", token),
                              ("RPUSH", "y", 1), ("EVAL", WRITING_SCRIPT, 1, "z"))
        self.assertEqual(replies, ["OK", "OK", 1, 1])

    def test_nobody_else_writes_and_the_error_names_the_holder(self):
        self.assert_error(self.increment("bob"), "^FENCED")
        self.hold("lock:a", "ann")
        self.assert_error(self.increment("bob"), "^FENCED .*ann")
        self.assert_error(transaction(self.client, ("INCR", "count"), ("LOCK", "GUARD", "lock:a", "bob")), "^FENCED")
        self.assertIsNone(self.client.call("GET", "count"))

    def test_an_expired_grant_is_fenced(self):
        self.hold("lock:a", "ann", ttl=20)
        wait_for("the expiry", lambda: self.info("lock:a") is None)
        self.assert_error(self.increment("ann"), "^FENCED")

    def test_a_token_tells_two_grants_of_one_owner_apart(self):
        old = self.hold("lock:a", "ann")
        self.release("lock:a", "ann")
        new = self.hold("lock:a", "ann")
        self.assert_error(self.increment("ann", "TOKEN", old), "^FENCED")
        self.assertEqual(self.increment("ann", "TOKEN", new), ["OK", 1])

    def test_renewals_do_not_disturb_guarded_writes(self):
        def renew(client):
            while not threads.ending.is_set():
                self.assertIsNotNone(client.call("LOCK", "RENEW", "lock:a", "ann", "TTL", LONG_MS))
        token = self.hold("lock:a", "ann")
        with Threads() as threads:
            threads.start(renew, self.connect("r2"))
            for count in range(1, 31):
                self.assertEqual(self.increment("ann", "TOKEN", token), ["OK", count])

    def test_every_guard_of_a_transaction_must_hold(self):
        self.hold("lock:a", "ann")
        commands = [("LOCK", "GUARD", "lock:a", "ann"), ("LOCK", "GUARD", "lock:b", "ann"), ("INCR", "count")]
        self.assert_error(transaction(self.client, *commands), "^FENCED")
        self.hold("lock:b", "ann")
        self.assertEqual(transaction(self.client, *commands), ["OK", "OK", 1])

    def test_a_transaction_writes_and_releases_in_one_step(self):
        self.hold("lock:a", "ann")
        waiter = self.enqueue("lock:a", "bob")
        replies = transaction(self.client, ("LOCK", "GUARD", "lock:a", "ann"), ("INCR", "count"), ("DEL", "lock:a"))
        self.assertEqual(replies, ["OK", 1, 1])
        self.assertEqual(self.increment("bob", "TOKEN", waiter.token()), ["OK", 2])

    def test_a_sharer_is_guarded_by_its_own_grant(self):
        ann, bob = self.hold("lock:a", "ann", "SHARED"), self.hold("lock:a", "bob", "SHARED")
        self.assertEqual(self.increment("ann", "TOKEN", ann), ["OK", 1])
        self.assert_error(self.increment("ann", "TOKEN", bob), "^FENCED")
        self.release("lock:a", "ann")
        self.assert_error(self.increment("ann"), "^FENCED")
        self.assertEqual(self.increment("bob"), ["OK", 2])

    def test_a_guard_needs_multi_a_router_and_a_lock(self):
        self.hold("lock:a", "ann")
        with self.assertRaisesRegex(RedisError, "MULTI"):
            self.client.call("LOCK", "GUARD", "lock:a", "ann")
        for node in ("n1", "n2", "n3"):
            reply = transaction(self.connect(node), ("LOCK", "GUARD", "lock:a", "ann"), ("INCR", "count"))
            self.assertIsInstance(reply, RedisError)
        self.client.call("SET", "data", "ann")
        self.assertIsInstance(transaction(self.client, ("LOCK", "GUARD", "data", "ann"), ("INCR", "count")), RedisError)
        self.assertIsNone(self.client.call("GET", "count"))


class Connections(GuardTest):
    def test_the_holder_gets_the_usual_replies(self):
        ann = self.guarded_connection("ann")
        self.assertIsNotNone(ann.call("LOCK", "ACQUIRE", "lock:a", "ann", "TTL", LONG_MS))
        self.assertEqual(ann.pipeline([("SET", "x", 1), ("INCR", "x"), ("GET", "x"), ("MSET", "y", 1, "z", 2),
                                       ("EVAL", WRITING_SCRIPT, 1, "x"), ("DEL", "y", "z"), ("SET", "x", 0, "NX")]),
                         ["OK", 2, b"2", "OK", 3, 2, None])
        self.assertEqual(transaction(ann, ("INCR", "x"), ("INCR", "y")), [4, 1])
        self.assert_error(ann.pipeline([("LPUSH", "x", 1)])[0], "^WRONGTYPE")

    def test_every_write_to_data_is_fenced_for_others(self):
        self.hold("lock:a", "ann")
        self.client.pipeline([("SET", "x", 1), ("RPUSH", "list", 1)])
        bob = self.guarded_connection("bob")
        for command in (("SET", "x", 2), ("DEL", "x"), ("MSET", "x", 2, "y", 2), ("PEXPIRE", "x", 1), ("GETDEL", "x"),
                        ("RENAME", "x", "y"), ("BLPOP", "list", 1), ("EVAL", WRITING_SCRIPT, 1, "x"),
                        ("EVAL", "return redis.call('INCR', 'x')", 0), ("EVAL", READING_SCRIPT, 1, "x")):
            with self.subTest(command=command):
                self.assert_error(bob.pipeline([command])[0], "^FENCED .*ann")
        self.assert_error(transaction(bob, ("GET", "y"), ("INCR", "x")), "^FENCED")
        self.assertIsInstance(bob.pipeline([("FLUSHALL",)])[0], RedisError)
        self.assertEqual(self.client.pipeline([("MGET", "x", "y"), ("LLEN", "list")]), [[b"1", None], 1])

    def test_reads_messages_and_commands_on_locks_are_not_guarded(self):
        self.client.call("SET", "x", 1)
        bob = self.guarded_connection("bob")
        self.assertEqual(bob.pipeline([("GET", "x"), ("EVAL_RO", READING_SCRIPT, 1, "x"), ("PUBLISH", "news", 1),
                                       ("SET", "lock:b", "bob", "NX"), ("LOCK", "RELEASE", "lock:b", "bob")]),
                         [b"1", b"1", 0, "OK", 1])
        self.assertEqual(transaction(bob, ("GET", "x")), [b"1"])

    def test_the_name_of_the_lock_may_contain_slashes(self):
        self.hold("lock:a/b", "ann")
        self.assertEqual(self.guarded_connection("ann", "lock:a/b").call("INCR", "x"), 1)

    def test_hello_sets_the_guard_and_another_name_ends_it(self):
        bob = self.connect()
        bob.call("HELLO", 2, "SETNAME", "guard/bob/lock:a")
        self.assert_error(bob.pipeline([("INCR", "x")])[0], "^FENCED")
        bob.call("CLIENT", "SETNAME", "bob")
        self.assertEqual(bob.call("INCR", "x"), 1)

    def test_a_blocking_command_pops_only_while_the_lock_is_held(self):
        self.hold("lock:a", "ann")
        ann = self.guarded_connection("ann")
        self.assertIsNone(ann.call("BLPOP", "jobs", 0.02))
        ann.send(ann.encode(("BLPOP", "jobs", 0)))
        self.client.call("RPUSH", "jobs", "first")
        self.assertEqual(ann.read(), [b"jobs", b"first"])
        ann.send(ann.encode(("BLPOP", "jobs", 0)))
        self.release("lock:a", "ann")
        self.client.call("RPUSH", "jobs", "second")
        self.assert_error(ann.read(), "^FENCED")
        self.assertEqual(self.client.call("LLEN", "jobs"), 1)

    def test_nodes_refuse_writes(self):
        self.hold("lock:a", "ann")
        for node in ("n1", "n2", "n3"):
            with self.assertRaises(RedisError):
                self.guarded_connection("ann", at=node).call("SET", "x", 1)
        self.assertIsNone(self.client.call("GET", "x"))

    def test_no_write_takes_effect_after_the_next_grant(self):
        def write_until_fenced(client):
            acknowledged = 0
            while not isinstance(reply := client.pipeline([("INCR", "count")])[0], RedisError):
                acknowledged += 1
            self.assert_error(reply, "^FENCED")
            return acknowledged
        self.hold("lock:a", "owner0")
        for number in range(10):
            self.client.call("SET", "count", 0)
            successor = self.enqueue("lock:a", f"owner{number + 1}")
            with Threads() as threads:
                writers = [threads.start(write_until_fenced, self.guarded_connection(f"owner{number}", at=router))
                           for router in ("r1", "r2")]
                try:
                    threads.wait_for("some writes", lambda: int(self.client.call("GET", "count")) > 3)
                finally:
                    self.client.call(*(("LOCK", "BREAK", "lock:a") if number % 2 else ("PEXPIRE", "lock:a", 5)))
                successor.token()
                at_the_grant = int(self.client.call("GET", "count"))
            self.assertEqual(int(self.client.call("GET", "count")), at_the_grant)
            self.assertEqual(sum(writer.result() for writer in writers), at_the_grant)
