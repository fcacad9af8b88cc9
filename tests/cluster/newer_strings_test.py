"""The string commands of Redis 8.8 and Valkey 9.1 through a router: over several slots, and on Raft locks."""

import concurrent.futures
import unittest

from harness import Client, RedisError, SharedCluster

DIGEST_OF_HELLO = "9555e8555c62dcfd"


class NewerStrings(SharedCluster):
    def setUp(self):
        super().setUp()
        self.router = self.enterContext(Client(self.cluster.port))
        self.flush()
        self.addCleanup(self.flush)

    def flush(self):
        with Client(self.cluster.port) as client:
            client.call("FLUSHALL")
            client.call("LOCK", "FLUSH")

    def say(self, line):
        """The reply; an error as its text."""
        reply = self.router.pipeline([line.split()])[0]
        return str(reply) if isinstance(reply, RedisError) else reply

    def test_msetex_gives_the_keys_of_many_slots_one_deadline(self):
        keys = [f"key{number}" for number in range(2000)]
        self.assertEqual(self.router.call("MSETEX", len(keys), *(word for key in keys for word in (key, key)),
                                          "EX", 1000), 1)
        self.assertEqual(self.router.call("MGET", *keys), [key.encode() for key in keys])
        deadlines = set(self.router.pipeline([("PEXPIRETIME", key) for key in keys]))
        self.assertEqual(len(deadlines), 1)
        self.assertEqual(self.say("MSETEX 2 key1 x other y KEEPTTL"), 1)
        self.assertEqual([self.say("PEXPIRETIME key1"), self.say("TTL other")], [deadlines.pop(), -1])

    def test_msetex_sets_all_slots_and_locks_or_none(self):
        self.say("SET b old")
        for line, reply in [("MSETEX 3 a 1 b 1 lock:c 1 NX", 0), ("MSETEX 3 a 1 b 1 lock:c 1 XX", 0),
                            ("MSETEX 2 a 1 b 1 NX EX 0", "ERR invalid expire time in 'msetex' command"),
                            ("MSETEX 2 lock:c 1 a 1 PX 9223372036854000000",
                             "ERR invalid expire time in 'msetex' command"),
                            ("MSETEX 2 a 1 b 1 NX XX", "ERR syntax error"),
                            ("MSETEX 3 a 1 b 1", "ERR wrong number of key-value pairs")]:
            with self.subTest(line):
                self.assertEqual(self.say(line), reply)
                self.assertEqual(self.say("MGET a b lock:c"), [None, b"old", None])
        self.assertEqual(self.say("MSETEX 3 a 1 lock:c me a 2 EX 5 NX NX EX 1000"), 1)
        self.assertEqual(self.say("MSETEX 4 a 3 b 3 b 4 lock:c me XX KEEPTTL"), 1)
        self.assertEqual(self.say("MGET a b lock:c"), [b"3", b"4", b"me"])
        for key in ("a", "lock:c"):
            self.assertGreater(self.say(f"TTL {key}"), 900)

    def test_of_clients_that_race_with_msetex_nx_one_gets_all_keys(self):
        def take(owner):
            with Client(self.cluster.port) as client:
                names = ("a", "b", "c", "a", "b")[owner:owner + 3]
                return [client.call("MSETEX", 3, *(word for name in names for word in (f"{name}{turn}", owner)), "NX")
                        for turn in range(30)]

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            turns = list(zip(*pool.map(take, range(3))))
        for turn, replies in enumerate(turns):
            self.assertEqual(sorted(replies), [0, 0, 1])
            self.assertEqual(self.say(f"MGET a{turn} b{turn} c{turn}"), [b"%d" % replies.index(1)] * 3)

    def test_they_work_in_scripts_and_transactions_over_slots(self):
        script = """redis.call('MSETEX', 2, 'a', 'c', 'b', 'a', 'NX', 'EX', 100)
                    return {redis.call('BITOP', 'DIFF', 'to', 'a', 'b'), redis.call('GET', 'to'),
                            redis.call('INCREX', 'n', 'BYINT', 9, 'UBOUND', 5, 'SATURATE')}"""
        self.assertEqual(self.router.call("EVAL", script, 0), [1, b"\x02", [5, 5]])
        lines = ["MULTI", "MSETEX 2 a hello b 1 XX", "MSETEX 2 x 1 y 1 EX 0", "DIGEST a", "INCREX b", "EXEC"]
        done, refused, digest, counted = self.router.pipeline([line.split() for line in lines])[-1]
        self.assertEqual([done, digest, counted], [1, DIGEST_OF_HELLO.encode(), [2, 1]])
        self.assertIsInstance(refused, RedisError)

    def test_a_lock_is_renewed_taken_over_and_released_by_its_digest(self):
        self.assertEqual(self.say("MSETEX 2 lock:a hello lock:b hello NX PX 60000"), 1)
        token = self.say("LOCK TOKEN lock:a hello")
        self.assertEqual(self.say("DIGEST lock:a"), DIGEST_OF_HELLO.encode())
        self.assertIsNotNone(self.say(f"SET lock:a hello IFDEQ {DIGEST_OF_HELLO} PX 900000"))
        self.assertGreater(self.say("PTTL lock:a"), 60000)
        self.assertEqual(self.say("LOCK TOKEN lock:a hello"), token)
        self.assertIsNone(self.say(f"SET lock:a other IFDNE {DIGEST_OF_HELLO}"))
        self.assertIsNotNone(self.say("SET lock:a other IFNE other PX 60000"))
        self.assertGreater(self.say("LOCK TOKEN lock:a other"), token)
        self.assertEqual([self.say(f"DELEX {name} IFDEQ {DIGEST_OF_HELLO}") for name in ("lock:a", "lock:b")], [0, 1])

    def test_a_guarded_connection_writes_only_while_it_holds_its_lock(self):
        self.say("SET lock:a hello")
        self.say("CLIENT SETNAME guard/hello/lock:a")
        self.assertEqual([self.say("MSETEX 2 a 1 b 2 EX 100"), self.say("INCREX a")], [1, [2, 1]])
        self.assertEqual(self.say("DELEX lock:a IFNE other"), 1)
        for line in ("MSETEX 2 a 5 b 5", "INCREX a"):
            self.assertRegex(self.say(line), "^FENCED")
        self.assertEqual(self.say("MGET a b"), [b"2", b"2"])

    def test_increx_counts_on_a_lock(self):
        replies = [self.say("INCREX lock:slots UBOUND 2 EX 1000 ENX") for _ in range(3)]
        self.assertEqual(replies, [[1, 1], [2, 1], [2, 0]])
        self.assertGreater(self.say("TTL lock:slots"), 900)


if __name__ == "__main__":
    unittest.main()
