"""Runs the commands and the recipe of docs/caching.md, from the text of the page, on a real cluster."""

import concurrent.futures
import random
import shlex
import threading
import time
import types
import unittest
from unittest import mock

import redis
from caches import MB, cache, names, present, send_all
from harness import wait_for
from pages import blocks

PAGE = "caching.md"
MAXMEMORY = 8 * MB
READERS = 23
HOUR_MS = 3_600_000


class Caching(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(cache(MAXMEMORY, "noeviction"))
        cls.client = cls.enterClassContext(redis.Redis("127.0.0.1", cls.cluster.port))
        for line in blocks(PAGE, "redis").splitlines():
            cls.client.execute_command(*shlex.split(line))
        cls.client.config_set("maxmemory", MAXMEMORY)  # The page takes all memory, which no test can fill.

    def setUp(self):
        self.key = f"cache:{self.id()}"
        self.recipe = types.ModuleType("recipe")
        exec(blocks(PAGE, "python"), vars(self.recipe))

    def read(self, load, **options):
        return self.recipe.cached(self.client, self.key, load, lease_ms=HOUR_MS, **options)

    def on_wait(self, action):
        self.recipe.time = types.SimpleNamespace(monotonic=time.monotonic, sleep=lambda _: action())

    def test_many_readers_cause_one_load(self):
        arrived, loads = threading.Barrier(READERS, timeout=60), []
        stored = threading.Event()

        def load():
            loads.append(arrived.wait())
            return b"row"

        def reader(_):
            value = self.read(load)
            stored.set()
            return value

        self.on_wait(lambda: (arrived.wait(), stored.wait(60)))
        with concurrent.futures.ThreadPoolExecutor(READERS) as pool:
            self.assertEqual(list(pool.map(reader, range(READERS))), [b"row"] * READERS)
        self.assertEqual(len(loads), 1)
        self.assertTrue(0 < self.client.pttl(self.key) <= 300_000)

    def test_a_value_from_before_an_invalidation_is_not_stored(self):
        def load():
            self.recipe.invalidate(self.client, self.key)
            return b"old"

        self.read(load)
        self.assertEqual(self.read(lambda: b"new"), b"new")

    def test_a_slow_reader_does_not_overwrite_its_successor(self):
        def load():
            self.client.pexpire(self.key, 0)
            self.read(lambda: b"new")
            return b"old"

        self.read(load)
        self.assertEqual(self.read(self.fail), b"new")

    def test_a_failed_load_releases_the_lease(self):
        self.assertRaises(OSError, self.read, mock.Mock(side_effect=OSError))
        self.assertEqual(self.read(lambda: b"row", wait_ms=0), b"row")

    def test_the_lease_of_a_crashed_reader_expires(self):
        self.assertRaises(SystemExit, self.read, mock.Mock(side_effect=SystemExit))
        self.assertRaises(TimeoutError, self.read, self.fail, wait_ms=0)
        self.assertGreater(self.client.pttl(self.key), 0)
        self.on_wait(lambda: self.client.pexpire(self.key, 0))
        self.assertEqual(self.read(lambda: b"row"), b"row")

    def test_any_value_is_cached(self):
        for value in (b"", self.recipe.LEASE + bytes(16)):
            self.recipe.invalidate(self.client, self.key)
            self.read(mock.Mock(return_value=value))
            self.assertEqual(self.read(self.fail, wait_ms=0), value)

    def test_sessions_and_locks_survive_a_cache_that_the_recipe_fills(self):
        self.addCleanup(self.client.flushall)
        sessions, locks, pages = names("session:", 20), names("cache:mutex:", 20), names("cache:page:", 400)
        with self.cluster.client() as client:
            send_all(client, [("SET", key, random.randbytes(50_000), "PX", HOUR_MS) for key in sessions])
            send_all(client, [("SET", key, "owner", "NX", "PX", HOUR_MS) for key in locks])
            for key in pages:
                self.recipe.cached(self.client, key, lambda: random.randbytes(50_000))
            wait_for("evictions", lambda: present(client, pages) < len(pages) // 2)
            self.assertEqual(present(client, sessions + locks), 40)


if __name__ == "__main__":
    unittest.main()
