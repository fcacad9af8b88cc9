"""LOCK ACQUIRE with WAIT, WITH and SHARED."""

from harness import RedisError, wait_for
from locks.support import LONG_MS, LockTest, Threads, Waiter


class Waiting(LockTest):
    def test_waiters_are_served_in_order_of_arrival_wherever_they_are_connected(self):
        token, holder = self.hold("lock:a", "first"), "first"
        places = ["r1", "n1", "r2", self.leader(), "n2", "r1", "n3", "r2"]
        waiters = [self.enqueue("lock:a", f"waiter{i}", at=place) for i, place in enumerate(places)]
        while waiters:
            self.assertFalse(any(waiter.is_answered() for waiter in waiters))
            self.assertEqual(self.release("lock:a", holder), 1)
            waiter = waiters.pop(0)
            info = self.info("lock:a")
            self.assertEqual((info["owner"].decode(), info["waiters"]), (waiter.owner, len(waiters)))
            self.assertEqual(waiter.token(), info["token"])
            self.assertGreater(info["token"], token)
            token, holder = info["token"], waiter.owner

    def test_a_free_lock_is_granted_at_once(self):
        token, validity = self.client.call("LOCK", "ACQUIRE", "lock:a", "ann", "TTL", LONG_MS, "WAIT", LONG_MS)
        self.assertTrue(0 < validity <= LONG_MS, validity)
        self.assertEqual(self.acquire("lock:a", "ann", "WAIT", LONG_MS), token)

    def test_every_way_of_freeing_a_lock_wakes_the_waiter(self):
        for command in (("DEL", "lock:a"), ("DELIFEQ", "lock:a", "ann"), ("PEXPIRE", "lock:a", 20),
                        ("EVAL", "return redis.call('DEL', KEYS[1])", 1, "lock:a"),
                        ("EVAL", "redis.call('INCR', KEYS[2]) redis.call('DEL', KEYS[1])", 2, "lock:a", "data"),
                        ("RENAME", "lock:a", "lock:b"), ("LOCK", "BREAK", "lock:a"), ("LOCK", "FLUSH")):
            with self.subTest(command=command):
                self.client.call("LOCK", "FLUSH")
                token = self.hold("lock:a", "ann")
                waiter = self.enqueue("lock:a", "bob")
                self.client.call(*command)
                self.assertGreater(waiter.token(), token)

    def test_a_newcomer_does_not_pass_a_waiter(self):
        self.hold("lock:a", "ann")
        waiter = self.enqueue("lock:a", "bob")
        replies = self.client.pipeline([("LOCK", "RELEASE", "lock:a", "ann"),
                                        ("LOCK", "ACQUIRE", "lock:a", "ann", "TTL", LONG_MS),
                                        ("SET", "lock:a", "cat", "NX")])
        self.assertEqual(replies, [1, None, None])
        self.assertEqual(waiter.token(), self.info("lock:a")["token"])

    def test_a_wait_times_out_with_null(self):
        self.hold("lock:a", "ann")
        self.assertIsNone(self.acquire("lock:a", "bob", "WAIT", 0))
        for place in ("r1", "n1", self.leader()):
            self.assertIsNone(Waiter(self.connect(place), "lock:a", "bob", wait=30).reply(), place)
        self.assertEqual(self.release("lock:a", "ann"), 1)
        self.assertIsNone(self.info("lock:a"))

    def test_a_client_that_was_told_null_never_holds_the_lock(self):
        """The waits are so short that time-outs and grants race."""
        outcomes = {"granted": 0, "timed out": 0}

        def contend(client, number):
            attempt = 0
            while not threads.ending.is_set():
                attempt += 1
                owner = f"{number}-{attempt}"
                grant = client.call("LOCK", "ACQUIRE", "lock:a", owner, "TTL", LONG_MS, "WAIT", 1 + attempt % 4)
                self.assertEqual(client.call("LOCK", "RELEASE", "lock:a", owner), 1 if grant else 0)
                outcomes["granted" if grant else "timed out"] += 1
        with Threads() as threads:
            for number, place in enumerate(["r1", "r2", "n1"] * 4):
                threads.start(contend, self.connect(place), number)
            threads.wait_for("both outcomes", lambda: min(outcomes.values()) >= 100)
        self.assertIsNone(self.info("lock:a"))

    def test_a_client_that_disconnects_leaves_the_queue(self):
        for place in ("r2", "n1", self.leader()):
            with self.subTest(place=place):
                name = f"lock:{place}"
                self.hold(name, "ann")
                leaver, stayer = self.enqueue(name, "bob", at=place), self.enqueue(name, "cat", at=place)
                leaver.client.close()
                self.wait_for_waiters(name, 1)
                self.release(name, "ann")
                self.assertEqual(stayer.token(), self.client.call("LOCK", "TOKEN", name, "cat"))

    def test_client_unblock_ends_a_wait(self):
        self.hold("lock:a", "ann")
        for place in ("r1", "n1"):
            operator = self.connect(place)
            waiter = self.enqueue("lock:a", "bob", at=place)
            self.assertEqual(operator.call("CLIENT", "UNBLOCK", waiter.id), 1)
            self.assertIsNone(waiter.reply())
            waiter = self.enqueue("lock:a", "cat", at=place)
            self.assertEqual(operator.call("CLIENT", "UNBLOCK", waiter.id, "ERROR"), 1)
            self.assert_error(waiter.reply(), "^UNBLOCKED")
        self.release("lock:a", "ann")
        self.assertIsNone(self.info("lock:a"))

    def test_commands_pipelined_after_a_wait_run_after_the_grant(self):
        self.hold("lock:a", "ann")
        waiter = self.enqueue("lock:a", "bob")
        waiter.client.send(waiter.client.encode(("LOCK", "RELEASE", "lock:a", "bob")))
        self.release("lock:a", "ann")
        waiter.token()
        self.assertEqual(waiter.client.read(), 1)

    def test_wrong_options_are_refused(self):
        for options in (("WAIT",), ("WAIT", -1), ("WAIT", "soon"), ("WITH",), ("WITH", "data"), ("MOST", 2),
                        ("SHARED", "MOST"), ("SHARED", "MOST", 0)):
            with self.subTest(options=options), self.assertRaisesRegex(RedisError, "^(ERR|CROSSSLOT)"):
                self.acquire("lock:a", "ann", *options)
        self.assertEqual(self.client.call("LOCK", "LIST"), [])


class SeveralNames(LockTest):
    def test_all_names_are_granted_renewed_and_released_together(self):
        others = ("WITH", "lock:b", "lock:c")
        token = self.hold("lock:a", "ann", *others, ttl=LONG_MS // 2)
        self.assertEqual(self.client.call("LOCK", "RENEW", "lock:a", "ann", "TTL", LONG_MS, *others)[0], token)
        for name in ("lock:a", "lock:b", "lock:c"):
            self.assertEqual(self.client.call("LOCK", "TOKEN", name, "ann"), token)
            self.assertGreater(self.client.call("PTTL", name), LONG_MS // 2)
        self.assertEqual(self.release("lock:c", "ann"), 1)
        self.assertIsNone(self.client.call("LOCK", "RENEW", "lock:a", "ann", "TTL", LONG_MS, *others))
        self.assertEqual(self.release("lock:a", "ann", *others), 2)

    def test_no_name_is_held_until_all_are_free(self):
        self.hold("lock:b", "ann")
        self.assertIsNone(self.acquire("lock:a", "bob", "WITH", "lock:b"))
        waiter = self.enqueue("lock:b", "bob", "WITH", "lock:a")
        self.assertIsNone(self.client.call("GET", "lock:a"))
        self.release("lock:b", "ann")
        self.assertEqual(waiter.token(), self.client.call("LOCK", "TOKEN", "lock:a", "bob"))

    def test_a_waiter_does_not_keep_a_free_name_from_others_for_ever(self):
        self.hold("lock:b", "ann")
        waiter = self.enqueue("lock:b", "bob", "WITH", "lock:a")
        self.hold("lock:a", "cat", "WAIT", LONG_MS)
        self.release("lock:b", "ann")
        self.release("lock:a", "cat")
        self.assertEqual(waiter.token(), self.info("lock:a")["token"])

    def test_opposite_orders_of_names_do_not_deadlock(self):
        def contend(client, owner, first, second):
            for _ in range(25):
                client.call("LOCK", "ACQUIRE", first, owner, "TTL", LONG_MS, "WITH", second, "WAIT", LONG_MS)
                self.assertEqual(client.call("LOCK", "RELEASE", first, owner, "WITH", second), 2)
        with Threads() as threads:
            for first, second in ("ab", "ba", "bc", "ca"):
                threads.start(contend, self.connect(), first + second, f"lock:{first}", f"lock:{second}")


class Shared(LockTest):
    def test_each_sharer_has_its_own_token_and_expiry(self):
        ann, bob = self.hold("lock:a", "ann", "SHARED"), self.hold("lock:a", "bob", "SHARED")
        self.assertGreater(bob, ann)
        self.assertEqual(self.client.call("HMGET", "lock:a", "ann", "bob"), [b"%d" % ann, b"%d" % bob])
        self.assertEqual(self.info("lock:a")["holders"], 2)
        self.assertEqual(self.acquire("lock:a", "ann", "SHARED"), ann)
        self.assertIsNone(self.acquire("lock:a", "cat"))
        self.assertEqual(self.client.call("LOCK", "RENEW", "lock:a", "bob", "TTL", 20)[0], bob)
        wait_for("bob's share to expire", lambda: self.client.call("LOCK", "TOKEN", "lock:a", "bob") is None)
        self.assertEqual(self.client.call("LOCK", "TOKEN", "lock:a", "ann"), ann)
        self.assertEqual((self.release("lock:a", "bob"), self.release("lock:a", "ann")), (0, 1))
        self.assertIsNone(self.info("lock:a"))

    def test_new_readers_wait_after_a_writer_and_enter_together(self):
        self.hold("lock:a", "reader", "SHARED")
        writer = self.enqueue("lock:a", "writer")
        self.assertIsNone(self.acquire("lock:a", "late", "SHARED"))
        readers = [self.enqueue("lock:a", f"reader{i}", "SHARED") for i in range(3)]
        self.release("lock:a", "reader")
        token = writer.token()
        self.assertEqual(self.info("lock:a")["waiters"], 3)
        self.release("lock:a", "writer")
        tokens = [token] + [reader.token() for reader in readers]
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertEqual(self.info("lock:a")["holders"], 3)

    def test_most_makes_a_semaphore(self):
        most = ("SHARED", "MOST", 2)
        self.hold("lock:a", "ann", *most)
        self.hold("lock:a", "bob", *most)
        self.assertIsNone(self.acquire("lock:a", "cat", *most))
        cat, dan = self.enqueue("lock:a", "cat", *most), self.enqueue("lock:a", "dan", *most)
        self.release("lock:a", "ann")
        cat.token()
        info = self.info("lock:a")
        self.assertEqual((info["holders"], info["waiters"]), (2, 1))
        self.client.call("LOCK", "RENEW", "lock:a", "bob", "TTL", 20)  # an expiry frees a place, too
        dan.token()
        self.assertEqual(sorted(self.client.call("HKEYS", "lock:a")), [b"cat", b"dan"])
