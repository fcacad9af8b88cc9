"""`chainring serve-older` brings slots of real processes back when a host does not return, and when no log counts.

[serve-older]"""

import os
import pathlib
import subprocess
import time
import unittest

from harness import BINARY, Processes, wait_for
from stop_test import ask, is_served, limit_files

PATIENCE_SECONDS = 120
NODES = ("n1", "n2", "n3")
KEYS = [f"key:{number}" for number in range(1000)]
FILE_BYTES_MAX = 100000  # enough for the lines that a node logs, but not for a copy of its slots


class LoggedProcesses(Processes):
    options = ("--appendonly", "yes", "--request-timeout-ms", "10000")

    def wait_for_status(self, what, condition):
        """Returns the first status that meets the condition."""
        return wait_for(what, lambda: (status := self.status()) and condition(status) and status, PATIENCE_SECONDS)

    def persistence(self, name):
        lines = ask(self.ports[name], [("INFO", "persistence")])[0].decode().splitlines()
        return dict(line.split(":", 1) for line in lines if ":" in line)

    def fill(self):
        """Writes the keys, and waits until the files of all nodes have them."""
        wait_for("the cluster to serve", self.is_whole, PATIENCE_SECONDS)
        last = os.urandom(16).hex().encode()
        ask(self.ports["r1"], [("SET", "large", os.urandom(2 * FILE_BYTES_MAX)), *(("SET", key, key) for key in KEYS)])
        ask(self.ports["r1"], [("SET", "last", last)])
        wait_for("the logs to have the keys", lambda: all(self.has_logged(name, last) for name in NODES),
                 PATIENCE_SECONDS)

    def has_logged(self, name, text):
        try:
            return any(text in path.read_bytes() for path in pathlib.Path(self.directory, name).glob("*.aof"))
        except FileNotFoundError:  # the node has just removed it
            return False

    def operator(self, *words, answer=""):
        return subprocess.run([BINARY, *words, "--port", str(self.ports["r1"])], input=answer, capture_output=True,
                              text=True, timeout=PATIENCE_SECONDS, check=False)

    def lines_of_coordinators(self, text):
        return [line for line in self.logged("c1", "c2", "c3").splitlines() if text in line]


def verdicts(status):
    return {log["node"]: log["verdict"] for log in status.get("log_wait", {}).get("logs", [])}


def problems(status):
    return {problem["kind"]: problem for problem in status["problems"]}


class ServeOlder(unittest.TestCase):
    def check_keys_come_back(self, cluster):
        """Returns what the status says about the start."""
        went_back = cluster.wait_for_status("the start", lambda status: "went_back" in status)["went_back"]
        wait_for("the slots", lambda: is_served(cluster), PATIENCE_SECONDS)
        self.assertEqual(ask(cluster.ports["r1"], [("MGET", *KEYS)])[0], [key.encode() for key in KEYS])
        moment = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(went_back["moment_ms"] // 1000))
        self.assertIn("the data went back to " + moment, cluster.operator("status").stdout)
        self.assertEqual(len(cluster.lines_of_coordinators("the data went back to " + moment)), 1)
        return went_back

    def test_a_host_does_not_return(self):
        with LoggedProcesses() as cluster:
            began_ms = time.time() * 1000
            cluster.fill()
            self.assertEqual([cluster.persistence(name)["aof_enabled"] for name in ("r1", "n1", "c1")], ["1", "1", "0"])
            self.assertGreater(int(cluster.persistence("n1")["aof_current_size"]), FILE_BYTES_MAX)
            cluster.kill("c1", "c2", "c3", *NODES)
            killed_ms = time.time() * 1000
            for name in ("c1", "c2", "c3", "n1", "n2"):
                cluster.start(BINARY, name)
            status = cluster.wait_for_status("the logs of n1 and n2", lambda status: {"n1", "n2"} <= {
                log["node"] for log in status.get("log_wait", {}).get("logs", []) if "ends_at_ms" in log}
                and all(member["state"] != "up" for member in status["members"]))
            self.assertEqual((status["log_wait"]["awaited"], verdicts(status)["n3"]), (["n3"], "awaited"))
            self.assertTrue(problems(status)["slots_standing"]["next"].endswith("chainring serve-older --gone n3"))

            unnamed = cluster.operator("serve-older", "--yes")
            self.assertEqual(unnamed.returncode, 1)
            self.assertIn("add --gone n3", unnamed.stderr)
            declined = cluster.operator("serve-older", "--gone", "n3", answer="n\n")
            self.assertRegex(declined.stdout, r"\nn1 +\d{4}-\d\d-\d\d [\d:.]+ UTC ")
            self.assertIn("nothing was done", declined.stderr)
            self.assertEqual(cluster.status()["log_wait"]["awaited"], ["n3"])
            wait_for("serve-older", lambda: cluster.operator("serve-older", "--gone", "n3", "--yes").returncode == 0,
                     PATIENCE_SECONDS)
            self.assertTrue(began_ms < self.check_keys_come_back(cluster)["moment_ms"] < killed_ms + 1000)

    def test_all_logs_were_behind(self):
        with LoggedProcesses() as cluster:
            cluster.fill()
            for name in NODES:
                limit_files(cluster.running[name].pid, FILE_BYTES_MAX)
            cluster.wait_for_status("all disks to fail", lambda status: "all_logs_behind" in problems(status) and all(
                "too large" in member.get("log_trouble", "") for member in status["members"]))
            wait_for("INFO", lambda: all(cluster.persistence(name)["aof_last_write_status"] == "err"
                                         for name in ("r1", "n1")), PATIENCE_SECONDS)
            cluster.kill(*NODES)
            for name in NODES:
                cluster.start(BINARY, name)
            status = cluster.wait_for_status("the verdict", lambda status: "no_log_counts" in problems(status))
            self.assertIn("behind", verdicts(status).values())
            self.assertIn("Try `chainring serve-older` first", cluster.operator("serve-empty", answer="n\n").stdout)
            accepted = cluster.operator("serve-older", answer="yes\n")
            self.assertEqual(accepted.returncode, 0, accepted.stderr)
            self.assertIn("The data goes back to about", accepted.stdout)
            self.assertTrue(self.check_keys_come_back(cluster)["older"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
