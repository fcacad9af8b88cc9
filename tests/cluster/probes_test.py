"""/livez, /readyz and `chainring health` with real processes. Rollouts are tested in tests/pods.

[ready-with-copies] [ready-stays] [ready-router] [ready-coordinator]
"""

import os
import signal
import subprocess
import time
import unittest

import harness
from harness import BINARY, Cluster, wait_for

LEASE_MS = 1500
TIMES = ("--lease-ms", LEASE_MS, "--request-timeout-ms", 20000)
HTTP_OFFSET = 1000


def health(*words, **variables):
    run = subprocess.run([BINARY, "health", *map(str, words)], capture_output=True, text=True, timeout=60, check=False,
                         env={**os.environ, **variables})
    return run.returncode, (run.stdout + run.stderr).strip()


def probe(cluster, name, which="ready", worker=0):
    return health(which, "--http-port", cluster.endpoints()[name][1] + HTTP_OFFSET + worker)


def wait_until_says(cluster, name, text, **which):
    wait_for(f"{name} to say '{text}'", lambda: text in probe(cluster, name, **which)[1], 60, 0.05)


def wait_until_ready(cluster, *names, **which):
    for name in names:
        wait_for(f"{name} to be ready", lambda: probe(cluster, name, **which) == (0, "ok"), 60, 0.05)


class Probes(unittest.TestCase):
    def test_a_restarted_node_serves_long_before_it_is_ready(self):
        with Cluster(*TIMES) as cluster, cluster.client() as client:
            wait_until_ready(cluster, *cluster.endpoints())
            client.call("RING", "PAUSE")
            os.kill(cluster.pid("n2"), signal.SIGKILL)
            wait_until_says(cluster, "n2", "lacks 16384 of its 16384 slots, and copying is paused")
            self.assertEqual(probe(cluster, "n2")[0], 1)
            self.assertEqual(probe(cluster, "n2", "live"), (0, "ok"))
            wait_until_ready(cluster, "n2", which="serving")
            wait_until_ready(cluster, "n1", "n3", "r1")
            client.call("RING", "RESUME")
            wait_until_ready(cluster, "n2")
            slots = [member["slots"] for member in cluster.status()["members"]
                     if member["name"] == "n2" and member["state"] == "up"]
            self.assertEqual(slots, [16384])

    def test_a_slot_that_nobody_serves_leaves_the_routers_in_service(self):
        with Cluster(*TIMES, "--copies", 1, "--routers", 2, "--no-restart") as cluster:
            os.kill(cluster.pid("n2"), signal.SIGKILL)
            wait_for("the failover", lambda: (status := cluster.status()) and status["slots"]["served"] < 16384)
            wait_until_says(cluster, "r1", "slots are not served", which="serving")
            # A router falls back only after two leases, so the probes are asked until those have passed.
            end = time.monotonic() + 3 * LEASE_MS / 1000
            while time.monotonic() < end:
                wait_until_ready(cluster, "r1", "r2", "n1", "n3")
            wait_until_ready(cluster, "r1", "r2")

    def test_a_coordinator_without_a_majority_is_alive_but_not_ready(self):
        with Cluster(*TIMES, "--no-restart", "--save-on-stop", "no") as cluster:
            wait_until_ready(cluster, "c1")
            for name in ("c2", "c3"):
                os.kill(cluster.pid(name), signal.SIGKILL)
            wait_until_says(cluster, "c1", "knows no leader")
            wait_until_says(cluster, "n1", "no lease")
            for name in ("c1", "n1", "r1"):
                self.assertEqual(probe(cluster, name, "live"), (0, "ok"))
            wait_until_ready(cluster, "r1")

    def test_each_worker_answers_for_all(self):
        with Cluster(*TIMES, "--nodes", 2, "--coordinators", 1, "--workers", 2) as cluster, cluster.client() as client:
            wait_until_ready(cluster, "n1", "r1")
            client.call("RING", "PAUSE")
            with harness.Client(cluster.endpoints()["n1"][1] + 1) as second:
                os.kill(int(second.call("INFO", "server").split(b"process_id:")[1].split()[0]), signal.SIGKILL)
            wait_until_says(cluster, "n1", "worker n1-2: this node lacks")
            client.call("RING", "RESUME")
            wait_until_ready(cluster, "n1")
            wait_until_ready(cluster, "n1", worker=1)

    def test_the_command_says_what_is_wrong(self):
        with Cluster(*TIMES, "--nodes", 1, "--coordinators", 1) as cluster:
            self.assertEqual(health("live", CHAINRING_HTTP_PORT=str(cluster.port + HTTP_OFFSET)), (0, "ok"))
            status, text = health("--http-port", cluster.port)
            self.assertEqual(status, 1)
            self.assertIn("not an HTTP port", text)
            self.assertEqual(health("alive", "--http-port", cluster.port + HTTP_OFFSET)[0], 2)
        status, text = health("--http-port", cluster.port + HTTP_OFFSET)
        self.assertEqual(status, 1)
        self.assertIn("cannot connect", text)


if __name__ == "__main__":
    unittest.main()
