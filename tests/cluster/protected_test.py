"""A full cache spares the ordinary keys that are used as locks, whatever happens to their copies.

[protected-keys][locks-outlast-values]"""

import os
import random
import signal
import subprocess
import tempfile
import unittest

from caches import MB, NODES, cache, figures, names, present, send_all
from harness import BINARY, wait_for
from locks.protocols import RedissonLock
from locks.support import LONG_MS, warnings

MAXMEMORY = 4 * MB
POLICIES = ("allkeys-lru", "volatile-lru", "allkeys-lfu", "volatile-lfu", "allkeys-random", "volatile-random",
            "volatile-ttl")
EACH = 20  # keys of each kind
# The owners are as long as the cached values, because eviction prefers large keys to small ones.
VALUE_BYTES = 2000
OWNER = random.randbytes(VALUE_BYTES)
UNCOMPRESSED = ("--compress-strings", "no")  # A dictionary would shrink the equal owners to a few bytes.
TAKE = "return redis.call('EXISTS', KEYS[1]) == 0 and redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])"
OVERWRITE = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])"
# For each kind of lock: the commands that take it, and the command that renews it.
KINDS = {
    "set-nx": lambda key: ([("SET", key, OWNER, "NX", "PX", LONG_MS)], ("PEXPIRE", key, LONG_MS)),
    "setnx": lambda key: ([("SETNX", key, OWNER), ("PEXPIRE", key, LONG_MS)], ("SET", key, OWNER, "XX", "PX", LONG_MS)),
    "node-redlock": lambda key: ([("EVAL", TAKE, 1, key, OWNER, LONG_MS)], ("EVAL", OVERWRITE, 1, key, OWNER, LONG_MS)),
    "redisson": lambda key: ([("EVAL", RedissonLock.TRY, 1, key, OWNER, LONG_MS)],
                             ("EVAL", RedissonLock.RENEW, 1, key, OWNER, LONG_MS)),
}
LOCKS = {key: commands(key) for kind, commands in KINDS.items() for key in names(f"{kind}:", EACH)}


class ProtectedKeys(unittest.TestCase):
    def setUp(self):
        self.written = 0

    def fill(self, client, size, *options):
        keys = names("page:", size // VALUE_BYTES, self.written)
        self.written += len(keys)
        send_all(client, [("SET", key, random.randbytes(VALUE_BYTES), "EX", 3600, *options) for key in keys])

    def check_locks_survive_a_flood(self, cluster, event):
        """Plain keys of the same size and TTL show that the flood is large enough."""
        with cluster.client() as client:
            plain = names(f"plain:{self.written}:", EACH)
            send_all(client, [("SET", key, OWNER, "PX", LONG_MS) for key in plain])
            for _ in range(20):
                self.fill(client, MAXMEMORY // 2)
                if present(client, plain) < EACH // 2:
                    break
            else:
                self.fail(f"the plain keys were not evicted {event}")
            found = send_all(client, [("EXISTS", key) for key in LOCKS])
            self.assertEqual([key for key, exists in zip(LOCKS, found) if not exists], [], f"evicted {event}")

    def wait_for_three_copies(self, cluster):
        def is_whole():
            status = cluster.status()
            return status and status["reshard"]["state"] == "idle" and (
                status["slots"]["served"], status["slots"]["short"]) == (16384, 0)
        wait_for("three copies of every slot", is_whole, 60, every=0.1)

    def check_figures(self, cluster):
        self.assertEqual(figures(cluster, "protected_keys"), [len(LOCKS)] * 3)
        for size in figures(cluster, "protected_bytes"):
            self.assertTrue(len(LOCKS) * VALUE_BYTES <= size < MAXMEMORY // 16, size)

        def reported():
            members = wait_for("the status", cluster.status)["members"]
            return [(member.get("protected_keys"), member.get("protected_bytes", 0) > 0) for member in members]
        wait_for("the figures in the status", lambda: reported() == [(len(LOCKS), True)] * 3)
        self.assertEqual(warnings(cluster, "protected keys"), [])

    def check_every_policy(self, cluster, client):
        for policy in POLICIES:
            client.call("CONFIG", "SET", "maxmemory-policy", policy)
            self.check_locks_survive_a_flood(cluster, f"under {policy}")
        self.assertTrue(all(send_all(client, [renew for _, renew in LOCKS.values()])))
        self.check_locks_survive_a_flood(cluster, "after a renewal")

    def check_a_killed_node_and_a_move(self, cluster):
        pid = cluster.pid(NODES[0])
        os.kill(pid, signal.SIGKILL)
        cluster.new_pid(NODES[0], pid)
        self.check_locks_survive_a_flood(cluster, "after a node was killed")
        self.wait_for_three_copies(cluster)
        self.assertEqual(figures(cluster, "protected_keys"), [len(LOCKS)] * 3)
        subprocess.run([BINARY, "reshard", "add", "--dir", cluster.directory], stdout=subprocess.DEVNULL, timeout=120,
                       check=True)
        self.check_locks_survive_a_flood(cluster, "after a move")

    def check_keys_beyond_the_share_are_evicted(self, cluster, client):
        locks = names("mutex:", EACH)
        send_all(client, [("SET", key, "owner", "NX", "PX", LONG_MS) for key in locks])
        self.fill(client, 2 * MAXMEMORY, "NX")
        self.assertEqual(warnings(cluster, "protected keys"), [])
        send_all(client, [("SET", key, random.randbytes(500), "NX", "EX", 3600) for key in names("row:", 10_000)])
        self.assertEqual(present(client, locks), EACH)
        wait_for("the warning", lambda: warnings(cluster, "protected keys"))
        client.call("FLUSHALL")
        wait_for("the end of the warning", lambda: not warnings(cluster, "protected keys"))
        wait_for("no protected keys", lambda: figures(cluster, "protected_keys") == [0] * 3)

    def test_locks_are_not_evicted(self):
        """The later floods run under volatile-ttl, whose first victims would be the locks."""
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-"))
        with cache(MAXMEMORY, POLICIES[0], *UNCOMPRESSED, directory=directory) as cluster, cluster.client() as client:
            send_all(client, [command for take, _ in LOCKS.values() for command in take])
            self.check_every_policy(cluster, client)
            self.check_figures(cluster)
            self.check_a_killed_node_and_a_move(cluster)
        with cache(MAXMEMORY, "volatile-ttl", *UNCOMPRESSED, directory=directory, port=cluster.port) as cluster:
            self.check_locks_survive_a_flood(cluster, "after a restart")
            with cluster.client() as client:
                self.check_keys_beyond_the_share_are_evicted(cluster, client)


if __name__ == "__main__":
    unittest.main(verbosity=2)
