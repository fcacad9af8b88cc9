"""./dev torture --greedy: nothing fails, but clients ask for more than the links and the memory can take [auto-fits].

Each kind of incident is a Crowd, whose clients know every reply beforehand, or a Hoard of hoarders.py.
"""

import asyncio
import collections
import dataclasses
import itertools
import pathlib
import random
import re
import resource
import socket
import threading
import time
from collections.abc import Callable

import faults
import hoarders
import sharding
from harness import Client, wait_for
from network import GATEWAY, Network
from processes import PASSWORD, Cluster

LIMIT_MB = 256  # of each node and router
# A busy machine must not cost a lease. request-timeout-ms keeps its default.
SETTINGS = ("--lease-ms", "1900", "--election-ms", "500")
BALLAST_KEYS, PAGES = 40, 12  # of a megabyte each
LOOK_SECONDS = 0.05
LOAD_SECONDS_MAX = 300
WHOLE_SECONDS = 90
CHUNK_BYTES = 1 << 16
ESTABLISHED = "01"
CLIENTS_ADDRESS = socket.inet_aton(GATEWAY)[::-1].hex().upper()  # as in /proc/net/tcp
OK = b"+OK\r\n"


def add_options(group):
    return [group.add_argument("--mbit", type=int, default=400, help="the speed of each node's link (default: 400)")]


def bulk(value):
    return b"$%d\r\n%s\r\n" % (len(value), value)


def call(reply, *words):
    return Client.encode(words), reply


PAGE, ITEM, RESULT = (random.Random(0).randbytes(size) for size in (1_000_000, 4000, 8000))
ONE_PAGE, TWO_PAGES = bulk(PAGE), b"*2\r\n" + 2 * bulk(PAGE)
KEYS = ["{feed}", *(f"page{number}" for number in range(1, PAGES))]  # Direct clients use the slot of the feed.
PAIRS = list(zip(KEYS, KEYS[1:]))
GETS = [call(ONE_PAGE, "GET", key) for key in KEYS]
SETS = [call(OK, "SET", key, PAGE) for key in KEYS]
LONG_TEXT = bulk(b"v" * 3_000_000)
READ_FEED = call(b"*500\r\n" + 500 * bulk(ITEM), "LRANGE", "feed", 0, -1)


def some(calls, count):
    """Each client takes so many of the calls, and begins at another one."""
    return lambda client: (calls[(client + number) % len(calls)] for number in range(count))


def set_and_take(_):
    for number in range(20_000):
        yield call(OK, "SET", f"result{number}", RESULT)
        yield call(bulk(RESULT), "GETDEL", f"result{number}")


def large_after_small(client):
    return [*(call(b"$-1\r\n", "GET", f"absent{number}") for number in range(5000)), *some(GETS, 100)(client)]


def transactions(client):
    for pair in some(PAIRS, 3)(client):
        yield from (call(OK, "MULTI"), *(call(b"+QUEUED\r\n", "GET", key) for key in pair), call(TWO_PAGES, "EXEC"))


def counting_scripts(client):
    """A script that runs twice returns nil."""
    script = "return redis.call('INCR', KEYS[1]) == 1 and string.rep('v', 3000000)"
    counters = [f"counter{client}:{number}" for number in range(4)]
    return [*(call(LONG_TEXT, "EVAL", script, 1, counter) for counter in counters),
            *(call(bulk(b"1"), "GETDEL", counter) for counter in counters)]


def small_calls(_):
    for number in itertools.count():
        yield call(OK, "SET", f"small{number % 20}", number)
        yield call(bulk(b"%d" % number), "GET", f"small{number % 20}")


def renewals(_):
    yield call(OK, "SET", "lock:renewed", "holder", "PX", 3000)
    yield from itertools.repeat(call(b":1\r\n", "PEXPIRE", "lock:renewed", 3000))


@dataclasses.dataclass(frozen=True)
class Crowd:
    clients: int
    calls: Callable  # gives the pairs of request and reply for the client with this number
    depth: int = 1000  # of the pipeline
    pause: float = 0  # seconds after each reply, or after each chunk of a long one
    timeout: float | None = None  # seconds after which a client leaves
    connections: int = 1  # that each client makes, one after the other
    direct: bool = False


KINDS = {
    "readers": Crowd(400, some([READ_FEED], 1)),
    "burst": Crowd(50, some(SETS, 8)),
    "thousands": Crowd(3000, some([call(OK, "SET", f"part{number}", PAGE[:100_000]) for number in range(PAGES)], 1)),
    "read pipeline": Crowd(1, some(GETS, 800)),
    "write pipeline": Crowd(1, some(SETS, 300)),
    "impatient": Crowd(150, some(GETS, 3), timeout=1, connections=10),
    "getdel": Crowd(1, set_and_take, depth=200),
    "large after small": Crowd(5, large_after_small),
    "mget": Crowd(50, some([call(TWO_PAGES, "MGET", *pair) for pair in PAIRS], 4)),
    "multi": Crowd(50, transactions),
    "scripts": Crowd(50, some([call(ONE_PAGE, "EVAL", "return redis.call('GET', KEYS[1])", 1, key) for key in KEYS],
                              8)),
    "writing scripts": Crowd(50, counting_scripts),
    "slow readers": Crowd(40, some(GETS, 8), pause=0.06),
    "direct": Crowd(100, some([READ_FEED, GETS[0], SETS[0]], 3), direct=True),
    **hoarders.KINDS,
}
NEIGHBOUR, RENEWER = Crowd(1, small_calls, depth=1, pause=0.01), Crowd(1, renewals, depth=1, pause=0.5)


class WrongReply(Exception):
    pass


class Visit:
    """The clients of a crowd at one server, and what they have seen. A client ends at its first complaint."""

    def __init__(self, crowd, server):
        self.crowd, self.server = crowd, server
        self.complaints = collections.Counter()
        self.longest_wait = 0.0

    async def run(self):
        await asyncio.gather(*map(self.client, range(self.crowd.clients)))

    async def client(self, number):
        for _ in range(self.crowd.connections):
            try:
                await asyncio.wait_for(self.talk(number), self.crowd.timeout or LOAD_SECONDS_MAX)
            except asyncio.TimeoutError:
                if not self.crowd.timeout:
                    self.complaints[f"did not finish in {LOAD_SECONDS_MAX} s"] += 1
            except (OSError, EOFError):
                self.complaints["lost the connection"] += 1
            except WrongReply as wrong:
                self.complaints[f"got {wrong}"] += 1

    async def talk(self, number):
        reader, writer = await asyncio.open_connection(self.server.host.address, self.server.port)
        # With thousands of clients, this loop pauses for seconds. The kernel must be able to finish their requests.
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 20)
        awaited, places = asyncio.Queue(), asyncio.Semaphore(self.crowd.depth)

        async def send():
            try:
                for request, reply in self.crowd.calls(number):
                    await places.acquire()
                    awaited.put_nowait((reply, time.monotonic()))
                    writer.write(request)
                    await writer.drain()
            except OSError:
                pass  # The reader notices it too.
            awaited.put_nowait(None)
        writer.write(Client.encode(("AUTH", PASSWORD)))
        sender = asyncio.create_task(send())
        try:
            await self.expect(reader, OK, time.monotonic())
            while one := await awaited.get():
                await self.expect(reader, *one)
                places.release()
        finally:
            sender.cancel()
            writer.transport.abort()

    async def expect(self, reader, reply, since):
        read = 0
        while read < len(reply):
            chunk = await (reader.read(min(CHUNK_BYTES, len(reply) - read)) if read else reader.readline())
            self.longest_wait = max(self.longest_wait, time.monotonic() - since)
            if not chunk:
                raise EOFError
            if not reply.startswith(chunk, read):
                raise WrongReply(repr(chunk[:70]))
            read += len(chunk)
            if self.crowd.pause:
                await asyncio.sleep(self.crowd.pause)


def look_at(member):
    """Returns its megabytes, including the queues of its host's sockets, and the links of that host."""
    proc = pathlib.Path("/proc", str(member.process.pid))
    rows = [line.split() for line in (proc / "net/tcp").read_text().splitlines()[1:]]
    queued = sum(int(count, 16) for row in rows for count in row[4].split(":"))
    resident = re.search(r"RssAnon:\s*(\d+)", (proc / "status").read_text())
    links = {(row[1], row[2]) for row in rows if row[3] == ESTABLISHED and not row[2].startswith(CLIENTS_ADDRESS)}
    return (int(resident[1] if resident else 0) * 1024 + queued) >> 20, links


class Overload:
    """Three hosts with a slow link have a node and a coordinator each. A fourth has the router, if it is separate."""

    def __init__(self, options, directory):
        self.options = options
        self.network = Network(4)
        routers = () if options.router_inside else self.network.hosts[3:]
        self.cluster = Cluster(self.network.hosts, directory, routers=routers, settings=SETTINGS)
        del self.cluster.members[faults.SPARE]
        self.limited = self.cluster.role("node") + self.cluster.role("router")
        if options.router_inside:
            self.cluster.put_routers_inside()
        self.limit_mb = 2 * LIMIT_MB if options.router_inside else LIMIT_MB  # of a process
        for member in self.cluster.role("node") + self.cluster.role("router"):
            member.limit_memory(self.limit_mb)
        self.router = self.cluster.role("router")[0]
        self.stopping = threading.Event()
        self.incidents, self.violations = 0, []

    def run(self):
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
        self.cluster.start(self.cluster.members)
        wait_for("a whole cluster", self.cluster.is_whole, WHOLE_SECONDS)
        sharding.prepare(self.cluster, self.options)
        with self.router.client(WHOLE_SECONDS) as client:
            for key in (*KEYS, *(f"ballast{number}" for number in range(BALLAST_KEYS))):
                client.call("SET", key, PAGE)
            client.call("RPUSH", "feed", *[ITEM] * 500)
        for host in self.network.hosts[:3]:
            self.network.throttle(host, self.options.mbit * 1000, burst_kb=256, queue_ms=20)
        until = time.monotonic() + self.options.minutes * 60
        for kind in faults.deck(random.Random(self.options.seed), self.options.kinds, self.options.rounds):
            if time.monotonic() > until or self.violations:
                break
            wait_for("a whole cluster", self.cluster.is_whole, WHOLE_SECONDS)
            asyncio.run(self.incident(kind))
        self.tell_all()
        return 1 if self.violations else 0

    def tell_all(self):
        print(f"{self.incidents} overloads, violations: {len(self.violations)}", flush=True)

    def violate(self, what):
        self.violations.append(what)
        print(f"VIOLATION: {what}", flush=True)

    def head_of_feed(self):
        with self.limited[0].client() as client:
            slot = client.call("CLUSTER", "KEYSLOT", "feed")
            head = next(run[2] for run in client.call("CLUSTER", "SLOTS") if run[0] <= slot <= run[1])
        return next(node for node in self.limited if node.host.address == head[0].decode())

    def look(self):
        return {member.name: look_at(member) for member in self.limited if member.is_running()}

    async def incident(self, kind):
        crowd, began, before = KINDS[kind], time.monotonic(), self.look()
        lost_before = self.lost_leases()
        visit = hoarders.Hoarding if kind in hoarders.KINDS else Visit
        visits = {"greedy": visit(crowd, self.head_of_feed() if crowd.direct else self.router),
                  "neighbour": Visit(NEIGHBOUR, self.router), "lock renewer": Visit(RENEWER, self.router)}
        tasks = [asyncio.create_task(visit.run()) for visit in visits.values()]
        peaks = collections.Counter()
        while not tasks[0].done():
            await asyncio.wait(tasks[:1], timeout=LOOK_SECONDS)
            peaks |= {name: megabytes for name, (megabytes, _) in (await asyncio.to_thread(self.look)).items()}
        tasks[0].result()
        self.incidents += 1
        print(f"{kind}: {time.monotonic() - began:.1f} s, the neighbour waited up to "
              f"{visits['neighbour'].longest_wait * 1000:.0f} ms, MiB at most: {dict(peaks)}", flush=True)
        for who, visit in visits.items():
            for what, count in visit.complaints.items():
                self.violate(f"{kind}: clients ({who}) {what}: {count}")
        self.judge_processes(kind, before, peaks)
        if lost := self.lost_leases() - lost_before:
            self.violate(f"{kind}: leases that were lost: {lost}")

    def lost_leases(self):
        logs = (pathlib.Path(one.log).read_text(errors="replace") for one in self.cluster.role("coordinator"))
        return sum(log.count("lost its lease") for log in logs)

    def judge_processes(self, kind, before, peaks):
        after, again = self.look(), self.look()  # One listing can miss a socket while others close.
        for name, (_, links) in before.items():
            if peaks[name] > self.limit_mb:
                self.violate(f"{kind}: {name} took {peaks[name]} MiB, and has a limit of {self.limit_mb}")
            if name not in again:
                self.violate(f"{kind}: {name} has exited: {self.cluster.members[name].last_words()}")
            elif dropped := links - after[name][1] - again[name][1]:
                self.violate(f"{kind}: links that were dropped at the host of {name}: {len(dropped)}")
