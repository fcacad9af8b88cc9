"""The resident memory of real processes follows their data, and stays within a cgroup's limit."""

import os
import random
import socket
import subprocess
import tempfile
import unittest

from advice import following
from caches import MB, NODES, cache, figures, names, send_all, settle, write
from harness import BINARY, Client, RedisError, wait_for


def resident(pid, field="VmRSS"):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) << 10 for line in status if line.startswith(field))


def mapped_files(pids):
    """The bytes of all parts of files that some of these processes maps, whether they are resident or not."""
    parts = set()
    for pid in pids:
        with open(f"/proc/{pid}/maps", encoding="utf-8") as maps:
            for addresses, _, offset, device, inode, *_ in map(str.split, maps):
                first, end = (int(address, 16) for address in addresses.split("-"))
                if inode != "0":
                    parts.add((device, inode, offset, end - first))
    return sum(size for *_, size in parts)


class Growth:
    """How much the largest node has grown since it was empty."""

    def __init__(self, cluster):
        self.empty = {pid: resident(pid) for pid in map(cluster.pid, NODES)}

    def now(self):
        return max(resident(pid) - empty for pid, empty in self.empty.items())


def thin_out(client, keys):
    """Deletes nine of ten keys, so that nearly every page keeps some."""
    send_all(client, [("DEL", key) for index, key in enumerate(keys) if index % 10], 1000)


class ResidentMemory(unittest.TestCase):
    """[resident-follows]"""

    def test_activedefrag_frees_sparse_pages(self):
        with cache(0, "noeviction", "--activedefrag", "no") as cluster, cluster.client() as client:
            growth = Growth(cluster)
            strings, hashes = names("string", 60_000), names("hash", 20_000)
            write(client, strings[:30_000], 180, 1000)
            write(client, strings[30_000:], 1500, 1000)
            send_all(client, [("HSET", key, *names("a field or a value of this hash ", 20)) for key in hashes], 1000)
            kept = [("DUMP", key) for key in strings[::10] + hashes[::10]]
            before = send_all(client, kept, 1000)
            full = growth.now()
            thin_out(client, strings + hashes)
            client.call("MEMORY", "PURGE")
            self.assertGreater(growth.now(), full / 2)
            client.call("CONFIG", "SET", "activedefrag", "yes")
            wait_for("less resident memory", lambda: growth.now() < full / 3, 60)
            self.assertTrue(send_all(client, kept, 1000) == before, "the values differ")

    def test_freed_memory_goes_back_by_itself(self):
        with cache(0, "noeviction") as cluster, cluster.client() as client:
            growth = Growth(cluster)
            write(client, names("key", 1000), 100_000, 10)
            self.assertGreater(growth.now(), 90 * MB)
            client.call("FLUSHALL")
            wait_for("less resident memory", lambda: growth.now() < 20 * MB, 30)


class Container(unittest.TestCase):
    """[auto-fits]"""

    LIMIT = 640 * MB

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="chainring-test-")
        self.addCleanup(folder.cleanup)
        with open(os.path.join(folder.name, "memory.max"), "w", encoding="ascii") as file:
            file.write(f"{self.LIMIT}\n")
        self.options = ("--cgroup-dir", folder.name)

    @staticmethod
    def warns(cluster):
        return any(problem["kind"] == "maxmemory_beyond_cgroup" for problem in cluster.status()["problems"])

    def test_a_limit_that_does_not_fit_is_reported(self):
        with cache(0, "allkeys-lru", *self.options) as cluster, cluster.client() as client:
            wait_for("the warning", lambda: self.warns(cluster))
            with open(os.path.join(cluster.directory, "n1", "log"), encoding="utf-8") as log:
                self.assertIn("does not fit the memory limit of the cgroup", log.read())
            with following("maxmemory_beyond_cgroup", cluster.status, "CONFIG SET maxmemory auto"):
                client.call("CONFIG", "SET", "maxmemory", "auto")
            automatic = figures(cluster, "maxmemory")[0]
            self.assertTrue(self.LIMIT / 10 < automatic < self.LIMIT / 4, automatic)
            client.call("CONFIG", "SET", "maxmemory", "90%")
            wait_for("the warning", lambda: self.warns(cluster))
            self.assertTrue(automatic < figures(cluster, "maxmemory")[0] < 0.9 * self.LIMIT / 3)

    def share_of(self, cluster, name):
        with cluster.client(name) as client:
            return self.LIMIT * int(client.call("CONFIG", "GET", "memory-share")[1]) // 100

    def test_up_divides_the_memory_again_when_it_adds_a_node(self):
        with cache("auto", "allkeys-lru", *self.options) as cluster:
            of_three = self.share_of(cluster, "n1")
            subprocess.run([BINARY, "reshard", "add", "--dir", cluster.directory], check=True,
                           capture_output=True)
            self.assertEqual(self.share_of(cluster, "n1"), self.share_of(cluster, "n4"))
            self.assertLessEqual(4 * self.share_of(cluster, "n1"), 3 * of_three + self.LIMIT // 25)

    def add_slow_readers(self, cluster, client):
        """Each asks a router or a node for 100 MB, and reads nothing."""
        write(client, ["wanted"], 500_000)
        for name in ("r1", *NODES) * 2:
            reader = socket.create_connection(("127.0.0.1", cluster.endpoints()[name][1]))
            self.addCleanup(reader.close)
            reader.sendall(Client.encode(("READONLY",)) + Client.encode(("GET", "wanted")) * 200)

    def run_large_transaction(self, client, megabytes):
        writes = [("SET", key, random.randbytes(100_000)) for key in names("in a transaction ", 10 * megabytes)]
        outcome = client.pipeline([("MULTI",), *writes, ("EXEC",)])[-1]
        if isinstance(outcome, RedisError):
            self.assertIn("OOM", str(outcome))

    def test_all_processes_together_stay_below_the_limit(self):
        with cache("auto", "allkeys-lru", *self.options) as cluster, cluster.client(timeout=60) as client:
            maxmemory = figures(cluster, "maxmemory")[0]
            small = names("small", maxmemory // 400)
            write(client, small, 400, 1000)
            for size in (5000, 20_000, 150_000):
                send_all(client, [("GET", key) for key in small[::10]], 1000)
                self.add_slow_readers(cluster, client)
                write(client, names("{tag}" if size == 20_000 else f"of {size} ", maxmemory // size), size,
                      5_000_000 // size)
                self.run_large_transaction(client, 3)
            write(client, ["large"], 8 * MB)
            self.run_large_transaction(client, 10)
            settle(cluster)
            self.assertGreater(sum(figures(cluster, "evicted_keys", "stats")), 0)
            peaks = {name: resident(cluster.pid(name), "VmHWM") // MB for name in cluster.endpoints()}
            self.assertLess(max(peaks.values()), self.share_of(cluster, "n1") // MB, peaks)
            self.assertLess(peaks["r1"], self.share_of(cluster, "r1") // MB, peaks)
            # Each process counts the pages of the program and its libraries. They exist once, and are charged once.
            pids = [cluster.process.pid, *map(cluster.pid, cluster.endpoints())]
            private = sum(resident(pid, "VmHWM") - resident(pid, "RssFile") for pid in pids)
            self.assertLess(private + mapped_files(pids), self.LIMIT, peaks)


if __name__ == "__main__":
    unittest.main()
