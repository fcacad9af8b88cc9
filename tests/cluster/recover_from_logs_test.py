"""All processes crash, and the coordinators' directories are lost or put back. The nodes have append-only logs.

[map-on-disk] [newer-map-refused] [shared-recovered]"""

import shutil
import struct
import subprocess
import unittest

from advice import following
from harness import BINARY, wait_for
from supervisor import NODES, Supervisor

KEYS = [f"key:{number}" for number in range(500)]
MAP_VERSION_OFFSET = 71  # see node/disk/map_format.h


def logged_cluster():
    return Supervisor(coordinators=1, node_options=("--appendonly", "yes"))


def files_of(cluster, cluster_id):
    return {path: path.read_bytes() for name in NODES for path in (cluster.directory / name).glob(f"*{cluster_id}*")}


def kept_version(cluster, name, cluster_id):
    path = cluster.directory / name / f"{name}-{cluster_id}.map"
    return struct.unpack_from("<Q", path.read_bytes(), MAP_VERSION_OFFSET)[0] if path.exists() else 0


def write_and_crash(cluster, value):
    """Kills everything when the keys and the cluster map are in the nodes' files. Returns the last status."""
    status = cluster.settle()
    assert cluster.ask([("SET", key, value) for key in KEYS]) == ["OK"] * len(KEYS)
    marker = f"the last write after {value}"
    assert cluster.ask([("SET", "last", marker)]) == ["OK"]

    def has_all(name):
        try:
            has_keys = any(marker.encode() in path.read_bytes() for path in (cluster.directory / name).glob("*.aof"))
        except FileNotFoundError:  # an old log has just been removed
            return False
        return has_keys and kept_version(cluster, name, status["cluster_id"]) >= status["version"]
    wait_for("the files of the nodes", lambda: all(has_all(name) for name in NODES), 120)
    cluster.kill(*cluster.ports)
    return status


def refused_nodes(cluster):
    problems = (cluster.status() or {}).get("problems", [])
    return [name for name in NODES for one in problems
            if one["kind"] == "coordinators_outdated" and name in one["what"] and "chainring recover" in one["next"]]


class RecoverFromLogs(unittest.TestCase):
    def recover(self, cluster, value, *options):
        """REQUIRES: the coordinator does not run, and the nodes have been started."""
        shutil.rmtree(cluster.directory / "c1")
        cluster.options["c"] += ["--founding", "recover"]
        cluster.start("c1")
        words = [BINARY, "recover", "--yes", "--nodes", ",".join(map(cluster.address, NODES)), "--coordinators",
                 cluster.coordinator_list(), *options]
        run = subprocess.run(words, capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        self.assertIn("chainring serve-older", run.stdout)
        self.assertNotIn("NOT ASKED", run.stdout)

        def waits_for_operator():
            status = wait_for("the status", cluster.status)
            self.assertEqual(status["slots"]["lost"], 0)
            kinds = [one["kind"] for one in status["problems"]]
            self.assertNotIn("began_empty", kinds)
            return "no_log_counts" in kinds
        wait_for("the slots to wait for an operator", waits_for_operator, 120, 0.1)
        run = cluster.run("serve-older", "--yes")
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        self.assertEqual(cluster.settle()["generation"], 2)
        self.assertEqual(cluster.ask([("MGET", *KEYS)]), [[value.encode()] * len(KEYS)])

    def start_nodes(self, cluster, workers=1):
        def found():
            return sum(path.read_bytes().count(b"found cluster map") for path in cluster.directory.glob("n*.log*"))
        wanted = found() + workers * len(NODES)
        cluster.start(*NODES, "r1")
        wait_for("the nodes to read their cluster maps", lambda: found() >= wanted, 60)

    def test_data_comes_back_also_after_empty_coordinators_have_begun_a_new_cluster(self):
        with logged_cluster() as cluster:
            cluster.settle()
            token = cluster.ask([("LOCK", "ACQUIRE", "lock:a", "me", "TTL", 600_000)])[0][0]
            old_id = write_and_crash(cluster, "old")["cluster_id"]
            old_files = files_of(cluster, old_id)

            shutil.rmtree(cluster.directory / "c1")
            cluster.start(*cluster.ports)
            cluster.settle()
            self.assertEqual(cluster.ask([("DBSIZE",)]), [0])
            new_id = write_and_crash(cluster, "new")["cluster_id"]
            self.assertEqual(files_of(cluster, old_id), old_files)
            for name in NODES:
                self.assertIn(f"of cluster {old_id}, but the coordinators run cluster {new_id}", cluster.log(name))

            self.start_nodes(cluster)
            self.recover(cluster, "old", "--cluster", old_id)
            self.assertGreater(cluster.ask([("LOCK", "ACQUIRE", "lock:a", "you", "TTL", 1000)])[0][0], token)

    def test_settings_and_functions_come_back_from_the_directories_of_workers(self):
        with Supervisor(coordinators=1, node_options=("--workers", 2)) as cluster:
            cluster.settle()
            library = "#!lua name=jobs\nredis.register_function('one', function() return 1 end)"
            cluster.ask([("SET", key, "v") for key in KEYS])
            sha1 = cluster.ask([("SCRIPT", "LOAD", "return 2"), ("FUNCTION", "LOAD", library)])[0]
            cluster.ask([("CONFIG", "SET", "appendonly", "yes", "maxmemory", 987654321)])

            def is_on_disk():
                members = cluster.settle()["members"]
                maps = [path for path in cluster.directory.rglob("*.map") if library.encode() in path.read_bytes()]
                return len(maps) == 6 and all(member.get("log") == "counts" for member in members)
            wait_for("the files of the workers", is_on_disk, 60, 0.1)
            cluster.kill(*cluster.ports)
            self.start_nodes(cluster, workers=2)
            self.recover(cluster, "v")
            self.assertEqual(cluster.ask([("FCALL", "one", 0), ("EVALSHA", sha1, 0), ("CONFIG", "GET", "maxmemory")]),
                             [1, 2, [b"maxmemory", b"987654321"]])
            wait_for("the new logs", lambda: all(
                member.get("log") == "counts" for member in cluster.settle()["members"] if member["slots"]), 60, 0.1)

    def test_coordinators_that_were_put_back_get_no_node_until_they_are_replaced(self):
        with logged_cluster() as cluster:
            cluster.settle()
            cluster.kill("c1")
            shutil.copytree(cluster.directory / "c1", cluster.directory / "backup")
            cluster.start("c1")
            cluster.settle()
            self.assertEqual(cluster.ask([("RING", "PAUSE"), ("RING", "RESUME")]), ["OK", "OK"])
            cluster_id = write_and_crash(cluster, "v")["cluster_id"]
            newest = max(kept_version(cluster, name, cluster_id) for name in NODES)
            before = files_of(cluster, cluster_id)

            shutil.rmtree(cluster.directory / "c1")
            (cluster.directory / "backup").rename(cluster.directory / "c1")
            cluster.start(*cluster.ports)
            wait_for("all nodes to be refused", lambda: refused_nodes(cluster) == list(NODES), 60, 0.1)
            wait_for("the nodes to mark their files", lambda: all(
                path.read_bytes() != contents for path, contents in before.items() if path.suffix == ".map"), 60)
            for name in NODES:
                self.assertIn("the coordinators refuse this node", cluster.log(name))
                self.assertIn(f"node {name} is refused", cluster.log("c1"))

            # The version catches up, and every process forgets what it knew.
            while wait_for("the status", cluster.status)["version"] <= newest:
                self.assertEqual(cluster.run("reshard", "pause").returncode, 0)
                self.assertEqual(cluster.run("reshard", "resume").returncode, 0)
            cluster.kill(*cluster.ports)
            cluster.start("c1")
            self.start_nodes(cluster)
            wait_for("all nodes to be refused again", lambda: refused_nodes(cluster) == list(NODES), 60, 0.1)
            self.assertEqual(len(wait_for("the status", cluster.status)["members"]), len(NODES))
            self.assertFalse(any(cluster.exits.values()), cluster.exits)

            with following("coordinators_outdated", cluster.status, "with empty directories and --founding recover"):
                cluster.kill("c1")
                self.recover(cluster, "v")


if __name__ == "__main__":
    unittest.main()
