"""Append-only logs on disks that fail, and logs that are damaged, outdated or foreign."""

import re
import resource
import subprocess
import unittest

from harness import BINARY, RedisError, wait_for
from log_files import ItemType, files_of, items_of, replace_byte
from logged_cluster import PATIENCE_SECONDS, SLOTS, LoggedCluster, run_side_by_side
from stop_test import ask, limit_files
from transfers import Teller

KEYS = [f"key:{number}" for number in range(300)]
UNKNOWN_OP = 255


def fill(cluster, value, logged_at=None):
    ask(cluster.port, [("SET", key, value) for key in KEYS])
    cluster.wait_until_logged(logged_at)


def values(cluster):
    return set(ask(cluster.port, [("MGET", *KEYS)])[0])


def put_back(cluster, logs):
    """Replaces all log files."""
    for path in files_of(cluster.folder):
        path.unlink()
    for path, data in logs.items():
        path.write_bytes(data)


def damaged(data):
    """The bytes with one wrong bit, in the first value that reads "latest"."""
    assert b"latest" in data
    return data.replace(b"latest", b"latesT", 1)


def wait_until_stuck(cluster):
    return cluster.wait_for_status("slots without a log",
                                   lambda status: (status.get("log_wait") or {}).get("state") == "stuck")


class BadLogs(unittest.TestCase):
    def expect_refusal(self, cluster, logs):
        """With these files the cluster serves no slot, and it leaves them as they are. It is left running."""
        cluster.cut_power()
        put_back(cluster, logs)
        cluster.launch()
        self.assertEqual(wait_until_stuck(cluster)["slots"]["served"], 0)
        self.assertNotIn("ready", cluster.lines)
        present = cluster.logs()
        self.assertTrue(all(present.get(path) == data for path, data in logs.items()))

    def test_a_damaged_log_is_neither_served_nor_deleted(self):
        """[log-loading] [old-logs-stay]"""
        with LoggedCluster(1) as cluster:
            fill(cluster, "latest")
            path, = cluster.logs()
            # Only a frame that was written after a sync proves that the damage is no write that the crash cut off.
            cluster.wait_for_marks(2)
            cluster.cut_power()
            intact = cluster.logs()
            self.expect_refusal(cluster, {path: damaged(intact[path])})
            cluster.cut_power()
            put_back(cluster, intact)
            cluster.start(PATIENCE_SECONDS)
            self.assertEqual(values(cluster), {b"latest"})

    def test_the_log_of_another_cluster_is_neither_served_nor_deleted_under_any_name(self):
        """[log-of-a-process] [old-logs-stay]"""
        with LoggedCluster(1) as other:
            fill(other, "foreign")
            (foreign_path, foreign), = other.logs().items()
        with LoggedCluster(1) as cluster:
            fill(cluster, "own")
            path, = cluster.logs()
            self.expect_refusal(cluster, {path.with_name(foreign_path.name): foreign, path: foreign})

    def test_an_outdated_log_is_served_only_when_an_operator_asks_for_it(self):
        """[log-of-the-chain] [old-logs-stay] [serve-older]"""
        with LoggedCluster(1) as cluster:
            fill(cluster, "outdated")
            cluster.cut_power()
            outdated = cluster.logs()
            cluster.start(PATIENCE_SECONDS)
            fill(cluster, "latest")
            self.expect_refusal(cluster, outdated)
            subprocess.run([BINARY, "serve-older", "--yes", "--port", str(cluster.port)], check=True, timeout=60,
                           stdout=subprocess.DEVNULL)
            wait_for("ready", lambda: "ready" in cluster.lines, PATIENCE_SECONDS)
            self.assertEqual(values(cluster), {b"outdated"})

    def test_one_good_log_of_three_is_enough(self):
        """[one-log-wins]"""
        with LoggedCluster(3) as cluster:
            fill(cluster, "first")
            truncated = cluster.logs("n2")
            fill(cluster, "latest")
            cluster.wait_for_marks(2)
            cluster.cut_power()
            put_back(cluster, {path: damaged(data) for path, data in cluster.logs("n1").items()} | truncated
                     | cluster.logs("n3"))
            cluster.start(PATIENCE_SECONDS)
            self.assertEqual(values(cluster), {b"latest"})

    def test_a_record_that_cannot_be_applied_is_named_and_its_slot_is_loaded_up_to_it(self):
        """[log-stop-at]"""
        with LoggedCluster(1) as cluster:
            ask(cluster.port, [("SET", "victim", value) for value in ("before", "broken", "after")])
            fill(cluster, "later")
            cluster.cut_power()
            path, = files_of(cluster.folder)
            op, = (op for item in items_of(path) if item.type == ItemType.RECORD
                   for op in item.ops if op.payload == b"broken")
            replace_byte(path, op.offset, UNKNOWN_OP)
            cluster.launch()
            status = wait_until_stuck(cluster)
            self.assertLess(status["slots"]["served"], SLOTS)
            place = re.search(r"--appendonly-stop-at (\w+:\w+)", (cluster.folder / "n1/log").read_text())[1]
            self.assertIn(place, str(status))
            cluster.cut_power()

            cluster.options += ["--appendonly-stop-at", place]
            cluster.start(PATIENCE_SECONDS)
            self.assertEqual(ask(cluster.port, [("GET", "victim")]), [b"before"])
            self.assertEqual(values(cluster), {b"later"})


class FailingDisks(unittest.TestCase):
    def test_one_failing_disk_costs_no_error_and_its_log_counts_again_only_in_full(self):
        """[log-behind] [log-lengths]"""
        with LoggedCluster(3) as cluster:
            cluster.wait_for_logs("counts")
            node, teller = cluster.pid("n1"), Teller("teller")
            teller.start(cluster.client)
            limit_files(node, 100_000)  # enough for its messages, but not for its append-only log
            cluster.wait_for_logs("behind", ["n1"])
            fill(cluster, "missed", ["n2", "n3"])
            teller.stop()
            self.assertEqual(teller.errors, [])
            limit_files(node, resource.RLIM_INFINITY)
            cluster.wait_for_logs("counts")
            self.assertEqual(cluster.pid("n1"), node)
            cluster.cut_power()
            logs = cluster.logs("n1")

            # The coordinators have noted how long the log was when it began to count again.
            *_, newest = logs
            put_back(cluster, logs | {newest: logs[newest][:len(logs[newest]) * 9 // 10]})
            cluster.launch()
            status = wait_until_stuck(cluster)
            self.assertEqual(status["slots"]["served"], 0)
            self.assertIn(("n1", "too_short"), [(log["node"], log["verdict"]) for log in status["log_wait"]["logs"]])
            cluster.cut_power()

            put_back(cluster, logs)
            cluster.start(PATIENCE_SECONDS)
            self.assertEqual(values(cluster), {b"missed"})
            with cluster.client() as client:
                self.assertEqual(teller.check(client, teller.steps), [])

    def test_writes_are_refused_while_all_disks_are_full(self):
        """[log-brakes]"""
        with LoggedCluster(3) as cluster, cluster.client() as client:
            fill(cluster, "first")
            cluster.leave_free(8 << 20)  # too little for a log, but the coordinator goes on
            cluster.wait_for_logs("behind")

            def is_refused():  # A head may get the cluster map a moment later than the status shows it.
                reply, = client.pipeline([("INCR", "counter")])
                accepted.extend([reply] if isinstance(reply, int) else [])
                return isinstance(reply, RedisError) and str(reply).startswith("MISCONF")

            accepted = [0]
            wait_for("MISCONF", is_refused, PATIENCE_SECONDS)
            self.assertEqual(values(cluster), {b"first"})
            client.call("CONFIG", "SET", "appendonly", "no")
            self.assertEqual(client.call("INCR", "counter"), accepted[-1] + 1)


if __name__ == "__main__":
    run_side_by_side()
