"""Scaling without a command, and `chainring wait`, with processes that are started as a StatefulSet starts them."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest

from advice import following
from harness import BINARY, Client, free_base_port, wait_for

KEYS, VALUE = 2000, "v" * 200


class Pods:
    """A coordinator with a count file, a router, and nodes p-0, p-1 and so on that have `join yes`."""

    def __init__(self, *coordinator_options):
        self.port = free_base_port()
        self.directory = tempfile.mkdtemp(prefix="chainring-test-")
        self.coordinator_options = coordinator_options
        self.processes = {}
        os.symlink("..data/count", self.path("count"))

    def path(self, *names):
        return os.path.join(self.directory, *names)

    def set_count(self, text):
        """Replaces the file as Kubernetes does with a ConfigMap."""
        folder = tempfile.mkdtemp(prefix="..version", dir=self.directory)
        with open(os.path.join(folder, "count"), "w", encoding="utf-8", newline="") as file:
            file.write(str(text))
        before = os.path.realpath(self.path("..data")) if os.path.exists(self.path("..data")) else None
        os.symlink(folder, self.path("..new"))
        os.rename(self.path("..new"), self.path("..data"))
        if before:
            shutil.rmtree(before)

    def start(self, role, name, port, *options):
        os.makedirs(self.path(name), exist_ok=True)
        words = [role, "--name", name, "--port", port, "--http-port", "none", "--dir", self.path(name),
                 "--coordinators", f"c=127.0.0.1:{self.port - 78}", "--lease-ms", 3000, "--request-timeout-ms", 10000,
                 *options]
        with open(self.path(name + ".log"), "a", encoding="utf-8") as log:
            self.processes[name] = subprocess.Popen([BINARY, *map(str, words)], stderr=log)

    def start_coordinator(self):
        self.start("coordinator", "c", self.port - 78, "--node-count-file", self.path("count"),
                   *self.coordinator_options)

    def start_base(self):
        self.start_coordinator()
        self.start("router", "r", self.port)

    def start_nodes(self, ordinals, *options):
        for ordinal in ordinals:
            self.start("node", f"p-{ordinal}", self.port + 22 + 2 * ordinal, "--join", "yes",
                       "--failure-host", f"host{ordinal}", *options)

    def stop(self, *names):
        for name in names:
            self.processes[name].terminate()
        for name in names:
            self.processes[name].wait(60)
            del self.processes[name]

    def begin(self, *words):
        return subprocess.Popen([BINARY, *map(str, words), "--port", str(self.port)], stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True)

    def run(self, *words):
        return subprocess.run([BINARY, *map(str, words), "--port", str(self.port)], capture_output=True, text=True,
                              timeout=120, check=False)

    def wait(self, *options):
        done = self.run("wait", "--timeout", 60, *options)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def status(self):
        with Client(self.port) as client:
            return json.loads(client.call("RING", "STATUS", "JSON"))

    def holders(self):
        return sorted({name for one in self.status()["ranges"] for name in one["chain"]})

    def problems(self):
        return [problem["kind"] for problem in self.status()["problems"]]

    def fill(self):
        with Client(self.port) as client:
            assert client.pipeline([("SET", f"k{i}", VALUE) for i in range(KEYS)]) == ["OK"] * KEYS

    def keys(self):
        with Client(self.port) as client:
            return sum(client.pipeline([("EXISTS", f"k{i}") for i in range(KEYS)]))

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for process in self.processes.values():
            process.kill()
            process.wait()
        for name in sorted(os.listdir(self.directory)) if kind is not None else []:
            if name.endswith(".log"):
                with open(self.path(name), encoding="utf-8", errors="replace") as file:
                    print(f"---- {name}\n" + "".join(file.readlines()[-15:]))
        shutil.rmtree(self.directory, ignore_errors=True)


class Scaling(unittest.TestCase):
    def test_from_3_to_5_to_3_to_5_with_the_same_names_and_directories(self):
        five = [f"p-{ordinal}" for ordinal in range(5)]
        with Pods("--initial-nodes", 3) as pods:
            with pods.begin("wait", "--timeout", 60) as early:  # there is no cluster yet
                pods.set_count(3)
                pods.start_base()
                pods.start_nodes(range(3))
                out, errors = early.communicate()
            self.assertEqual(out, "the ring has 3 nodes, every slot has 3 copies, and no move is due\n", errors)
            pods.fill()

            pods.set_count("\ufeff 5\r\n")
            pods.start_nodes([3, 4])
            pods.wait()
            self.assertEqual(pods.holders(), five)

            pods.set_count(3)
            pods.wait()
            self.assertEqual(pods.holders(), five[:3])
            self.assertIn("p-4 is beyond the wanted count of 3", pods.run("status").stdout)
            self.assertIn("raise the count", pods.run("reshard", "add", "p-4").stderr)
            pods.stop("p-3", "p-4")

            pods.set_count(2)
            with following("removal_blocked", pods.status, "raise the count"):
                pods.set_count(5)
            wait_for("the missing nodes in the status", lambda: pods.status()["scaling"]["missing"] == 2)
            with following("nodes_missing", pods.status, "start the missing nodes"):
                pods.start_nodes([3, 4])
            pods.wait("--nodes", 5)
            self.assertEqual((pods.holders(), pods.keys()), (five, KEYS))

    def test_workers_join_and_leave_as_one_node_and_an_operators_removal_stands(self):
        with Pods("--copies", 1) as pods:
            pods.set_count(2)
            pods.start_base()
            pods.start_nodes([0])
            pods.start_nodes([1], "--workers", 2)
            pods.wait("--nodes", 2)
            self.assertEqual(pods.holders(), ["p-0", "p-1-1", "p-1-2"])
            pods.fill()
            pods.set_count(1)
            pods.wait()
            self.assertEqual(pods.holders(), ["p-0"])

            self.assertEqual(pods.run("reshard", "pause").returncode, 0)
            pods.set_count(2)
            wait_for("the node to be held up", lambda: "paused" in pods.status()["scaling"]["unsettled"])
            self.assertEqual(pods.run("reshard", "resume").returncode, 0)
            wait_for("the node to be added", lambda: pods.status()["scaling"]["nodes"] == 2)
            self.assertEqual(pods.run("reshard", "remove", "p-1", "--no-wait").returncode, 0)
            pods.wait()
            pods.stop("p-1", "c")
            pods.start_coordinator()
            pods.start_nodes([1])
            pods.wait()
            self.assertEqual((pods.holders(), pods.keys()), (["p-0"], KEYS))
            self.assertIn("because an operator has removed it; `chainring reshard add p-1`", pods.run("status").stdout)

    def test_a_bad_count_or_a_lack_of_room_loses_nothing_and_wait_says_why(self):
        with Pods("--copies", 1) as pods:
            pods.set_count(2)
            pods.start_base()
            pods.start_nodes(range(2), "--maxmemory-policy", "noeviction")
            pods.wait("--nodes", 2)
            pods.fill()

            pods.set_count("one")
            with following("count_unusable", pods.status, "write the wanted number of nodes into that file"):
                self.assertEqual(pods.status()["scaling"]["nodes"], 2)
                pods.set_count(2)

            with Client(pods.port + 22) as stays:
                stays.call("CONFIG", "SET", "maxmemory", KEYS * len(VALUE) // 4)  # half of what it has
                wait_for("the node to be full", lambda: "writes_refused" in pods.problems())
                pods.set_count(1)
                patient = pods.begin("wait", "--timeout", 60)
                wait_for("the lack of room", lambda: "copies_without_room" in pods.problems())
                refused = pods.run("wait", "--timeout", 1)
                self.assertEqual(refused.returncode, 1)
                self.assertIn("gave up after 1 s: ", refused.stderr)
                status = pods.run("status").stdout
                self.assertIn("nodes: 1 in the ring, 1 wanted; 1 more is leaving and still holds slots\n", status)
                self.assertTrue(any("node p-0 has no free memory" in line and "raise the count" in line
                                    for line in patient.stderr))
                self.assertEqual((pods.holders(), pods.keys()), (["p-0", "p-1"], KEYS))
                with (following("writes_refused", pods.status, "raise maxmemory there"),
                      following("copies_without_room", pods.status, "raise maxmemory at p-0") as advice):
                    stays.call(*advice.command("CONFIG SET maxmemory"), "100mb")
            _, errors = patient.communicate()
            self.assertEqual(patient.returncode, 0, errors)
            self.assertEqual((pods.holders(), pods.keys()), (["p-0"], KEYS))


if __name__ == "__main__":
    unittest.main(verbosity=2)
