"""`chainring import --from` a hosted server, a replica, a Redis Cluster and a full cache.

[import-scans] [operator-cuts-over] [import-all-masters] [import-evicts] [scan-reads-plainly]

CHAINRING_TEST_SERVER names another server program, as in replay_test.py.
"""

import os
import unittest

from harness import Client, RedisError, free_base_port, wait_for
from import_test import ELEMENTS, LATER, LIBRARY, stream_state
from replay_test import HISTORY, NEWER_HISTORY, ChosenServer, FromServer, Writer, everything, in_batches


def without(*commands):
    return [word for command in commands for word in ("--rename-command", command, "")]


class Sources(FromServer):
    def start_source(self, *options, port=None):
        """Starts another server, which becomes the source."""
        self.server = self.enterContext(ChosenServer("--repl-diskless-sync-delay", "0", *options, port=port))
        self.redis = self.enterContext(Client(self.server.port))
        return self.redis

    def start_cluster(self, *options):
        """Returns two masters. The first has the slot of {b}, and the second has that of {a}."""
        masters, ports = [], [free_base_port(), free_base_port()]
        for port, first in zip(ports, (0, 8192)):
            masters.append(self.start_source("--cluster-enabled", "yes", "--cluster-port", str(port - 1), *options,
                                             port=port))
            self.save(f"CLUSTER ADDSLOTSRANGE {first} {first + 8191}", ("FUNCTION", "LOAD", LIBRARY.format(42)))
        self.redis.call("CLUSTER", "MEET", "127.0.0.1", ports[0], ports[0] - 1)
        for master, tag in zip(masters, "ba"):
            wait_for("the cluster", lambda: b"cluster_state:ok" in master.call("CLUSTER", "INFO"))
            master.call("SET", tag, 1)
        return masters

    def copy(self, *options, status=0, **how):
        self.follow("--flush", *options, **how)
        return self.finish(status=status)

    def test_a_server_without_psync_is_copied_by_scan_and_stays_as_it_was(self):
        self.start_source(*without("CONFIG", "PSYNC", "SYNC"))
        self.write_history()
        in_batches(self.redis, [("XADD", "log", "*", "a", element) for element in ELEMENTS])
        in_batches(self.redis, [("SET", number, number, "PXAT", LATER + number) for number in range(3000)])
        self.save(("RPUSH", "long", *ELEMENTS), ("SET", b"\xff\r\n", os.urandom(2 << 20)), ("SET", "", ""),
                  "XGROUP CREATE log g 0", "XREADGROUP GROUP g ann COUNT 3 STREAMS log >")
        self.assertRegex(self.copy(), "(?s)refused PSYNC.*by SCAN.*misses writes.*no key has changed")
        self.assertIn(b"rdb_changes_since_last_save:0\r", self.redis.call("INFO", "persistence"))
        self.assert_equal_data()
        self.assertEqual(stream_state(self.ours, "log")[1:], stream_state(self.redis, "log")[1:])
        self.assertEqual(self.ours.call("FCALL", "answer", 0), 42)
        self.assertEqual(self.ours.call("LOCK", "LIST", "MATCH", "lock:one"), [b"lock:one"])

    def test_values_without_a_readable_payload_are_copied_by_plain_commands(self):
        for options in (without("DUMP"), (*without("DUMP"), "--rename-command", "ECHO", "DUMP")):
            self.start_source(*options)
            self.redis.pipeline(HISTORY + NEWER_HISTORY)
            in_batches(self.redis, [("XADD", "log", "*", "a", number) for number in range(300)])
            self.save(("RPUSH", "long", *ELEMENTS), ("SET", "", ""), "ZADD scores -inf a 0.5 b",
                      "XGROUP CREATE log g 0", "XREADGROUP GROUP g ann COUNT 30 STREAMS log >", "XTRIM log MAXLEN 290")
            self.assertIn("no key has changed", self.copy("--scan", "--cut-over"))
            self.assert_equal_data()
            self.assertEqual(stream_state(self.ours, "log")[1:], stream_state(self.redis, "log")[1:])
        self.save("ACL SETUSER ann on >p ~* +@all -xinfo")
        self.assertRegex(self.copy("--scan", credentials="ann:p@", status=1), "XINFO failed: NOPERM.*\nnothing was")

    def test_a_user_with_few_rights_is_told_what_is_missing(self):
        self.save("ACL SETUSER ann on >s3cret ~a* +scan +dump +pttl", "SET a 1 EX 1000", "SELECT 2", "SET a2 1")
        self.assertRegex(self.copy(credentials="ann:s3cret@"), "(?s)databases above 0 are not.*functions are not")
        self.assertIn(self.ours.call("TTL", "a"), range(800, 1100))
        self.save("ACL SETUSER ann +select")
        self.assertIn("imported 2 keys", self.copy("--cut-over", credentials="ann:s3cret@"))
        self.save("SET forbidden 1")
        self.assertRegex(self.copy(credentials="ann:s3cret@", status=1), "'forbidden': NOPERM.*\nnothing was written")
        self.assertEqual(self.ours.call("GET", "a"), b"1")

    def test_a_password_is_neither_ignored_silently_nor_repeated(self):
        told = self.copy("--scan", "--password", "s3cret", credentials=":s3cret@")
        self.assertRegex(told, "(?s)the password had no effect.*the old server has no password")
        self.start_source(*without("AUTH"))
        told += self.copy(credentials=":s3cret@", status=1)
        told += self.chainring("export", "-", "--password", "s3cret", port=self.server.port, status=1)
        self.assertNotIn("s3cret", told)

    def test_writes_that_the_cluster_has_missed_are_reported(self):
        self.save("ACL SETUSER ann on >p ~* +@all -config", "DEBUG POPULATE 30000")
        writer = Writer(self.server.port)
        writer.start()
        writer.go_on()
        self.assertRegex(self.copy("--scan", "--cut-over", status=1), r"new keys.*: \d+ \('.*\n +changed keys")
        self.assertIn("warning: the old server has changed", self.copy("--scan"))
        self.assertIn("clients still write", self.copy("--cut-over", credentials="ann:p@", status=1))
        self.assertEqual(writer.errors, set())

    def test_a_server_without_config_is_followed_until_the_operator_cuts_over(self):
        self.start_source(*without("CONFIG"))
        self.follow()
        self.wait_until_told("Stop its writers first")
        self.write_history()
        self.assertIn("the old server was not closed", self.finish(b"y\n"))
        self.assert_equal_data()

    def test_the_stream_of_a_replica_begins_in_the_database_of_its_master(self):
        master = self.redis
        self.start_source("--replicaof", "127.0.0.1", str(self.server.port))
        wait_for("the link", lambda: b"master_link_status:up" in self.redis.call("INFO", "replication"))
        master.pipeline([("SELECT", 2), ("INCR", "n"), ("WAIT", 1, 0)])
        self.follow()
        self.wait_until_told("[y/N]")
        master.pipeline([("INCR", "n"), ("WAIT", 1, 0)])
        self.finish(b"y\n")
        self.assertEqual(everything(self.ours), {(2, b"n"): ("string", b"2", -1)})

    def test_all_masters_of_a_cluster_are_followed_and_closed(self):
        masters = self.start_cluster()
        self.follow()
        self.wait_until_told("[y/N]")
        masters[0].call("FLUSHALL")
        self.assertIn("it ran FLUSHALL", self.finish(b"y\n", status=1))
        self.follow("--flush")
        self.wait_until_told("[y/N]")
        for master, tag in zip(masters, "ba"):
            master.pipeline([("INCR", tag), ("FUNCTION", "DELETE", "moved")])
        self.assertIn("0 function libraries", self.finish(b"y\n"))
        self.assertEqual(self.ours.call("MGET", "a", "b"), [b"2", b"1"])
        for master, tag in zip(masters, "ba"):
            self.assertRaisesRegex(RedisError, "NOREPLICAS", master.call, "INCR", tag)

    def test_a_slot_that_begins_to_move_fails_the_import(self):
        first, second = self.start_cluster()
        self.follow()
        self.wait_until_told("[y/N]")
        first.call("CLUSTER", "SETSLOT", 0, "MIGRATING", second.call("CLUSTER", "MYID"))
        self.assertRegex(self.finish(b"y\n", status=1), "are moving.*\n.*accepts writes again")
        self.assertEqual([first.call("INCR", "b"), second.call("INCR", "a")], [2, 2])
        self.assertIn("are moving", self.copy("--scan", status=1))

    def test_all_masters_of_a_hosted_cluster_are_scanned(self):
        self.start_cluster(*without("CONFIG", "PSYNC"))
        self.assertIn("imported 2 keys, 0 locks and 1 function library", self.copy("--cut-over"))
        self.save("ACL SETUSER ann on >p ~* +@read")
        self.assertIn("needs CLUSTER SLOTS", self.copy(credentials="ann:p@", status=1))

    def test_a_full_cache_keeps_its_locks_and_gets_no_partial_value(self):
        self.addCleanup(self.ours.call, "CONFIG", "SET", "maxmemory", "default", "maxmemory-policy", "default")
        self.ours.call("CONFIG", "SET", "maxmemory", "24mb", "maxmemory-policy", "allkeys-lru")
        lists, locks = [f"list:{n}" for n in range(200)], [f"lock:{n}" for n in range(50)]
        self.redis.pipeline([("RPUSH", key, "a") for key in lists] + [("SET", key, 1) for key in locks])
        self.follow()
        self.wait_until_told("[y/N]")
        # The policy may spare all these small keys, so the test takes some of them away as an eviction would.
        self.assertEqual(self.ours.call("DEL", *lists[::2]), len(lists) // 2)
        in_batches(self.redis, [("SET", number, os.urandom(10_000)) for number in range(6000)])
        self.redis.pipeline([("LSET", key, 0, "b") for key in lists] + [("RPUSH", key, "c") for key in lists])
        self.assertRegex(self.finish(b"y\n"), r"warning: \d+ keys were evicted")
        values = {b"".join(value) for value in self.ours.pipeline([("LRANGE", key, 0, -1) for key in lists])}
        self.assertEqual(values - {b""}, {b"bc"})
        self.assertEqual(self.ours.pipeline([("GET", key) for key in locks]), [b"1"] * len(locks))


if __name__ == "__main__":
    unittest.main(verbosity=2)
