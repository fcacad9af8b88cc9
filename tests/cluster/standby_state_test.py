"""The state of a standby with real processes: who may write, and what the operator sees. The test plays the followers.

[standby-state] [standby-kept]"""

import json
import os
import pathlib
import signal
import threading
import unittest

from advice import following
from harness import Cluster, RedisError, wait_for

READONLY = "READONLY You can't write against a read only replica."
FENCED = "ERR this cluster is not a standby"
LIBRARY = "#!lua name=lib\nredis.register_function('put', function(keys) return redis.call('set', keys[1], 1) end)"
COPY = "return redis.call('set', KEYS[2], redis.call('incr', KEYS[1]))"
WRITES = [("SET", "a", 1), ("MSET", "a", 1, "b", 2), ("EVAL", COPY, 2, "a", "b"), ("RPUSH", "q", 1), ("BLPOP", "q", 1),
          ("FUNCTION", "LOAD", "REPLACE", LIBRARY), ("FCALL", "put", 1, "c"), ("SET", "lock:x", 1, "PX", 100),
          ("EVAL", "return redis.call('del', KEYS[1])", 1, "lock:x"), ("SWAPDB", 0, 1), ("FLUSHALL",),
          ("LOCK", "ACQUIRE", "lock:a", "me", "TTL", 60000, "WAIT", 100), ("LOCK", "RELEASE", "lock:a", "me")]


def replication(client):
    lines = client.call("INFO", "replication").decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


def errors(client, commands):
    return [str(reply) for reply in client.pipeline(commands) if isinstance(reply, RedisError)]


class StandbyState(unittest.TestCase):
    def start(self, *options):
        self.cluster = self.enterContext(Cluster("--lease-ms", 3000, "--request-timeout-ms", 10000, *options))
        self.client = self.enterContext(self.cluster.client())

    def follower(self):
        follower = self.enterContext(self.cluster.client())
        follower.call("REPLCONF", "follower", 1)
        return follower

    def set_standby(self, value):
        self.client.call("CONFIG", "SET", "standby-of", value)

    def assert_refused(self, client, error):
        for command, reply in zip(WRITES, client.pipeline(WRITES)):
            self.assertTrue(str(reply).startswith(error), (command, reply))

    def test_only_the_follower_writes_until_a_promotion_fences_it(self):
        self.start("--standby-of", "redis://source.invalid")
        follower = self.follower()
        self.assertEqual(errors(follower, WRITES), [])
        self.assertEqual(errors(follower, [("MULTI",), ("SET", "a", 5), ("SET", "lock:y", 1), ("SET", "b", 6),
                                           ("EXEC",), ("RING", "EXPIRY", "HOLD"), ("RING", "EXPIRY", "RESUME")]), [])
        self.assert_refused(self.client, READONLY)
        self.assertEqual(self.client.call("MGET", "a", "b"), [b"5", b"6"])
        self.assertEqual(errors(self.client, [("PUBLISH", "c", 1), ("SCRIPT", "LOAD", COPY), ("FUNCTION", "LIST"),
                                              ("EVAL", "return redis.call('get', KEYS[1])", 1, "a")]), [])

        self.set_standby("")
        self.assert_refused(follower, FENCED)
        self.assertEqual(errors(self.client, WRITES), [])
        self.cluster.stop()
        self.cluster.start()
        with self.cluster.client() as client:
            self.assertEqual(client.call("SET", "a", 1), "OK")  # CONFIG SET still overrides the option.

    def test_no_write_follows_the_settling(self):
        self.start("--stream-backlog", "16mb")
        self.assertEqual(errors(self.client, [("REPLCONF", "settled", 1)]), [FENCED])
        self.client.call("LOCK", "ACQUIRE", "lock:a", "holder", "TTL", 60000)
        waiters = [self.enterContext(self.cluster.client()) for _ in range(2)]
        waiters[0].send(self.client.encode(("BLPOP", "q", 0)))
        waiters[1].send(self.client.encode(("LOCK", "ACQUIRE", "lock:a", "next", "TTL", 1000, "WAIT", 60000)))
        acknowledged = []

        def write():
            with self.cluster.client() as writer:
                while not errors(writer, [("EVAL", COPY, 2, "a", "b")]):
                    acknowledged.append(1)

        writers = [threading.Thread(target=write) for _ in range(4)]
        for writer in writers:
            writer.start()
        wait_for("some writes", lambda: len(acknowledged) > 100)
        cut = int(replication(self.client)["stream_cut"])
        self.set_standby("nobody")
        self.assertGreater(self.client.call("REPLCONF", "settled", 1), cut)
        settled = self.client.call("MGET", "a", "b")
        for writer in writers:
            writer.join()
        self.assertEqual(settled, [b"%d" % len(acknowledged)] * 2)
        self.assertEqual([str(waiter.read()) for waiter in waiters], [READONLY] * 2)

    def test_a_backup_does_not_carry_the_state(self):
        self.start()
        self.client.call("SET", "a", 1)
        self.set_standby("redis://source.invalid")
        backup = pathlib.Path(self.cluster.directory, "backup.rdb")
        self.assertEqual(self.cluster.command("export", backup).returncode, 0)
        self.assertNotIn(b"source.invalid", backup.read_bytes())

    def test_a_standby_compresses_instead_of_evicting(self):
        self.start("--standby-of", "nobody", "--maxmemory", "16mb", "--maxmemory-policy", "allkeys-lru")
        follower = self.follower()
        for first in range(0, 30000, 500):
            documents = [json.dumps([{"id": n + i, "name": "a product", "in stock": True} for i in range(20)])
                         for n in range(first, first + 500)]
            self.assertEqual(errors(follower, [("SET", first + n, text) for n, text in enumerate(documents)]), [])
        self.assertEqual(self.client.call("DBSIZE"), 30000)

    def test_the_status_shows_what_the_follower_reports(self):
        self.start()
        status = self.cluster.status
        self.assertNotIn("standby", wait_for("the status", status))
        self.set_standby("redis://source.invalid")
        follower = self.follower()

        def reporting(state, lag, note=""):
            def report():
                follower.call("REPLCONF", "standby-state", state, "standby-lag", lag, "standby-note", note)
                return status()
            return report

        def now_reported():
            return said() if said else status()

        said = None
        with following("standby_silent", now_reported, "start chainring host"):
            said = reporting("stuck", 0, "The source has restarted empty.")
        with following("standby_stuck", now_reported, "remove the cause") as advice:
            self.assertIn("The source has restarted empty", advice.what)
            said = reporting("following", 61000)
        with following("standby_behind", now_reported, "check that the source serves"):
            said = reporting("following", 1500)
        self.assertEqual(said()["standby"],
                         {"of": "redis://source.invalid", "state": "following", "lag_ms": 1500, "note": ""})
        self.assertIn("standby of redis://source.invalid: following, lag 1.5 s", self.cluster.command("status").stdout)
        self.assertEqual(replication(self.client)["standby_of"], "redis://source.invalid")
        with following("standby", status, "chainring promote"):
            self.set_standby("")

    def test_the_source_shows_a_follower_until_it_goes(self):
        self.start("--stream-backlog", "16mb")
        replica = self.enterContext(self.cluster.client())
        replica.call("REPLCONF", "listening-port", 6380, "capa", "eof")
        self.assertIn("FULLRESYNC", replica.call("PSYNC", "?", -1))
        listed = wait_for("the follower", lambda: (self.cluster.status() or {}).get("followers"))
        self.assertEqual([(one["address"], one["kind"], one["cut"]) for one in listed],
                         [("127.0.0.1:6380", "redis", 0)])
        self.assertRegex(replication(self.client)["slave0"], r"^ip=127.0.0.1,port=6380,state=wait_bgsave,offset=0,lag=")
        self.assertIn("127.0.0.1:6380", self.cluster.command("status").stdout)

        def status():
            replica.send(b"\n")  # A Redis does so while it loads its snapshot.
            return self.cluster.status()

        with following("follower_behind", lambda: status() if replica else self.cluster.status(), "stop it"):
            replica.close()
            replica = None
        self.assertNotIn("followers", self.cluster.status())

    def test_the_id_of_the_stream_tells_a_start_from_a_setback(self):
        self.start("--appendonly", "yes")

        def stream_id():
            with self.cluster.client() as client:
                client.call("SET", "a", 1)
                wait_for("the logs to count", lambda: [one.get("log") for one in (self.cluster.status() or {}).get(
                    "members", [])] == ["counts"] * 3)
                return replication(client)["stream_id"]

        first = stream_id()
        self.cluster.stop()
        self.cluster.start()
        second = stream_id()
        self.assertEqual(second[:32], first[:32])
        self.assertGreater(second[32:], first[32:])
        self.cluster.process.signal_all(signal.SIGKILL)
        self.cluster.process.wait()
        self.cluster.start()
        self.assertGreater(stream_id()[:32], second[:32])

    def test_the_router_logs_each_flush(self):
        self.start()
        self.assertEqual(errors(self.client, [("SELECT", 3), ("FLUSHDB",), ("MULTI",), ("SELECT", 4), ("FLUSHDB",),
                                              ("EXEC",), ("SWAPDB", 1, 2), ("FLUSHALL",)]), [])
        log = pathlib.Path(os.path.join(self.cluster.directory, "r1", "log"))
        wait_for("the last line", lambda: "FLUSHALL" in log.read_text(encoding="utf-8"))
        for what in ("FLUSHDB of database 3", "FLUSHDB of database 4", "SWAPDB of the databases 1 and 2", "FLUSHALL"):
            self.assertRegex(log.read_text(encoding="utf-8"),
                             what + r" was sent at [\d-]+ [\d:]+ UTC by the client 127.0.0.1:\d+ as the user default")


if __name__ == "__main__":
    unittest.main(verbosity=2)
