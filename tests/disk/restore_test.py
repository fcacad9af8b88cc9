"""A backup brings the rules, settings and scripts of its cluster back.

[backup-has-config] [import-restores-config]"""

import pathlib
import unittest

from harness import Cluster, run_cli
from import_test import Transfer

SMALL = ("--nodes", 1, "--copies", 1, "--coordinators", 1, "--lease-ms", 2000)


def backup_with(*fields):
    """A file with these AUX fields and one key. It is written here, so that a change of the format fails a test."""
    records = b"".join(b"\xfa%c%s%c%s" % (len(name), name, len(text), text) for name, text in fields)
    return b"REDIS0010" + records + b"\0\1a\1b\xff" + bytes(8)


class Restore(Transfer):
    OPTIONS = SMALL

    def test_every_kind_of_backup_restores_a_working_cluster(self):
        with Cluster(*SMALL, "--lock-prefixes", "mutex:", "--placement-rules", "(bull):**",
                     stored_secret="s3cret" * 6) as old, old.client() as client:
            client.call("RING", "LOCKS", "ADD", "job:**")
            client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "protected-mode", "no")
            client.call("ACL", "SETUSER", "annabel", "on", ">s3cret")
            script = client.call("SCRIPT", "LOAD", "return 42")
            for key in ("bull:a:1", "job:1", "mutex:1"):
                client.call("SET", key, "me")
            client.call("SAVE")
            saved, = (path.read_bytes() for path in pathlib.Path(old.directory).rglob("dump.rdb"))
            self.assertEqual(run_cli(old.port, "--rdb", self.file).returncode, 0)
            self.assertEqual(*(data[data.index(b"chainring-point"):data.index(b"chainring-token")]
                               for data in (saved, self.file.read_bytes())))
            self.assertNotRegex(saved, b"s3cret|annabel")
            self.redis.call("DEBUG", "RELOAD", "NOSAVE")
            self.assertEqual(self.redis.call("DBSIZE"), 3)
            self.chainring("export", self.file, "--still", "--format", "valkey-9", port=old.port)
        self.ours.call("RING", "RULES", "ADD", "bull:(*):**")  # another test may have removed this default rule
        told = self.load()
        for part in ("backup shows one point in time", "added the lock pattern 'job:**'", "1 key, 2 locks",
                     "removed the placement rule 'bull:(*):**'", "protected-mode stays 'yes'",
                     "changed maxmemory-policy from 'noeviction' to 'allkeys-lru'"):
            self.assertIn(part, told)
        self.assertEqual(self.ours.call("RING", "RULES", "LIST"), [b"(bull):**"])
        self.assertEqual(sorted(self.ours.call("LOCK", "LIST")), [b"job:1", b"mutex:1"])
        self.assertEqual(self.ours.call("EVALSHA", script, 0), 42)
        told = self.chainring("import", "-", "--flush", stdin=saved)
        self.assertIn("backup shows one point in time", told)
        self.assertNotRegex(told, "added|removed|changed")

    def test_keys_in_the_way_of_a_pattern_stop_the_import_before_its_first_key(self):
        self.file.write_bytes(backup_with((b"chainring-point-in-time", b"no"), (b"chainring-lock-pattern", b"way:*"),
                                          (b"chainring-setting", b"slowlog-max-len 7")))
        self.ours.call("SET", "way:1", "data")
        self.assertIn("the cluster has 1 key", self.load(status=1))
        self.assertRegex(self.load("--replace", status=1), "cannot add the lock pattern.*way:1.*\n.*--keep-config")
        self.assertEqual(self.ours.call("KEYS", "*"), [b"way:1"])
        self.assertIn("'way:*' of the backup is not added", self.load("--replace", "--keep-config"))
        self.ours.call("DEL", "way:1")
        self.assertRegex(self.load("--replace"), "(?s)added the lock pattern.*slowlog-max-len stays '128'")

    def test_a_file_sets_only_valid_cluster_wide_settings(self):
        settings = [(b"chainring-setting", text) for text in (b"requirepass s3cret", b"later 1", b"loglevel loud")]
        self.file.write_bytes(backup_with((b"chainring-point-in-time", b"yes"), *settings))
        self.assertRegex(self.load(), "(?s)skipped the setting 'later'.*loglevel stays.*skipped .*'requirepass'")
        with self.cluster.client() as client:
            self.assertEqual(client.call("GET", "a"), b"b")

    def test_an_older_backup_says_what_it_lacks(self):
        self.file.write_bytes(backup_with((b"chainring-origin", b"1 1 0")))
        rules = self.ours.call("RING", "RULES", "LIST")
        self.assertIn("has no lock patterns", self.load())
        self.assertEqual(self.ours.call("RING", "RULES", "LIST"), rules)

    def test_the_directories_of_nodes_bring_their_rules(self):
        with Cluster(*SMALL, "--appendonly", "yes", "--placement-rules", "(logged):**") as old:
            old.stop()
            self.assertIn("added the placement rule '(logged):**'", self.chainring("import", old.directory))


if __name__ == "__main__":
    unittest.main(verbosity=2)
