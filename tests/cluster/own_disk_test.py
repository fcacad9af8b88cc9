"""Nodes start from their own append-only logs, and fetch only what they have missed."""

import subprocess
import unittest

from caches import NODES
from harness import BINARY, Cluster, wait_for
from log_files import files_of, has_begun_pass, undo_pass, writers_in
from logged_cluster import run_side_by_side
from mixed_data import CheckingClient, MixedData
from recovering import RecoveringCluster

STEPS = 50


class OwnDisk(unittest.TestCase):
    def begin(self):
        self.cluster = self.enterContext(RecoveringCluster())
        self.data = MixedData(megabytes=4)
        self.checker = CheckingClient(self.cluster, self.data)
        self.cluster.wait_for_copies()
        with self.cluster.client() as client:
            self.data.write(client)
        return self.cluster

    def wait_until_logged(self, token):
        with self.cluster.client() as client:
            client.call("SET", "token", token)
        for name in NODES:
            wait_for(f"the log of {name}", lambda: token in files_of(self.cluster.directory / name)[-1].read_bytes())

    def assert_caught_up(self, *names):
        self.cluster.wait_for_copies()
        for name in names:
            self.assertEqual(self.cluster.metric(name, "slots_received_total", 'source="copy"'), 0, name)

    def restart_under_writes(self, end):
        with self.checker.running():
            self.checker.wait_for_steps(STEPS)
            end("n2")
            self.checker.wait_for_steps(STEPS)
            self.cluster.start("n2")
            self.assert_caught_up("n2")
        self.assertEqual(self.checker.errors, {})
        self.data.compare_copies(self.cluster)

    def test_a_node_that_was_stopped_catches_up_and_then_removes_its_old_log(self):
        """[own-disk-first] [logged-positions] [log-inherits]"""
        cluster = self.begin()
        self.restart_under_writes(cluster.stop)
        cluster.wait("the old log to go", lambda: len(writers_in(cluster.directory / "n2")) == 1)

    def test_a_node_that_was_killed_fetches_the_acknowledged_writes_that_its_log_lacks(self):
        """[own-disk-first] [recent-records]"""
        def lose_power(name):
            path = files_of(cluster.directory / name)[-1]
            written = path.read_bytes()
            self.checker.wait_for_steps(3)
            cluster.crash(name)
            path.write_bytes(written)

        cluster = self.begin()
        self.restart_under_writes(lose_power)

    def test_after_a_crash_of_all_nodes_no_slot_is_copied(self):
        """[own-disk-first] [one-log-wins] [crash-kept]"""
        cluster = self.begin()
        self.wait_until_logged(b"filled")
        with self.checker.running():
            self.checker.wait_for_steps(STEPS)
            cluster.crash(*NODES)
            self.checker.allow_loss_of_last_seconds()
            cluster.start(*NODES)
            self.assert_caught_up(*NODES)
        self.data.compare_copies(cluster)

    def test_inherited_slots_survive_a_second_crash_and_can_be_imported(self):
        """[log-inherits]"""
        cluster = self.begin()
        with self.checker.running():
            self.checker.wait_for_steps(STEPS)
        self.wait_until_logged(b"the last write")
        cluster.crash(*NODES)
        old_writers = writers_in(cluster.directory)
        cluster.start(*NODES)
        cluster.wait("a pass", lambda: has_begun_pass(cluster.directory, old_writers))
        cluster.crash(*NODES)
        undo_pass(cluster.directory, old_writers)

        with Cluster("--nodes", 1, "--copies", 1, "--coordinators", 1, "--lease-ms", 2000) as other, \
                other.client() as client:
            run = subprocess.run([BINARY, "import", *(cluster.directory / name for name in NODES), "--port",
                                  str(other.port)], capture_output=True, text=True, timeout=120, check=False)
            self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
            self.assertNotIn("outdated", run.stdout + run.stderr)
            self.checker.check(client)
            imported = client.call("DBSIZE")

        cluster.start(*NODES)
        cluster.wait_for_copies()
        with cluster.client() as client:
            self.checker.check(client)
            self.assertEqual(client.call("DBSIZE"), imported)
        self.data.compare_copies(cluster)


if __name__ == "__main__":
    run_side_by_side()
