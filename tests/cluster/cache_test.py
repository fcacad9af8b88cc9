"""A full cache with three copies keeps what one Redis would keep, on real processes. [heads-evict]"""

import random
import tempfile
import unittest

from caches import MB, NODES, cache, figures, names, present, send_all, settle, write
from harness import RedisError

VALUE_BYTES = 5000
TOLERANCE = 0.05  # of the capacity


def fill(cluster, client, maxmemory):
    """Writes a little more than fits, and returns how many keys the full cache has."""
    write(client, names("key", maxmemory * 5 // 4 // VALUE_BYTES), VALUE_BYTES)
    settle(cluster)
    return client.call("DBSIZE")


class FullCache(unittest.TestCase):
    def check_copies_are_equal(self, cluster, keys):
        found = []
        for node in NODES:
            with cluster.client(node) as direct:
                direct.call("READONLY")
                found.append(send_all(direct, [("STRLEN", key) for key in keys], 1000))
        self.assertTrue(found[0] == found[1] == found[2], "the copies differ")

    def test_a_switch_to_an_evicting_policy_evicts_nothing(self):
        with cache(24 * MB, "noeviction") as cluster, cluster.client() as client:
            for key in names("key", 10_000):
                if isinstance(client.pipeline([("SET", key, random.randbytes(VALUE_BYTES))])[0], RedisError):
                    break
            full = client.call("DBSIZE")
            self.assertLess(full, 5000)
            client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
            write(client, ["one more"], VALUE_BYTES)
            settle(cluster)
            self.assertGreaterEqual(client.call("DBSIZE"), full)

    def test_a_lowered_limit_evicts_only_the_difference(self):
        with cache(40 * MB) as cluster, cluster.client() as client:
            full = fill(cluster, client, 40 * MB)
            client.call("CONFIG", "SET", "maxmemory", 36 * MB)
            settle(cluster)
            self.assertGreaterEqual(client.call("DBSIZE") / full, 36 / 40 - TOLERANCE)
            self.check_copies_are_equal(cluster, names("key", 10_000))

    def test_a_restart_with_half_the_memory_keeps_half_the_keys(self):
        with tempfile.TemporaryDirectory(prefix="chainring-test-") as directory:
            with cache(64 * MB, directory=directory) as cluster, cluster.client() as client:
                full = fill(cluster, client, 64 * MB)
            with cache(32 * MB, directory=directory, port=cluster.port) as cluster, cluster.client() as client:
                settle(cluster)
                self.assertGreaterEqual(client.call("DBSIZE") / full, 0.9 * 32 / 64)

    def test_a_large_value_displaces_its_own_size(self):
        for maxmemory, size in ((64 * MB, 8 * MB), (32 * MB, 12 * MB)):
            with self.subTest(size=size), cache(maxmemory) as cluster, cluster.client() as client:
                full = fill(cluster, client, maxmemory)
                write(client, ["large"], size)
                settle(cluster)
                self.assertEqual(client.call("STRLEN", "large"), size)
                self.assertGreaterEqual(client.call("DBSIZE") / full, 1 - size / maxmemory - TOLERANCE)

    def test_a_flood_under_one_tag_spares_the_keys_in_use(self):
        with cache(32 * MB) as cluster, cluster.client() as client:
            hot = names("hot", 300)
            write(client, hot, VALUE_BYTES)
            for first in range(0, 60 * MB // VALUE_BYTES, 200):
                send_all(client, [("GET", key) for key in hot], len(hot))
                write(client, names("{tag}", 200, first), VALUE_BYTES)
            settle(cluster)
            self.assertEqual(present(client, hot), len(hot))

    def test_long_pipelines_leave_the_cache_full(self):
        with cache(32 * MB) as cluster, cluster.client() as client:
            keys = names("key", 20_000)
            write(client, keys, VALUE_BYTES, at_once=1000)
            settle(cluster)
            self.assertGreaterEqual(min(figures(cluster, "used_memory")), (1 - TOLERANCE) * 32 * MB)
            self.assertEqual(present(client, keys[-2000:]), 2000)
            self.check_copies_are_equal(cluster, keys)

    def test_a_value_that_cannot_fit_is_refused_before_anything_is_evicted(self):
        """[fits-or-refused]"""
        with cache(16 * MB) as cluster, cluster.client() as client:
            full = fill(cluster, client, 16 * MB)
            for command in (("SET", "large", bytes(17 * MB)), ("SETRANGE", "large", 17 * MB, "x"),
                            ("SETBIT", "large", 8 * 17 * MB, 1), ("RPUSH", "large", bytes(9 * MB), bytes(9 * MB))):
                with self.assertRaisesRegex(RedisError, "^OOM "):
                    client.call(*command)
            self.assertEqual(client.call("DBSIZE"), full)

    def test_large_values_that_nobody_reads_go_before_small_ones_in_use(self):
        """[cold-first]"""
        with cache(32 * MB) as cluster, cluster.client() as client:
            small = names("small", 10_000)
            write(client, small, 100)
            for first in range(0, 600, 100):
                send_all(client, [("GET", key) for key in small], 200)
                write(client, names("large", 100, first), 150_000, at_once=10)
            settle(cluster)
            self.assertGreaterEqual(present(client, small), 0.99 * len(small))


if __name__ == "__main__":
    unittest.main()
