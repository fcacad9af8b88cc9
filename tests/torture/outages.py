"""./dev torture --zones: a link or a zone fails, or all hosts are starved of CPU.

Each kind is a function that injects its fault into an Outage, and makes the checks that apply to it.
"""

import contextlib
import http.client
import math
import random
import time

from audit import BATCH, PATIENCE_SECONDS, pipeline, told_by_nodes
from faults import Incident
from harness import RedisError, wait_for
from network import Wire
from processes import HTTP_PORT

NODES, ZONES, WORKERS = 6, 3, 2
REPAIR_AFTER_SECONDS = 45  # longer than all outages but the loss of a zone
HANDLED_SECONDS = 15
RETURN_SECONDS = 10
MEASURED_SECONDS = 4
LOOK_SECONDS = 0.1
COORDINATOR_PAUSE_SECONDS = 0.08
DELAY_MS = 100
PACKET_BYTES_MAX = 1450
VALUE_BYTES = 2000
KEPT_SHARE_MIN = 0.85  # Backlogs and the keys of the other clients take some memory.


class Cache:
    """Keys with a TTL that keep the memory full. Their values are larger than a packet, and cannot be compressed."""

    def __init__(self, cluster):
        self.cluster, self.keys = cluster, []

    def next_write(self):
        self.keys.append(f"evictable:{len(self.keys)}")
        return "SET", self.keys[-1], random.randbytes(VALUE_BYTES), "EX", 86400

    def fill(self):
        def evicted_after_batch():
            pipeline(self.cluster, [self.next_write() for _ in range(BATCH)])
            return sum(told_by_nodes(self.cluster, "stats", "evicted_keys"))
        before = evicted_after_batch()
        wait_for("a full cache", lambda: evicted_after_batch() > before, 5 * PATIENCE_SECONDS)

    def count(self, command="EXISTS"):
        """Sends the command with all keys, and returns the sum of the replies."""
        def ask():
            commands = [(command, *self.keys[at:at + BATCH]) for at in range(0, len(self.keys), BATCH)]
            replies = pipeline(self.cluster, commands)
            return replies and all(isinstance(reply, int) for reply in replies) and replies
        return sum(wait_for(f"replies to {command}", ask, PATIENCE_SECONDS))


def node_name(worker):
    return worker.partition("-")[0]


def nodes_out(status, workers=WORKERS):
    """The nodes that have a worker without slots."""
    serving = [node_name(one["name"]) for one in status["members"] if one["slots"]]
    return {f"n{number}" for number in range(1, NODES + 1) if serving.count(f"n{number}") < workers}


def named_faults(status):
    """The kinds of the problems and warnings about hosts and links."""
    return {one["kind"] for one in status["problems"] + status.get("warnings", [])
            if one["kind"].startswith(("host_", "link_"))}


def wrong_chains(status, copies_min):
    """Yields what is wrong with the chains."""
    for one in status["ranges"]:
        chain = one["chain"]
        if len(chain) < copies_min:
            yield f"a chain has fewer than {copies_min} copies"
        if len(set(map(node_name, chain))) < len(chain):
            yield "two workers of one node share a chain"


def is_ready(router):
    with contextlib.closing(http.client.HTTPConnection(router.host.address, HTTP_PORT, PATIENCE_SECONDS)) as probe:
        probe.request("GET", "/readyz")
        return probe.getresponse().status == http.client.OK


class Outage:
    """One incident, from the fault until it is healed."""

    def __init__(self, world, board, cache):
        self.world, self.cluster, self.board, self.cache = world, world.cluster, board, cache
        self.hosts = world.hosts[:NODES]
        self.affected = []  # the failed hosts, or the ends of the failed link
        self.reported = set()
        self.notes = []
        cache.fill()
        self.usual_ms = self.measure_writes()
        self.keys_before = cache.count()

    def run(self, kind):
        KINDS[kind](self)
        return Incident("; ".join(self.notes), undo=self.heal)

    def heal(self):
        self.world.network.heal()
        for member in self.members_on(self.affected):
            if member.start_at is not None:
                member.start_at = 0

    def violate(self, what):
        if what not in self.reported:
            self.reported.add(what)
            self.board.violate(what)

    def members_on(self, hosts):
        return [member for member in self.cluster.members.values() if member.host in hosts]

    def affect(self, hosts):
        self.affected = hosts
        self.notes.append(f"at {' and '.join(host.name for host in hosts)}")

    def some_zone(self):
        return self.hosts[self.world.random.randrange(ZONES)::ZONES]

    def break_link(self, wire):
        """The ends are in different zones, so that they share chains."""
        draw = self.world.random
        self.affect([draw.choice(self.hosts[zone::ZONES]) for zone in draw.sample(range(ZONES), 2)])
        self.world.between(*self.affected, wire)
        self.watch(HANDLED_SECONDS)

    def surround(self, hosts, wire):
        self.affect(hosts)
        self.world.network.between(hosts, self.world.hosts, wire)
        self.watch(HANDLED_SECONDS)

    def cut_power(self, hosts):
        self.affect(hosts)
        self.world.network.between(hosts, self.world.hosts, Wire(cut=True))
        for member in self.members_on(hosts):
            member.kill(math.inf)

    def watch(self, seconds, copies_min=2):
        """Checks the chains again and again. Large values keep coming, and nobody waits long for their replies."""
        until = time.monotonic() + seconds

        def look():
            with contextlib.suppress(OSError, RedisError), self.cluster.members["r1"].client(LOOK_SECONDS) as client:
                client.call(*self.cache.next_write())
            for wrong in wrong_chains(self.cluster.status() or {"ranges": []}, copies_min):
                self.violate(wrong)
            return time.monotonic() > until
        wait_for("the end of a phase", look, seconds + PATIENCE_SECONDS, every=LOOK_SECONDS)

    def status(self):
        return wait_for("a status", self.cluster.status, PATIENCE_SECONDS)

    def measure_writes(self):
        """The 90th percentile at the healthy routers, in milliseconds. A higher one would measure the test machine."""
        routers = [router for router in self.cluster.role("router") if router.host not in self.affected]
        until, waits = time.monotonic() + MEASURED_SECONDS, []
        while (began := time.monotonic()) < until:
            router = routers[len(waits) % len(routers)]
            try:
                with router.client(HANDLED_SECONDS) as client:
                    client.call(*self.cache.next_write())
            except (OSError, RedisError) as error:
                self.violate(f"a write failed at the healthy router {router.name}: {error}")
            waits.append(1000 * (time.monotonic() - began))
        return sorted(waits)[len(waits) * 9 // 10]

    def check(self, out_max, needs_reason=False):
        """A node that cannot reach the leader is absent, which needs no other reason in the status."""
        status = self.status()
        out = nodes_out(status, self.cluster.workers_each)
        affected = {member.name for member in self.members_on(self.affected)}
        reasons = named_faults(status)
        if len(out) > out_max or out - affected:
            self.violate(f"more nodes are out of their chains than the fault requires: {sorted(out)}")
        if out and needs_reason and not reasons and status["leader"] not in affected:
            self.violate("a node is excluded, and the status gives no reason")
        for wrong in wrong_chains(status, 2):
            self.violate(wrong)
        now_ms = self.measure_writes()
        if now_ms > max(2 * self.usual_ms, DELAY_MS):
            self.violate(f"the p90 of writes at healthy routers has risen from {self.usual_ms:.0f} to {now_ms:.0f} ms")
        if self.reported:  # Some slots may be unavailable, so the keys cannot be counted.
            return
        keys = self.cache.count()
        if keys < KEPT_SHARE_MIN * self.keys_before:
            self.violate(f"the cache had {self.keys_before} keys, and has {keys}")
        self.notes += [f"{status['leader']} leads", f"out: {' '.join(sorted(out) + sorted(reasons)) or 'nobody'}",
                       f"p90 from {self.usual_ms:.1f} to {now_ms:.1f} ms", f"{keys / self.keys_before:.0%} of the keys"]

    def check_routers(self):
        """Probes and Sentinel answers must lead away from the affected hosts."""
        avoided = [host.address.encode() for host in self.affected]
        for router in self.cluster.role("router"):
            is_healthy = router.host not in self.affected
            if is_ready(router) != is_healthy:
                self.violate(f"{router.name} is {'healthy and not' if is_healthy else 'cut off and'} ready")
            with router.client(HANDLED_SECONDS) as client:
                if client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[0] in avoided:
                    self.violate(f"{router.name} sends Sentinel clients to a router that is cut off")


def bad_link(outage, wire):
    outage.break_link(wire)
    outage.check(out_max=1, needs_reason=True)


def other_end_dies(outage):
    outage.break_link(Wire(cut=True))
    out = [outage.cluster.members[name].host for name in nodes_out(outage.status(), outage.cluster.workers_each)]
    outage.cut_power([min(outage.affected, key=out.count)])
    outage.watch(RETURN_SECONDS, copies_min=1)
    outage.check(out_max=1)


def slow_zone(outage):
    outage.surround(outage.some_zone(), Wire(delay_ms=DELAY_MS))
    outage.check(out_max=NODES // ZONES, needs_reason=True)


def cut_off(outage, hosts):
    outage.surround(hosts, Wire(cut=True))
    outage.check_routers()
    outage.check(out_max=len(hosts))


def lose_zone(outage):
    outage.cut_power(outage.some_zone())
    outage.watch(REPAIR_AFTER_SECONDS + HANDLED_SECONDS)
    outage.check(out_max=NODES // ZONES)


def starve(outage):
    """Signals ration the CPU time, so that the effect does not depend on the cores of the test machine.

    A scheduler favours the coordinators, because they use little CPU time. So there is a leader that can remove nodes.
    """
    world = outage.world
    longest = world.seconds(1, 4)
    outage.notes.append(f"all processes keep pausing for up to {longest} s")
    with contextlib.ExitStack() as cures:
        for member in outage.members_on(outage.hosts):
            most = COORDINATOR_PAUSE_SECONDS if member.role == "coordinator" else longest
            rhythm = [(world.seconds(0, most), world.seconds(0.05, 0.3)) for _ in range(50)]
            cures.callback(world.slow_down(member, 0, rhythm).undo)
        outage.watch(2 * HANDLED_SECONDS)
    outage.watch(MEASURED_SECONDS)


KINDS = {"cut link": lambda outage: bad_link(outage, Wire(cut=True)),
         "large packets": lambda outage: bad_link(outage, Wire(packet_bytes_max=PACKET_BYTES_MAX)),
         "other end dies": other_end_dies,
         "slow zone": slow_zone,
         "cut off host": lambda outage: cut_off(outage, outage.some_zone()[:1]),
         "cut off zone": lambda outage: cut_off(outage, outage.some_zone()),
         "lose zone": lose_zone,
         "starve": starve}
