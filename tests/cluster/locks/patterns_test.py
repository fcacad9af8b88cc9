"""Lock patterns make any name a lock while the cluster runs."""

import threading
import time

from harness import RedisError
from locks.support import LONG_MS, LockTest, Threads

PATTERN = "job:*:mutex"
NAME = "job:7:mutex"


class PatternTest(LockTest):
    def tearDown(self):
        self.client.call("LOCK", "FLUSH")
        for pattern in self.patterns():
            self.change_pattern("REMOVE", pattern)

    def patterns(self):
        return [pattern.decode() for pattern in self.client.call("RING", "LOCKS", "LIST")]

    def is_lock(self, name, at=None):
        reply = self.connect(at).pipeline([("LOCK", "INFO", name)])[0]
        if isinstance(reply, RedisError):
            self.assert_error(reply, "not a lock")
        return not isinstance(reply, RedisError)


class Patterns(PatternTest):
    def test_a_pattern_matches_the_key_or_its_tag(self):
        self.change_pattern("ADD", PATTERN)
        self.change_pattern("ADD", "**.lock")
        self.assertEqual(self.patterns(), [PATTERN, "**.lock"])
        for place in ("r1", "r2", "n1"):
            for name in (NAME, f"queue:{{{NAME}}}", "a:b:c.lock", "lock:still"):
                self.assertTrue(self.is_lock(name, place), (name, place))
        for name in ("job:7:8:mutex", "job:7:mutex:more", "a.locks"):
            self.assertFalse(self.is_lock(name), name)

    def test_a_matching_key_is_a_lock_in_every_respect(self):
        self.change_pattern("ADD", PATTERN)
        self.assertEqual(self.connect("n1").call("SET", NAME, "ann", "NX", "PX", LONG_MS), "OK")
        token = self.client.call("LOCK", "TOKEN", NAME, "ann")
        self.client.call("FLUSHALL")
        self.assertEqual(self.client.call("LOCK", "LIST"), [NAME.encode()])
        waiter = self.enqueue(NAME, "bob", at="r2")
        self.client.call("DEL", NAME)
        self.assertGreater(waiter.token(), token)

    def test_adding_is_refused_while_a_matching_key_stays_for_long(self):
        for expiry in ((), ("PX", LONG_MS)):
            self.client.call("SET", NAME, "data", *expiry)
            with self.assertRaisesRegex(RedisError, NAME):
                self.change_pattern("ADD", PATTERN)
            self.assertEqual(self.patterns(), [])
            self.assertEqual(self.client.call("GET", NAME), b"data")

    def test_removing_is_refused_while_a_matching_lock_stays_for_long(self):
        self.change_pattern("ADD", PATTERN)
        token = self.hold(NAME, "ann")
        with self.assertRaisesRegex(RedisError, NAME):
            self.change_pattern("REMOVE", PATTERN)
        self.assertEqual(self.patterns(), [PATTERN])
        self.assertEqual(self.client.call("LOCK", "RENEW", NAME, "ann", "TTL", LONG_MS)[0], token)

    def test_a_holder_renews_its_lock_during_a_change(self):
        def change(verb):
            with self.assertRaisesRegex(RedisError, NAME):
                self.change_pattern(verb, PATTERN)
            refused.append(verb)

        def renew_until_refused():
            self.assertEqual(ann.call("SET", NAME, "ann", "IFEQ", "ann", "PX", 50_000), "OK")
            return verb in refused
        ann, refused = self.connect("r2"), []
        for verb in ("ADD", "REMOVE"):
            self.assertEqual(ann.call("SET", NAME, "ann", "NX", "PX", 50_000), "OK")
            with Threads() as threads:
                threads.start(change, verb)
                threads.wait_for("the refusal", renew_until_refused)
            self.assertEqual(ann.call("DELIFEQ", NAME, "ann"), 1)
            self.change_pattern(verb, PATTERN)

    def test_the_command_line(self):
        def output(*words):
            run = self.cli("pattern", *words)
            self.assertEqual(run.returncode, 0, run.stderr)
            return run.stdout
        self.client.call("SET", NAME, "data")
        refused = self.cli("pattern", "add", PATTERN)
        self.assertEqual(refused.returncode, 1)
        self.assertIn(NAME, refused.stderr)
        self.client.call("DEL", NAME)
        self.assertEqual(output("add", PATTERN), "added\n")
        self.assertRegex(output("add", PATTERN), "^nothing to do")
        self.assertEqual(output("list"), PATTERN + "\n")
        self.assertEqual(output("remove", PATTERN), "removed\n")
        self.assertRegex(output("remove", PATTERN), "^nothing to do")
        self.assertEqual(output("list"), "")


class UnderContention(PatternTest):
    TTL_MS = 600
    DRIFT_MS = 20  # between the clock of the test and that of the cluster

    def setUp(self):
        super().setUp()
        self.tenures = []  # (from, until, owner): when a client was entitled to believe that it held the lock
        self.abandon = threading.Semaphore(0)  # tells the next holder to let its lock expire
        self.abandoned = threading.Semaphore(0)

    def attempt(self, client, *command):
        reply = client.pipeline([command])[0]
        if isinstance(reply, RedisError):
            self.assert_error(reply, "^(TRYAGAIN|CLUSTERDOWN)")
            return None
        return reply

    def contend(self, client, number, ending):
        attempts = 0
        while not ending.wait(0.002):
            attempts += 1
            owner = f"{number}-{attempts}"
            expiry = time.monotonic() + (self.TTL_MS - self.DRIFT_MS) / 1000
            if not self.attempt(client, "SET", NAME, owner, "NX", "PX", self.TTL_MS):
                continue
            granted = time.monotonic()
            if self.abandon.acquire(blocking=False):
                self.tenures.append((granted, expiry, owner))
                self.abandoned.release()
                continue
            client.call("INCR", "work")
            self.tenures.append((granted, min(expiry, time.monotonic()), owner))
            self.attempt(client, "DELIFEQ", NAME, owner)

    def test_there_are_never_two_holders_while_a_pattern_is_added_and_removed(self):
        def wait_for_grants():
            enough = len(self.tenures) + 20
            threads.wait_for("more grants", lambda: len(self.tenures) >= enough)

        def is_changed():  # On a slow machine a holder may outlast the change's patience.
            try:
                self.change_pattern(verb, PATTERN)
                return True
            except RedisError as error:
                self.assertIn(NAME, str(error))
                return False
        with Threads() as threads:
            for number, router in enumerate(["r1", "r2"] * 2):
                threads.start(self.contend, self.connect(router), number, threads.ending)
            # The first two changes meet a lock that is held until it expires, and the other two meet short holds.
            for verb, held in (("ADD", True), ("REMOVE", True), ("ADD", False), ("REMOVE", False)):
                wait_for_grants()
                if held:
                    self.abandon.release()
                    threads.wait_for("a holder that stays", lambda: self.abandoned.acquire(blocking=False))
                threads.wait_for("the change", is_changed)
                self.assertEqual(self.is_lock(NAME), verb == "ADD")
            wait_for_grants()
        tenures = sorted(tenure for tenure in self.tenures if tenure[0] < tenure[1])
        for earlier, later in zip(tenures, tenures[1:]):
            self.assertLessEqual(earlier[1], later[0], f"{earlier[2]} and {later[2]} held the lock at once")
