"""Several routers: clients take them for one Redis."""

import os
import signal
import threading
import unittest

from harness import Client, Cluster, RedisError, wait_for

CLUSTER = Cluster("--routers", 2)


def setUpModule():  # pylint: disable=invalid-name  # unittest's name
    CLUSTER.start()


def tearDownModule():  # pylint: disable=invalid-name
    CLUSTER.__exit__(None, None, None)


class Routers(unittest.TestCase):
    def setUp(self):
        self.here, self.there = (self.connect(router) for router in ("r1", "r2"))

    def connect(self, router):
        client = CLUSTER.client(router)
        self.addCleanup(client.close)
        return client

    def test_each_lists_and_kills_the_clients_of_all(self):
        ids = [client.call("CLIENT", "ID") for client in (self.here, self.there)]
        listed = self.here.call("CLIENT", "LIST").decode()
        for number in ids:
            self.assertIn(f"id={number} ", listed)
        self.assertEqual(len(self.here.call("CLIENT", "LIST", "ID", ids[1]).splitlines()), 1)
        victim = self.connect("r2")
        number = victim.call("CLIENT", "ID")
        self.assertEqual(self.here.call("CLIENT", "KILL", "ID", number), 1)
        with self.assertRaises(ConnectionError):
            victim.call("PING")
        self.assertEqual(self.here.call("CLIENT", "KILL", "ID", number), 0)
        victim = self.connect("r2")
        victim.call("PING")  # The router knows a connection only once it has accepted it.
        address = "%s:%d" % victim.socket.getsockname()
        self.assertEqual(self.here.call("CLIENT", "KILL", address), "OK")
        with self.assertRaisesRegex(RedisError, "No such client"):
            self.here.call("CLIENT", "KILL", address)

    def test_each_unblocks_and_pauses_the_clients_of_all(self):
        waiting = self.connect("r2")
        number = waiting.call("CLIENT", "ID")
        waiting.send(Client.encode(["BLPOP", "nothing", "0"]))
        wait_for("the client to be unblocked", lambda: self.here.call("CLIENT", "UNBLOCK", number) == 1)
        self.assertIsNone(waiting.read())
        self.assertEqual(self.here.call("CLIENT", "PAUSE", "60000", "WRITE"), "OK")
        answered = []
        writer = threading.Thread(target=lambda: answered.append(self.there.call("SET", "k", "v")))
        writer.start()
        other = self.connect("r2")
        self.assertIsNone(other.call("GET", "missing"))
        self.assertEqual(answered, [])
        self.assertEqual(self.here.call("CLIENT", "UNPAUSE"), "OK")
        writer.join(20)
        self.assertEqual(answered, ["OK"])

    def test_each_shows_what_all_ask(self):
        self.assertEqual(self.here.call("MONITOR"), "OK")

        def is_shown():
            self.there.call("GET", "a key")
            self.here.socket.settimeout(0.05)
            try:
                return b'"GET" "a key"' in self.here.socket.recv(65536)
            except TimeoutError:
                return False
        wait_for("a command of the other router's client", is_shown)

    def test_a_client_may_have_that_of_another_router_told_of_changed_keys(self):
        self.there.call("HELLO", "3")
        self.here.call("HELLO", "3")
        told = self.there.call("CLIENT", "ID")
        self.assertEqual(self.here.call("CLIENT", "TRACKING", "ON", "REDIRECT", told), "OK")
        writer = self.connect("r1")
        for _ in range(2):
            self.here.call("GET", "cached")
            writer.call("SET", "cached", "v")
            self.assertEqual(self.there.read(), [b"invalidate", [b"cached"]])
        self.there.close()
        wait_for("its router to notice", lambda: not writer.call("CLIENT", "LIST", "ID", told))
        self.here.call("GET", "cached")
        writer.call("SET", "cached", "v")
        self.assertEqual(self.here.read(), [b"tracking-redir-broken", told])
        with self.assertRaisesRegex(RedisError, "does not exist"):
            self.here.call("CLIENT", "TRACKING", "ON", "REDIRECT", told)

    def test_slow_commands_of_all_are_in_one_log(self):
        for client in (self.here, self.there):
            client.call("SLOWLOG", "RESET")
            client.call("CONFIG", "SET", "slowlog-log-slower-than", "0")
        self.there.call("GET", "slow there")
        self.here.call("GET", "slow here")
        for client in (self.here, self.there):
            client.call("CONFIG", "SET", "slowlog-log-slower-than", "10000")
        noted = [entry[3] for entry in self.here.call("SLOWLOG", "GET", "-1")]
        self.assertIn([b"GET", b"slow here"], noted)
        self.assertIn([b"GET", b"slow there"], noted)
        self.assertEqual(len(self.here.call("SLOWLOG", "GET", "1")), 1)
        self.assertEqual(self.here.call("SLOWLOG", "LEN"), len(noted))
        self.here.call("SLOWLOG", "RESET")
        self.assertEqual(self.there.call("SLOWLOG", "LEN"), 0)

    def test_the_slow_log_has_the_script_and_not_what_waited(self):
        self.there.call("CLIENT", "SETNAME", "culprit")
        address = "%s:%d" % self.there.socket.getsockname()
        for keys in (["{slow}"], ["{slow}", "other"]):
            self.here.call("SLOWLOG", "RESET")
            self.there.send(Client.encode(["EVAL", "for i = 1, 3e7 do end", len(keys), *keys]))
            self.here.call("INCR", "{slow}")
            self.there.read()
            (entry,) = self.here.call("SLOWLOG", "GET")
            self.assertEqual((entry[3][0], entry[4].decode(), entry[5].split()[0]), (b"EVAL", address, b"culprit"))

    def test_settings_for_all_outlive_the_router_that_got_them(self):
        listener = self.connect("r1")
        listener.call("PSUBSCRIBE", "__keyevent@0__:*")
        self.there.call("CONFIG", "SET", "notify-keyspace-events", "KE$", "maxmemory", "512mb")
        events = self.there.call("CONFIG", "GET", "notify-keyspace-events")
        self.assertEqual(self.here.call("CONFIG", "GET", "notify-keyspace-events"), events)
        for node in ("n1", "n2", "n3"):
            with CLUSTER.client(node) as client:
                self.assertEqual(client.call("CONFIG", "GET", "maxmemory"), [b"maxmemory", b"536870912"])
        before = {name: CLUSTER.pid(name) for name in ("r2", "n1")}
        for pid in before.values():
            os.kill(pid, signal.SIGKILL)
        for name, pid in before.items():
            CLUSTER.new_pid(name, pid)
        self.here.call("SET", "k", "v")
        self.assertEqual(listener.read(), [b"pmessage", b"__keyevent@0__:*", b"__keyevent@0__:set", b"k"])

        def value_at(process, name):
            try:
                with CLUSTER.client(process) as client:
                    return client.call("CONFIG", "GET", name)[1]
            except OSError:
                return None
        wait_for("the new router to know", lambda: value_at("r2", "notify-keyspace-events") == events[1])
        wait_for("the new node to know", lambda: value_at("n1", "maxmemory") == b"536870912")
        self.assertIn({"name": "maxmemory", "value": "536870912"}, CLUSTER.status()["settings"])
        self.here.call("CONFIG", "SET", "notify-keyspace-events", "default", "maxmemory", "default")
        self.assertEqual(value_at("n1", "maxmemory"), b"0")

    def test_settings_that_applications_send_are_taken_and_the_log_heeds_its_level(self):
        for names, value in ((("loglevel",), "warning"), (("hz", "hash-max-ziplist-entries"), "11"),
                             (("loglevel",), "default"), (("hz", "hash-max-ziplist-entries"), "12"),
                             (("stop-writes-on-bgsave-error", "activedefrag"), "no")):
            for name in names:
                self.assertEqual(self.here.call("CONFIG", "SET", name, value), "OK")
        self.assertEqual(self.there.call("CONFIG", "GET", "hz"), [b"hz", b"12"])
        self.assertIn(b"configured_hz:12\r\n", self.there.call("INFO", "server"))
        with open(os.path.join(CLUSTER.directory, "n1", "log"), encoding="utf-8") as file:
            log = file.read()
        self.assertNotIn("hz is '11'", log)
        self.assertIn("hz is '12' in the whole cluster", log)

    def test_what_is_set_for_all_stays_out_of_the_files(self):
        node = self.connect("n1")
        self.here.call("CONFIG", "SET", "maxmemory", "1gb")
        self.addCleanup(self.here.call, "CONFIG", "SET", "maxmemory", "default")
        node.call("CONFIG", "SET", "lfu-decay-time", "7")
        wait_for("the file to be written", lambda: node.pipeline([["CONFIG", "REWRITE"]]) == ["OK"])
        with open(os.path.join(CLUSTER.directory, "n1", "config.toml"), encoding="utf-8") as file:
            text = file.read()
        self.assertIn("lfu-decay-time = 7", text)
        self.assertNotIn("maxmemory", text)

    def test_info_counts_the_keys_that_scripts_have_read_for_a_cache(self):
        def items():
            return int(self.here.call("INFO", "stats").split(b"tracking_total_items:")[1].split()[0])
        cache = self.connect("r1")
        cache.call("HELLO", 3)
        cache.call("CLIENT", "TRACKING", "ON")
        before = items()
        cache.call("EVAL", "return redis.call('GET', KEYS[1])", 1, "counted")
        self.assertEqual(items(), before + 1)

    def test_ok_means_that_the_next_write_knows_it(self):
        for number in range(200):  # each node has some
            self.here.call("SET", f"some{number}", "v")
        for number in range(20):
            self.there.call("CONFIG", "SET", "maxmemory", "1")
            with self.assertRaisesRegex(RedisError, "OOM"):
                self.here.call("SET", f"k{number}", "v" * 100)
            self.there.call("CONFIG", "SET", "maxmemory", "default")
            self.assertEqual(self.here.call("SET", f"k{number}", "v" * 100), "OK")


if __name__ == "__main__":
    unittest.main()
