"""`chainring import` and `chainring export`, with files that a real redis-server has written.

[protection-travels][shared-travels][long-lock-names][import-selects]"""

import contextlib
import gzip
import os
import pathlib
import re
import select
import socket
import subprocess
import tempfile
import threading
import unittest

from caches import figures
from dump_test import KEY, VALUES, contents
from harness import BINARY, Client, Cluster, RedisError, RedisServer, SharedCluster, run_cli, wait_for

LATER = 4_000_000_000_000  # a deadline, in ms
LIBRARY = "#!lua name=moved\nredis.register_function('answer', function() return {} end)"
ELEMENTS = [f"{number:0200}" for number in range(4000)]  # several pieces
NUMBERED = [word for number, element in enumerate(ELEMENTS) for word in (number / 7, element)]


@contextlib.contextmanager
def cut_after(port, limit):
    """The port of a relay, which cuts each connection when so many bytes have gone one way."""
    def relay(near):
        with near, socket.create_connection(("127.0.0.1", port)) as far:
            left = {near: limit, far: limit}
            while all(left.values()):
                for source in select.select([near, far], [], [])[0]:
                    data = source.recv(min(65536, left[source]))
                    (far if source is near else near).sendall(data)
                    left[source] = left[source] - len(data) if data else 0

    def accept():
        with contextlib.suppress(OSError):  # the listener was shut down
            while True:
                threading.Thread(target=relay, args=listener.accept()[:1], daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield listener.getsockname()[1]
        listener.shutdown(socket.SHUT_RDWR)


def stream_state(client, key):
    info = client.call("XINFO", "STREAM", key)
    info = {name: value for name, value in zip(info[::2], info[1::2]) if not name.startswith(b"radix")}
    pending = [(entry, owner, count) for entry, owner, _, count in client.call("XPENDING", key, "g", "-", "+", 100)]
    return info, pending, client.call("XINFO", "GROUPS", key), client.call("XRANGE", key, "-", "+")


class Transfer(SharedCluster):
    SERVER = RedisServer

    def setUp(self):
        self.server = self.enterContext(self.SERVER("--enable-debug-command", "yes", "--databases", "17",
                                                    "--repl-diskless-sync-delay", "0"))
        self.redis = self.enterContext(Client(self.server.port))
        self.ours = self.enterContext(Client(self.port))
        self.file = pathlib.Path(self.server.directory, "dump.rdb")
        self.flush()

    def flush(self):
        for command in ("FLUSHALL", "LOCK FLUSH", "FUNCTION FLUSH"):
            self.ours.call(*command.split())

    def chainring(self, *words, status=0, port=None, stdin=b""):
        done = subprocess.run(self.command_line(*words, port=port), input=stdin, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=120, check=False)
        self.assertEqual(done.returncode, status, done.stdout.decode())
        return done.stdout.decode()

    def command_line(self, *words, port=None):
        wait_for("the last import to be gone", lambda: self.ours.call("CLIENT", "GETNAME")
                 or b"chainring-import" not in self.ours.call("CLIENT", "LIST"))
        return [BINARY, *words, "--host", "127.0.0.1", "--port", str(port or self.port)]

    def load(self, *options, **how):
        return self.chainring("import", self.file, *options, **how)

    def save(self, *commands):
        for command in (*commands, "SAVE"):
            self.redis.call(*(command.split() if isinstance(command, str) else command))


class Import(Transfer):
    def test_an_export_keeps_protected_keys_and_shared_locks(self):
        creates = "redis.call('EXISTS', KEYS[1]) redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))"
        values = [("SET", "ann"), ("SET", "ann", "PXAT", LATER), ("SET", "x" * 2000), ("SET", os.urandom(2 << 20)),
                  ("HSET", "ann", 1), ("RPUSH", *ELEMENTS), ("XADD", "1-1", *ELEMENTS)]
        for number, (command, *words) in enumerate(values):
            self.ours.call("EVAL", creates, 1, f"{{t}}held{number}", command, *words)
            self.ours.call(command, f"{{t}}plain{number}", *words)
        token, _ = self.ours.call("LOCK", "ACQUIRE", "lock:s", "ann", "TTL", 600_000, "SHARED")
        self.chainring("export", self.file)
        self.redis.call("DEBUG", "RELOAD", "NOSAVE")
        self.assertEqual(self.redis.call("DBSIZE"), 2 * len(values) + 1)
        self.flush()
        self.ours.call("SET", "{t}held0", "data")
        self.load("--replace")
        for number in range(len(values)):
            for read in ("DUMP", "PEXPIRETIME"):
                self.assertEqual(*self.ours.pipeline([(read, f"{{t}}held{number}"), (read, f"{{t}}plain{number}")]))
        self.assertEqual(max(figures(self.cluster, "protected_keys")), len(values))
        self.ours.call("DEL", *self.ours.call("KEYS", "{t}held*"))
        self.assertEqual(max(figures(self.cluster, "protected_keys")), 0)
        self.assertEqual(self.ours.call("LOCK", "RENEW", "lock:s", "ann", "TTL", 600_000)[0], token)
        self.assertEqual(self.ours.call("LOCK", "RELEASE", "lock:s", "ann"), 1)

    def test_a_name_that_is_too_long_for_its_lock_pattern_is_refused(self):
        self.chainring("lock", "pattern", "add", "jobs:**")
        self.addCleanup(self.chainring, "lock", "pattern", "remove", "jobs:**")
        self.save("SET a 1", f"SET jobs:{'x' * 600} ann")
        self.assertIn("more than 512 bytes", self.load(status=1))
        self.assertEqual(self.ours.call("DBSIZE"), 0)
        self.assertIn("too large for a lock", self.load("--skip-unsupported"))
        self.assertEqual(self.ours.call("KEYS", "*"), [b"a"])

    def test_the_move_from_a_living_redis_brings_all_types_databases_and_functions(self):
        for db, (commands, _) in enumerate(VALUES.values()):
            self.save(f"SELECT {db}", *commands, f"PEXPIREAT {KEY} {LATER + db}")
        self.redis.call("FUNCTION", "LOAD", LIBRARY.format(42))
        self.redis.call("CONFIG", "SET", "min-replicas-to-write", 99)
        self.assertRaisesRegex(RedisError, "NOREPLICAS", self.redis.call, "SET", "late", 1)
        self.assertEqual(run_cli(self.server.port, "--rdb", self.file).returncode, 0)
        told = self.load(port=self.cluster.endpoints()["c1"][1])  # which names a router
        self.assertIn(f"imported {len(VALUES)} keys, 0 locks and 1 function library", told)
        self.assertEqual(self.ours.call("FCALL", "answer", 0), 42)
        for db, (_, read) in enumerate(VALUES.values()):
            for client in (self.ours, self.redis):
                client.call("SELECT", db)
            self.assertEqual(contents(self.ours, read), contents(self.redis, read))
            self.assertEqual(self.ours.pipeline([("PEXPIRETIME", KEY), ("DBSIZE",)]), [LATER + db, 1])

    def test_long_values_go_in_pieces_and_replace_what_is_there(self):
        self.redis.pipeline([("XADD", "stream", f"{i + 1}-1", "f", one) for i, one in enumerate(ELEMENTS)])
        self.save(("SET", "random", os.urandom(1_500_000)), ("SET", "packed", "ab" * 800_000),
                  ("RPUSH", "list", *ELEMENTS, *ELEMENTS), ("SADD", "set", *ELEMENTS), ("HSET", "hash", *NUMBERED),
                  ("ZADD", "zset", "-inf", "least", *NUMBERED), f"PEXPIREAT list {LATER}",
                  "XGROUP CREATE stream g 0", "XREADGROUP GROUP g me COUNT 5 STREAMS stream >",
                  "XGROUP CREATECONSUMER stream g idle", "XGROUP CREATE stream h $", "XDEL stream 2-1 4000-1")
        self.addCleanup(self.ours.call, "CONFIG", "SET", *self.ours.call("CONFIG", "GET", "proto-max-bulk-len"))
        self.ours.call("CONFIG", "SET", "proto-max-bulk-len", "1mb")
        self.load()
        self.load("--replace")
        for read in ("GET random", "GET packed", "LRANGE list 0 -1", "SMEMBERS set", "HGETALL hash",
                     "ZRANGE zset 0 -1 WITHSCORES", "PEXPIRETIME list", "DBSIZE"):
            self.assertTrue(contents(self.ours, read) == contents(self.redis, read), read)
        for ours, theirs in zip(stream_state(self.ours, "stream"), stream_state(self.redis, "stream")):
            self.assertEqual(ours, theirs)

    def test_keys_are_replaced_only_on_demand_and_held_locks_never(self):
        self.save("DEBUG SET-ACTIVE-EXPIRE 0", "SET gone 1 PX 1", "SET same new", "SET lock:held new",
                  "SET lock:free new EX 1000", "HSET lock:hash new 1", ("SET", "lock:large", "x" * 70_000),
                  ("FUNCTION", "LOAD", LIBRARY.format(2)))
        self.ours.pipeline([("SET", "lock:held", "old"), ("HSET", "lock:hash", "old", 1),
                            ("FUNCTION", "LOAD", LIBRARY.format(1))])
        self.assertRegex(self.load(status=1), "'lock:large' .* too large for a lock.*\nnothing was written")
        self.assertEqual(self.ours.call("EXISTS", "same", "lock:free"), 0)
        told = self.load("--skip-unsupported")
        for part in ("imported 1 key, 1 lock and 0 function libraries", "expired: 1 ('gone')", "locks that are held: 2",
                     "too large for a lock: 1 ('lock:large')", "functions exist: 1"):
            self.assertIn(part, told)
        self.assertIn(self.ours.call("TTL", "lock:free"), range(800, 1002))
        self.ours.call("MSET", "same", "old", "other", "old")
        self.assertIn("the cluster has 2 keys", self.load("--skip-unsupported", status=1))
        self.assertEqual(self.ours.call("GET", "same"), b"old")
        self.load("--replace", "--skip-unsupported")
        self.assertEqual(self.ours.call("MGET", "same", "other", "lock:held"), [b"new", b"old", b"old"])
        self.assertEqual(self.ours.pipeline([("HKEYS", "lock:hash"), ("FCALL", "answer", 0)]), [[b"old"], 2])

    def test_one_database_or_prefix_comes_back_and_the_rest_stays(self):
        self.ours.call("FUNCTION", "LOAD", LIBRARY.format(1))
        protects = "redis.call('EXISTS', KEYS[1]) redis.call('SET', KEYS[1], 'old')"
        self.ours.pipeline([("EVAL", protects, 1, "{t}guard"), ("MSET", "{t}s:1", "old", "s:2", "old"),
                            ("SET", "lock:s:3", "old"), ("SELECT", 2), ("MSET", "s:4", "old", "job", "old")])
        self.chainring("export", self.file)
        self.ours.call("FUNCTION", "LOAD", "REPLACE", LIBRARY.format(2))
        self.ours.pipeline([("MSET", "s:4", "new", "job", "new"), ("SELECT", 0), ("FLUSHDB",), ("DEL", "lock:s:3")])

        told = self.load("--db", "0", "--match", "*s:*")
        self.assertIn("imported 2 keys, 0 locks and 0 function libraries", told)
        self.assertIn("leave alone: 1 ('lock:s:3')", told)
        self.assertCountEqual(self.ours.call("KEYS", "*"), [b"{t}s:1", b"s:2"])
        self.assertEqual(max(figures(self.cluster, "protected_keys")), 0)
        self.assertIn("the cluster has keys that --db and --match select", self.load("--db", "0", status=1))
        self.load("--db", "0", "--replace")
        self.assertEqual(max(figures(self.cluster, "protected_keys")), 1)
        self.assertEqual(self.ours.pipeline([("FCALL", "answer", 0), ("SELECT", 2), ("MGET", "s:4", "job")]),
                         [2, "OK", [b"new", b"new"]])
        self.load("--match", "s:*", "--replace")
        self.assertEqual(self.ours.call("MGET", "s:4", "job"), [b"old", b"new"])

        self.assertIn("no key in the files is selected", self.load("--db", "7"))
        self.assertIn("--flush", self.load("--db", "0", "--flush", status=2))
        self.file.write_bytes(b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n")
        self.assertIn("imported 1 key", self.load("--db", "0", "--replace"))
        self.assertEqual(self.ours.pipeline([("SELECT", 0), ("GET", "a")])[1], b"1")

    def test_a_selection_goes_on_only_where_the_same_one_broke_off(self):
        self.save("SET other old", "SELECT 1", "DEBUG POPULATE 30000", "SELECT 2", "DEBUG POPULATE 30000",
                  ("RPUSH", "list", *ELEMENTS * 12))
        self.ours.call("SET", "other", "new")
        with cut_after(self.port, 9_000_000) as port:
            self.load("--db", "2", status=1, port=port)
        self.assertIn("resuming after", self.load("--db", "2"))
        with cut_after(self.port, 9_000_000) as port:
            self.load("--db", "2", "--replace", status=1, port=port)
        self.assertNotIn("resuming after", self.load("--db", "1"))
        self.assertEqual(self.ours.pipeline([("KEYS", "*"), ("GET", "other"), ("SELECT", 1), ("DBSIZE",)]),
                         [[b"other"], b"new", "OK", 30000])

    def test_a_bad_file_is_refused_before_anything_is_written(self):
        self.save("DEBUG POPULATE 20000")
        whole = self.file.read_bytes()
        self.save("SELECT 16", "SET far 1")
        for damaged in (self.file.read_bytes(), whole[:-100], whole.replace(b"value:777", b"walue:777"), b"", b"text"):
            self.file.write_bytes(damaged)
            self.assertRegex(self.load(status=1), r"dump.rdb: .*byte \d+.*\nnothing was written")
        self.file.unlink()
        self.assertIn("No such file", self.load(status=1))
        self.assertEqual(self.ours.call("DBSIZE"), 0)

    def test_one_that_broke_off_within_a_list_goes_on(self):
        self.save("DEBUG POPULATE 30000", "SELECT 1", ("RPUSH", "list", *ELEMENTS * 12))
        with cut_after(self.port, 9_000_000) as port:
            self.assertIn("run the same command again", self.load(status=1, port=port))
        self.ours.call("SELECT", 1)
        self.assertIn(self.ours.call("LLEN", "list"), range(1, 12 * len(ELEMENTS)))
        self.assertGreater(int(re.search(r"resuming after (\d+) of 30001", self.load()).group(1)), 10_000)
        self.assertTrue(self.ours.call("LRANGE", "list", 0, -1) == [one.encode() for one in ELEMENTS] * 12)
        self.assertEqual(self.ours.pipeline([("SELECT", 0), ("DBSIZE",)]), ["OK", 30000])

    def test_it_goes_on_only_with_the_same_file_and_while_its_keys_are_there(self):
        self.save("SELECT 1", "DEBUG POPULATE 20000", "SELECT 2", ("RPUSH", "list", *ELEMENTS * 12))
        first = self.file.read_bytes()
        with cut_after(self.port, 9_000_000) as port:
            self.load(status=1, port=port)
        self.save("SET one more")
        self.assertIn("an import of other files was interrupted", self.load(status=1))
        self.file.write_bytes(first)
        self.ours.pipeline([("SELECT", 1), ("FLUSHDB",)])
        self.assertIn("starting over", self.load())
        self.assertEqual(self.ours.call("DBSIZE"), 20000)

    def test_directories_that_lack_slots_bring_the_others_and_fail(self):
        with Cluster("--nodes", 2, "--copies", 1, "--coordinators", 1) as old:
            with old.client() as client:
                client.pipeline([("SET", number, number) for number in range(100)])
            old.stop()
            self.file, other = (pathlib.Path(old.directory, node, "data") for node in ("n1", "n2"))
            self.assertRegex(self.load(status=1), r"the keys of \d+ slots are missing")
            self.assertIn(self.ours.call("DBSIZE"), range(1, 100))
            self.load(other, "--replace")
            self.assertEqual(self.ours.call("DBSIZE"), 100)
            self.file = old.directory
            self.assertIn("imported 100 keys", self.load("--flush"))
        self.assertEqual(self.ours.call("DBSIZE"), 100)
        self.assertGreaterEqual(self.ours.call("RING", "TOKENS"), 2**41)

    def test_the_logs_of_stopped_nodes_are_imported(self):
        with Cluster("--nodes", 3, "--copies", 2, "--coordinators", 1, "--appendonly", "yes") as old:
            with old.client() as client:
                client.pipeline([("SET", number, number) for number in range(100)])
                client.pipeline([("DEL", 0), ("PEXPIREAT", 1, LATER), ("RPUSH", "list", *ELEMENTS), ("LPOP", "list")])
            old.stop()
            self.file = old.directory
            self.assertNotIn("warning", self.load())
        self.assertEqual(self.ours.pipeline([("DBSIZE",), ("PEXPIRETIME", 1), ("LLEN", "list")]), [100, LATER, 3999])

    def test_several_files_gzip_and_standard_input(self):
        files = []
        for name in ("a", "b", "c"):
            self.save("FLUSHALL", f"DEBUG POPULATE 20000 {name}", "SELECT 2", f"SET {name} 1", "SELECT 0")
            files.append(self.file.read_bytes())
        packed = self.file.with_name("b.rdb.gz")
        packed.write_bytes(gzip.compress(files[1][:999]) + gzip.compress(files[1][999:]))
        self.assertIn("imported 60003 keys", self.load(packed, "-", stdin=gzip.compress(files[0])))
        self.assertEqual(self.ours.pipeline([("DBSIZE",), ("SELECT", 2), ("DBSIZE",)]), [60000, "OK", 3])
        whole = gzip.compress(files[0])
        for damaged, why in ((whole[:-3], "cut short"), (whole[:-8] + bytes(8), "damaged"),
                             (whole + b"more", "damaged")):
            self.assertRegex(self.load("-", "--flush", stdin=damaged, status=1),
                             f"standard input: .*gzip data is {why}.*\nnothing was written")
        self.assertEqual(self.ours.call("DBSIZE"), 3)

    def test_keys_of_unknown_types_are_refused_or_listed(self):
        self.file = pathlib.Path(__file__).parents[1] / "engine/testdata/newer/redis-8.8.rdb"
        self.assertRegex(self.load(status=1), "the key '(array|vectors)' .*--skip-unsupported.*\nnothing was written")
        told = self.load("--skip-unsupported")
        for part in ("'array' in database 0, which has an unsupported type: array", "does not have: 2 ("):
            self.assertIn(part, told)
        module = bytes.fromhex("f78182b6a985d6ad680d0201020000")
        told = self.chainring("import", "-", "--flush", stdin=b"REDIS0010" + module + b"\0\1a\1b\xff" + bytes(8))
        self.assertRegex(told, "note: skipped data of the module type '.{9}'.*\nimported 1 key")

    def test_a_newer_version_is_read_unless_it_has_something_unknown(self):
        def load(data, *options, status=0):
            return self.chainring("import", "-", "--flush", *options, stdin=data, status=status)

        def restore(form):
            return b"*4\r\n$7\r\nRESTORE\r\n$1\r\nr\r\n$1\r\n0\r\n$13\r\n" + form + b"\1v\x10" + bytes(9) + b"\r\n"

        end = b"\xff" + bytes(8)
        for header, version in ((b"REDIS0016", 16), (b"VALKEY081", 81)):
            known = header + b"\0\1a\1b"
            for commands in (b"", restore(b"\0")):
                self.assertIn(f"RDB version {version} is newer", load(known + end + commands))
            for rest, what in ((b"\x63\1k" + end, "type 99"), (b"\xf0" + end, "type or opcode 240"),
                               (end + restore(b"\x63"), "type 99")):
                self.assertRegex(load(known + rest, status=1), f"unknown {what}.*\nnothing was written")
            self.assertEqual(self.ours.call("EXISTS", "a", "r"), 2)
        self.assertIn("does not have: 1 (", load(restore(b"\x63"), "--skip-unsupported"))

    def test_a_second_import_at_a_time_is_refused(self):
        self.save("SET a 1")
        self.ours.call("CLIENT", "SETNAME", "chainring-import")
        self.assertIn("another import is connected", self.chainring("import", self.file, status=1))

    def test_a_full_cluster_stops_it_and_one_that_evicts_is_warned_of(self):
        self.save(("MSET", *(word for number in range(3000) for word in (number, os.urandom(10_000)))))
        self.addCleanup(self.ours.call, "CONFIG", "SET", "maxmemory", "default", "maxmemory-policy", "default")
        self.ours.call("CONFIG", "SET", "maxmemory", "24mb")
        self.assertIn("OOM", self.load(status=1))
        self.ours.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        # The key with the progress may be evicted, too.
        self.assertRegex(self.load("--replace"), r"warning: \d+ keys were evicted during the import")


class Export(Transfer):
    def setUp(self):
        super().setUp()
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "backup.rdb")

    def test_a_backup_comes_back_with_locks_functions_and_deadlines_of_fields(self):
        hashes = {"short": ["g", 2], "long": NUMBERED, "lock:hash": ["g", 2]}
        for key, more in hashes.items():
            self.ours.call("HSET", key, "f", 1, *more)
            self.ours.call("HEXPIRE", key, 1000, "FIELDS", 1, "f")
        self.ours.call("EXPIRE", "lock:hash", 2000)
        self.ours.call("FUNCTION", "LOAD", LIBRARY.format(42))
        for options in ((), ("--still",), ("--format", "redis-7.4"), ("--format", "valkey-9")):
            warning = "$" if "--format" in options else ".* field TTLs: 3;"
            self.assertRegex(self.chainring("export", self.file, *options), r"exported 3 keys .*\n" + warning)
            self.flush()
            self.assertIn("imported 2 keys, 1 lock and 1 function library", self.load())
            self.assertIn(self.ours.call("TTL", "lock:hash"), range(1800, 2003))
            for key, more in hashes.items():
                first, second = self.ours.call("HTTL", key, "FIELDS", 2, "f", more[0])
                self.assertIn(first, range(800, 1003), key)
                self.assertEqual((second, self.ours.call("HLEN", key)), (-1, 1 + len(more) // 2))

    def test_a_backup_goes_through_a_pipe_and_fencing_tokens_go_on_above_its_own(self):
        with Cluster("--nodes", 1, "--copies", 1, "--coordinators", 1) as old, old.client() as client:
            client.call("RING", "TOKENS", "ABOVE", self.ours.call("RING", "TOKENS") + 1000)
            token, _ = client.call("LOCK", "ACQUIRE", "lock:a", "ann", "TTL", 600_000)
            done = subprocess.run(self.command_line("export", "-", port=old.port), capture_output=True, timeout=120,
                                  check=True, cwd=self.file.parent)
        self.assertIn(b"exported 1 key to standard output", done.stderr)
        self.assertEqual(list(self.file.parent.iterdir()), [])
        self.assertIn("1 lock", self.chainring("import", "-", stdin=done.stdout))
        self.assertGreater(self.ours.call("LOCK", "TOKEN", "lock:a", "ann"), token)

    def test_one_that_fails_leaves_the_old_file_and_nothing_else(self):
        self.ours.call("SET", "random", os.urandom(500_000))
        self.file.write_bytes(b"old")
        with cut_after(self.port, 100_000) as port:
            self.assertRegex(self.chainring("export", self.file, status=1, port=port),
                             r"attempt 5 of 5\)\n.*backup.rdb was not written")
        self.assertIn("not a regular file", self.chainring("export", self.file.parent, status=1))
        self.assertIn("there is no directory", self.chainring("export", self.file.parent / "no" / "a.rdb", status=1))
        self.assertIn("not a Chainring process", self.chainring("export", self.file, status=1, port=self.server.port))
        self.assertEqual([(one, one.read_bytes()) for one in self.file.parent.iterdir()], [(self.file, b"old")])


if __name__ == "__main__":
    unittest.main(verbosity=2)
