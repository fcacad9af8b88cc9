"""Whether a cluster of `chainring host` keeps a log when nobody sets appendonly.

[log-by-default] [no-log-shown] [log-fits]"""

import json
import os
import signal
import unittest

from advice import following
from harness import BINARY, wait_for
from host_test import THREE, Hosts, named


class DefaultLog(Hosts):
    def report(self):
        return json.loads(self.command("status", "--json", check=False) or "null")

    def warnings(self):
        return {one["kind"]: one["what"] for one in self.status()["warnings"]}

    def logs(self):
        return {one["name"]: one.get("log") for one in self.status()["members"] if one["slots"] and one["lease_ms"]}

    def await_logs(self, state, hosts=THREE):
        wait_for(f"all logs to be {state}", lambda: self.logs() == dict.fromkeys(named("n", *hosts), state), 60, 0.2)

    def start_alone(self, *options):
        self.options = ["--copies", 1, *options]
        self.start(1, listed=[1])
        self.settle(named("n", 1), named("c", 1))

    def crash(self):
        """Waits until the logs have all that was written. No process sees another one die."""
        def files():
            return self.directory.glob("*/n-*/data/*.aof")
        for marker in (b"first marker", b"second marker"):
            with self.client() as client:
                client.call("SET", "marker", marker)
            wait_for("the logs", lambda: len({log.parent for log in files() if marker in log.read_bytes()})
                     == len(self.running))
        for host in self.running.values():
            for pid in host.pids():
                os.kill(pid, signal.SIGSTOP)
        self.kill(*self.running)

    def test_new_hosts_come_back_with_their_keys_after_a_crash_of_all(self):
        self.begin()
        self.assertEqual(set(self.logs().values()), {"counts"}, "from the first write")
        self.assertNotIn("keys_without_log", self.warnings())
        self.crash()
        self.start(*THREE)
        self.check_keys()
        self.settle()
        self.assertEqual((self.status()["problems"], self.status()["settings"]), ([], []))

    def test_later_hosts_and_policies_follow_the_stored_choice(self):
        self.begin()
        self.options = ["--maxmemory-policy", "allkeys-lru"]
        self.lose(2)
        self.start(2)
        self.start(4, listed=(1, 2, 3, 4))
        self.settle(named("n", 1, 2, 3, 4))
        self.await_logs("counts", (1, 2, 3, 4))

    def test_the_workers_of_a_single_host_keep_logs_until_the_operator_says_no(self):
        self.start_alone("--workers", 2, "--appendfsync", "always")
        self.assertEqual(list(self.logs().values()), ["counts"] * 2)
        with self.client() as client:
            client.call("CONFIG", "SET", "appendonly", "no")
            wait_for("no log", lambda: set(self.logs().values()) == {None})
            client.call("CONFIG", "SET", "appendonly", "default")
            wait_for("the logs", lambda: set(self.logs().values()) == {"counts"}, 60, 0.2)
        self.fill()
        self.stop(1)
        self.start_alone("--workers", 2, "--appendonly", "no")
        self.check_keys()
        self.assertEqual(set(self.logs().values()), {None})
        wait_for("the warning", lambda: "keys_without_log" in self.warnings())
        self.assertEqual(self.status()["problems"], [])

    def test_no_restart_switches_the_log_on_and_one_command_does_so_for_good(self):
        """With CHAINRING_PREVIOUS_BINARY, that program bootstraps the cluster."""
        self.program = os.environ.get("CHAINRING_PREVIOUS_BINARY", BINARY)
        self.start_alone("--appendonly", "no")
        self.fill()
        self.stop(1)
        self.program = BINARY
        self.start_alone()
        self.command("upgrade", "finish", "--yes")
        self.await_logs(None, [1])
        with following("keys_without_log", self.report, "CONFIG SET appendonly yes"):
            self.command("ask", "CONFIG", "SET", "appendonly", "yes")
        self.await_logs("counts", [1])
        self.crash()
        self.start_alone()
        self.check_keys()
        self.await_logs("counts", [1])

    def test_a_cache_has_no_log_and_is_warned_of_keys_that_it_keeps(self):
        self.start_alone("--maxmemory-policy", "allkeys-lru")
        self.await_logs(None, [1])
        self.assertNotIn("keys_without_log", self.warnings())
        with self.client() as client:
            for keeps, undo, words in (
                    ("SET mutex me NX PX 600000", "DEL mutex", "protected keys"),
                    ("CONFIG SET evict-only db=1", "CONFIG SET evict-only default", "may not be evicted"),
                    ("CONFIG SET maxmemory-policy volatile-lru", "CONFIG SET maxmemory-policy default", "may not be")):
                client.call(*keeps.split())
                wait_for("the warning", lambda: words in self.warnings().get("keys_without_log", ""), 60, 0.2)
                self.await_logs(None, [1])
                client.call(*undo.split())
                wait_for("the warning to go", lambda: "keys_without_log" not in self.warnings(), 60, 0.2)

    def test_a_disk_that_is_too_small_for_a_full_node_is_reported_at_the_first_start(self):
        disk = os.statvfs(self.directory)
        self.start_alone("--maxmemory", disk.f_blocks * disk.f_frsize // 3)
        self.await_log(1, "the disk is too small for the append-only log")
        with following("disk_small_for_log", self.report, "lower maxmemory"):
            self.command("ask", "CONFIG", "SET", "maxmemory", "10mb")
        self.await_logs("counts", [1])


if __name__ == "__main__":
    unittest.main(verbosity=2, buffer=True)
