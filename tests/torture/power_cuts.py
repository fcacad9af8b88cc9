"""./dev torture --power-cuts: a cluster with `appendonly yes`, all of whose processes are killed at once, many times.

After each cut the cluster must serve again by itself. Its data must be as it was at one moment, at most five seconds
earlier, and the status must name that moment [crash-kept]. No transaction may be there by half [one-cut].

With --always, each cut also drops what the logs have not synced, and no acknowledged write may be lost
[logs-are-complete].
"""

import contextlib
import itertools
import os
import pathlib
import random
import signal
import threading
import time

import faults
import sharding
from audit import base_keys, fill, told_by_nodes
from harness import RedisError, wait_for
from network import Network
from processes import Cluster, Disk, slow_syncs
from transfers import Teller

HOSTS = 4
TELLERS = 6
LOSS_SECONDS_MAX = 5
MOMENT_SLACK_SECONDS = 1  # The nodes do not write a mark at the same instant, and the time of keys is not our clock.
PATIENCE_SECONDS = 120
NODE_DISK_BYTES = 2 << 30  # in memory, so that other work on the machine cannot make a log fall behind
# A failover is not the subject here. The small logs make passes follow each other.
SETTINGS = ("--appendonly", "yes", "--auto-aof-rewrite-min-size", "1mb", "--lease-ms", "2000",
            "--request-timeout-ms", "10000")


def add_options(group):
    return [group.add_argument("--always", action="store_true", help="set appendfsync always, and drop unsynced bytes")]


def drop_unsynced(directory):
    """Returns how many bytes the logs have lost. See synced_sizes.cc."""
    dropped = 0
    for log in pathlib.Path(directory).rglob("*.aof"):
        record = log.with_name(log.name + ".synced")
        synced = record.stat().st_size if record.exists() else 0
        dropped += log.stat().st_size - synced
        os.truncate(log, synced)
    return dropped


def in_service(run):
    run.wait_for_all_copies()
    run.pause(0, 2)


def in_repair(run):
    """The last cut has left each slot with one copy."""
    run.pause(0.2, 2)


def in_pass(run):
    def passes():
        run.cluster.ask("SET", "filler", b"x" * 100_000)  # so that the logs of its nodes double soon
        return sum(told_by_nodes(run.cluster, "persistence", "aof_rewrites"))
    run.wait_for_all_copies()
    before = passes()
    wait_for("a pass", lambda: passes() > before, PATIENCE_SECONDS, every=0.01)
    run.pause(0, run.random.choice((0.05, 6)))  # while it copies, or while it settles and removes files


def in_move(run):
    """A learner waits about five seconds for its log, so some cuts come before the move's barrier and some after."""
    run.cluster.ask("RING", "WEIGHT", run.random.choice(faults.BASE_NODES), run.random.choice((50, 100, 200)))
    run.pause(0, 8)


def in_shutdown(run):
    run.pause(0.2, 2)
    for member in run.cluster.members.values():
        member.signal(signal.SIGTERM)
    run.pause(0, 0.5)


def in_start(run):
    """Two cuts, of which the second interrupts the start after the first."""
    def has_begun():  # Before that, the leader only waits for the old leases to expire.
        status = run.cluster.status() or {}
        is_over = (status.get("went_back") or {}).get("moment_ms", run.named_moment) != run.named_moment
        if run.options.always and status:  # Such a start names no moment.
            is_over = status["slots"]["served"] > 0 and all(one["renewed"] for one in status["members"])
        return is_over or (status.get("log_wait") or {}).get("state") in ("reading", "loading")
    run.pause(0.2, 2)
    run.cut_power()
    run.cluster.start(run.cluster.members)
    wait_for("the start", has_begun, PATIENCE_SECONDS, every=0.005)
    run.pause(0, 0.2)


KINDS = {"service": in_service, "repair": in_repair, "pass": in_pass, "move": in_move, "shutdown": in_shutdown,
         "start": in_start}


class PowerCuts:
    """Four nodes keep three copies, so no log has all slots."""

    def __init__(self, options, directory):
        self.options = options
        self.random = random.Random(options.seed)
        hosts = Network(HOSTS).hosts
        self.cluster = Cluster(hosts, directory, routers=(hosts[0], hosts[3]), small_disks=True, initial_nodes=HOSTS,
                               settings=(*SETTINGS, *(("--appendfsync", "always") if options.always else ())))
        if options.router_inside:
            self.cluster.put_routers_inside()
        for node in self.cluster.role("node"):
            self.cluster.disks[node.name] = Disk(node.directory, NODE_DISK_BYTES)
            if options.always:
                node.variables["LD_PRELOAD"] = os.environ["SYNCED_SIZES_LIBRARY"]
        self.dropped_bytes = 0
        self.tellers = [Teller(f"teller{number}") for number in range(TELLERS)]
        self.stopping = threading.Event()
        self.cut_at = None  # the wall-clock time of the first cut since the cluster last served
        self.named_moment = None
        self.filled_at = None  # the wall-clock time at which the keys that never change were acknowledged
        self.losses = []  # in seconds, for each cut
        self.violations = []

    def run(self):
        self.start()
        sharding.prepare(self.cluster, self.options)
        fill(self.cluster, self.options.keys)
        self.filled_at = time.time()
        until = time.monotonic() + self.options.minutes * 60
        for kind in faults.deck(self.random, self.options.kinds, self.options.rounds):
            if time.monotonic() > until or self.violations:
                break
            self.incident(kind)
        self.tell_all()
        return 1 if self.violations else 0

    def tell_all(self):
        print(f"{len(self.losses)} power cuts, {sum(teller.steps for teller in self.tellers)} transactions kept, "
              f"{self.dropped_bytes} unsynced bytes dropped, "
              f"longest loss {max(self.losses, default=0):.1f} s, violations: {len(self.violations)}", flush=True)

    def violate(self, what):
        self.violations.append(what)
        print(f"VIOLATION: {what}", flush=True)

    def pause(self, least, most):
        self.stopping.wait(self.random.uniform(least, most))

    def wait_for_all_copies(self):
        def has_all():
            status = self.cluster.status()
            return status and status["slots"]["short"] == 0 and status["reshard"]["state"] == "idle"
        wait_for("all copies", has_all, PATIENCE_SECONDS, every=0.1)

    def start(self):
        def serves(router):
            try:
                with router.client() as client:
                    return client.call("DBSIZE") >= 0
            except (OSError, RedisError):
                return False
        self.cluster.start(self.random.sample(list(self.cluster.members), len(self.cluster.members)))
        try:
            wait_for("all slots", lambda: all(map(serves, self.cluster.role("router"))), PATIENCE_SECONDS, every=0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}; the status is {self.cluster.status()}") from None

    def cut_power(self):
        members = list(self.cluster.members.values())
        self.cut_at = self.cut_at or time.time()
        for member in members:  # so that none notices the death of another
            member.signal(signal.SIGSTOP)
        for member in members:
            member.kill(0)
            if member.process.returncode not in (0, -signal.SIGKILL):
                self.violate(f"{member.name} ended by itself: {member.last_words()} ({member.log})")
        if self.options.always:
            self.dropped_bytes += sum(drop_unsynced(node.directory) for node in self.cluster.role("node"))

    def incident(self, kind):
        for teller, router in zip(self.tellers, itertools.cycle(self.cluster.role("router"))):
            teller.start(lambda router=router: router.client(PATIENCE_SECONDS))
        # An earlier cut would be allowed to lose the keys that never change.
        safe_at = self.filled_at + (0 if self.options.always else LOSS_SECONDS_MAX)
        wait_for("a step of each client", lambda: all(teller.errors or teller.times and teller.times[-1] > safe_at
                                                      for teller in self.tellers), PATIENCE_SECONDS)
        if self.options.switches:
            print(sharding.switch(self.cluster, self.options), flush=True)
        with contextlib.ExitStack() as delays:
            for node in self.cluster.role("node") if self.options.always else ():  # so that a cut finds unsynced bytes
                delays.enter_context(slow_syncs([node], self.random.randint(1, 8)))
            KINDS[kind](self)
            self.cut_power()
        for teller in self.tellers:
            teller.stop()
            if teller.errors and kind != "shutdown":
                self.violate(f"{teller.name} got an error before the cut: {teller.errors[0]}")
            teller.errors.clear()
        acknowledged = [teller.steps for teller in self.tellers]
        made = sum(len(teller.times) for teller in self.tellers)
        begun = time.monotonic()
        self.start()
        took = time.monotonic() - begun
        self.losses.append(self.check(kind))
        self.cut_at = None
        lost = sum(max(0, steps - teller.steps) for teller, steps in zip(self.tellers, acknowledged))
        print(f"cut in {kind + ':':10s} served after {took:.1f} s; {lost} of {made} transactions lost, "
              f"the oldest from {self.losses[-1]:.2f} s before the cut", flush=True)

    def check(self, kind):
        """Returns how long before the cut the oldest lost transaction was acknowledged."""
        kept_until = self.cut_at - LOSS_SECONDS_MAX
        status = wait_for("a status", self.cluster.status, PATIENCE_SECONDS)
        moment = (status.get("went_back") or {}).get("moment_ms")
        if self.options.always:
            kept_until = time.time()
            if moment is not None:
                self.violate(f"the status says that the data went back: {status['went_back']['text']}")
        elif moment != self.named_moment:
            self.named_moment = moment
            if moment / 1000 < kept_until:
                self.violate(f"the named moment is {self.cut_at - moment / 1000:.1f} s before the cut")
            if moment / 1000 < self.cut_at:  # A later one is that of a second cut, after a start that had finished.
                kept_until = max(kept_until, moment / 1000 - MOMENT_SLACK_SECONDS)
        elif kind != "shutdown":  # whose files may have all slots
            self.violate("the status names no moment for this start")
        loss = 0.0
        for teller, router in zip(self.tellers, itertools.cycle(self.cluster.role("router"))):
            times, certain = teller.times, teller.certain
            with router.client(PATIENCE_SECONDS) as client:
                for wrong in teller.check(client, teller.steps_before(kept_until)):
                    self.violate(wrong)
            loss = max([loss, *(self.cut_at - at for at in times[max(0, teller.steps - certain):])])
        with self.cluster.role("router")[0].client(PATIENCE_SECONDS) as client:
            self.check_unchanged_keys(client)
        return loss

    def check_unchanged_keys(self, client):
        keys = list(base_keys(self.options.keys).items())
        for first in range(0, len(keys), 1000):
            some = keys[first:first + 1000]
            for (key, value), found in zip(some, client.call("MGET", *(key for key, _ in some))):
                if found != value:
                    return self.violate(f"the key {key} was written at the beginning, and is now {found!r:.100}")
        return None
