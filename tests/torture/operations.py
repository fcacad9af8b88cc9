"""./dev torture --operator: the actions of actions.py, in random order, on disks of the size that the manual asks for.

After each action the cluster must become healthy by itself, and must have all that contents.py has noted.
"""

import contextlib
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import threading
import time

import actions
import faults
import sharding
from contents import STEPS_PER_SECOND, Contents, SlowTeller
from harness import BINARY, RedisError, wait_for
from network import Network
from power_cuts import HOSTS, LOSS_SECONDS_MAX, PATIENCE_SECONDS
from processes import SECRETS, Cluster, Disk

COPIES = 2  # With more nodes than copies, no log has all slots.
DATA_FACTOR, WRITE_SECONDS, RESERVE_BYTES = 4, 6, 16 << 20  # see "Disk space" in docs/operations/persistence.md
COORDINATOR_BYTES = 16 << 20  # see "Disks" in docs/operations/sizing.md
IMBALANCE = 1.03  # A node may get this much more than its fair share of the slots.
SPREAD_SECONDS = 20  # until all processes have a change of what the cluster shares
SETTINGS = ("--lease-ms", "3000", "--election-ms", "400", "--request-timeout-ms", "10000")  # for a busy machine


def add_options(group):
    add = group.add_argument
    return [add("--actions", help="take exactly these actions, in this order; separate them by commas"),
            add("--data-mb", type=int, default=16, help="the size of all keys together (default: 16)")]


class Operator:
    """Each host has one disk, which its node shares with its coordinator."""

    def __init__(self, options, directory):
        self.options = options
        self.random = random.Random(options.seed)
        hosts = Network(HOSTS).hosts
        self.cluster = Cluster(hosts, directory, routers=hosts[3:], initial_nodes=HOSTS, settings=SETTINGS,
                               group=("--copies", str(COPIES), "--slow-host-ms", "0"))
        if options.router_inside:
            self.cluster.put_routers_inside()
        self.nodes = self.cluster.role("node")  # those in the ring
        # With routers inside, the first one is in n4. That node has no keys without sharding, so no read is local.
        self.coordinators, self.router = self.cluster.role("coordinator"), self.cluster.role("router")[-1]
        self.separate_routers = [] if options.router_inside else [self.router]
        self.cluster.disks = {host.name: Disk(os.path.join(directory, host.name)) for host in hosts}
        for member in (*self.nodes, *self.coordinators):
            os.rmdir(member.directory)
            member.directory = os.path.join(directory, member.host.name, member.name)
            member.set_option("--dir", member.directory)
        self.contents = Contents(self.random, options.data_mb << 20)
        self.teller = SlowTeller("teller")
        self.went_back = False  # whether the current action may lose the teller's latest steps
        self.healthy = {"members": []}  # the last healthy status
        self.exited = set()  # incarnations of nodes
        self.stopping = threading.Event()
        self.action, self.done, self.violations = "first start", 0, 0

    def run(self):
        kinds, until = self.options.kinds, time.monotonic() + self.options.minutes * 60
        try:
            self.bootstrap()
            for self.action in kinds if self.options.actions else faults.deck(self.random, kinds, self.options.rounds):
                if time.monotonic() > until:
                    break
                self.act()
            self.action = "end"
            self.wait_until_none("needless files to be deleted", self.needless_files)
        except (AssertionError, RedisError, OSError, subprocess.TimeoutExpired) as error:
            self.violate(f"{error}; {self.disk_usage()}")
            pathlib.Path(self.cluster.directory, "status.json").write_text(json.dumps(self.cluster.status()), "utf-8")
        self.tell_all()
        return 1 if self.violations else 0

    def tell_all(self):
        print(f"{self.done} actions, violations: {self.violations}", flush=True)

    def violate(self, what):
        self.violations += 1
        print(f"VIOLATION in '{self.action}': {what}", flush=True)

    def bootstrap(self):
        """Only the cluster knows that the log is on. No node has that among its options."""
        self.size_disks(shrink=True)
        self.start(self.everybody())
        self.wait_until_healthy()
        sharding.prepare(self.cluster, self.options)
        self.change(self.contents.configure, "appendonly", "yes")
        self.change(self.contents.fill)
        self.wait_until_healthy()

    def act(self):
        begun, self.went_back = time.monotonic(), False
        self.teller.start(self.client)
        self.wait_for_steps(1)
        actions.KINDS[self.action](self)
        self.wait_for_status("all slots", self.serves)
        self.wait_until_none("the users, functions, rules and settings", self.wrong_shared, SPREAD_SECONDS)
        self.wait_until_healthy()
        self.check_keys()
        self.size_disks(shrink=True)
        self.done += 1
        print(f"{self.action + ':':21s}{time.monotonic() - begun:5.1f} s; {self.disk_usage()}", flush=True)

    # Processes

    def everybody(self):
        return [*self.coordinators, *self.nodes, *self.separate_routers]

    def workers(self, nodes=None):
        return {worker.name: worker for worker in self.cluster.workers(nodes or self.nodes)}

    def start(self, members):
        for member in self.random.sample(members, len(members)):
            member.start()

    def note_exit(self, member, expected):
        status = member.process.wait(PATIENCE_SECONDS)
        assert status == expected, f"{member.name} exited with status {status}: {member.last_words()}"
        member.process = None
        self.exited |= {one["incarnation"] for one in self.healthy["members"]
                        if one["name"].split("-")[0] == member.name}

    def stop(self, members):
        for member in members:
            member.process.terminate()
        for member in members:
            self.note_exit(member, 0)

    def kill(self, members):
        for member in members:  # so that none notices the death of another
            member.signal(signal.SIGSTOP)
        for member in members:
            workers = member.pids()[1:]
            member.signal(signal.SIGKILL)
            self.note_exit(member, -signal.SIGKILL)
            for pid in workers:  # The first process of a namespace inherits the orphans.
                with contextlib.suppress(ChildProcessError):
                    os.waitpid(pid, 0)

    def crash_and_start(self):
        self.went_back = True
        self.kill(self.everybody())
        self.start(self.everybody())

    # Requests

    def client(self):
        return self.router.client(PATIENCE_SECONDS)

    def change(self, method, *arguments):
        with self.client() as client:
            method(client, *arguments)

    def call(self, *words):
        """Repeats the request while the reply is TRYAGAIN."""
        def attempt():
            replies = client.pipeline([words])
            return not str(replies[0]).startswith("TRYAGAIN") and replies
        with self.client() as client:
            reply, = wait_for(words, attempt, PATIENCE_SECONDS)
        if isinstance(reply, RedisError):
            raise reply
        return reply

    def command(self, *words, again=None):
        """Runs `chainring WORDS` and returns its output. A failure is retried if its output matches `again`."""
        def failure():
            done = subprocess.run([BINARY, *words], env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                                  text=True, timeout=PATIENCE_SECONDS, check=False)
            outputs.append(done.stdout + done.stderr)
            with open(os.path.join(self.cluster.directory, "commands.log"), "a", encoding="utf-8") as log:
                print("$ chainring", *words, "\n" + outputs[-1], file=log)
            assert done.returncode == 0 or again and re.search(again, outputs[-1]), f"{words} failed: {outputs[-1]}"
            return done.returncode and outputs[-1]
        outputs = []
        environment = {**os.environ, **SECRETS, "CHAINRING_HOST": self.router.host.address,
                       "CHAINRING_PORT": str(self.router.port)}
        self.wait_until_none(f"chainring {words[0]}", failure)
        return outputs[-1]

    # Conditions

    def wait_until_none(self, what, obstacles, seconds=PATIENCE_SECONDS, every=0.2):
        """Polls until obstacles() returns nothing. A timeout reports what it has returned last."""
        def is_over():
            nonlocal found
            for member in self.everybody():
                if member.process and member.process.poll() is not None:
                    self.note_exit(member, expected=None)
            try:
                found = obstacles()
            except (OSError, RedisError) as error:
                found = repr(error)
            return not found
        found = None
        try:
            wait_for(what, is_over, seconds, every)
        except AssertionError as error:
            raise AssertionError(f"{error}; last seen: {found}") from None

    def wait_for_status(self, what, condition, every=0.2):
        def obstacles():
            nonlocal status
            status = json.loads(self.call("RING", "STATUS", "JSON"))
            return not condition(status) and (status["slots"], [one["what"] for one in status["problems"]])
        status = None
        self.wait_until_none(what, obstacles, every=every)
        return status

    def is_current(self, member):
        return member["renewed"] and member["state"] in ("up", "joining") and member["incarnation"] not in self.exited

    def serves(self, status):
        return (status["slots"]["served"] == 16384 and status["stop"]["state"] == "none" and
                all(self.is_current(one) for one in status["members"] if one["slots"]) and self.cluster.serves())

    def wait_until_healthy(self):
        def is_healthy(status):
            logs = {one["name"]: one.get("log") for one in status["members"] if one["slots"]}
            return (logs == dict.fromkeys(self.workers(), log) and status["slots"]["short"] == 0 and
                    status["reshard"]["state"] == "idle" and
                    all(one["kind"] == "started_older" for one in status["problems"]) and  # It stays for a day.
                    all(one["state"] in ("leader", "follower") and "incarnation" in one
                        for one in status["coordinators"]) and self.serves(status))
        log = "counts" if self.contents.settings.get("appendonly") == b"yes" else None
        self.healthy = self.wait_for_status("a healthy cluster", is_healthy)

    def wait_for_steps(self, count):
        wait_for("the teller's steps", lambda: len(self.teller.times) >= count or self.teller.errors, PATIENCE_SECONDS)
        assert not self.teller.errors, f"the healthy cluster refused a write: {self.teller.errors}"

    def wait_until_durable(self):
        """Waits until the cluster has served for so long that no crash may lose the writes of earlier actions."""
        self.wait_for_steps(LOSS_SECONDS_MAX * STEPS_PER_SECOND)

    # Checks

    def replace_teller(self):
        self.teller.stop()
        self.teller = SlowTeller(f"teller{self.done}")

    def check_keys(self):
        teller = self.teller
        if teller.thread:
            teller.stop()
        with self.client() as client:
            wrong = [*(error for error in teller.errors if "MISCONF" in error), *self.contents.wrong_keys(client),
                     *teller.check(client, teller.certain if self.went_back else teller.steps)]
        teller.errors.clear()
        assert not wrong, "; ".join(wrong)

    def wrong_shared(self):
        with self.client() as client:
            wrong = [*self.contents.wrong_settings(client), *self.contents.wrong_shared(client)]
        for name, worker in self.workers().items():
            with worker.client() as client:
                wrong = wrong or [f"at {name}, {what}" for what in self.contents.wrong_settings(client)]
        return "; ".join(wrong)

    def files(self, pattern):
        return [path for node in self.nodes for path in pathlib.Path(node.directory).glob(pattern)]

    def needless_files(self):
        """A node needs its lock, the number of its workers, and the map and the log of each running process."""
        needed, cluster_id = [r".*\.lock", r"n\d\.workers"], self.healthy["cluster_id"]
        for one in filter(self.is_current, self.healthy["members"]):
            needed += [rf"{one['name']}-{cluster_id}\.map",
                       rf"{one['name']}-log-{cluster_id}-0*{one['incarnation']}-\d+\.aof"]
        return [path.name for path in self.files("*") if not re.fullmatch("|".join(needed), path.name)]

    # Disks

    def size_disks(self, shrink=False):
        """Sizes each disk for the share of the data that its node is going to have. A disk shrinks only when its files
        are at most twice that data, as a log is before a pass."""
        weights = {node: len(self.workers([node])) for node in self.nodes}
        total, most = sum(weights.values()), max(weights.values())
        for node, weight in weights.items():
            # A node has at most one copy of a slot, so the others take the surplus of a heavy node.
            share = min(1, IMBALANCE * weight * max(COPIES / total, (COPIES - 1) / (total - most)))
            if self.options.unsharded or self.options.spread:
                share = weight  # One worker may hold the home, and it has only its own part of the disk.
            data = share * (self.options.data_mb << 20)
            size = int(data * (DATA_FACTOR + WRITE_SECONDS / actions.OVERWRITE_SECONDS)) + RESERVE_BYTES
            size += COORDINATOR_BYTES
            disk = self.cluster.disks[node.host.name]
            usage = shutil.disk_usage(disk.directory)
            if size > usage.total or shrink and usage.used <= 2 * data:
                disk.resize(size)

    def disk_usage(self):
        usages = (shutil.disk_usage(disk.directory) for disk in self.cluster.disks.values())
        return "MiB on the disks: " + ", ".join(f"{usage.used >> 20} of {usage.total >> 20}" for usage in usages)
