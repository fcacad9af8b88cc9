"""Data is kept over an orderly stop of real processes.

[data-kept]"""

import glob
import json
import os
import resource
import signal
import subprocess
import unittest

from harness import BINARY, Client, Cluster, Processes, RedisError, run_cli, wait_for

WRITES = [
    *(("SET", f"key:{i}", i) for i in range(3000)), ("DEL", "key:7"), ("SET", "timed", "v", "EX", 1000),
    ("RPUSH", "list", *range(900)), ("SADD", "set", 1, 2), ("ZADD", "zset", 1.5, "a"), ("HSET", "hash", "f", 1, "g", 2),
    ("HEXPIRE", "hash", 1000, "FIELDS", 1, "f"), ("XADD", "stream", "1-1", "f", "v"),
    ("XGROUP", "CREATE", "stream", "g", 0), ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "stream", ">"),
    ("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"),
    ("SET", "lock:a", "me"), ("SELECT", 5), ("SET", "five", "v")]
READS = [
    ("DBSIZE",), ("MGET", *(f"key:{i}" for i in range(3000))), ("PEXPIRETIME", "timed"), ("LRANGE", "list", 0, -1),
    ("SMEMBERS", "set"), ("ZSCORE", "zset", "a"), ("HPEXPIRETIME", "hash", "FIELDS", 2, "f", "g"),
    ("XINFO", "STREAM", "stream", "FULL"), ("FCALL", "seven", 0), ("GET", "lock:a"), ("SELECT", 5), ("GET", "five")]


def ask(port, commands):
    with Client(port) as client:
        replies = client.pipeline(commands)
    assert not [reply for reply in replies if isinstance(reply, Exception)], replies
    return replies


def files_in(directory):
    return sorted(glob.glob(os.path.join(directory, "**", "*.rdb"), recursive=True))


def limit_files(pid, size):
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))


def is_served(cluster):
    """Whether nodes answer for all slots. The status of a new leader still counts on the processes that have ended."""
    try:
        with Client(cluster.ports["r1"]) as client:
            return client.call("DBSIZE") >= 0
    except (OSError, RedisError):
        return False


def start_all(cluster):
    for name in cluster.ports:
        cluster.start(BINARY, name)
    wait_for("the cluster to serve again", lambda: is_served(cluster) and cluster.is_whole(), 60)


class Stop(unittest.TestCase):
    def test_a_start_ends_a_pause_and_keeps_the_lock_prefixes(self):
        with Cluster("--lease-ms", 1500) as cluster:
            ask(cluster.port, [("SET", "a", 1), ("CLIENT", "PAUSE", 600000, "WRITE")])
            self.assertEqual(cluster.stop(), 0)
            with Cluster("--lease-ms", 1500, "--lock-prefixes", "job:",
                         directory=cluster.directory, port=cluster.port) as again:
                self.assertEqual(ask(again.port, [("INCR", "a")]), [2])
                for name in ("r1", "n1", "c1"):
                    with again.client(name) as client:
                        self.assertEqual(client.call("CONFIG", "GET", "lock-prefixes")[1], b"lock:,redlock:")
                self.assertTrue(any("which stay in force" in line for line in again.lines))

    def test_up_keeps_all_also_when_it_is_stopped_while_it_starts(self):
        with Cluster() as cluster:
            ask(cluster.port, WRITES)
            before = ask(cluster.port, READS)
            self.assertEqual(cluster.stop(), 0)
            wait_for("the line", lambda: any("16384 of 16384 slots are saved: 3006 keys" in s for s in cluster.lines))
            cluster.launch()
            wait_for("a node to run", lambda: cluster.pid("n3"))
            self.assertEqual(cluster.stop(), 0)
            cluster.start()
            self.assertEqual(ask(cluster.port, READS), before)
            wait_for("the files to go", lambda: not files_in(cluster.directory))

            ask(cluster.port, [("CONFIG", "SET", "save-on-stop", "no")])
            cluster.stop()
            self.assertEqual(files_in(cluster.directory), [])
            cluster.start()
            self.assertEqual(ask(cluster.port, [("KEYS", "*")]), [[b"lock:a"]])

    def test_all_processes_get_a_signal_at_once_and_one_disk_is_full(self):
        with Processes() as cluster:
            wait_for("the cluster to serve", cluster.is_whole, 60)
            ask(cluster.ports["r1"], WRITES)
            before = ask(cluster.ports["r1"], READS)
            limit_files(cluster.running["n2"].pid, 100)
            for process in cluster.running.values():
                process.send_signal(signal.SIGTERM)
            self.assertEqual([name for name, process in cluster.running.items() if process.wait(30) != 0], ["n2"])
            self.assertEqual(len(files_in(cluster.directory)), 2 * 64)
            start_all(cluster)
            self.assertEqual(ask(cluster.ports["r1"], READS), before)

    def test_nodes_that_are_stopped_after_the_coordinators_keep_all(self):
        """[final-save] [crash-seal]"""
        with Processes() as cluster:
            wait_for("the cluster to serve", cluster.is_whole, 60)
            ask(cluster.ports["r1"], WRITES)
            before = ask(cluster.ports["r1"], READS)
            for name in cluster.ports:  # one by one, the coordinators first
                cluster.stop(name)
            start_all(cluster)
            self.assertEqual(ask(cluster.ports["r1"], READS), before)
            wait_for("the files to go", lambda: not files_in(cluster.directory))
            self.assertNotRegex(cluster.logged(*cluster.ports), "is lost|keys are gone|EMPTY|no running node has")

    def test_without_a_leader_one_node_is_killed_and_one_has_a_full_disk(self):
        """[memory-before-disk]"""
        with Processes() as cluster:
            wait_for("the cluster to serve", cluster.is_whole, 60)
            ask(cluster.ports["r1"], WRITES)
            ask(cluster.ports["r1"], [("SET", "large", os.urandom(200000))])
            before = ask(cluster.ports["r1"], READS)
            cluster.kill("c1", "c2", "c3", "n3")
            limit_files(cluster.running["n2"].pid, 100000)  # enough for its log, but not for the large value
            for name in ("n1", "n2"):
                cluster.running[name].terminate()
            self.assertEqual([cluster.running[name].wait(60) for name in ("n1", "n2")], [0, 1])
            self.assertIn("the slots could not be saved", cluster.logged("n2").splitlines()[-1])
            for name in ("c1", "c2", "c3", "n1", "n2"):
                cluster.start(BINARY, name)
            wait_for("the reason", lambda: (cluster.status() or {}).get("stop", {}).get("text", "").endswith("for n3"))
            told = subprocess.run([BINARY, "serve-empty", "--gone", "n3", "--yes", "--port", str(cluster.ports["r1"])],
                                  check=True, timeout=30, capture_output=True, text=True).stdout
            self.assertIn("16384 slots will be loaded from disk", told)
            self.assertNotIn("empty", told.lower())
            wait_for("the slots", lambda: is_served(cluster), 60)
            self.assertEqual(ask(cluster.ports["r1"], READS), before)

    def test_a_start_after_all_were_killed_says_that_the_keys_are_gone(self):
        with Processes() as cluster:
            wait_for("the cluster to serve", cluster.is_whole, 60)
            ask(cluster.ports["r1"], [("SET", "a", 1)])
            cluster.kill(*cluster.ports)
            start_all(cluster)
            self.assertEqual(ask(cluster.ports["r1"], [("GET", "a")]), [None])
            self.assertIn("all keys are gone", cluster.logged(*cluster.ports))

    def test_up_serves_on_until_its_disk_has_room_and_a_full_cache_comes_back_whole(self):
        with Cluster("--nodes", 1, "--copies", 1, "--coordinators", 1, "--maxmemory", "16mb",
                     "--maxmemory-policy", "allkeys-lru") as cluster:
            for first in range(0, 40000, 1000):  # twice maxmemory, but for compression
                ask(cluster.port, [("SET", i, json.dumps([{"user": i * j, "name": "somebody"} for j in range(20)]))
                                   for i in range(first, first + 1000)])
            # Exactly at its limit, the node would evict a key whenever its own buffers grow.
            ask(cluster.port, [("DEL", i) for i in range(39500, 40000)])
            limit_files(cluster.pid("n1"), 30000)
            cluster.process.send_signal(signal.SIGINT)
            wait_for("the refusal", lambda: any(line.startswith("not stopped") for line in cluster.lines))
            wait_for("the router", lambda: run_cli(cluster.port, "PING").stdout == "PONG\n")
            before = ask(cluster.port, [("DBSIZE",)])
            limit_files(cluster.pid("n1"), resource.RLIM_INFINITY)
            self.assertEqual(cluster.stop(), 0)
            cluster.start()
            self.assertEqual(ask(cluster.port, [("DBSIZE",)]), before)

            ask(cluster.port, [("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", "4mb")])
            self.assertEqual(cluster.stop(), 0)
            cluster.start()  # although it refuses writes
            self.assertEqual(ask(cluster.port, [("DBSIZE",)]), before)
            self.assertLess(cluster.status()["load"]["memory_bytes"], 16 << 20)
            limit_files(cluster.pid("n1"), 30000)
            self.assertEqual(cluster.stop(signal.SIGTERM), 1)

    def test_a_start_names_a_cut_file_and_waits_for_the_operator(self):
        with Cluster("--nodes", 2, "--copies", 1, "--coordinators", 1) as cluster:
            ask(cluster.port, WRITES[:3000])
            cluster.stop()
            cut = max(files_in(cluster.directory), key=os.path.getsize)
            os.truncate(cut, os.path.getsize(cut) // 2)
            cluster.launch()
            wait_for("the reason", lambda: any(os.path.basename(cut) in line for line in cluster.lines))
            wait_for("the other slots", lambda: cluster.status()["slots"]["served"] == 16384 - 256)
            self.assertEqual([one["kind"] for one in cluster.status()["problems"]], ["files_missing"])
            subprocess.run([BINARY, "serve-empty", "--yes", "--port", str(cluster.port)], check=True, timeout=30)
            wait_for("ready", lambda: "ready" in cluster.lines)
            self.assertTrue(2900 < ask(cluster.port, [("DBSIZE",)])[0] < 3000)
            self.assertTrue(os.path.exists(cut))


if __name__ == "__main__":
    unittest.main()
