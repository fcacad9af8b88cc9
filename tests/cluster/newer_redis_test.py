"""What clients of Redis 7.4 and later expect, at routers and nodes of a cluster with three copies."""

import unittest

from harness import RedisError, SharedCluster, wait_for

CALL = "return server.call(unpack(ARGV))"


def fields_of(text):
    return dict(line.split(":", 1) for line in text.decode().splitlines() if ":" in line)


class NewerRedis(SharedCluster):
    def setUp(self):
        self.router = self.connect()
        self.router.call("FLUSHALL")
        self.nodes = [self.connect(name) for name, (role, _) in self.cluster.endpoints().items() if role == "node"]

    def connect(self, name=None):
        client = self.cluster.client(name)
        self.addCleanup(client.close)
        return client

    def test_a_hash_with_expiring_fields_counts_once_and_not_for_each_copy(self):
        def expired(client):
            return int(fields_of(client.call("INFO", "stats"))["expired_subkeys"])

        def subexpiry(text):
            return int(fields_of(text).get("db0", "subexpiry=0").rsplit("subexpiry=")[1])

        before = expired(self.router)
        for number in range(30):
            self.router.call("HSETEX", f"hash:{number}", "EX", 1000, "FIELDS", 2, "a", 1, "b", 2)
            self.router.call("HSET", f"hash:{number}", "stays", 1)
        self.assertEqual(subexpiry(self.router.call("INFO", "keyspace")), 30)
        self.assertEqual(subexpiry(self.router.call("EVAL", CALL, 0, "INFO", "keyspace")), 30)
        self.assertEqual(sum(subexpiry(node.call("INFO", "keyspace")) for node in self.nodes), 30)
        for number in range(10):
            self.router.call("HPEXPIRE", f"hash:{number}", 50, "FIELDS", 2, "a", "b")
        wait_for("the fields to expire", lambda: subexpiry(self.router.call("INFO", "keyspace")) == 20)
        self.assertEqual(expired(self.router), before + 20)
        self.assertEqual(sum(map(expired, self.nodes)), before + 20)

    def test_a_router_counts_its_subscribers_and_watched_keys(self):
        def counted():
            fields = fields_of(self.router.call("INFO", "clients"))
            return [int(fields[name]) for name in ("pubsub_clients", "watching_clients", "total_watched_keys")]

        wait_for("the clients of other tests to leave", lambda: counted() == [0, 0, 0])
        clients = [self.connect() for _ in range(3)]
        clients[0].call("SUBSCRIBE", "news")
        clients[1].call("WATCH", "a", "b", "lock:a")
        clients[2].call("WATCH", "a")
        self.assertEqual(counted(), [1, 2, 3])
        for client in clients:
            client.close()
        wait_for("the clients to leave", lambda: counted() == [0, 0, 0])

    def test_nothing_blocks_in_a_script(self):
        for first, second in (("{t}a", "{t}b"), ("a", "b"), ("lock:a", "lock:b"), ("a", "lock:c")):
            def call(*words, keys=(first, second)):
                return self.router.call("EVAL", CALL, 2, *keys, *words)

            for words in (("BLPOP", first, second, 0), ("BLMOVE", first, second, "LEFT", "LEFT", 0),
                          ("BLMPOP", 0, 2, first, second, "LEFT"), ("BZPOPMIN", first, second, 0),
                          ("XREAD", "BLOCK", 0, "STREAMS", first, second, "$", 0)):
                with self.subTest(words):
                    self.assertIsNone(call(*words))
            self.router.call("RPUSH", second, "x")
            self.assertEqual(call("BRPOP", first, second, 0), [second.encode(), b"x"])
            self.router.call("XADD", second, "1-1", "f", "v")
            self.assertEqual(call("XREAD", "BLOCK", 0, "STREAMS", first, second, 0, 0),
                             [[second.encode(), [[b"1-1", [b"f", b"v"]]]]])
            self.router.call("DEL", second)

    def test_wait_in_a_script_tells_the_replicas(self):
        script = "for _, key in ipairs(KEYS) do redis.call('DEL', key) end return redis.call('WAIT', 9, 0)"
        for keys, replicas in (((), 2), (("a",), 2), (("a", "b"), 2), (("lock:a",), 1)):
            self.assertEqual(self.router.call("EVAL", script, len(keys), *keys), replicas, keys)

    def test_a_feature_that_is_not_implemented_says_so(self):
        reason = r"\(Chainring does not implement JSON"
        for client in (self.router, self.nodes[0]):
            with self.assertRaisesRegex(RedisError, "^ERR unknown command 'JSON.GET'.*" + reason):
                client.call("JSON.GET", "a")
            with self.assertRaisesRegex(RedisError, "^ERR Unknown Redis command called from script " + reason):
                client.call("EVAL", CALL, 0, "JSON.GET", "a")
            _, queued, executed = client.pipeline([["MULTI"], ["JSON.GET", "a"], ["EXEC"]])
            self.assertRegex(str(queued), "^ERR unknown command 'JSON.GET'.*" + reason)
            self.assertRegex(str(executed), "^EXECABORT")
            self.assertEqual(client.call("COMMAND", "INFO", "JSON.GET"), [None])


if __name__ == "__main__":
    unittest.main(verbosity=2)
