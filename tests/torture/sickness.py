"""./dev torture --sick: a host is sick for a long time, and then recovers or dies.

Ballast and a low `copy-rate` make a full copy take long, as it does with gigabytes. So a node that deletes its data
does not have it back when the sick host dies.

Each sickness is a function that makes the hosts of a Course sick, registers the cure, and returns a description.
"""

import binascii
import contextlib
import math
import random
import signal
import threading
import time

from faults import Incident
from harness import RedisError, wait_for
from network import Wire
from processes import slow_syncs

SLOTS = 16384
BALLAST_KEYS = [f"ballast:{number}" for number in range(4096)]
WATCHED_SLOTS = [binascii.crc_hqx(key.encode(), 0) % SLOTS for key in BALLAST_KEYS[::32]]
EMPTY_SHARE_MAX = 0.1  # A node that replaces its slots one by one lacks a few at any moment.
LOOK_SECONDS = 0.25
PAUSE_SECONDS = 2
RETURN_SECONDS = 5  # for which copying stays slow after a recovery
SERVICE_SECONDS = 30
LOG_SECONDS = 5
WHOLE_SECONDS = 90
VICTIMS = ("leader", "follower", "all")
ENDINGS = ("recover", "die")


class Fatal(Exception):
    """A violation after which the run cannot go on."""


def add_options(group):
    add = group.add_argument
    return [
        add("--victim", choices=VICTIMS, help="the coordinator whose host gets sick (default: random)"),
        add("--ending", choices=ENDINGS, help="what the sick host does in the end (default: random)"),
        add("--seconds", type=float, default=25, help="how long a sickness lasts (default: 25)"),
        add("--ballast-mb", type=int, default=64, help="the size of the data that makes copying slow (default: 64)"),
        add("--copy-seconds", type=int, default=60, help="about how long a full copy takes (default: 60)"),
        add("--workers", type=int, default=1, help="the workers of each node (default: 1)"),
        add("--full-cache", action="store_true", help="keep the memory full, so that keys are evicted all the time"),
        add("--appendonly", action="store_true", help="set appendonly yes")]


def make_ballast(megabytes):
    """The values are random, so that a full cache cannot compress them."""
    source = random.Random(0)
    return {key: source.randbytes((megabytes << 20) // len(BALLAST_KEYS)) for key in BALLAST_KEYS}


def delay(course):
    delay_ms = course.random.choice((30, 50, 100))
    course.set_wires(Wire(delay_ms=delay_ms), outward=False)
    return f"packets arrive {delay_ms} ms late"


def jitter(course):
    most_ms = course.random.choice((7, 50, 200))
    course.set_wires(Wire(delay_ms=1, jitter_ms=most_ms - 1, in_order=True), outward=False)
    return f"packets arrive 1 to {most_ms} ms late"


def loss(course):
    percent = course.random.choice((5, 10, 20))
    course.set_wires(Wire(loss=percent / 100))
    return f"{percent} % of the packets are lost"


def low_bandwidth(course):
    megabits = course.random.choice((1, 2, 8))
    for host in course.hosts:
        course.world.network.throttle(host, megabits * 1000)
    return f"the link carries {megabits} Mbit/s"


def stutter(course):
    longest = course.random.choice((0.2, 0.5, 1.0))
    rhythm = [(course.world.seconds(0.05, longest), course.world.seconds(0.1, 1)) for _ in range(20)]
    for member in course.members_on(course.hosts):
        course.cures.callback(course.world.slow_down(member, 0, rhythm).undo)
    return f"the processes keep pausing for up to {longest} s"


def slow_disk(course):
    delay_ms = course.random.choice((200, 500))
    roles = ("coordinator", "node") if course.options.appendonly else ("coordinator",)
    course.cures.enter_context(slow_syncs(course.members_on(course.hosts, roles), delay_ms))
    return f"syncs take {delay_ms} ms"


def blocked_log(course):
    """A quiet process would not notice, so a setting is changed, which every node and router logs."""
    for member in course.members_on(course.hosts):
        course.cures.enter_context(member.log_pipe.blocked())
    course.set_copy_rate(course.copy_rate + 1)
    course.watch(PAUSE_SECONDS)
    for member in course.members_on(course.hosts):
        try:
            with member.client(LOG_SECONDS) as client:
                client.call("PING")
        except TimeoutError:
            course.board.violate(f"{member.name} does not answer while its log is blocked")
    return "nobody reads the logs"


SICKNESSES = {"delay": delay, "jitter": jitter, "loss": loss, "low bandwidth": low_bandwidth, "stutter": stutter,
              "slow syncs": slow_disk, "blocked log": blocked_log}
KINDS = (*SICKNESSES, "two pauses")


def empty_share(workers, slots):
    """The share of these slots in which none of a node's workers has a key. It is 0 if one does not answer."""
    counts = []
    for worker in workers:
        try:
            with worker.client() as client:
                counts.append(client.pipeline([("CLUSTER", "COUNTKEYSINSLOT", slot) for slot in slots]))
        except (OSError, RedisError):
            return 0
    return sum(not any(of_slot) for of_slot in zip(*counts)) / len(slots)


class Course:
    """One incident, from the first symptom until all copies are back."""

    def __init__(self, world, board, options):
        self.world, self.cluster, self.random = world, world.cluster, world.random
        self.board, self.options = board, options
        victim = options.victim or self.random.choices(VICTIMS, (2, 2, 1))[0]
        self.ending = options.ending or self.random.choice(ENDINGS)
        status = wait_for("a whole cluster", self.cluster.is_whole, WHOLE_SECONDS)
        leader = self.cluster.members[status["leader"]].host
        follower = self.random.choice([host for host in world.hosts[:3] if host is not leader])
        self.host = follower if victim == "follower" else leader  # the one that may die
        self.name = f"{self.host.name} ({'leader' if self.host is leader else 'follower'})"
        self.hosts = world.hosts[:3] if victim == "all" else [self.host]  # those that get sick
        self.keepers = set(self.cluster.role("node"))  # the nodes that must keep their data
        self.pids = {node: node.pids() for node in self.keepers}
        self.fewest_copies = status["copies"]
        self.cures = contextlib.ExitStack()
        senders = 2 * options.workers  # The rate applies to each worker of the two other nodes.
        self.copy_rate = math.ceil((options.ballast_mb << 20) / options.copy_seconds / senders)

    def members_on(self, hosts, roles=("node", "coordinator", "router")):
        return [member for member in self.cluster.members.values() if member.host in hosts and member.role in roles]

    def set_wires(self, wire, **directions):
        for host in self.hosts:
            self.world.network.around(host, wire, **directions)

    def run(self, kind):
        self.set_copy_rate(self.copy_rate)
        with self.cures:
            self.cures.callback(self.world.network.heal)
            what = self.sicken(kind) if kind in SICKNESSES else self.pause_the_others()
            if self.ending == "die":
                self.kill_host()
        for member in self.members_on([self.host]):
            if member.start_at is not None:
                member.start_at = 0
        ending = f"{self.name} died" if self.ending == "die" else "recovered"
        return Incident(f"{what}; {ending}; fewest copies: {self.fewest_copies}")

    def repair(self):
        """Lifts the limit on copying, and keeps checking until all copies are back."""
        if self.ending == "recover":
            self.watch(RETURN_SECONDS, self.cluster.is_whole)
        self.set_copy_rate(0)
        self.watch(SERVICE_SECONDS, self.cluster.is_whole)

    def set_copy_rate(self, rate):
        if not self.watch(WHOLE_SECONDS, lambda: self.cluster.ask("CONFIG", "SET", "copy-rate", rate) == "OK"):
            raise Fatal(f"copy-rate cannot be set: {self.cluster.status()}")

    def sicken(self, kind):
        if len(self.hosts) == 1:
            self.keepers -= set(self.members_on(self.hosts))
        what = f"at {self.name if len(self.hosts) == 1 else 'all hosts'}, {SICKNESSES[kind](self)}"
        print(f"[{self.board.clock()}] {what}", flush=True)
        self.watch(self.options.seconds)
        return what

    def pause_the_others(self):
        """After each pause the node gets time to catch up, but not enough for a full copy."""
        nodes = [node for node in self.cluster.role("node") if node.host is not self.host]
        for node in nodes:
            pause = self.world.freeze("pause", [node], PAUSE_SECONDS)
            threading.Event().wait(pause.seconds)
            pause.undo()
            self.watch(self.options.seconds, self.cluster.is_whole)
        return f"{' and then '.join(node.name for node in nodes)} paused"

    def kill_host(self):
        """The other hosts must serve all slots without it, even if they are still sick."""
        members = self.members_on([self.host])
        self.keepers -= set(members)
        for member in members:  # so that a parent cannot report the exit of its workers
            member.signal(signal.SIGSTOP)
        for member in members:
            self.pids.pop(member, None)
            member.kill(math.inf)
        killed = time.monotonic()
        # Until the old leases have expired, the nodes would also serve without a leader.
        if not self.watch(SERVICE_SECONDS, lambda: time.monotonic() - killed > PAUSE_SECONDS and self.cluster.serves()):
            slots = (self.cluster.status() or {}).get("slots", "no leader answers")
            self.board.violate(f"not all slots are served {SERVICE_SECONDS} s after {self.name} died: {slots}")

    def watch(self, seconds, is_done=lambda: False):
        """Checks the cluster again and again. Returns whether is_done() became true in time."""
        def look():
            done = is_done()
            self.check_nodes()
            self.check_slots()
            return bool(done)
        try:
            return wait_for("the end of a phase", look, seconds, every=LOOK_SECONDS)
        except AssertionError:
            return False

    def check_nodes(self):
        for node in list(self.keepers):
            has_home = self.options.unsharded or self.options.spread
            share = empty_share(self.cluster.workers([node]), [0] if has_home else WATCHED_SLOTS)
            if share > EMPTY_SHARE_MAX:
                self.keepers.remove(node)
                self.board.violate(f"{node.name} had to keep its data, but {share:.0%} of its slots are empty")
        for node, before in self.pids.items():
            self.pids[node] = now = node.pids()
            if now[:1] == before[:1] and set(before) - set(now):
                self.board.violate(f"a worker of {node.name} exited by itself ({node.log})")

    def check_slots(self):
        if status := self.cluster.status():
            self.fewest_copies = min(self.fewest_copies, *(len(one["chain"]) for one in status["ranges"]))
            if lost := status["slots"]["lost"] or status.get("last_loss", {}).get("slots"):
                raise Fatal(f"{lost} of {SLOTS} slots are lost")
