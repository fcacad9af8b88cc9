"""A full, compressed cache keeps its keys and its memory limit when its nodes load or copy their slots.

[loads-compressed]"""

import json
import os
import pathlib
import random
import re
import signal
import unittest

from caches import MB, NODES, cache, figures, send_all, settle
from harness import wait_for

MAXMEMORY = 8 * MB
BUDGET = 48 * MB + MAXMEMORY * 5 // 3  # the memory in which `maxmemory auto` would choose MAXMEMORY


class CompressedCache(unittest.TestCase):
    def fill(self, cluster):
        generator = random.Random(1)
        rows = [json.dumps({"id": generator.randrange(10**6), "state": generator.choice(["open", "paid"]),
                            "url": f"https://shop.example/orders/{number}"}) for number in range(20_000)]

        def command(number):
            if number % 2 == 0:
                return "SET", number, generator.randbytes(64)
            if number % 10 == 1:
                return "RPUSH", number, *generator.choices(rows, k=40)
            return "SET", number, ",".join(generator.choices(rows, k=2000 if number % 100 == 3 else 80))

        with cluster.client() as client:
            send_all(client, [command(number) for number in range(13_000)], 50)
            settle(cluster)
            self.assertGreater(sum(figures(cluster, "evicted_keys", "stats")), 0)
            self.assertGreater(min(figures(cluster, "compression_saved_bytes")), 3 * MAXMEMORY)
            return client.call("DBSIZE")

    def check(self, cluster, keys):
        def is_whole():
            status = cluster.status()
            return status and status["reshard"]["state"] == "idle" and (
                status["slots"]["served"], status["slots"]["short"]) == (16384, 0)
        wait_for("three copies", lambda: is_whole() and min(figures(cluster, "used_memory")) > MAXMEMORY // 2, 60)
        settle(cluster)
        for node in NODES:
            status = pathlib.Path(f"/proc/{cluster.pid(node)}/status").read_text()
            self.assertLess(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) << 10, BUDGET)
        with cluster.client() as client:
            left = client.call("DBSIZE")
        self.assertGreater(left, 0.98 * keys)
        return left

    def test_a_restart_and_a_repair_evict_almost_nothing(self):
        with cache(MAXMEMORY) as cluster:
            keys = self.fill(cluster)
            self.assertEqual(cluster.stop(), 0)
            cluster.start()
            keys = self.check(cluster, keys)
            pid = cluster.pid(NODES[0])
            os.kill(pid, signal.SIGKILL)
            cluster.new_pid(NODES[0], pid)
            self.check(cluster, keys)


if __name__ == "__main__":
    unittest.main(verbosity=2)
