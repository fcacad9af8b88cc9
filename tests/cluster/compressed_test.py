"""A full, compressed cache keeps its keys and its memory limit when its nodes load or copy their slots, and
when its keys move.

[loads-compressed]"""

import itertools
import json
import unittest

from caches import MB, NODES, cache, figures, send_all, settle
from compressed_cache import BUDGET, MAXMEMORY, CompressedCache
from harness import wait_for


class FullCache(unittest.TestCase):
    def fill(self, *node_options):
        self.cluster = self.enterContext(CompressedCache(*node_options))
        self.documents = self.cluster.fill()
        self.assertGreater(min(figures(self.cluster, "compression_saved_bytes")), 3 * MAXMEMORY)

    def check(self, event):
        left = self.cluster.documents()
        self.assertGreater(left, 0.98 * self.documents, event)
        self.assertLess(self.cluster.peak_bytes(), BUDGET, event)
        self.documents = left

    def check_repair_without_eviction(self):
        """[compressed-repairs]"""
        cluster = self.cluster
        with cluster.client() as client:
            client.call("CONFIG", "SET", "maxmemory-policy", "noeviction")
        documents = cluster.documents()
        cluster.kill("n2")
        for log in cluster.directory.rglob("n2-log-*.aof"):
            log.unlink()
        cluster.start("n2")
        wait_for("the new copy", lambda: cluster.settle() and min(figures(cluster, "used_memory")) > MAXMEMORY // 2, 60)
        self.check("a repair under noeviction")
        cluster.restart()
        self.check("a restart under noeviction")
        self.assertEqual(self.documents, documents)

    def test_restarts_and_a_repair_evict_almost_nothing(self):
        self.fill()
        cluster = self.cluster
        cluster.restart()
        self.check("a restart")
        cluster.kill("n1")
        cluster.start("n1")
        wait_for("the new copy", lambda: cluster.settle() and min(figures(cluster, "used_memory")) > MAXMEMORY // 2, 60)
        self.check("a repair")
        cluster.restart("--rolling")
        self.check("a rolling restart")
        self.check_repair_without_eviction()

    def test_a_replay_of_the_logs_evicts_almost_nothing(self):
        self.fill("--appendonly", "yes")
        cluster = self.cluster
        wait_for("the logs", lambda: all(one.get("log") == "counts" for one in cluster.settle()["members"]), 60, 0.1)
        cluster.kill(*NODES)
        cluster.start(*NODES)
        wait_for("the replay", lambda: "slots were loaded from append-only logs" in cluster.run("status").stdout, 60)
        self.check("a replay")
        self.check_repair_without_eviction()
        # The log of the repaired node consists of compressed values [copied-as-stored].
        cluster.kill(*NODES)
        with cache(0) as other, other.client() as client:
            imported = other.command("import", next(cluster.directory.rglob("n2-log-*.aof")).parent)
            self.assertEqual(imported.returncode, 0, imported.stderr)
            self.assertEqual(len(client.call("KEYS", "document:*")), self.documents)


class MovingKeys(unittest.TestCase):
    def test_long_values_stay_compressed_in_their_new_slot(self):
        page = json.dumps([{"id": number, "name": f"product {number}", "price": number * 37 % 100,
                            "description": "A fine product for all of your needs"} for number in range(3000)])
        with cache(16 * MB) as cluster, cluster.client() as client:
            numbers = itertools.count()
            while sum(figures(cluster, "evicted_keys", "stats")) == 0:
                send_all(client, [("SET", f"page:{next(numbers)}", page) for _ in range(20)], 1)
            settle(cluster)
            before = client.call("DBSIZE")
            self.assertGreater(before * len(page), 4 * 16 * MB)
            moved = cluster.command("rules", "add", "(page):**", "--move")
            self.assertEqual(moved.returncode, 0, moved.stderr)
            self.assertGreater(client.call("DBSIZE"), 0.75 * before)  # The values in flight need room too.


if __name__ == "__main__":
    unittest.main(verbosity=2)
