"""`chainring export --follow`, restores from its folder, and `chainring import --from` a Chainring.

[any-moment] [files-resume] [loss-kept]"""

import re
import signal
import time
import unittest

from following import BACKLOG, SMALL, FollowingCase, answer
from harness import Client, RedisError, RedisServer, wait_for


class Folder(FollowingCase):
    def setUp(self):
        super().setUp()
        self.source = self.cluster(*SMALL, *BACKLOG, "--save-on-stop", "no", "--appendonly", "no")
        self.folder = self.scratch / "changes"

    def export(self, *options):
        return self.background(self.source, "export", "--follow", self.folder, *options)

    def bases(self):
        return sorted(int(re.search(r"\d+", path.name)[0]) for path in self.folder.glob("*.base.rdb"))

    def store(self, key, value):
        """Writes the key, and returns a second before which it is in the folder and after which nothing else is."""
        self.assertEqual(answer(self.source, "SET", key, value), "OK")

        def is_stored():
            try:
                return any(value.encode() in path.read_bytes() for path in self.folder.glob("chainring-*"))
            except FileNotFoundError:
                return False
        wait_for("the key to be in the folder", is_stored)
        second = int(time.time()) + 1
        wait_for("the next second", lambda: time.time() >= second + 0.1)
        return second

    def test_a_flush_is_undone_while_the_export_runs(self):
        """[any-moment]"""
        answer(self.source, "SET", "early", "in the base")
        export = self.export()
        export.await_output("stored a base")
        teller = self.teller(self.source)
        teller.stop()
        self.store("late", "in a segment")
        with self.source.client() as client:
            client.pipeline([("FLUSHDB",), ("SELECT", 1), ("SET", "other", "after the flush")])
        export.await_output("FLUSHDB in database 0")
        until = re.search(r"--until (\d+)", export.output())[1]
        self.succeeds(self.source, "import", self.folder, "--until", until, "--db", 0)
        self.assertEqual(answer(self.source, "MGET", "early", "late"), [b"in the base", b"in a segment"])
        self.assertEqual(answer(self.source, "GET", "other", db=1), b"after the flush")
        self.check_teller(teller, self.source)
        self.assertEqual(export.process.stop(), 0)

    def test_it_goes_on_after_a_crash_without_a_new_base(self):
        """[files-resume]"""
        export = self.export()
        export.await_output("stored a base")
        teller = self.teller(self.source)
        self.store("first", "before the crash")
        export.process.end()
        teller.stop()
        with open(next(self.folder.glob("*.incr.aof")), "ab") as file:
            file.write(b"#TS:1\r\n" + Client.encode(["MULTI"]) + Client.encode(["INCR", "torn"]) + b"*1\r\n$4\r\nEX")
        answer(self.source, "FUNCTION", "LOAD", "#!lua name=one\nredis.register_function('f', function() return 7 end)")
        export = self.export()
        export.await_output("continuing from")
        self.store("second", "after the crash")
        self.assertEqual((export.process.stop(), len(self.bases())), (0, 1))
        target = self.cluster(*SMALL)
        self.succeeds(target, "import", self.folder)
        self.check_teller(teller, target)
        self.assertEqual(answer(target, "MGET", "second", "torn"), [b"after the crash", None])
        self.assertEqual(answer(target, "FCALL", "f", 0), 7)

    def test_redis_loads_the_folder(self):
        export = self.export()
        export.await_output("stored a base")
        self.store("key", "for Redis")
        export.process.stop()
        options = ("--appendonly", "yes", "--dir", str(self.scratch), "--appenddirname", self.folder.name)
        with RedisServer(*options) as redis, Client(redis.port) as client:
            self.assertEqual(client.call("GET", "key"), b"for Redis")

    def test_old_periods_go_but_not_the_last_one_before_a_loss(self):
        """[any-moment] [loss-kept]"""
        target = self.cluster(*SMALL)
        export = self.export("--keep", "6s")
        export.await_output("stored a base")
        first = self.bases()[0]
        early = self.store("key", "the first value")
        export.await_output("stored a base", 2)
        self.store("key", "the second value")
        export.process.send_signal(signal.SIGSTOP)  # so that the period is not deleted meanwhile
        self.assertIn("too early", self.fails(target, "import", self.folder, "--until", first))
        self.succeeds(target, "import", self.folder, "--until", early)
        export.process.send_signal(signal.SIGCONT)
        self.assertEqual(answer(target, "GET", "key"), b"the first value")
        self.source.stop()
        self.source.start()
        export.await_output("the cluster has lost keys")
        until = int(re.search(r"--until (\d+) restores what it had", export.output())[1])
        wait_for("a later period to be deleted", lambda: until not in self.bases(), 60)
        self.assertEqual(len([base for base in self.bases() if base < until]), 1)
        self.succeeds(target, "import", self.folder, "--until", until, "--flush")
        self.assertEqual(answer(target, "GET", "key"), b"the second value")

    def test_it_says_what_the_cluster_lacks(self):
        answer(self.source, "CONFIG", "SET", "stream-backlog", 0)
        self.assertIn("CONFIG SET stream-backlog", self.fails(self.source, "export", "--follow", self.folder))


class Import(FollowingCase):
    def test_it_follows_a_cluster_and_cuts_over_with_the_locks(self):
        """[switch-loses-nothing] [tokens-go-on]"""
        source, target = self.cluster(*SMALL, *BACKLOG), self.cluster(*SMALL)
        url = f"redis://127.0.0.1:{source.port}"
        token, _ = answer(source, "LOCK", "ACQUIRE", "lock:job", "ann", "TTL", 600000)
        teller = self.teller(source)
        self.assertIn("would get the keys", self.fails(source, "import", "--from", url, "--cut-over", "--flush"))
        self.succeeds(target, "import", "--from", url, "--cut-over")
        self.check_teller(teller, target)
        self.assertGreater(answer(target, "LOCK", "TOKEN", "lock:job", "ann"), token)
        with source.client() as client, self.assertRaisesRegex(RedisError, "READONLY"):
            client.call("SET", "late", 1)


if __name__ == "__main__":
    unittest.main()
