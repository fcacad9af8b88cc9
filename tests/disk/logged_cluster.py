"""A cluster of `chainring up` with append-only logs, whose power a test can cut.

Its directory is a file system in memory. No sync is slow there, so a busy disk cannot make a log fall behind, and a
test can fill it. REQUIRES: the program has mounts of its own, from run_side_by_side() or enter_own_network().
"""

import concurrent.futures
import io
import json
import os
import pathlib
import signal
import subprocess
import sys
import unittest
import uuid

from harness import Cluster, RedisError, wait_for
from log_files import files_of, last_mark
from loss_test import kill_all
from released_record import enter_own_network
from stop_test import ask

SLOTS = 16384
PATIENCE_SECONDS = 120
DISK_BYTES = 1 << 30


def family_of(pid):
    """Each process comes after its children, because its death would make them save."""
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_bytes().split()
    return [*(one for child in children for one in family_of(int(child))), pid]


class LoggedCluster(Cluster):
    def __init__(self, nodes, *options, appendonly="yes", copies=3, coordinators=1, port=None):
        super().__init__("--nodes", nodes, "--copies", min(nodes, copies), "--coordinators", coordinators, "--lease-ms",
                         3000, "--request-timeout-ms", 10000, "--appendonly", appendonly, *options, port=port)
        self.nodes = [f"n{number + 1}" for number in range(nodes)]
        self.folder = pathlib.Path(self.directory)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES},mode=700", "tmpfs", self.folder], check=True)

    def __exit__(self, kind, *_):
        self.cut_power()
        super().__exit__(kind)
        subprocess.run(["umount", "--lazy", self.folder], check=True)
        self.folder.rmdir()

    def cut_power(self):
        """Kills all processes at once."""
        if self.process.poll() is None:
            os.kill(self.process.pid, signal.SIGSTOP)  # so that it starts no further child
            kill_all(family_of(self.process.pid))
            self.process.wait()

    def leave_free(self, free_bytes):
        disk = os.statvfs(self.folder)
        size = (disk.f_blocks - disk.f_bfree) * disk.f_frsize + free_bytes
        subprocess.run(["mount", "-o", f"remount,size={size}", self.folder], check=True)

    def wait_for_status(self, what, condition):
        """Returns the first status that meets the condition."""
        def fitting_status():
            try:
                with self.client() as client:
                    status = json.loads(client.call("RING", "STATUS", "JSON"))
            except (OSError, RedisError):
                return None
            seen[:] = [status]
            return condition(status) and status

        seen = []
        try:
            return wait_for(what, fitting_status, PATIENCE_SECONDS, every=0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}; the last status was {seen}") from None

    def wait_for_logs(self, state, names=None):
        """Waits until the cluster map shows this state for the logs of the running nodes, or of the named ones."""
        def have_state(status):
            states = {one["name"]: one.get("log") or "off" for one in status["members"] if one["state"] == "up"}
            return all(states.get(name) == state for name in names or self.nodes)
        return self.wait_for_status(f"the logs to be '{state}'", have_state)

    def wait_for_all_copies(self):
        self.wait_for_status("all copies", lambda status: (status["slots"]["served"], status["slots"]["short"])
                             == (SLOTS, 0))

    def wait_until_logged(self, names=None):
        """Waits until the files have all writes so far. REQUIRES: these nodes have all slots."""
        token = uuid.uuid4().hex.encode()
        ask(self.port, [("SET", "token", token), ("DEL", "token")])
        for name in names or self.nodes:
            wait_for(f"the log of {name}", lambda name=name: any(token in data for data in self.logs(name).values()),
                     PATIENCE_SECONDS)

    def logs(self, name=""):
        """{path: bytes} for the log files of one node, or of all nodes."""
        while True:
            try:
                return {path: path.read_bytes() for path in files_of(self.folder / name)}
            except FileNotFoundError:  # a node has just removed it
                continue

    def wait_for_marks(self, count):
        """Waits until every node has written a mark that is `count` above the highest one in any file now."""
        def last_marks():
            return [max(map(last_mark, self.logs(name).values())) for name in self.nodes]
        wanted = max(last_marks()) + count
        wait_for("later marks", lambda: min(last_marks()) >= wanted, PATIENCE_SECONDS, every=0.1)

    def info(self, name, field):
        with self.client(name) as client:
            lines = client.call("INFO", "persistence").decode().splitlines()
        return int(dict(line.split(":", 1) for line in lines if ":" in line)[field])


def run_side_by_side():
    """Runs the program's tests, or those that its arguments name, and exits. They all run at once, because they spend
    most of their time waiting for leases to expire and for logs to settle."""
    def run(test):
        output = io.StringIO()
        result = unittest.TextTestRunner(output, verbosity=2).run(test)
        print(output.getvalue(), flush=True)
        return result.wasSuccessful()

    enter_own_network()
    loader, module = unittest.defaultTestLoader, sys.modules["__main__"]
    suites = loader.loadTestsFromNames(sys.argv[1:], module) if sys.argv[1:] else loader.loadTestsFromModule(module)
    tests = [test for suite in suites for test in suite]
    with concurrent.futures.ThreadPoolExecutor(len(tests)) as pool:
        sys.exit(0 if all([*pool.map(run, tests)]) else 1)
