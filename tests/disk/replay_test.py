"""`chainring import` of append-only files, and `chainring import --from` a running server.

[import-follows] [import-once] [import-locks-last] [cut-over] [import-selects] [import-until]

CHAINRING_TEST_SERVER names another server program than Debian's redis-server, such as Redis 8.8 or Valkey 9.1.
CHAINRING_TEST_WRITE_RATE and CHAINRING_TEST_WRITE_COUNT set the writes per second of the test under load, and how many
of them it waits for after each step.
"""

import contextlib
import gzip
import itertools
import os
import pathlib
import re
import shlex
import signal
import subprocess
import threading
import time
import unittest

from harness import Client, RedisError, RedisServer, wait_for
from import_test import ELEMENTS, LATER, LIBRARY, Transfer

WRITE_RATE = int(os.getenv("CHAINRING_TEST_WRITE_RATE", "2000"))
WRITE_COUNT = int(os.getenv("CHAINRING_TEST_WRITE_COUNT", "1000"))
READS = {"string": ("GET",), "list": ("LRANGE", 0, -1), "set": ("SMEMBERS",), "hash": ("HGETALL",),
         "zset": ("ZRANGE", 0, -1, "WITHSCORES"), "stream": ("XRANGE", "-", "+"), "none": ("EXISTS",)}

# Commands that the servers rewrite for their log, and commands that mix locks and data.
HISTORY = [command.split() for command in """
    SET flushed 1; SET lock:flushed 1; FLUSHALL; SET a 1 EX 1000; INCRBYFLOAT a 1.5; GETEX a PERSIST; SADD s 1 2 3 4 5;
    SPOP s 2; XADD x * a 1; XADD x MAXLEN ~ 5 * a 2; XADD x MINID ~ 1 LIMIT 10 * a 3; XGROUP CREATE x g 0;
    XREADGROUP GROUP g ann COUNT 2 STREAMS x >; XAUTOCLAIM x g bob 0 0 COUNT 1; HSET h a 1 b 2; HINCRBYFLOAT h a 1.5;
    RPUSH l 3 1 2; BLMOVE l m LEFT RIGHT 0; SORT l STORE sorted; ZADD z 1 a 2 b; BZPOPMIN z 0; PFADD p a b; PFCOUNT p;
    PUBLISH channel message; MSET lock:one 1 plain 2 lock:two 2; RENAME lock:two was-lock; RENAME plain lock:three;
    HSET lock:hash owner 1; PEXPIRE lock:hash 1000000; SET lock:gone 1; DEL lock:gone m; COPY lock:one lock:copy DB 1;
    MOVE sorted 1; SWAPDB 1 2; SELECT 3; MULTI; SET lock:far 1; INCR n; EXEC; SELECT 0""".split(";")]
NEWER_HISTORY = [command.split() for command in """
    HEXPIRE h 1000 FIELDS 1 a; HINCRBYFLOAT h a 1; HSETEX h FNX EX 1000 FIELDS 1 c 1; HGETDEL h FIELDS 1 b;
    SET a 3 IFEQ 2.5; SET a 4 IFNE 1; MSETEX 2 e1 1 lock:e2 2 EX 1000; INCREX counter BYINT 2 EX 1000;
    XADD x ACKED MAXLEN ~ 9 * a 4; XADD x IDMP p i * a 5; XADD y 1-1 a 1; XADD y 2-1 a 1; XADD y 3-1 a 1;
    XGROUP CREATE y g 0; XREADGROUP GROUP g ann STREAMS y >; XNACK y g FAIL IDS 1 1-1; XACKDEL y g IDS 1 2-1;
    XDELEX y DELREF IDS 1 3-1""".split(";")]


class ChosenServer(RedisServer):
    PROGRAM = os.getenv("CHAINRING_TEST_SERVER", RedisServer.PROGRAM)


def in_batches(client, commands):
    return [reply for at in range(0, len(commands), 500) for reply in client.pipeline(commands[at:at + 500])]


def everything(client):
    """{(database, key): (type, value, deadline)}. Locks have their own clock, so only whether they expire counts."""
    found = {}
    for db in range(4):
        client.call("SELECT", db)
        keys = client.call("KEYS", "*")
        types = in_batches(client, [("TYPE", key) for key in keys])
        values = in_batches(client, [(READS[kind][0], key, *READS[kind][1:]) for key, kind in zip(keys, types)])
        deadlines = in_batches(client, [("PEXPIRETIME", key) for key in keys])
        for key, kind, value, deadline in zip(keys, types, values, deadlines):
            if kind == "set":
                value = sorted(value)
            elif kind == "string" and value.startswith(b"HYLL"):  # these bytes only cache the count
                value = value[:8] + value[16:]
            elif kind == "hash":
                value = dict(zip(value[::2], value[1::2]))
            elif kind == "stream":
                pending, = client.pipeline([("XPENDING", key, "g", "-", "+", 100)])
                value = value, [] if isinstance(pending, RedisError) else [(*one[:2], one[3]) for one in pending]
            found[db, key] = kind, value, deadline > 0 if key.startswith(b"lock:") else deadline
    client.call("SELECT", 0)
    return found


class Replaying(Transfer):
    SERVER = ChosenServer
    OPTIONS = ("--lease-ms", 3000, "--request-timeout-ms", 20000)

    def write_history(self):
        for command in HISTORY:
            self.redis.call(*command)
        self.redis.pipeline(NEWER_HISTORY)  # each server refuses the commands that it does not have
        self.redis.call("RESTORE", "restored", 1_000_000, self.redis.call("DUMP", "h"))
        self.redis.call("FUNCTION", "LOAD", "REPLACE", LIBRARY.format(42))

    def assert_equal_data(self):
        ours, theirs = everything(self.ours), everything(self.redis)
        different = [key for key in ours.keys() | theirs.keys() if ours.get(key) != theirs.get(key)]
        self.assertEqual([(key, ours.get(key), theirs.get(key)) for key in different[:3]], [])
        return ours


class AppendOnly(Replaying):
    def begin_log(self, preamble):
        self.redis.call("CONFIG", "SET", "aof-use-rdb-preamble", preamble, "aof-timestamp-enabled", "yes",
                        "appendfsync", "always", "appendonly", "yes")
        wait_for("the base file", lambda: not re.search(b"aof_rewrite_(in_progress|scheduled):1",
                                                        self.redis.call("INFO", "persistence")))
        self.file = pathlib.Path(self.server.directory, "appendonlydir")

    def test_a_directory_is_imported_whole_with_either_kind_of_base(self):
        for preamble in ("yes", "no"):
            self.write_history()
            self.begin_log(preamble)
            self.save("DEL a", "INCR counter", "SELECT 3", "INCR n", "DEL lock:far", "SELECT 0", "HSET lock:hash b 1")
            self.assertIn("replayed", self.load("--flush"))
            self.assert_equal_data()
            self.write_history()
            self.assertIn("needs an empty cluster", self.load("--replace", status=1))
            self.assertIn("1 function library", self.load("--flush"))
            self.assertIn((2, b"lock:copy"), self.assert_equal_data())
            self.assertEqual(self.ours.call("LOCK", "LIST", "MATCH", "lock:one"), [b"lock:one"])
            for part in self.file.glob("*.[ra][do][bf]"):
                self.assertIn("import the whole directory", self.chainring("import", part, "--flush", status=1))
            self.redis.call("CONFIG", "SET", "appendonly", "no")

    def test_a_selection_has_what_commands_made_of_other_keys(self):
        for preamble in ("yes", "no"):
            self.redis.pipeline([("XADD", "long", f"{i + 1}-1", "f", one) for i, one in enumerate(ELEMENTS)])
            self.begin_log(preamble)
            self.redis.call("MOVE", "long", 5)
            self.assertIn("imported 1 key", self.load("--db", "5", "--replace"))
            self.write_history()
            self.redis.call("CONFIG", "SET", "appendonly", "no")
            self.flush()
            wanted = {key: value for key, value in everything(self.redis).items() if not key[1].startswith(b"lock:")}
            self.load("--db", "2")
            self.assertEqual(everything(self.ours), {key: value for key, value in wanted.items() if key[0] == 2})
            self.load("--match", "*", "--replace")
            self.assertEqual(everything(self.ours), wanted)

    def test_a_database_comes_back_as_it_was_before_its_flush(self):
        self.redis.call("SET", "in-base", 1)
        self.begin_log("yes")
        self.redis.call("SET", "in-log", 1)
        written_in = self.redis.call("TIME")[0]
        wait_for("the next second", lambda: self.redis.call("TIME")[0] != written_in)
        self.redis.pipeline([("FLUSHDB",), ("SET", "later", 1)])
        log = next(self.file.glob("*.incr.aof")).read_bytes()
        flushed_in = re.findall(rb"#TS:(\d+)", log[:log.index(b"FLUSHDB")])[-1].decode()
        self.assertIn("the last change that is imported", self.load("--until", flushed_in))
        self.assertCountEqual(self.ours.call("KEYS", "*"), [b"in-base", b"in-log"])
        self.ours.call("FLUSHDB")
        self.load("--until", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(int(flushed_in))), "--db", "0")
        self.assertCountEqual(self.ours.call("KEYS", "*"), [b"in-base", b"in-log"])
        self.assertRegex(self.load("--until", "2020-01-01 10:00:00", "--flush", status=1), "too early.*\nnothing was")
        self.assertIn("--until takes a time", self.load("--until", "yesterday", status=2))

    def test_a_base_is_known_without_its_name_and_may_be_the_preamble_of_a_file(self):
        self.redis.call("MSET", "a", 1, "b", 1)
        self.begin_log("yes")
        self.redis.call("DEL", "a")
        base, increment = (next(self.file.glob(part)).read_bytes() for part in ("*.base.rdb", "*.incr.aof"))
        self.assertIn("import the whole directory", self.chainring("import", "-", stdin=base, status=1))
        self.chainring("import", "-", stdin=gzip.compress(base + increment))
        self.assertEqual(self.ours.call("KEYS", "*"), [b"b"])
        next(self.file.glob("*.manifest")).unlink()
        self.assertIn("lacks the manifest", self.load("--flush", status=1))

    def test_keys_and_locks_whose_ttl_has_passed_live_on_if_a_later_command_extends_it(self):
        log = [("SET", key, 1, "PXAT", 1000) for key in ("extended", "expired", "lock:extended", "lock:expired")]
        log += [("INCR", "extended"), ("INCR", "expired"), ("PEXPIREAT", "extended", LATER),
                ("PERSIST", "lock:extended")]
        self.chainring("import", "-", stdin=b"".join(map(Client.encode, log)))
        self.assertEqual(everything(self.ours), {(0, b"extended"): ("string", b"2", LATER),
                                                 (0, b"lock:extended"): ("string", b"1", False)})

    def test_only_the_last_file_may_have_a_torn_end(self):
        self.file = pathlib.Path(self.server.directory, "log")
        self.file.mkdir()
        (self.file / "a.manifest").write_text("file one seq 1 type i\nfile two seq 2 type i\n")
        whole = Client.encode(("SELECT", 1)) + Client.encode(("INCR", "n"))
        for end in (whole[:10], Client.encode(("MULTI",)) + whole):
            torn = Client.encode(("INCR", "n")) + end
            (self.file / "one").write_bytes(whole)
            (self.file / "two").write_bytes(torn)
            self.assertIn("incomplete command or transaction at byte 21", self.load("--flush"))
            self.assertEqual(everything(self.ours), {(db, b"n"): ("string", b"1", -1) for db in (0, 1)})
            (self.file / "one").write_bytes(torn)
            self.assertRegex(self.load("--flush", status=1), "one: .*not the last file\nnothing was written")
        (self.file / "one").unlink()
        self.assertRegex(self.load("--flush", status=1), "one: No such file")

    def test_a_command_that_cannot_be_replayed_is_named(self):
        def replay(*commands, options=(), status=1):
            log = b"".join(Client.encode(command.split()) for command in commands)
            return self.chainring("import", *options, "-", "--flush", stdin=log, status=status)

        self.assertRegex(replay("SET a 1", "JSON.SET j $ 1"), "'JSON.SET' cannot be imported.*\nnothing was written")
        self.assertIn("1 ('JSON.SET j')", replay("SET a 1", "JSON.SET j $ 1", options=["--skip-unsupported"], status=0))
        self.assertRegex(replay("SET a 1", "LPUSH a 1"), "refused LPUSH 'a': WRONGTYPE.*\n.*again with --flush")
        self.assertRegex(replay("SET lock:a " + "x" * 70_000), "too large for a lock.*\nnothing was written")
        self.save("SET other 1")
        self.assertIn("FLUSHALL would also change", replay("FLUSHALL", options=[self.file]))

    def test_an_eviction_fails_the_import(self):
        self.addCleanup(self.ours.call, "CONFIG", "SET", "maxmemory", "default", "maxmemory-policy", "default")
        self.ours.call("CONFIG", "SET", "maxmemory", "24mb", "maxmemory-policy", "allkeys-lru")
        log = b"".join(Client.encode(("SET", number, os.urandom(10_000))) for number in range(3000))
        self.assertIn("keys were evicted", self.chainring("import", "-", stdin=log, status=1))


class Writer(threading.Thread):
    """Writes at WRITE_RATE until the server refuses. `increments` counts the INCRs of `total` that it acknowledged."""

    SCRIPT = "redis.call('HINCRBY', KEYS[1], ARGV[1], 1) return redis.call('ZADD', KEYS[2], ARGV[1], ARGV[1])"

    def __init__(self, port):
        super().__init__(daemon=True)
        self.client = Client(port)
        self.writes = self.increments = self.rate = 0
        self.errors = set()

    def round(self, n):
        return [("INCR", "total"), ("LPUSH", f"list:{n % 97}", n), ("XADD", f"stream:{n % 7}", "*", "n", n),
                ("SADD", f"set:{n % 13}", n, -n), ("SPOP", f"set:{n % 13}"), ("SET", f"short:{n}", n, "PX", 100),
                ("PEXPIRE", f"short:{n - n % 2}", 3_600_000), ("EVAL", self.SCRIPT, 2, "hash", "zset", n % 1000),
                ("SET", f"lock:{n % 50}", n, "NX", "PX", 3_600_000 if n % 2 else 50), ("DEL", f"lock:{n * 7 % 50}"),
                ("MULTI",), ("INCR", f"from:{n % 100}"), ("DECR", f"to:{n % 100}"), ("EXEC",)]

    def run(self):
        rounds, begun = max(1, WRITE_RATE // 1200), time.monotonic()
        with self.client, contextlib.suppress(OSError):
            for first in itertools.count(0, rounds):
                commands = [command for n in range(first, first + rounds) for command in self.round(n)]
                for command, reply in zip(commands, self.client.pipeline(commands)):
                    if isinstance(reply, RedisError):
                        self.errors.add(str(reply))
                    elif command == ("INCR", "total"):
                        self.increments += 1
                if self.errors:
                    return
                self.writes += 12 * rounds
                self.rate = self.writes / (time.monotonic() - begun)
                threading.Event().wait(begun + self.writes / WRITE_RATE - time.monotonic())

    def go_on(self):
        goal = self.writes + WRITE_COUNT
        wait_for("more writes", lambda: self.writes >= goal, 120)


class FromServer(Replaying):
    def follow(self, *options, credentials="", environment=None):
        self.output = pathlib.Path(self.server.directory, "import.txt")
        url = f"redis://{credentials}127.0.0.1:{self.server.port}"
        with self.output.open("w") as output:
            self.importer = self.enterContext(subprocess.Popen(
                self.command_line("import", "--from", url, *options), stdin=subprocess.PIPE, stdout=output,
                stderr=subprocess.STDOUT, env={**os.environ, **(environment or {})}))
        self.addCleanup(self.importer.kill)

    def wait_until_told(self, text):
        wait_for(text, lambda: self.importer.poll() is not None or text in self.output.read_text(), 120)
        self.assertIn(text, self.output.read_text())

    def finish(self, answer=b"", status=0):
        self.importer.communicate(answer, timeout=120)
        self.assertEqual(self.importer.returncode, status, self.output.read_text())
        return self.output.read_text()


class Following(FromServer):
    def test_a_server_under_load_survives_a_cut_link_and_a_killed_node(self):
        self.save("CONFIG SET repl-backlog-size 64mb", "DEBUG POPULATE 5000")
        writer = Writer(self.server.port)
        writer.start()
        writer.go_on()
        self.follow()
        self.wait_until_told("the snapshot is imported")
        self.assertEqual(self.redis.call("CLIENT", "KILL", "TYPE", "replica"), 1)
        self.wait_until_told("resumed without loss")
        writer.go_on()
        node = self.cluster.pid("n2")
        os.kill(node, signal.SIGKILL)
        self.cluster.new_pid("n2", node)
        writer.go_on()
        self.assertEqual(writer.errors, set())
        told = self.finish(b"y\n")
        writer.join()
        print(f"\n{writer.rate:.0f} writes a second\n{told}")
        self.assertTrue(any(error.startswith("NOREPLICAS") for error in writer.errors), writer.errors)
        self.assertEqual(self.ours.call("GET", "total"), str(writer.increments).encode())
        self.assertIn(b"sync_full:1\r\nsync_partial_ok:1\r", self.redis.call("INFO", "stats"))
        self.redis.call("CONFIG", "SET", "min-replicas-to-write", 0)
        for client in (self.redis, self.ours):  # the short TTLs that were not extended run out on both sides
            client.call("SET", "last", 1, "PX", 200)
            wait_for("the short TTLs", lambda: not client.call("EXISTS", "last"))
        self.assertGreater(len([key for _, key in self.assert_equal_data() if key.startswith(b"short:")]), 10)

    def test_a_disk_based_transfer_with_a_user_and_the_command_that_reopens(self):
        self.save("CONFIG SET repl-diskless-sync no min-replicas-max-lag 0", "ACL SETUSER ann on >s3cr@t ~* +@all")
        self.write_history()
        self.ours.call("MSET", "stale", 1, "lock:stale", 1)
        self.follow("--flush", credentials="ann:s3cr%40t@")
        self.wait_until_told("[y/N]")
        self.importer.stdin.write(b"n\n")
        self.importer.stdin.flush()
        wait_for("the question again", lambda: self.output.read_text().count("[y/N]") == 2)
        self.write_history()
        told = self.finish(b"yes\n")
        self.assertNotIn("s3cr", told)
        self.assert_equal_data()
        self.assertEqual(self.ours.call("FCALL", "answer", 0), 42)
        self.assertRaisesRegex(RedisError, "NOREPLICAS", self.redis.call, "SET", "late", 1)
        subprocess.run(shlex.split(re.search("redis-cli .*", told).group()), input=b"s3cr@t\n", capture_output=True,
                       timeout=30, check=True)
        self.assertEqual(self.redis.pipeline([("SET", "late", 1), ("CONFIG", "GET", "min-replicas-max-lag")]),
                         ["OK", [b"min-replicas-max-lag", b"0"]])

    def test_a_password_comes_from_the_environment_and_is_never_printed(self):
        self.save("SET a 1", "CONFIG SET requirepass s3cret")
        self.follow("--cut-over")
        self.assertIn("it needs a password", self.finish(status=1))
        self.follow("--cut-over", credentials=":s3cret-not@")
        self.assertRegex(self.finish(status=1), r"^chainring import: .*:\d+: it refused the user or the password\n$")
        self.follow("--cut-over", environment={"CHAINRING_FROM_PASSWORD": "s3cret"})
        self.assertNotIn("s3cret", self.finish())
        self.assert_equal_data()

    def test_a_failed_cut_over_reopens_the_old_server(self):
        self.follow()
        self.wait_until_told("[y/N]")
        self.redis.call("SET", "lock:large", "x" * 70_000)
        self.assertRegex(self.finish(b"y\n", status=1), "cut-over failed: .*'lock:large'.*\n.*accepts writes again")
        self.assertEqual(self.redis.call("SET", "late", 1), "OK")

    def test_it_fails_when_the_server_cannot_continue_or_nobody_can_confirm(self):
        self.follow()
        self.wait_until_told("[y/N]")
        self.redis.pipeline([("DEBUG", "CHANGE-REPL-ID"), ("CLIENT", "KILL", "TYPE", "replica")])
        self.wait_until_told("cannot continue")
        self.assertIn("again with --flush", self.finish(status=1))
        self.follow()
        self.assertIn("add --cut-over", self.finish(status=1))
        self.assertEqual(self.redis.call("SET", "late", 1), "OK")


if __name__ == "__main__":
    unittest.main(verbosity=2)
