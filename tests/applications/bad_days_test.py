"""BullMQ and caching clients on three hosts of `chainring host` with its defaults, through a partition of each host, a
host whose disk is put back, and a crash of all. Each host is a network namespace, and has an application that the
Sentinels have sent to it. The test prints how long jobs waited and caches stayed stale.

[cannot-serve] [sentinel-disconnects] [doubt-discards] [broadcast-gaps]"""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import unittest

from harness import BINARY, Client, Process, RedisError, alive, clean_up, print_logs, wait_for
from network import Host, Network, Wire

HERE = pathlib.Path(__file__).parent
PORT = 7379
PASSWORD = "the password of this test"
ENVIRONMENT = {**os.environ, "CHAINRING_REQUIREPASS": PASSWORD, "REDISCLI_AUTH": PASSWORD,
               "CHAINRING_PEER_SECRET": "the secret of this test"}
PATIENCE_SECONDS = 60


class Application:
    """bad_days.js on a machine of its own. `last` has what it has printed last about each subject."""

    def __init__(self, machine, own_host, hosts):
        self.own_host = own_host
        self.last = {}
        line = machine.inside("node", str(HERE / "bad_days.js"), machine.name, own_host.address,
                              *(host.address for host in hosts))
        self.process = Process(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT)
        threading.Thread(target=self.collect, daemon=True).start()

    def collect(self):
        for line in self.process.stdout:
            subject, value = line.split()
            self.last[subject] = value

    def add_job(self, host, number):
        print(host.address, number, file=self.process.stdin, flush=True)


class BadDays(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="chainring-test-"))
        self.network = Network(3)
        self.hosts = self.network.hosts
        self.running = {}
        self.applications = []
        self.number = 0

    def tearDown(self):
        self.crash(*self.running)
        print_logs(self.directory, "*.log")
        for one in self.applications:
            print(f"The application at {one.own_host.name} last saw {one.last}.")
        clean_up([one.process for one in self.applications], self.directory)

    def start(self, *hosts):
        for host in hosts:
            line = host.inside(BINARY, "host", "--hosts", ",".join(one.address for one in self.hosts),
                               "--dir", str(self.directory / host.name), "--memory-limit", "512mb")
            with open(self.directory / f"{host.name}.log", "ab") as log:
                self.running[host] = Process(line, stderr=log, env=ENVIRONMENT)

    def crash(self, *hosts):
        pids = [pid for host in hosts for pid in self.running[host].pids()]
        for host in hosts:
            self.running[host].signal_all(signal.SIGSTOP)
        for host in hosts:
            self.running[host].end()
        wait_for("the processes to die", lambda: not any(map(alive, pids)))

    def ask(self, host, *words):
        def attempt():
            with contextlib.suppress(OSError, RedisError), Client(PORT, 20, host.address, password=PASSWORD) as client:
                return [client.call(*words)]
        return wait_for(f"{host.name} to answer {words}", attempt, PATIENCE_SECONDS, 0.1)[0]

    def settle(self):
        def is_whole():
            status = json.loads(self.ask(self.hosts[0], "RING", "STATUS", "JSON"))
            return ((status["slots"]["served"], status["slots"]["short"]) == (16384, 0) and len(status["routers"]) == 3
                    and status["reshard"]["state"] == "idle"
                    and [one.get("ready") for one in status["coordinators"]] == [True] * 3)
        wait_for("all processes and copies", is_whole, 2 * PATIENCE_SECONDS, 0.3)

    def leader(self):
        coordinators = json.loads(self.ask(self.hosts[0], "RING", "STATUS", "JSON"))["coordinators"]
        address = next(one["host"] for one in coordinators if one["state"] == "leader")
        return next(host for host in self.hosts if host.address == address)

    def take_snapshot(self, host):
        self.running[host].signal_all(signal.SIGSTOP)
        subprocess.run(["cp", "-a", self.directory / host.name, self.directory / f"{host.name}-snapshot"], check=True)
        self.running[host].signal_all(signal.SIGCONT)
        self.settle()

    def start_applications(self):
        """The Sentinels choose by the client's address, so machines are added until each host has got one."""
        unused = {host.address: host for host in self.hosts}
        for number in range(10, 60):
            machine = Host(number)
            line = machine.inside("redis-cli", "-h", self.hosts[0].address, "-p", str(PORT),
                                  "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
            master = subprocess.run(line, capture_output=True, text=True, check=True, env=ENVIRONMENT).stdout.split()[0]
            if master in unused:
                self.applications.append(Application(machine, unused.pop(master), self.hosts))
            if not unused:
                return
        self.fail(f"the Sentinels never name {list(unused)}")

    def check_service(self, occasion, lost=None):
        """Changes the price and adds jobs. The caches that stay at the lost host must at least forget the old price."""
        began = time.monotonic()
        self.number += 1
        number, host = str(self.number), next(host for host in self.hosts if host is not lost)
        self.ask(host, "SET", "price", number)
        changed = time.monotonic()
        for application in self.applications:
            application.add_job(host, number)

        def all_show(subjects, values):
            return all(one.last.get(subject) in values(one, subject)
                       for one in self.applications for subject in subjects)

        def current(application, subject):
            return {number, "none"} if application.own_host is lost and subject != "sentinel" else {number}

        caches = ("sentinel", "broadcast", "tracking")
        wait_for("old prices to go", lambda: all_show(caches, lambda *_: {number, "none"}), PATIENCE_SECONDS)
        stale = time.monotonic() - changed
        wait_for("the jobs", lambda: all_show(["job"], lambda *_: {number}), PATIENCE_SECONDS)
        waited = time.monotonic() - changed
        wait_for("the new price", lambda: all_show(caches, current), PATIENCE_SECONDS)
        print(f"{occasion}: a write took {changed - began:.1f} s. After it, caches were stale for {stale:.1f} s,"
              f" and jobs waited for {waited:.1f} s.", flush=True)

    def partition(self, host):
        self.network.around(host, Wire(cut=True))
        self.check_service(f"{host.name} is cut off", lost=host)
        self.network.heal()
        self.settle()
        self.check_service(f"{host.name} is back")

    def test_no_job_waits_and_no_value_stays_stale(self):
        self.start(*self.hosts)
        self.settle()
        self.assertEqual(self.ask(self.hosts[0], "INCR", "counter"), 1)
        self.start_applications()
        self.check_service("all is well")

        for host in self.hosts:
            self.take_snapshot(host)
            self.partition(host)

        # The leader stays, so it remembers which entries the restored coordinator has had.
        leader = self.leader()
        restored = next(host for host in self.hosts if host is not leader)
        self.crash(restored)
        shutil.rmtree(self.directory / restored.name)
        (self.directory / f"{restored.name}-snapshot").rename(self.directory / restored.name)
        self.start(restored)
        self.settle()
        self.check_service(f"{restored.name} is restored")
        self.partition(leader)  # so the restored coordinator is needed

        self.crash(*self.hosts)
        self.start(*self.hosts)
        self.check_service("all have crashed")
        self.assertEqual(self.ask(self.hosts[0], "INCR", "counter"), 2)


if __name__ == "__main__":
    unittest.main()
