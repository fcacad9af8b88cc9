"""The coordinators lose their directories, and bootstrap a new cluster. The operator does what the status says.

[data-never-hidden] [recovery-replaces] [map-on-disk] [users-recovered] [shared-recovered]"""

import contextlib
import re
import shlex
import shutil
import signal
import subprocess
import unittest

from advice import following
from harness import BINARY, Cluster, wait_for
from recover_users_test import ONLY_PASSWORD, ClusterWithUsers
from supervisor import NODES

LIBRARY = "#!lua name=jobs\nredis.register_function('one', function() return 1 end)"


def stop(cluster, *names):
    cluster.left_down = set(names)
    cluster.send_signal(signal.SIGTERM, *names)
    wait_for("the processes to exit", lambda: not cluster.running.keys() & set(names), 60)
    cluster.left_down = set()


def lose_coordinators(cluster):
    cluster.kill(*cluster.coordinators)
    for name in cluster.coordinators:
        shutil.rmtree(cluster.directory / name)
    cluster.start(*cluster.coordinators)


def await_slots(cluster):
    wait_for("the slots", lambda: (cluster.status() or {}).get("slots", {}).get("served") == 16384, 60, 0.1)


class OtherCluster(unittest.TestCase):
    def fill(self, cluster):
        cluster.add_users()
        cluster.operate("FUNCTION", "LOAD", LIBRARY, at="r1")
        cluster.operate("CONFIG", "SET", "maxmemory", "987654321", at="r1")
        cluster.operate("ACL", "DELUSER", "dismissed")
        return cluster.status()["cluster_id"]

    @contextlib.contextmanager
    def advice(self, cluster, cluster_id, where, words):
        """The status is narrowed to this cluster id, because a recovery may leave the data of the replaced one."""
        def status():
            whole = cluster.status()
            return whole and {**whole, "problems": [one for one in whole["problems"] if cluster_id[:-8] in one["what"]]}
        wait_for("all nodes to be named", lambda: where in str((status() or {}).get("problems")), 60, 0.1)
        with following("other_cluster_data", status, words) as advice:
            yield advice

    def run_recovery(self, cluster, cluster_id, where):
        with self.advice(cluster, cluster_id, where, "chainring recover") as advice:
            words = re.search(r"chainring (recover( --\S+ \S+)+)", advice.next)[1].split()

            def attempt():
                run = subprocess.run([BINARY, *words], input="yes\n", capture_output=True, text=True, check=False)
                return None if "holds a lease" in run.stderr else run
            run = wait_for("the old leases to end", attempt, 60, 0.1)
            self.assertEqual(run.returncode, 0, run.stdout + run.stderr)

    def recover(self, cluster, cluster_id, where):
        self.run_recovery(cluster, cluster_id, where)
        cluster.await_value("app")
        self.assertRegex(cluster.read_key("dismissed"), "^WRONGPASS")
        self.assertIn("987654321", cluster.operate("CONFIG", "GET", "maxmemory", at="r1"))
        self.assertIn("1", cluster.operate("FCALL", "one", "0", at="r1"))

    def import_files(self, cluster, cluster_id):
        with self.advice(cluster, cluster_id, "on the disks of n1, n2, n3", "chainring import DIRECTORY") as advice:
            pattern = re.search(r"move the files (\S+) in dir", advice.next)[1]
            target = cluster.directory / "moved"
            target.mkdir()
            for path in list(cluster.directory.glob(f"n?/{pattern}")):
                path.rename(target / path.name)
            run = cluster.run("import", target, "--replace", at="r1")
            self.assertEqual(run.returncode, 0, run.stdout + run.stderr)

    def test_from_the_memory_of_the_nodes(self):
        with ClusterWithUsers(coordinators=3) as cluster:
            old = self.fill(cluster)
            lose_coordinators(cluster)
            self.recover(cluster, old, "in the memory of n1, n2, n3")
            self.assertFalse(any(cluster.exits.values()), cluster.exits)

    def test_from_the_final_saves_of_workers(self):
        with ClusterWithUsers("--workers", 2) as cluster:
            old = self.fill(cluster)
            lose_coordinators(cluster)
            stop(cluster, *NODES, "r1")
            cluster.start(*NODES, "r1")
            await_slots(cluster)
            self.recover(cluster, old, "on the disks of n1-1, n1-2, n2-1, n2-2, n3-1, n3-2")
            self.assertNotIn("other_cluster_data", str(cluster.status()["problems"]))

    def test_from_sealed_slots_after_two_losses_and_with_the_keys_of_the_replaced_cluster(self):
        with ClusterWithUsers() as cluster:
            old = self.fill(cluster)
            stop(cluster, *NODES, "r1")
            lose_coordinators(cluster)
            cluster.start(*NODES, "r1")
            await_slots(cluster)
            cluster.operate("SET", "meanwhile", "written", at="r1")
            new = cluster.status()["cluster_id"]
            self.assertIn(f"to replace it, add --cluster {old}", cluster.recover().stderr)
            lose_coordinators(cluster)
            with self.advice(cluster, old, "on the disks of n1, n2, n3", f"first follow the advice for cluster {new}"):
                self.run_recovery(cluster, new, "in the memory of n1, n2, n3")
                await_slots(cluster)
                self.recover(cluster, old, "on the disks of n1, n2, n3")
            self.import_files(cluster, new)
            self.assertRegex(cluster.operate("MGET", "key", "meanwhile", at="r1"), "(?s)the-value.*written")

    def test_the_directory_of_the_coordinator_was_only_not_mounted(self):
        with ClusterWithUsers() as cluster:
            old = self.fill(cluster)
            stop(cluster, *NODES, "r1")
            cluster.kill("c1")
            volume = (cluster.directory / "c1").rename(cluster.directory / "volume")
            cluster.start(*cluster.ports)
            await_slots(cluster)
            new = cluster.status()["cluster_id"]
            with self.advice(cluster, old, "on the disks of n1, n2, n3", "start the coordinators with them"):
                cluster.kill("c1")
                shutil.rmtree(cluster.directory / "c1")
                volume.rename(cluster.directory / "c1")
                cluster.start("c1")
            with self.advice(cluster, new, "in the memory of n1, n2, n3", "restart these nodes and the routers"):
                cluster.send_signal(signal.SIGTERM, *NODES, "r1")
            cluster.await_value("app")

    def test_up_prints_a_command_that_logs_in(self):
        cluster = Cluster("--coordinators", 1, "--nodes", 1, "--copies", 1)
        cluster.environment = {name: value for name, value in ONLY_PASSWORD.items() if name != "REDISCLI_AUTH"}

        def run(words):
            return subprocess.run([BINARY, *words], input="yes\n", capture_output=True, text=True, check=False,
                                  env=cluster.environment)
        with cluster:
            cluster.command("ask", "SET", "key", "the-value")
            wait_for("a user", lambda: cluster.command("ask", "ACL", "SETUSER", "app", "on", ">x").returncode == 0)
            cluster.stop()
            shutil.rmtree(f"{cluster.directory}/c1")
            cluster.start()
            printed = re.search(r"PROBLEM: .* run chainring (recover .*) to serve", "\n".join(cluster.lines))[1]
            self.assertIn(printed, cluster.command("status").stdout)
            refused = run(re.sub("--dir .* --nodes", "--nodes", printed).split())
            self.assertRegex(refused.stderr, "(?s)refuses the login.*with --dir")
            done = run(shlex.split(printed))
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            wait_for("the key", lambda: "the-value" in cluster.command("ask", "GET", "key").stdout, 60, 0.1)
            self.assertIn("app", cluster.command("ask", "ACL", "USERS").stdout)

    def test_slots_without_a_map_are_imported(self):
        with ClusterWithUsers() as cluster:
            old = cluster.settle()["cluster_id"]
            cluster.operate("SET", "key", "the-value", at="r1")
            stop(cluster, *NODES, "r1")
            for path in list(cluster.directory.rglob("*.map")):
                path.unlink()
            lose_coordinators(cluster)
            cluster.start(*NODES, "r1")
            cluster.settle()
            self.import_files(cluster, old)
            cluster.await_value("default")


if __name__ == "__main__":
    unittest.main()
