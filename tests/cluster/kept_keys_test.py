"""Idle jobs and sessions that take 90 % of the memory survive beside a busy cache, and no write is refused.

[kept-keys] [kept-shown]"""

import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import threading
import unittest

from caches import MB, NODES, PATIENT, cache, figures, info, names, present, send_all, write
from harness import alive, wait_for
from recover_test import COORDINATORS, OPTIONS, Coordinators, address, operator

MAXMEMORY = 8 * MB
PAGE_BYTES = 8000
JOBS = names("job:", 200)


class KeptKeys(unittest.TestCase):
    def start(self, cache_db, *options):
        self.cluster = self.enterContext(cache(MAXMEMORY, "allkeys-lru", *options))
        self.cache_db = cache_db
        # A node remembers its router in each slot that is written. In all slots, that would be a fifth of MAXMEMORY.
        self.pages = (f"cache:{{{number % 256}}}{number}" for number in itertools.count())
        self.sessions = {}

    def kept_share(self):
        with self.cluster.client(NODES[0]) as node:
            return int(info(node, "memory")["used_memory_kept"]) / MAXMEMORY

    def write_kept_keys(self):
        with self.cluster.client() as client:
            send_all(client, [("HSET", job, "name", job) for job in JOBS] + [("RPUSH", "queue", *JOBS)])
            while self.kept_share() < 0.9:
                more = {key: random.randbytes(PAGE_BYTES) for key in names("session:", 5, len(self.sessions))}
                send_all(client, [("SET", key, value, "EX", 86400) for key, value in more.items()])
                self.sessions |= more
                self.assertLess(PAGE_BYTES * len(self.sessions), MAXMEMORY)

    def write_pages(self, size):
        """It writes one kept key too. Returns the share of the pages that are still there."""
        with self.cluster.client() as client:
            send_all(client, [("INCR", "visits"), ("SELECT", self.cache_db)])
            pages = list(itertools.islice(self.pages, size // PAGE_BYTES))
            write(client, pages, PAGE_BYTES, 20)
            return present(client, pages) / len(pages)

    def check_turnovers(self, count, event):
        """EXISTS does not count as a use, so the kept keys stay idle."""
        self.assertTrue(0 < self.write_pages(count * MAXMEMORY) < 0.5, event)
        kept = [*self.sessions, *JOBS, "queue"]
        with self.cluster.client() as client:
            self.assertEqual(present(client, kept), len(kept), event)

    @contextlib.contextmanager
    def during_writes(self, event):
        done = threading.Event()

        def keep_writing():
            while not done.is_set():
                self.write_pages(MB)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(keep_writing)
            try:
                yield
            finally:
                done.set()
            writer.result()
        self.check_turnovers(1, event)

    def run_command(self, *words):
        done = self.cluster.command(*words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def wait_for_all_copies(self, without=None):
        def is_whole():
            status = self.cluster.status()
            return status and (status["slots"]["served"], status["slots"]["short"]) == (16384, 0) and all(
                one["id"] != without for one in status["members"]) and status["reshard"]["state"] == "idle"
        wait_for("three copies of every slot", is_whole, 60, every=0.1)

    def check_reports(self):
        wait_for("the warning", lambda: "PROBLEM: kept keys" in self.run_command("status"), every=0.1)
        top = json.loads(self.run_command("top", "--json"))
        self.assertEqual(top["kept_prefixes"][0]["prefix"], "session:*")
        self.assertTrue(0.8 < top["kept_bytes"] / top["memory_bytes"] < 1, top)

    def kill_a_node(self):
        member = self.cluster.status()["members"][0]
        os.kill(self.cluster.pid(member["name"]), signal.SIGKILL)
        self.wait_for_all_copies(without=member["id"])

    def recover(self):
        cluster = self.cluster
        pids = [cluster.pid(name) for name in COORDINATORS]
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        wait_for("the coordinators to exit", lambda: not any(map(alive, pids)))
        new = self.enterContext(Coordinators(cluster, "--founding", "recover", *map(str, PATIENT)))
        for name in COORDINATORS:
            new.start(name, os.path.join(cluster.directory, f"new-{name}"))
        self.run_recover(self.recover_command())

    def recover_from_disk(self):
        """The nodes get less memory, so they evict as soon as they may. Only their files still have the settings."""
        cluster, command = self.cluster, self.recover_command()
        cluster.stop()
        for name in COORDINATORS:
            shutil.rmtree(os.path.join(cluster.directory, name))

        def maps_found():
            logs = pathlib.Path(cluster.directory).glob("n[123]/log")
            return sum(path.read_bytes().count(b"found cluster map") for path in logs)
        wanted = maps_found() + len(NODES)
        cluster.options[cluster.options.index("--maxmemory") + 1] = str(MAXMEMORY * 98 // 100)
        cluster.options += ["--founding", "recover"]
        cluster.launch()
        wait_for("the nodes to read their cluster maps", lambda: maps_found() >= wanted, 60)
        self.run_recover(command)
        wait_for("ready", lambda: "ready" in cluster.lines, 60)
        wait_for("evictions", lambda: sum(figures(cluster, "evicted_keys", "stats")) > 0)

    def recover_command(self):
        return ["recover", "--yes", "--nodes", ",".join(address(self.cluster, name) for name in NODES),
                "--coordinators", ",".join(f"{name}={address(self.cluster, name)}" for name in COORDINATORS)]

    def run_recover(self, command):
        def attempt():
            done = operator(*command, "--dir", self.cluster.directory)
            return "holds a lease" not in done.stderr and done
        done = wait_for("the leases to expire", attempt, every=0.1)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.wait_for_all_copies()

    def check_kept_keys_survive(self):
        self.write_pages(MAXMEMORY)
        self.write_kept_keys()
        self.check_turnovers(5, "five turnovers")
        self.check_reports()
        with self.during_writes("a failover"):
            self.kill_a_node()
        with self.during_writes("a new node"):
            self.run_command("reshard", "add")
        with self.during_writes("its removal"):
            self.run_command("reshard", "remove", "n4")
        self.cluster.stop()
        self.cluster.options += OPTIONS
        self.cluster.start()
        self.check_turnovers(1, "a restart")
        self.recover_from_disk()
        self.check_turnovers(1, "a recovery from disk")
        self.recover()
        self.check_turnovers(1, "a recovery")
        with self.cluster.client() as client:
            self.assertTrue(send_all(client, [("GET", key) for key in self.sessions]) == list(self.sessions.values()))
            self.assertEqual(client.call("LRANGE", "queue", 0, -1), [job.encode() for job in JOBS])

    def test_a_database_that_config_set_names(self):
        self.start(1)
        with self.cluster.client() as client:
            client.call("CONFIG", "SET", "evict-only", "db=1")
            for db, policy in enumerate(("noeviction", "allkeys-lru")):
                client.call("SELECT", db)
                self.assertEqual(info(client, "memory")["maxmemory_policy"], policy)
        self.check_kept_keys_survive()

    def test_a_prefix_that_an_option_names(self):
        self.start(0, "--evict-only", "prefix=cache:")
        self.check_kept_keys_survive()


if __name__ == "__main__":
    unittest.main(verbosity=2)
