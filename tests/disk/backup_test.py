"""Backups under load, under failures, and with little memory or disk space. A real redis-server loads the files.

[backup-cut] [backup-begins-again] [backup-spool] [backup-yields] [long-values-stream] [backup-failure-shown]"""

import concurrent.futures
import contextlib
import os
import pathlib
import random
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest
import urllib.request

from advice import following
from cache_backup_test import document
from caches import MB, PATIENT, cache, figures, names, present, send_all, settle, write
from export_test import loaded
from harness import BINARY, Client, Cluster, Process, Processes, RedisError, run_cli, wait_for
from logged_cluster import LoggedCluster, run_side_by_side
from shipped import budget_options

ACCOUNTS = names("account:", 30)
QUEUES = names("{jobs}:", 300)
BULK = names("bulk:", 3000)  # more than sockets and the memory of a spool hold
BULK_BYTES = 20_000


def transfer(client):
    payer, payee = random.sample(ACCOUNTS, 2)
    amount = random.randrange(10**6)
    send_all(client, [("MULTI",), ("DECRBY", payer, amount), ("INCRBY", payee, amount), ("EXEC",)])


def move_jobs(client):
    client.call("EVAL", "redis.call('LPUSH', KEYS[2], redis.call('INCR', KEYS[1]))", 2, "{jobs}:id", QUEUES[0])
    send_all(client, [("RPOPLPUSH", *random.sample(QUEUES, 2)) for _ in range(100)])


@contextlib.contextmanager
def repeating(port, *steps):
    """Each step runs once before the block, and again and again during it."""
    ended = threading.Event()

    def repeat(step, client):
        while not ended.is_set():
            step(client)

    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(port, 60)) for _ in steps]
        for step, client in zip(steps, clients):
            step(client)
        results = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(steps))).map(repeat, steps, clients)
        try:
            yield
        finally:
            ended.set()
        list(results)


def peak_bytes(pid):
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) * 1024


class SmallProcesses(Processes):
    def start(self, program, name):
        budget = [] if name.startswith("c") else budget_options(f"{self.directory}/{name}.cgroup", 256)
        self.options = ("--request-timeout-ms", "30000", *budget)
        super().start(program, name)


class Backups(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "backup.rdb"

    def start(self, port, *words):
        process = self.enterContext(Process([BINARY, *words, "--host", "127.0.0.1", "--port", str(port)], text=True,
                                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(process.end)
        return process

    def output(self, process, status=0):
        printed = process.communicate(timeout=120)[0]
        self.assertEqual(process.returncode, status, printed)
        return printed

    def export(self, port, meanwhile=None):
        """The command is frozen after its first bytes, while `meanwhile` runs."""
        process = self.start(port, "export", self.file)
        if meanwhile:
            wait_for("the first bytes", lambda: any(part.stat().st_size for part in self.folder.glob("*.part")),
                     every=0.001)
            process.send_signal(signal.SIGSTOP)
            meanwhile()
            process.send_signal(signal.SIGCONT)
        return self.output(process)

    def check_cut(self, path, jobs_before=1):
        with loaded(path) as redis:
            self.assertEqual(sum(int(balance or 0) for balance in redis.call("MGET", *ACCOUNTS)), 0)
            queues = redis.pipeline([("LRANGE", queue, 0, -1) for queue in QUEUES])
            jobs = sorted(int(job) for queue in queues for job in queue)
            self.assertEqual(jobs, list(range(1, int(redis.call("GET", "{jobs}:id")) + 1)))
            self.assertGreaterEqual(len(jobs), jobs_before)
            self.assertEqual(present(redis, BULK), len(BULK))

    def test_each_kind_of_backup_of_six_workers_is_one_cut(self):
        with Cluster("--workers", 2, "--coordinators", 1, *PATIENT) as cluster, cluster.client() as client:
            write(client, BULK, 2000)
            send_all(client, [("RPUSH", QUEUES[job % len(QUEUES)], job) for job in range(1, 5001)], 1000)
            client.call("SET", "{jobs}:id", 5000)
            with repeating(cluster.port, transfer, transfer, move_jobs):
                for path, back_up in ((self.file, lambda: self.export(cluster.port)),
                                      (self.file, lambda: run_cli(cluster.port, "--rdb", self.file).check_returncode()),
                                      (f"{cluster.directory}/r1/data/dump.rdb", lambda: client.call("SAVE"))):
                    jobs = int(client.call("GET", "{jobs}:id"))
                    back_up()
                    self.check_cut(path, jobs)

    def test_an_export_outlasts_a_stall_a_resharding_a_node_and_its_router(self):
        with Cluster("--coordinators", 1, "--copies", 2, "--routers", 2, "--save-on-stop", "no", *PATIENT) as cluster:
            client = self.enterContext(cluster.client())
            write(client, BULK, BULK_BYTES)
            old = client.call("MGET", *BULK[::10])

            def overwrite_and_reshard():
                write(client, BULK, BULK_BYTES)
                cluster.command("reshard", "add").check_returncode()

            def kill(name):
                return lambda: os.kill(cluster.pid(name), signal.SIGKILL)

            self.assertNotIn("starting again", self.export(cluster.port, overwrite_and_reshard))
            with loaded(self.file) as redis:
                self.assertTrue(redis.call("MGET", *BULK[::10]) == old)
            with repeating(cluster.port, transfer, move_jobs):
                for port, victim in (cluster.endpoints()["r2"][1], "r2"), (cluster.port, "n2"):
                    self.assertIn("starting again", self.export(port, kill(victim)))
                    self.check_cut(self.file)
            wait_for("no failed backup", lambda: "backup_failed" not in str(cluster.status()))

    def test_an_export_switches_to_another_router(self):
        with Processes() as cluster:
            wait_for("the cluster", cluster.is_whole)
            with Client(cluster.ports["r1"]) as client:
                client.call("SET", "key", "value")
            node = cluster.running["n1"]
            node.send_signal(signal.SIGSTOP)  # the cut waits for it, so the first attempt cannot finish
            export = self.start(cluster.ports["r2"], "export", self.file)
            wait_for("the first attempt", lambda: any(self.folder.glob("*.part")))
            cluster.kill("r2")
            node.send_signal(signal.SIGCONT)
            self.assertRegex(self.output(export), r"starting again .*\nexported 1 key ")

    def test_a_large_key_goes_out_and_in_with_little_memory(self):
        cluster = SmallProcesses()
        port, size = cluster.ports["r1"], 80 * MB
        with cluster:
            wait_for("the cluster", cluster.is_whole)
            client = self.enterContext(Client(port))
            for _ in range(size // (100 * 1024)):
                client.call("RPUSH", "queue", *[random.randbytes(1024)] * 100)
            length = client.call("LLEN", "queue")
            before = {process.pid: peak_bytes(process.pid) for process in cluster.running.values()}
            with repeating(port, lambda writer: writer.call("RPOPLPUSH", "queue", "queue")):
                self.export(port)
            self.output(self.start(port, "import", self.file, "--flush"))
            self.assertEqual(client.call("LLEN", "queue"), length)
            self.assertLess(max(peak_bytes(pid) - peak for pid, peak in before.items()), size / 2)

    def test_a_full_compressed_cache_keeps_its_kept_keys(self):
        def fill(writer):
            numbers = random.sample(range(10**6), 200)
            send_all(writer, [("SET", f"cache:{{{one % 256}}}{one}", document(one) * 4 + os.urandom(200).hex())
                              for one in numbers])

        with cache(12 * MB, "allkeys-lru", "--evict-only", "prefix=cache:") as cluster, cluster.client() as client:
            write(client, BULK, 1000)
            while not any(figures(cluster, "evicted_keys", "stats")):
                fill(client)
            settle(cluster)
            with repeating(cluster.port, fill, transfer, move_jobs):
                self.export(cluster.port)
            self.check_cut(self.file)
            self.assertEqual(present(client, BULK), len(BULK))

    def test_a_full_disk_fails_a_backup_and_the_status_says_so(self):
        with LoggedCluster(1, "--routers", 2, appendonly="no") as cluster, cluster.client() as client:
            write(client, BULK, 4000)
            size = shutil.disk_usage(cluster.folder).used + 20 * MB  # the file would fit, but not beside the reserve
            subprocess.run(["mount", "-o", f"remount,size={size}", cluster.folder], check=True)
            with self.assertRaises(RedisError) as refused:
                client.call("SAVE")
            with following("backup_failed", cluster.status, "chainring export FILE") as advice:
                self.assertIn(str(refused.exception).removeprefix("ERR "), advice.what)
                self.export(cluster.endpoints()["r2"][1])

            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", self.folder], check=True)
            self.addCleanup(subprocess.run, ["umount", self.folder], check=True)
            self.assertIn("No space left", self.output(self.start(cluster.port, "export", self.file), 1))
            wait_for("the cause", lambda: "No space left" in str(cluster.status()))
            with urllib.request.urlopen(f"http://127.0.0.1:{cluster.port + 1000}/status.json") as response:
                page = response.read()
            self.assertIn(b"backup_failed", page)
            self.assertNotIn(b"No space left", page)


if __name__ == "__main__":
    run_side_by_side()
