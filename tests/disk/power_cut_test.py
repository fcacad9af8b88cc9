"""With `appendonly yes`, the data survives when all processes are killed at once."""

import copy
import subprocess
import time
import unittest

from harness import BINARY, wait_for
from log_files import files_of
from logged_cluster import PATIENCE_SECONDS, LoggedCluster, run_side_by_side
from loss_test import said
from stop_test import READS, WRITES, ask
from transfers import Teller


class PowerCut(unittest.TestCase):
    def cut_under_load(self, cluster, tellers):
        """Cuts the power while transactions are open, and starts again. All steps before the cut's mark survive."""
        cluster.wait_for_logs("counts")
        before = [teller.steps for teller in tellers]
        for teller in tellers:
            teller.start(cluster.client)
        wait_for("some steps", lambda: all(teller.steps > steps + 5 or teller.errors
                                           for teller, steps in zip(tellers, before)), PATIENCE_SECONDS)
        acknowledged, acknowledged_at = [teller.steps for teller in tellers], time.time()
        # The next mark may be on its way to a file already, and the last mark of a learner does not count.
        cluster.wait_for_marks(3)
        self.assertEqual([error for teller in tellers for error in teller.errors], [])
        cluster.cut_power()
        cut_at = time.time()
        for teller in tellers:
            teller.stop()

        cluster.start(PATIENCE_SECONDS)
        with cluster.client() as client:
            for teller, least in zip(tellers, acknowledged):
                self.assertEqual(teller.check(client, least), [])
        self.assertEqual(said(cluster, "gone"), [])
        moment = cluster.status()["went_back"]["moment_ms"] / 1000
        self.assertTrue(acknowledged_at - 1 < moment < cut_at + 1, (acknowledged_at, moment, cut_at))

    def cut_twice(self, cluster):
        ask(cluster.port, [*WRITES, ("SELECT", 0), ("SET", "brief", "v", "PX", 1500)])
        reads = READS[1:]  # without DBSIZE, which counts the tellers' keys
        before = ask(cluster.port, reads)
        tellers = [Teller(f"teller{number}") for number in range(4)]
        for _ in range(2):  # The second cut comes before the repair has made further copies.
            self.cut_under_load(cluster, tellers)
            self.assertEqual(ask(cluster.port, reads), before)
        self.assertEqual(ask(cluster.port, [("EXISTS", "brief")]), [0])

    def test_three_nodes_come_back_twice_and_then_remove_their_old_logs(self):
        """[crash-kept] [crash-seal] [one-log-wins] [logged-before-joining] [log-in-order] [old-logs-stay]"""
        with LoggedCluster(3) as cluster:
            self.cut_twice(cluster)
            cluster.wait_for_all_copies()
            wait_for("one log at each node", lambda: len(files_of(cluster.folder)) == 3, PATIENCE_SECONDS)

    def test_five_nodes_come_back_twice_without_half_a_transaction(self):
        """[crash-kept] [one-cut] [logs-together]"""
        with LoggedCluster(5) as cluster:
            self.cut_twice(cluster)

    def test_with_appendfsync_always_five_nodes_lose_no_write_and_neither_does_an_import(self):
        """[logs-are-complete] [always-agreed]"""
        tellers = [Teller(f"teller{number}") for number in range(4)]
        with LoggedCluster(5, appendonly="no") as cluster, LoggedCluster(1, appendonly="no") as other:
            with cluster.client() as client:
                self.assertIn("unknown command", str(client.pipeline([("WAITAOF", 1, 2, 0)])[0]))
                client.call("CONFIG", "SET", "appendonly", "yes", "appendfsync", "always")
                self.assertEqual(client.pipeline([("SET", "key", "v"), ("WAITAOF", 1, 2, 0)])[1], [1, 2])
            self.assertIn("appendfsync always: writes wait for the disks", cluster.command("status").stdout)
            for teller in tellers:
                teller.start(cluster.client)
            wait_for("some steps", lambda: all(teller.steps > 20 or teller.errors for teller in tellers),
                     PATIENCE_SECONDS)
            cluster.cut_power()
            for teller in tellers:
                teller.stop()
            self.assertEqual([error for teller in tellers for error in teller.errors], [])
            subprocess.run([BINARY, "import", cluster.directory, "--port", str(other.port)], check=True)
            cluster.start(PATIENCE_SECONDS)
            for where in other, cluster:
                with where.client() as client:
                    self.assertEqual([copy.copy(teller).check(client, teller.steps) for teller in tellers], [[]] * 4)
            self.assertIsNone(cluster.status().get("went_back"))

    def test_the_log_is_switched_on_and_off_while_the_cluster_serves(self):
        """[log-behind] [log-of-a-process]"""
        with LoggedCluster(3, appendonly="no") as cluster:
            ask(cluster.port, WRITES)
            before = ask(cluster.port, READS[1:])
            self.assertEqual(cluster.logs(), {})
            teller = Teller("teller")
            teller.start(cluster.client)
            ask(cluster.port, [("CONFIG", "SET", "appendonly", "yes")])
            cluster.wait_for_logs("counts")
            teller.stop()
            self.assertEqual(teller.errors, [])
            cluster.wait_until_logged()
            cluster.cut_power()

            cluster.start(PATIENCE_SECONDS)
            self.assertEqual(ask(cluster.port, [("CONFIG", "GET", "appendonly")]), [[b"appendonly", b"yes"]])
            self.assertEqual(ask(cluster.port, READS[1:]), before)
            with cluster.client() as client:
                self.assertEqual(teller.check(client, teller.steps), [])
                client.call("INCR", teller.key(0))  # The check must notice half a transfer, and a lost step.
                self.assertEqual(len(teller.check(client, teller.steps + 1)), 2)
            ask(cluster.port, [("CONFIG", "SET", "appendonly", "no")])
            cluster.wait_for_logs("off")
            wait_for("the files to go", lambda: not files_of(cluster.folder), PATIENCE_SECONDS)
            cluster.cut_power()

            cluster.start(PATIENCE_SECONDS)
            self.assertEqual(ask(cluster.port, [("KEYS", "*")]), [[b"lock:a"]])
            self.assertTrue(said(cluster, "all keys are gone"))

    def test_the_log_stays_bounded_while_keys_are_overwritten(self):
        """[log-passes]"""
        keys, value_bytes, least_bytes = 100, 10_000, 4 << 20

        def overwrite(version):
            ask(cluster.port, [("SET", key, str(version).rjust(value_bytes)) for key in range(keys)])

        with LoggedCluster(1, "--auto-aof-rewrite-min-size", least_bytes) as cluster:
            version = 0
            for passes in (1, 2):
                # A pass begins at `least_bytes` at the latest, because the data has less than half of that.
                while cluster.info("n1", "aof_current_size") < least_bytes:
                    version += 1
                    overwrite(version)
                cluster.wait_until_logged()
                wait_for("the earlier files to go", lambda: sum(map(len, cluster.logs().values())) < least_bytes,
                         PATIENCE_SECONDS, every=0.2)
                self.assertEqual(cluster.info("n1", "aof_rewrites"), passes)
            cluster.cut_power()
            cluster.start(PATIENCE_SECONDS)
            self.assertEqual({int(value) for value in ask(cluster.port, [("MGET", *range(keys))])[0]}, {version})


if __name__ == "__main__":
    run_side_by_side()
