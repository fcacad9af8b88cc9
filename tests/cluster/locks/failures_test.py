"""Waiters, patterns and guards while processes are killed."""

import os
import signal

from harness import RedisError, wait_for
from locks.support import LONG_MS, LockTest, Threads, transaction


class Failures(LockTest):
    def kill(self, name):
        """Returns when `up` has started the process again."""
        pid = self.cluster.pid(name)
        os.kill(pid, signal.SIGKILL)
        self.cluster.new_pid(name, pid)

    def test_a_killed_leader_loses_no_waiter_no_pattern_and_no_guarded_write(self):
        def write(client):
            while not threads.ending.is_set():
                reply = transaction(client, ("LOCK", "GUARD", "lock:guard", "ann"), ("INCR", "count"))
                if isinstance(reply, RedisError):
                    raise reply
                counts.append(reply[1])
        counts = []
        self.change_pattern("ADD", "mutex:*")
        self.hold("lock:guard", "ann")
        token, holder = self.hold("mutex:a", "first"), "first"
        sharer = self.hold("lock:shared", "ann", "SHARED")
        # The order is restored from how long each has waited, so the arrivals are some milliseconds apart.
        waiters = []
        for number, place in enumerate(["r1", "n1", "r2", "r1", "n2", "r2"]):
            waiters.append(self.enqueue("mutex:a", f"waiter{number}", at=place))
            arrival = self.info("mutex:a")["held_ms"]
            wait_for("a later moment", lambda: self.info("mutex:a")["held_ms"] > arrival + 200)
        with Threads() as threads:
            threads.start(write, self.connect("r2"))
            threads.wait_for("guarded writes", lambda: counts)
            self.kill(self.leader())
            enough = len(counts) + 5
            threads.wait_for("guarded writes under the next leader", lambda: len(counts) >= enough)
        self.assertEqual(counts, list(range(1, len(counts) + 1)))
        self.assertEqual(self.client.call("LOCK", "TOKEN", "lock:shared", "ann"), sharer)
        self.assertEqual(self.acquire("mutex:a", holder), token)
        self.wait_for_waiters("mutex:a", len(waiters))
        for waiter in waiters:
            self.assertEqual(self.release("mutex:a", holder), 1)
            self.assertEqual(self.info("mutex:a")["owner"].decode(), waiter.owner)
            previous, token, holder = token, waiter.token(), waiter.owner
            self.assertGreater(token, previous)
        self.release("mutex:a", holder)
        self.change_pattern("REMOVE", "mutex:*")

    def test_contending_waiters_get_no_error_when_the_leader_is_killed(self):
        def contend(client, owner):
            while not threads.ending.is_set():
                token = client.call("LOCK", "ACQUIRE", "lock:a", owner, "TTL", LONG_MS, "WAIT", LONG_MS)[0]
                tokens.append(token)
                self.assertEqual(client.call("LOCK", "TOKEN", "lock:a", owner), token)
                self.assertEqual(client.call("LOCK", "RELEASE", "lock:a", owner), 1)
        tokens = []
        with Threads() as threads:
            for number, router in enumerate(["r1", "r2"] * 3):
                threads.start(contend, self.connect(router), f"owner{number}")
            threads.wait_for("grants", lambda: len(tokens) > 20)
            self.kill(self.leader())
            enough = len(tokens) + 20
            threads.wait_for("grants under the next leader", lambda: len(tokens) >= enough)
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_the_waiters_of_a_killed_router_leave_and_its_holders_stay(self):
        token = self.connect("r2").call("LOCK", "ACQUIRE", "lock:a", "ann", "TTL", LONG_MS)[0]
        self.enqueue("lock:a", "bob", at="r2")
        survivor = self.enqueue("lock:a", "cat")
        self.kill("r2")
        self.wait_for_waiters("lock:a", 1)
        self.assertEqual(self.client.call("LOCK", "TOKEN", "lock:a", "ann"), token)
        self.release("lock:a", "ann")
        self.assertGreater(survivor.token(), token)
