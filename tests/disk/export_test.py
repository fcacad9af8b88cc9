"""Backups of a real cluster, as a real redis-server loads them.

[still-export]"""

import contextlib
import os
import random
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from dump_test import KEY, VALUES, contents
from harness import Client, RedisError, RedisServer, SharedCluster, run_cli, wait_for

LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"


class Loaded(RedisServer):
    def answers(self):
        with contextlib.suppress(RedisError):  # LOADING
            return super().answers()


@contextlib.contextmanager
def loaded(path):
    with Loaded("--dir", os.path.dirname(path), "--dbfilename", os.path.basename(path)) as server:
        with Client(server.port) as redis:
            yield redis


class ExportTest(SharedCluster):
    OPTIONS = ("--lease-ms", 1000, "--dbfilename", "saved.rdb")

    def setUp(self):
        self.client = self.enterContext(self.cluster.client())
        self.client.pipeline([("CLIENT", "UNPAUSE"), ("FLUSHALL",), ("LOCK", "FLUSH"), ("FUNCTION", "FLUSH")])
        self.path = os.path.join(self.cluster.directory, "backup.rdb")

    def sync(self, *options, meanwhile=lambda: None):
        with self.cluster.client() as client:
            client.call("REPLCONF", "capa", "eof", "rdb-only", 1, *options)
            client.send(b"SYNC\r\n")
            mark = next(line for line in client.file if line != b"\n")[5:-2]
            meanwhile()
            sent = client.file.read()
        if not sent.endswith(mark):
            raise RedisError(sent[-200:])
        with open(self.path, "wb") as file:
            file.write(sent[:-len(mark)])

    def fill(self):
        """More than sockets hold, so an export lasts until it is read."""
        values = {f"key:{i}": os.urandom(20000) for i in range(1500)}
        self.client.pipeline([("SET", *pair) for pair in values.items()])
        return values

    def test_redis_has_the_same_data(self):
        ours = self.client
        ours.call("FUNCTION", "LOAD", LIBRARY)
        for db, (commands, _) in enumerate(VALUES.values()):
            ours.call("SELECT", db)
            for command in (*commands, f"EXPIRE {KEY} 1000", f"SET lock:a {db} EX 500", "HSET lock:h owner 1"):
                ours.call(*command.split())
        ours.pipeline([("SET", f"{{t}}{i}", "v" * 100) for i in range(5000)])
        ours.pipeline([("SET", f"lock:{i}", "me") for i in range(600)])
        self.assertEqual(run_cli(self.port, "--rdb", self.path).returncode, 0)
        self.assertRaisesRegex(RedisError, "immutable", ours.call, "CONFIG", "SET", "dbfilename", "other.rdb")
        self.assertEqual(ours.call("SAVE"), "OK")
        for path in (self.path, os.path.join(self.cluster.directory, "r1", "data", "saved.rdb")):
            with loaded(path) as redis:
                self.assertEqual(redis.call("FCALL", "seven", 0), 7)
                for db, (_, value) in enumerate(VALUES.values()):
                    for read in (f"SELECT {db}", "DBSIZE", value, f"PEXPIRETIME {KEY}", "GET lock:a", "HGETALL lock:h"):
                        self.assertEqual(contents(redis, read), contents(ours, read), read)
                    self.assertAlmostEqual(*(one.call("EXPIRETIME", "lock:a") for one in (redis, ours)), delta=5)
        self.assertEqual(run_cli(self.port, "--functions-rdb", self.path).returncode, 0)
        with loaded(self.path) as redis:
            self.assertEqual(redis.pipeline([("FCALL", "seven", 0), ("DBSIZE",)]), [7, 0])

    def test_only_routers_answer(self):
        for name in ("n1", "c1"):
            with self.cluster.client(name) as client:
                for reply in client.pipeline([(word,) for word in ("SAVE", "BGSAVE", "LASTSAVE", "REPLCONF", "SYNC")]):
                    self.assertIn("ask a router", str(reply))

    def test_still_has_whole_transfers(self):
        accounts = [f"account:{i}" for i in range(30)] + ["lock:account"]
        ended = threading.Event()

        def transfer(seed):
            draw = random.Random(seed)
            with self.cluster.client() as client:
                while not ended.is_set():
                    source, target = draw.sample(accounts, 2)
                    amount = draw.randrange(10**6)
                    client.pipeline([("MULTI",), ("DECRBY", source, amount), ("INCRBY", target, amount), ("EXEC",)])

        with ThreadPoolExecutor(4) as pool:
            transfers = pool.map(transfer, range(4))
            try:
                wait_for("transfers", lambda: all(self.client.call("MGET", *accounts)))
                self.sync("still", 1)
            finally:
                ended.set()
            list(transfers)  # they go on by themselves
        with loaded(self.path) as redis:
            self.assertEqual(sum(map(int, redis.call("MGET", *accounts))), 0)

    def test_when_a_node_dies_meanwhile(self):
        values = self.fill()
        self.sync(meanwhile=lambda: os.kill(self.cluster.pid("n2"), signal.SIGKILL))
        with loaded(self.path) as redis:
            self.assertEqual(redis.call("DBSIZE"), len(values))
            self.assertTrue(redis.call("MGET", *values) == list(values.values()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
