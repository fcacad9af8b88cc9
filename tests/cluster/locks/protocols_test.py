"""The protocols of Redisson and python-redis-lock. tests/clients/locks_test.py runs redis-py and node-redlock."""

import hashlib

from caches import send_all
from locks.protocols import PythonRedisLock, RedissonFairLock, RedissonLock, RedissonReadLock
from locks.support import LockTest, Threads

CONTENDERS = 4
ROUNDS = 5


class ProtocolTest(LockTest):
    def make(self, kind, name, place=None):
        return kind(name, self.connect(place), self.connect(place))

    def check_a_waiter_is_woken(self, holder, waiter, is_waiting):
        self.assertTrue(holder.try_acquire())
        self.assertFalse(waiter.release())
        with Threads() as threads:
            acquired = threads.start(waiter.acquire)
            threads.wait_for("the waiter to wait", is_waiting)
            self.assertFalse(acquired.done())
            self.assertTrue(holder.release())
        self.assertTrue(waiter.release())

    def check_exclusion(self, kind, name, places=("r1", "r2")):
        """Each holder reads a counter and writes it back, so two holders at once would lose an increment."""
        def contend(lock, data):
            for _ in range(ROUNDS):
                lock.acquire()
                count = int(data.call("GET", "count"))
                self.assertTrue(lock.renew())
                data.call("SET", "count", count + 1)
                self.assertTrue(lock.release())
        self.client.call("SET", "count", 0)
        with Threads() as threads:
            for number in range(CONTENDERS):
                threads.start(contend, self.make(kind, name, places[number % len(places)]), self.connect())
        self.assertEqual(int(self.client.call("GET", "count")), CONTENDERS * ROUNDS)


class Redisson(ProtocolTest):
    def check_waking(self, holder, waiter, place="r1"):
        observer = self.connect(place)
        self.check_a_waiter_is_woken(holder, waiter, lambda: observer.call("PUBSUB", "NUMSUB", waiter.channel)[1])

    def check_all_kinds(self, name):
        for kind in (RedissonLock, RedissonFairLock):
            self.check_waking(self.make(kind, name), self.make(kind, name, "r2"), "r2")
            self.check_exclusion(kind, name)
        # A writer waits on the readers' channel until the hash is gone.
        reader, writer = self.make(RedissonReadLock, name), self.make(RedissonLock, name)
        writer.channel = reader.channel
        self.check_waking(reader, writer)

    def test_with_its_own_name(self):
        self.check_all_kinds("orders")

    def test_with_a_lock_name(self):
        self.check_all_kinds("lock:orders")

    def test_with_its_own_name_and_a_pattern(self):
        self.change_pattern("ADD", "orders")
        try:
            self.check_all_kinds("orders")
            self.assertTrue(self.make(RedissonLock, "orders").try_acquire())
            self.assertIn(b"orders", self.client.call("LOCK", "LIST"))
        finally:
            self.client.call("LOCK", "FLUSH")
            self.change_pattern("REMOVE", "orders")

    def test_with_a_lock_name_at_nodes(self):
        for kind in (RedissonLock, RedissonFairLock):
            self.check_exclusion(kind, "lock:orders", ("n1", "n2", "n3"))

    def test_its_hash_is_not_taken_for_a_shared_lock(self):
        lock = self.make(RedissonLock, "lock:orders")
        self.assertTrue(lock.try_acquire())
        self.assertIsNone(self.acquire("lock:orders", "bob", "SHARED"))
        self.assertIsNone(self.client.call("LOCK", "TOKEN", "lock:orders", lock.owner))

    def test_re_entrance_and_a_repeated_release(self):
        for name in ("orders", "lock:orders"):
            lock = self.make(RedissonLock, name)
            self.assertTrue(lock.try_acquire() and lock.try_acquire())
            self.assertEqual(self.client.pipeline([lock.release_command()] * 2), [0, 0])
            self.assertEqual(self.client.call("HGET", name, lock.owner), b"1")
            self.assertTrue(lock.release())


class Crowds(ProtocolTest):
    def try_all(self, locks):
        self.client.call("SCRIPT", "LOAD", locks[0].TRY)
        digest = hashlib.sha1(locks[0].TRY.encode()).hexdigest()
        return send_all(self.client, [("EVALSHA", digest, *lock.try_command()[2:]) for lock in locks], 500)

    def test_a_read_lock_with_5000_readers_can_be_released(self):
        readers = [RedissonReadLock("lock:catalog", self.client) for _ in range(5000)]
        self.assertEqual(self.try_all(readers), [None] * 5000)
        listener = self.subscribe(readers[0].channel)
        self.assertEqual([self.client.call(*reader.release_command()) for reader in readers[:10]], [0] * 10)
        self.assertEqual(self.client.call("HLEN", "lock:catalog"), 1 + 4990)
        # Each release visits all readers, so 5,000 releases would take a minute. The others lose their leases instead.
        send_all(self.client, [("DEL", f"{reader.lease_key}:1") for reader in readers[10:-1]], 500)
        self.assertTrue(readers[-1].release())
        self.assertEqual(listener.read()[2], b"0")

    def test_a_fair_lock_takes_10000_waiters_and_serves_them_in_order(self):
        holder, *waiters = [RedissonFairLock("lock:fair", self.client) for _ in range(10_001)]
        self.assertTrue(holder.try_acquire())
        self.assertNotIn(None, self.try_all(waiters))
        self.assertEqual(self.client.call("LRANGE", holder.queue, 0, -1), [each.owner.encode() for each in waiters])
        for waiter in waiters[:3]:
            listener = self.subscribe(waiter.channel)
            self.assertTrue(holder.release())
            self.assertEqual(listener.read()[2], b"0")
            self.assertFalse(waiters[-1].try_acquire())
            self.assertTrue(waiter.try_acquire())
            holder = waiter
        self.assertEqual(self.client.call("LLEN", holder.queue), 9997)


class PythonRedisLockProtocol(ProtocolTest):
    """The library puts `lock:` before every name, so its own names are lock names."""

    def test_a_waiter_is_woken(self):
        holder, waiter = self.make(PythonRedisLock, "report"), self.make(PythonRedisLock, "report", "r2")
        waiter_id = waiter.client.call("CLIENT", "ID")
        observer = self.connect("r2")
        self.check_a_waiter_is_woken(holder, waiter,
                                     lambda: b"cmd=blpop" in observer.call("CLIENT", "LIST", "ID", waiter_id))

    def test_holders_exclude_each_other(self):
        self.check_exclusion(PythonRedisLock, "report")

    def test_a_holder_has_a_token(self):
        lock = self.make(PythonRedisLock, "report")
        lock.acquire()
        self.assertIsNotNone(self.client.call("LOCK", "TOKEN", lock.name, lock.owner))
