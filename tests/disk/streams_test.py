"""The state of streams on its way through `chainring import`, `chainring export`, DUMP and a real redis-server."""

import pathlib
import subprocess
import tempfile
import unittest

from export_test import loaded
from harness import BINARY, SharedCluster, wait_for

RECORDED = pathlib.Path(__file__).parents[1] / "engine" / "testdata" / "newer"
DESCRIBE = (RECORDED / "describe.lua").read_text()
ENTRIES = [(f"{number}-1", "f", f"{number:0200}") for number in range(10, 3000)]  # the import needs several pieces


def recorded(server):
    """The payload and the description of each key."""
    rows = [line.split("\t") for line in (RECORDED / f"{server}.tsv").read_text().splitlines()]
    return {key: (bytes.fromhex(payload), description) for key, payload, description in rows}


class StreamsTest(SharedCluster):
    def setUp(self):
        self.ours = self.enterContext(self.cluster.client())
        self.ours.pipeline([("FLUSHALL",), ("FUNCTION", "FLUSH")])
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "backup.rdb")

    def chainring(self, *words):
        wait_for("the last import to be gone", lambda: b"chainring-import" not in self.ours.call("CLIENT", "LIST"))
        done = subprocess.run([BINARY, *words, "--host", "127.0.0.1", "--port", str(self.port)], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)

    def describe(self, key):
        return self.ours.call("EVAL", DESCRIBE, 1, key).decode()

    def test_the_files_of_newer_servers_are_imported_as_these_servers_held_them(self):
        for server in ("redis-8.8", "valkey-9.1"):
            self.ours.pipeline([("FLUSHALL",), ("FUNCTION", "FLUSH")])
            self.chainring("import", RECORDED / f"{server}.rdb", "--skip-unsupported")
            held = recorded(server)
            for key, (_, description) in held.items():
                if description.startswith("["):
                    self.assertEqual(self.describe(key), description)
            self.ours.call("FUNCTION", "RESTORE", held["library"][0], "FLUSH")
            self.assertEqual(self.ours.call("FCALL", "one", 0), 1)

    def test_a_backup_keeps_active_times_and_released_entries_and_redis_loads_it(self):
        held = recorded("redis-8.8")
        for name in ("stream", "released"):
            self.ours.call("RESTORE", name, 0, held[name][0])
            self.ours.call("RESTORE", f"long-{name}", 0, held[name][0])
            self.ours.pipeline([("XADD", f"long-{name}", *entry) for entry in ENTRIES])
        before = {key: self.describe(key) for key in ("stream", "released", "long-stream", "long-released")}
        self.chainring("export", self.file)
        self.ours.call("FLUSHALL")
        self.chainring("import", self.file)
        for key, description in before.items():
            self.assertTrue(self.describe(key) == description, key)

        with loaded(self.file) as redis:
            self.assertEqual(redis.call("RESTORE", "copy", 0, self.ours.call("DUMP", "stream")), "OK")
            self.assertEqual(redis.call("XRANGE", "copy", "-", "+"), redis.call("XRANGE", "stream", "-", "+"))
            claimed = redis.call("XAUTOCLAIM", "released", "group", "other", 10**12, 0, "JUSTID")[1]
            self.assertEqual(claimed, [b"1-0", b"2-0", b"3-0"])

    def test_very_many_pending_entries_are_imported_in_short_requests(self):
        def state():
            info = self.ours.call("XINFO", "STREAM", "s", "FULL", "COUNT", 0)
            return info[:2], info[6:-1], [group[:-1] for group in info[-1]]  # without radix trees and consumers

        self.ours.pipeline([("XADD", "s", number, "f", "v") for number in range(1, 10_100)])
        for group in range(10):
            self.ours.call("XGROUP", "CREATE", "s", group, group)
            self.ours.call("EVAL", "for i = 1, 7 do redis.call('XREADGROUP', 'GROUP', ARGV[1], i % 2, 'COUNT', 1500,"
                           " 'STREAMS', KEYS[1], '>') end", 1, "s", group)
        for command in ("XCLAIM s 1 other 0 7 5000 RETRYCOUNT 9", "XNACK s 2 FAIL IDS 2 6000 30", "XACK s 3 40 7000",
                        "XTRIM s MINID 2000", "XDEL s 3000 3001 10099"):
            self.ours.call(*command.split())
        before = state()
        self.chainring("export", self.file)
        self.chainring("import", self.file, "--flush")
        self.assertTrue(state() == before)
        self.assertRegex(self.ours.call("INFO", "commandstats"), rb"cmdstat_xclaim:calls=\d\d")

    def test_a_long_stream_whose_last_id_was_set_back_is_imported(self):
        # No entries, the last id 0-0, and the greatest deleted id 9000-0. Only Redis 7.0 has commands that do this.
        stream = bytes([0, 0, 0, 0, 0, 0, 0x40 | 9000 >> 8, 9000 & 0xff, 0, 1, 0])
        self.file.write_bytes(b"REDIS0010\x13\x01s" + stream + b"\xff" + bytes(8))
        with loaded(self.file) as redis:
            redis.pipeline([("XADD", "s", *entry) for entry in ENTRIES] + [("SAVE",)])
        self.chainring("import", self.file)
        self.assertTrue(self.describe("s").startswith(f"[stream -1 [2999-1 9000-0 {len(ENTRIES) + 1} [[10-1 "))
        self.assertEqual(self.ours.call("XLEN", "s"), len(ENTRIES))


if __name__ == "__main__":
    unittest.main()
