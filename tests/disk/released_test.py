"""Today's program opens all that released programs stored: the archives in testdata/ [stopped-opens].

released_record.py and released_endings_record.py have made them.
"""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import tarfile
import tempfile
import unittest

from harness import BINARY, Cluster, RedisError, wait_for
from log_files import ItemType, files_of, items_of, writers_in
from raft_files import snapshot_index
from released_record import HERE, answer, enter_own_network


class ReleasedFolder:
    """The tests for every release. Each one works on a fresh copy of the archive of RELEASE."""

    RELEASE = None
    PROBLEMS = []  # the kinds that the status has once the cluster has started

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        with tarfile.open(HERE / "testdata" / f"{self.RELEASE}.tar.xz") as archive:
            archive.extractall(self.folder)
        self.recorded = json.loads((self.folder / "recorded.json").read_text(encoding="utf-8"))

    def expect_replies(self, cluster, groups):
        with cluster.client() as client:
            for group in groups:
                for command, reply in self.recorded["replies"][group]:
                    self.assertEqual(answer(client, command), reply, command[:4])

    def before_writes(self, cluster):
        """Checks what is particular to the archive. A standby has to be promoted here."""

    def start_and_restart(self):
        replies = self.recorded["replies"]
        with Cluster(*self.recorded["options"], port=self.recorded["port"],
                     directory=str(self.folder / "cluster")) as cluster:
            wait_for(f"a status with the problems {self.PROBLEMS}",
                     lambda: [one["kind"] for one in cluster.status()["problems"]] == self.PROBLEMS, 120, every=0.2)
            status = cluster.status()
            self.assertEqual((status["cluster_id"], status["copies"]), (self.recorded["cluster_id"], 2))
            self.expect_replies(cluster, replies)
            self.before_writes(cluster)
            with cluster.client() as client:
                if "keys" not in replies:
                    self.assertEqual(client.call("KEYS", "data:*"), [])
                token, _ = client.call("LOCK", "ACQUIRE", "lock:new", "me", "TTL", 600000)
                self.assertGreater(token, self.recorded["last_token"])
                client.call("SET", "new", 1)
                # Enough entries that today's program writes the old state into a snapshot of its own.
                old_index = snapshot_index(self.folder / "cluster/c1")
                wait_for("a new snapshot", lambda: client.call("INCR", "lock:entries")
                         and snapshot_index(self.folder / "cluster/c1") > old_index, 120, every=0)
            self.assertEqual(cluster.stop(), 0)
            cluster.start()
            self.expect_replies(cluster, replies)
            with cluster.client() as client:
                self.assertEqual(client.call("MGET", "new", "lock:new"), [b"1", b"me"])

    def test_the_cluster_has_all_that_it_stored_also_after_another_restart(self):
        self.start_and_restart()


class SavedFolder(ReleasedFolder):
    """The nodes have saved their keys in a graceful shutdown."""

    def expect_import(self, paths, groups):
        with Cluster("--nodes", 1, "--copies", 1, "--coordinators", 1, "--lease-ms", 2000) as cluster:
            run = subprocess.run([BINARY, "import", *paths, "--port", str(cluster.port)], stdout=subprocess.PIPE,
                                 stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
            self.assertEqual(run.returncode, 0, run.stdout)
            self.expect_replies(cluster, groups)

    def test_the_saved_slots_are_imported_whole(self):
        self.expect_import(sorted(self.folder.glob("cluster/n*/data")), ("keys",))


class Release955918a(ReleasedFolder, unittest.TestCase):
    """Snapshots of format 7. This release saved no keys."""

    RELEASE = "955918a"


class Release42a8783(SavedFolder, unittest.TestCase):
    """Snapshots of format 9, saved slots, and an export."""

    RELEASE = "42a8783"

    def test_the_saved_slots_count_when_a_snapshot_has_their_seal(self):
        for coordinator in list((self.folder / "shutdown-in-snapshot").iterdir()):
            shutil.rmtree(self.folder / "cluster" / coordinator.name)
            coordinator.rename(self.folder / "cluster" / coordinator.name)
        self.start_and_restart()

    def test_the_export_is_imported_whole(self):
        self.expect_import([self.folder / "export.rdb"], ("keys", "exported"))


class Release25af709Stop(SavedFolder, unittest.TestCase):
    RELEASE = "25af709-stop"


class Release25af709Crash(ReleasedFolder, unittest.TestCase):
    RELEASE = "25af709-crash"


class Release25af709WorkersStop(SavedFolder, unittest.TestCase):
    RELEASE = "25af709-workers-stop"


class Release25af709WorkersCrash(ReleasedFolder, unittest.TestCase):
    RELEASE = "25af709-workers-crash"


class Release25af709NoLeader(SavedFolder, unittest.TestCase):
    RELEASE = "25af709-no-leader"


class Release25af709NoLeaderNoLog(SavedFolder, unittest.TestCase):
    RELEASE = "25af709-no-leader-no-log"


class Release8f125c8Stop(ReleasedFolder, unittest.TestCase):
    RELEASE = "8f125c8-stop"


class Release8f125c8Crash(ReleasedFolder, unittest.TestCase):
    RELEASE = "8f125c8-crash"


class Release8f125c8Unfinished(ReleasedFolder, unittest.TestCase):
    """Release 0.4.0 has run on the directories of 0.3.0, without `upgrade finish`."""

    RELEASE = "8f125c8-aa493de-stop"


class ReleaseAa493deCrash(ReleasedFolder, unittest.TestCase):
    RELEASE = "aa493de-crash"


class ReleaseA95eeabStop(SavedFolder, unittest.TestCase):
    RELEASE = "a95eeab-stop"


class ReleaseA95eeabCrash(ReleasedFolder, unittest.TestCase):
    RELEASE = "a95eeab-crash"


class Release3327932Stop(SavedFolder, unittest.TestCase):
    RELEASE = "3327932-stop"


class Release3327932Crash(ReleasedFolder, unittest.TestCase):
    RELEASE = "3327932-crash"

    def test_a_node_that_has_loaded_a_log_of_format_1_restarts_from_its_own_disk(self):
        """[log-format] [logged-positions] [own-disk-first]"""
        def is_whole():
            status = cluster.status()
            return status and status["slots"]["short"] == 0 and status["reshard"]["state"] == "idle"

        def positions():
            return {item.slot for path in files_of(node) for item in items_of(path) if item.type == ItemType.POSITION}

        node = self.folder / "cluster/n1"
        with Cluster(*self.recorded["options"], port=self.recorded["port"], directory=str(node.parent)) as cluster:
            wait_for("all copies", is_whole, 120, every=0.2)
            wait_for("the old log to go", lambda: len(writers_in(node)) == 1, 120)
            slots = max(one["slots"] for one in cluster.status()["members"] if one["name"] == "n1")
            wait_for("the positions", lambda: len(positions()) == slots, every=0.2)
            os.kill(cluster.pid("n1"), signal.SIGKILL)
            wait_for("the load", lambda: f"taken {slots} slots from its own disk" in (node / "log").read_text(), 120)
            wait_for("all copies", is_whole, 120, every=0.2)
            self.expect_replies(cluster, ["keys"])


class Release39f6e34Stop(SavedFolder, unittest.TestCase):
    RELEASE = "39f6e34-stop"


class Release39f6e34Crash(ReleasedFolder, unittest.TestCase):
    RELEASE = "39f6e34-crash"


class Release39f6e34UnshardedStop(SavedFolder, unittest.TestCase):
    RELEASE = "39f6e34-unsharded-stop"


class Release39f6e34UnshardedCrash(ReleasedFolder, unittest.TestCase):
    RELEASE = "39f6e34-unsharded-crash"


class Release4804287Stop(SavedFolder, unittest.TestCase):
    RELEASE = "4804287-stop"


class Release4804287Crash(ReleasedFolder, unittest.TestCase):
    RELEASE = "4804287-crash"


class Release4804287HomeStop(SavedFolder, unittest.TestCase):
    RELEASE = "4804287-home-stop"


class Release4804287HomeCrash(ReleasedFolder, unittest.TestCase):
    RELEASE = "4804287-home-crash"

    def before_writes(self, cluster):
        self.assertEqual(cluster.status()["home"]["spread_kinds"], ["data:#"])


class Release4804287AlwaysCrash(ReleasedFolder, unittest.TestCase):
    """The power was cut right after the last write."""

    RELEASE = "4804287-always-crash"

    def before_writes(self, cluster):
        wait_for("syncs", lambda: "writes wait for the disks" in cluster.command("status").stdout, 120, every=0.2)


class Release4804287StandbyCrash(ReleasedFolder, unittest.TestCase):
    """The standby has lost its source, and `last_token` is the last one that the source has granted."""

    RELEASE = "4804287-standby-crash"
    PROBLEMS = ["standby_silent"]  # `up` runs no follower

    def before_writes(self, cluster):
        with cluster.client() as client, self.assertRaisesRegex(RedisError, "READONLY"):
            client.call("SET", "early", 1)
        run = cluster.command("promote", "--force")
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)


if __name__ == "__main__":
    enter_own_network()
    unittest.main()
