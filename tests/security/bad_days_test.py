"""What goes wrong with users sooner or later, and what the cluster does then.

The day with a cut-off router is in hosts_test.py, and the two with certificates are in ../cluster/tls_test.py.

[clients-follow] [scripts-judged] [built-in-user] [default-taken-over] [no-aclfile]"""

import hashlib
import pathlib
import tempfile
import unittest

from harness import Client, RedisError, wait_for
from support import EACH_KIND, EVERYTHING, REQUIREPASS, WithUsers, password_of


class BadDays(WithUsers):
    def block(self, client, *words):
        """Sends a blocking command through the operator's router, and returns when it waits there."""
        client.send(Client.encode(words))
        wait_for("the client to block", lambda: b"blocked_clients:1\r" in self.operator.call("INFO", "clients"))

    def test_an_employee_is_dismissed(self):
        self.make_user("eve", *EVERYTHING)
        idle = [self.connect("eve", process) for process in self.cluster.endpoints()]
        others = [self.connect("operator", process) for process in self.cluster.endpoints()]
        listener, monitor, queued, worker = (self.connect("eve", process) for process in ("n2", "c2", "r2", "r1"))
        listener.call("SUBSCRIBE", "news")
        monitor.call("MONITOR")
        self.assertEqual(queued.pipeline([("MULTI",), ("SET", "left", 1)]), ["OK", "QUEUED"])
        self.block(worker, "BLPOP", "jobs", 0)

        self.assertEqual(self.operator.call("ACL", "SETUSER", "eve", "off"), "OK")
        self.operator.pipeline([("PUBLISH", "news", "she is gone"), ("RPUSH", "jobs", "job")])
        self.assertEqual([client.call("PING") for client in others], ["PONG"] * len(others))
        for client in (*idle, listener, queued, worker):
            self.assert_closed(client)
        with self.assertRaises(ConnectionError):
            while True:  # it may have been shown the checks of `chainring up`
                monitor.read()
        self.assertEqual(self.who_accepts("eve"), [])
        self.assertEqual(self.operator.pipeline([("LLEN", "jobs"), ("EXISTS", "left")]), [1, 0])

    def test_a_password_leaks(self):
        self.make_user("reader", "+@read", "+ping", "%R~*")
        with_old = [self.connect("reader", process) for process in EACH_KIND]
        self.run_command("password", "reader", stdin="a-new-password\n")
        with_new = [self.connect("reader", process, "a-new-password") for process in EACH_KIND]
        self.assertEqual({client.call("PING") for client in with_old + with_new}, {"PONG"})

        self.run_command("password", "reader", "--yes", stdin="a-new-password\n")
        for client in with_old:
            self.assert_closed(client)
        self.assertEqual({client.call("PING") for client in with_new}, {"PONG"})
        self.assertEqual(self.who_accepts("reader"), [])

    def test_a_script_reads_a_forbidden_key(self):
        self.make_user("app", "+@all", "~app:*", "~lock:app:*")
        app = self.connect("app")
        body = "redis.call('INCR', KEYS[1]) return redis.call('GET', ARGV[1])"
        self.operator.call("FUNCTION", "LOAD", "REPLACE", "#!lua name=peek\n"
                           f"redis.register_function('peek', function(KEYS, ARGV) {body} end)")
        # The forbidden key is in the script's slot, in another one, and at the coordinators.
        for own, forbidden in (("app:{1}", "secret:{1}"), ("app:{2}", "secret:{3}"), ("app:{4}", "lock:secret"),
                               ("lock:app:count", "lock:secret")):
            self.operator.call("SET", forbidden, "classified")
            for script in (("EVAL", body), ("FCALL", "peek")):
                self.assert_refused(app, *script, 1, own, forbidden, error="No permissions to access a key")
            self.assertEqual(app.call("GET", own), b"2", "what the scripts wrote before stays")
            self.assertEqual(self.operator.call("EVAL", body, 1, own, forbidden), b"classified")

    def test_a_pattern_is_mistaken_for_a_hash_tag(self):
        self.make_user("team", "+@all", "~{team}:*")
        team = self.connect("team")
        self.assertEqual(team.call("SET", "{team}:x", 1), "OK")
        self.assert_refused(team, "SET", "x:{team}", 1)
        self.assert_refused(team, "RENAME", "{team}:x", "x:{team}")
        self.assertEqual(self.operator.call("ACL", "DRYRUN", "team", "GET", "{team}:x"), "OK")
        self.assertIn(b"no permissions to access the 'x:{team}' key",
                      self.operator.call("ACL", "DRYRUN", "team", "GET", "x:{team}"))

    def test_a_user_is_renamed(self):
        rules = ("+@all", "~app:*", "~lock:app:*")
        self.make_user("old", *rules)
        old = self.connect("old")
        self.assertIsNotNone(old.call("LOCK", "ACQUIRE", "lock:app:report", "worker-7", "TTL", 600_000))
        self.block(old, "BLMOVE", "app:jobs", "app:taken", "LEFT", "LEFT", 0)
        hashed = hashlib.sha256(password_of("old").encode()).hexdigest()
        self.operator.call("ACL", "SETUSER", "new", "on", f"#{hashed}", *rules)
        self.assertEqual(self.operator.call("ACL", "DELUSER", "old"), 1)

        new = self.connect("new", "r2", password_of("old"))
        new.call("RPUSH", "app:jobs", "job")
        self.assert_closed(old)
        self.assertEqual(self.who_accepts("old"), [])
        self.assertEqual(new.call("LOCK", "RELEASE", "lock:app:report", "worker-7"), 1)
        self.assertEqual(new.pipeline([("LLEN", "app:jobs"), ("LLEN", "app:taken")]), [1, 0])

    def test_a_backup_is_restored(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        self.make_user("dismissed", *EVERYTHING)
        self.operator.call("SET", "key", "value")
        self.run_command("export", folder / "dump.rdb")
        self.run_command("users", "save", folder / "users.acl")
        self.assertNotIn(b"dismissed", (folder / "dump.rdb").read_bytes())
        self.operator.call("ACL", "DELUSER", "dismissed")
        self.make_user("hired", "+get", "~*")

        self.run_command("import", folder / "dump.rdb", "--flush")
        self.assertEqual(self.connect("hired").call("GET", "key"), b"value")
        shown = self.run_command("users", "load", folder / "users.acl", stdin="n\n", status=1)
        self.assertRegex(shown, r"dismissed +new\nhired +gone\n")
        self.assertEqual(self.who_accepts("dismissed"), [])

    def test_a_client_knows_no_user_names(self):
        def connect(process):
            return self.enterContext(self.cluster.client(process, password=REQUIREPASS))
        before = connect("r2")
        self.operator.call("ACL", "SETUSER", "default", "-@dangerous")
        for client in (before, *map(connect, EACH_KIND)):
            self.assertEqual(client.call("ACL", "WHOAMI"), b"default")
            for words in (("FLUSHALL",), ("RING", "STATUS"), ("ACL", "SETUSER", "default", "+@all")):
                self.assert_refused(client, *words)
        self.assertEqual(before.call("SET", "key", "value"), "OK")

    def test_the_operators_lock_themselves_out(self):
        self.operator.call("ACL", "SETUSER", "default", "reset")
        self.assertEqual(self.operator.call("ACL", "DELUSER", "operator"), 1)
        self.assert_closed(self.operator)
        self.assertEqual(self.who_accepts("default", REQUIREPASS) + self.who_accepts("operator"), [])
        secret = self.cluster.peer_environment()["CHAINRING_PEER_SECRET"]
        with self.assertRaisesRegex(RedisError, "^WRONGPASS"):
            self.connect("chainring", password=secret)

        self.run_command("status")
        self.run_command("ask", "ACL", "SETUSER", "operator", "on", f">{password_of('operator')}", *EVERYTHING)
        self.assertEqual(self.who_accepts("operator"), list(self.cluster.endpoints()))


if __name__ == "__main__":
    unittest.main()
