"""MULTI, EXEC and WATCH through the router and straight at a node; what a Redis answers is the measure."""

import threading
import unittest

from harness import Client, RedisError, RedisServer, SharedCluster, alive, wait_for

# Each is one connection. All keys are in one slot.
SCRIPTS = {
    "plain": ["MULTI", "SET {t}a 1", "INCR {t}a", "GET {t}a", "EXEC", "GET {t}a"],
    "empty": ["MULTI", "EXEC", "EXEC", "DISCARD", "UNWATCH"],
    "nested": ["MULTI", "MULTI", "SET {t}a 1", "EXEC"],
    "discard": ["SET {t}a 7", "MULTI", "SET {t}a 1", "DISCARD", "GET {t}a"],
    "unknown": ["MULTI", "NONSENSE {t}a", "SET {t}a 1", "EXEC", "EXEC"],
    "arity": ["MULTI", "GET", "EXEC", "MULTI", "DISCARD x", "EXEC", "MULTI", "EXEC x", "EXEC", "EXEC x"],
    "errors inside": ["SET {t}w word", "MULTI", "INCR {t}w", "SET {t}a 5", "GETEX {t}a EX 0", "EXEC", "GET {t}a"],
    "several keys": ["MULTI", "MSET {t}a 1 {t}b 2", "MGET {t}a {t}b {t}c", "DEL {t}a {t}b", "EXISTS {t}a", "EXEC"],
    "databases": ["MULTI", "SELECT 3", "SET {t}q 1", "SELECT 99", "GET {t}q", "EXEC", "GET {t}q", "SELECT 0",
                  "GET {t}q"],
    "own commands": ["MULTI", "PING", "ECHO hello", "CLIENT SETNAME me", "CLIENT GETNAME", "SET {t}a 1", "EXEC"],
    "watch": ["SET {t}a 1", "WATCH {t}a {t}b", "GET {t}a", "MULTI", "INCR {t}a", "EXEC"],
    "watch, touched": ["WATCH {t}a", "SET {t}a 9", "MULTI", "GET {t}a", "EXEC", "MULTI", "GET {t}a", "EXEC"],
    "watch, touched, RESP3": ["WATCH {t}a", "SET {t}a 9", "MULTI", "GET {t}a", "EXEC"],
    "watch, no change": ["SET {t}a 1", "WATCH {t}a", "SETNX {t}a 2", "MULTI", "GET {t}a", "EXEC"],
    "unwatch": ["WATCH {t}a", "SET {t}a 1", "UNWATCH", "MULTI", "GET {t}a", "EXEC"],
    "unwatch inside": ["WATCH {t}a", "MULTI", "UNWATCH", "SET {t}a 1", "EXEC"],
    "watch inside": ["MULTI", "WATCH {t}a", "SET {t}a 1", "EXEC"],
    "watch, expired": ["SET {t}e 1 PX 1", "DEL {t}x", "WATCH {t}x", "MULTI", "GET {t}x", "EXEC"],
    "touched and failed": ["WATCH {t}a", "SET {t}a 3", "MULTI", "GET", "EXEC"],
    "exec keeps what is watched": ["WATCH {t}a", "EXEC", "SET {t}a 3", "MULTI", "GET {t}a", "EXEC"],
    "reset": ["MULTI", "SET {t}a 1", "RESET", "EXEC"],
}

# The same through the router alone: the keys are in many slots.
SPANNING = {
    "split commands": ["MULTI", "MSET a 1 b 2 c 3", "MGET c nope a b", "EXISTS a b a", "DEL a b nope", "MGET a c",
                       "EXEC"],
    "values that are not read": ["SET a 1", "SADD s1 x y", "SADD s2 z", "LPUSH l 1 2", "SUNIONSTORE l s1 s2", "SCARD l",
                                 "SINTERSTORE l s1 s2", "EXISTS l", "MSETNX a 5 n 6", "RENAMENX s1 s2", "COPY a s2",
                                 "COPY a s2 REPLACE", "GET s2", "RENAME s1 a", "SCARD a", "BITOP OR a s2 s2", "GET a"],
}


def plain(reply):
    if isinstance(reply, RedisError):
        return f"-{reply}"
    if isinstance(reply, list):
        return [plain(item) for item in reply]
    return reply


def play(port, name, lines):
    with Client(port) as client:
        client.call("DEL", "{t}a", "{t}b", "{t}c", "{t}w", "{t}q", "{t}e", "{t}x")
        if name.endswith("RESP3"):
            client.call("HELLO", "3")
        return [plain(client.pipeline([line.split()])[0]) for line in lines]


def head_of(cluster, key):
    """The name of the node that heads the key's slot; None while there is none."""
    for name, (role, port) in cluster.endpoints().items():
        if role != "node" or not alive(cluster.pid(name)):
            continue
        try:
            with Client(port) as client:
                # A write that changes nothing: reads are answered by every member of the chain.
                if not isinstance(client.pipeline([("PERSIST", key)])[0], RedisError):
                    return name
        except OSError:
            continue
    return None


def optimistic_increments(port, key, times):
    """As applications do it: read, and write only if nobody else has."""
    retries = 0
    with Client(port) as client:
        for _ in range(times):
            while True:
                client.call("WATCH", key)
                value = int(client.call("GET", key) or 0)
                client.call("MULTI")
                client.call("SET", key, value + 1)
                if client.call("EXEC") is not None:
                    break
                retries += 1
    return retries


class Transactions(SharedCluster):
    def head_of(self, key):
        """The ports of the node that heads the key's slot, and of another one."""
        nodes = {name: port for name, (role, port) in self.cluster.endpoints().items() if role == "node"}
        head = head_of(self.cluster, key)
        return nodes[head], next(port for name, port in nodes.items() if name != head)

    def test_answers_are_those_of_redis(self):
        with RedisServer() as redis:
            node, _ = self.head_of("{t}a")
            for name, lines in SCRIPTS.items():
                expected = play(redis.port, name, lines)
                with self.subTest(name):
                    self.assertEqual(play(self.port, name, lines), expected)
                    self.assertEqual(play(node, name, lines), expected)

    def test_answers_over_many_slots_are_those_of_redis(self):
        def play_fresh(port, lines):
            with Client(port) as client:
                return [plain(client.pipeline([line.split()])[0]) for line in ["FLUSHALL", *lines]]

        with RedisServer() as redis:
            for name, lines in SPANNING.items():
                with self.subTest(name):
                    self.assertEqual(play_fresh(self.cluster.port, lines), play_fresh(redis.port, lines))

    def test_what_is_sent_behind_a_script_without_keys_runs_behind_it(self):
        with Client(self.cluster.port) as client:
            for number in range(5):
                stock = f"stock:{number}"
                script = f"redis.call('SET', '{stock}', 10) redis.call('SET', 'sold:{number}', 0) return 1"
                self.assertEqual(client.pipeline([("EVAL", script, 0), ("DECR", stock), ("GET", stock)]), [1, 9, b"9"])

    def test_another_client_changes_what_is_watched(self):
        node, _ = self.head_of("{t}a")
        for port in (self.port, node):
            with Client(port) as one, Client(self.port) as other:
                one.call("SET", "{t}a", "before")
                one.call("WATCH", "{t}a")
                other.call("SET", "{t}other", "x")
                self.assertEqual(one.pipeline([("MULTI",), ("GET", "{t}a"), ("EXEC",)])[2], [b"before"])
                one.call("WATCH", "{t}a")
                other.call("SET", "{t}a", "after")
                self.assertIsNone(one.pipeline([("MULTI",), ("SET", "{t}a", "lost"), ("EXEC",)])[2])
                self.assertEqual(one.call("GET", "{t}a"), b"after")

    def test_no_increment_is_lost_among_optimistic_clients(self):
        node, _ = self.head_of("{t}n")
        ports = [self.port, self.port, node, node]
        threads = [threading.Thread(target=optimistic_increments, args=(port, "{t}n", 100)) for port in ports]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(120)
        with Client(self.port) as client:
            self.assertEqual(client.call("GET", "{t}n"), b"400")

    def test_a_node_that_does_not_head_the_slot_says_where(self):
        head, other = self.head_of("{t}a")
        with Client(other) as client:
            replies = client.pipeline([("MULTI",), ("SET", "{t}a", 1), ("EXEC",)])
            self.assertRegex(str(replies[1]), rf"^MOVED \d+ [\d.]+:{head}$")
            self.assertTrue(str(replies[2]).startswith("EXECABORT"))
            self.assertRegex(str(client.pipeline([("WATCH", "{t}a")])[0]), "^MOVED ")

    def test_what_is_not_about_keys_is_refused(self):
        with Client(self.port) as client:
            for refused, why in ((("RING", "STATUS"), "ERR"), (("SUBSCRIBE", "news"), "ERR")):
                replies = client.pipeline([("MULTI",), ("SET", "{t}a", 1), refused, ("EXEC",)])
                self.assertTrue(str(replies[2]).startswith(why), replies)
                self.assertTrue(str(replies[3]).startswith("EXECABORT"), replies)

    def test_a_transaction_over_most_slots_holds_up_nobody(self):
        stop, errors = threading.Event(), []

        def increment():
            with Client(self.port) as client:
                while not stop.is_set():
                    reply = client.pipeline([("INCR", "{other}")])[0]
                    errors.extend([] if isinstance(reply, int) else [reply])
        other = threading.Thread(target=increment)
        other.start()
        with Client(self.port) as client:
            many = 40_000
            replies = client.pipeline([("MULTI",), *(("SET", f"many:{n}", n) for n in range(many)), ("EXEC",)])
            self.assertEqual(replies[-1], ["OK"] * many)
            self.assertEqual(client.call("GET", f"many:{many - 1}"), str(many - 1).encode())
        stop.set()
        other.join()
        self.assertEqual(errors, [])

    def test_a_script_finds_keys_that_it_does_not_name(self):
        count = "local n = 0 for i = 1, ARGV[1] do n = n + redis.call('incr', 'found:' .. i) end return n"
        last = "while not redis.call('get', 'found:1') do end return redis.call('get', 'found:2')"
        with Client(self.port) as client:
            self.assertEqual(client.call("EVAL", count, 0, 5000), 5000)
            self.assertEqual(client.call("EVAL", last, 0), b"1")  # it would never end without the first key
            client.call("RPUSH", "many", *range(70_000))
            self.assertEqual(client.call("SORT", "many", "BY", "weight:*", "LIMIT", 0, 1), [b"0"])

    def test_what_was_sent_before_a_close_runs_in_order(self):
        """[sent-requests-run]"""
        push = "redis.call('set', KEYS[2], 1) redis.call('rpush', KEYS[1], ARGV[1])"
        commands = []
        for n in range(0, 40, 2):
            commands += [("MULTI",), ("RPUSH", "sent", n), ("SET", f"sent:{n}", 1), ("EXEC",),
                         ("EVAL", push, 2, "sent", f"sent:{n}", n + 1)]
        with Client(self.port) as sender:
            sender.send(b"".join(map(Client.encode, commands)))
        with Client(self.port) as client:
            wait_for("all to run", lambda: client.call("LRANGE", "sent", 0, -1) == [b"%d" % n for n in range(40)])

    def test_a_client_watches_as_many_keys_as_a_transaction_has_commands(self):
        for prefix in ("{watched}", "watched"):
            keys = [f"{prefix}:{n}" for n in range(65_536)]
            with Client(self.port) as client, Client(self.port) as other:
                for is_changed in (False, True):
                    self.assertEqual(client.call("WATCH", *keys), "OK")
                    if is_changed:
                        other.call("SET", keys[-1], 1)
                    replies = client.pipeline([("MULTI",), ("SET", keys[0], 1), ("EXEC",)])
                    self.assertEqual(replies[-1], None if is_changed else ["OK"])

    def test_a_client_caches_what_it_has_read_over_several_slots(self):
        """[interest-first]"""
        keys = [b"cached:%d" % n for n in range(8)]
        with Client(self.port) as client, Client(self.port) as other:
            client.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON", "OPTIN")])
            replies = client.pipeline([("CLIENT", "CACHING", "YES"), ("MULTI",), *(("PTTL", key) for key in keys),
                                       ("MGET", *keys), ("EXEC",), ("PING",)])
            self.assertEqual(replies[-2:], [[-2] * len(keys) + [[None] * len(keys)], "PONG"])
            for key in keys:
                other.pipeline([("MULTI",), ("SET", "uncached", 1), ("SET", key, 1), ("EXEC",)])
                self.assertEqual(client.read(), [b"invalidate", [key]])

    def test_a_pipeline_of_ten_thousand_in_one_transaction(self):
        commands = [("MULTI",), *(("INCR", "{t}big") for _ in range(10000)), ("EXEC",)]
        with Client(self.port) as client:
            client.call("DEL", "{t}big")
            self.assertEqual(client.pipeline(commands)[-1], list(range(1, 10001)))


if __name__ == "__main__":
    unittest.main()
