"""The loads of ./dev torture --greedy that make processes remember things [state-has-room, state-in-steps].

There is one for each kind of state in docs/design/flow-control.md. Its clients may be refused or closed, so their
replies are not checked. They stay connected until all have sent their requests, and then leave at the same moment.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import Callable

from harness import Client
from processes import PASSWORD

HOLD_SECONDS = 2
SEND_SECONDS_MAX = 30  # A process may also make these clients wait for good.
CHUNK_BYTES = 1 << 16
CONNECTING_MAX = 100  # at a time, so that the server's backlog does not overflow
LAST_WORD = b"end of the hoard"


@dataclasses.dataclass(frozen=True)
class Hoard:
    clients: int
    requests: Callable  # gives the commands of the client with this number
    is_answered: bool = True  # False if a further command would not be answered soon
    pause: float = 0  # seconds after each chunk that it reads
    then: "Hoard | None" = None  # runs while these clients are still connected
    direct: bool = False


def names(client, count, length=16, tag="", start=0):
    return [f"{tag}{client}:{number:0{length}}" for number in range(start, start + count)]


def in_batches(command, count, length=16, first=(), tag=""):
    """Each client gives so many names of its own to the command."""
    def requests(client):
        yield from first
        step = max(1, min(1000, 100_000 // length))
        yield from ((command, *names(client, step, length, tag, at)) for at in range(0, count, step))
    return requests


def each(*commands):
    return lambda _: commands


def prefixes(client):
    own = [word for name in names(client, 200, 1000) for word in ("PREFIX", name)]
    return [("HELLO", 3), ("CLIENT", "TRACKING", "ON", "BCAST", *own)]


def scripts(*before, after=()):
    return lambda client: ((*before, f"return {number} --{client}{'x' * 50_000}", *after) for number in range(2000))


def records(client):
    """Each of these requests leaves an entry in a log or in a table of statistics."""
    yield from (("CONFIG", "SET", "slowlog-log-slower-than", 0), ("CONFIG", "SET", "latency-monitor-threshold", 1))
    for name in names(client, 20_000, 1000):
        yield from (("EVAL", "return redis.error_reply(ARGV[1])", 0, name), ("ECHO", name), ("GET", name),
                    ("SCAN", 0, "MATCH", name))
    yield from (("CONFIG", "SET", "slowlog-log-slower-than", 10_000), ("CONFIG", "SET", "latency-monitor-threshold", 0))


TRACKING = (("HELLO", 3), ("CLIENT", "TRACKING", "ON"))
LONG_NAME = "n" * 1024
WRITER = Hoard(1, lambda _: (("SET", f"small{number % 20}:other", number) for number in range(2000)))
PUBLISHER = Hoard(1, each(*[("PUBLISH", "news", "m" * 100_000)] * 3000))

KINDS = {
    "connections": Hoard(9000, each(("EXISTS", *["{feed}"] * 1000))),
    "names": Hoard(9000, each(("CLIENT", "SETNAME", LONG_NAME), ("CLIENT", "SETINFO", "lib-name", LONG_NAME),
                              ("CLIENT", "SETINFO", "lib-ver", LONG_NAME))),
    "tracked keys": Hoard(4, in_batches("EXISTS", 300_000, first=TRACKING, tag="{feed}"), then=WRITER),
    "long tracked keys": Hoard(4, in_batches("EXISTS", 10_000, 8000, TRACKING, "{feed}")),
    "direct tracked keys": Hoard(4, in_batches("EXISTS", 300_000, first=TRACKING, tag="{feed}"), direct=True),
    "watched keys": Hoard(100, in_batches("WATCH", 60_000, tag="{feed}")),
    "awaited keys": Hoard(200, lambda client: [("BLPOP", *names(client, 5000, tag="{feed}"), 0)], is_answered=False),
    "long awaited keys": Hoard(600, lambda client: [("BLPOP", *names(client, 10, 30_000), 0)], is_answered=False),
    "stream readers": Hoard(9000, each(("XREAD", "BLOCK", 0, "STREAMS", "events", "$")), is_answered=False,
                            then=Hoard(1, each(("XADD", "events", "*", "field", "value"), ("DEL", "events")))),
    "lock waiters": Hoard(5000, lambda client: [("LOCK", "ACQUIRE", "wanted", client, "TTL", 5000, "WAIT", 60_000)],
                          is_answered=False),
    "queued transactions": Hoard(20, each(("MULTI",), *[("SET", "queued", "v" * 10_000)] * 1500), is_answered=False),
    "script texts": Hoard(3, scripts("EVAL", after=(1, "{feed}"))),
    "loaded scripts": Hoard(1, scripts("SCRIPT", "LOAD"), then=Hoard(1, each(("SCRIPT", "FLUSH")))),
    "lua heaps": Hoard(4, lambda client: [("EVAL", "local t = {} for i = 1, 1e8 do t[i] = {} end", 1, client)]),
    "logs and statistics": Hoard(1, records),
    "channels": Hoard(12, in_batches("SUBSCRIBE", 100_000)),
    "patterns": Hoard(6, in_batches("PSUBSCRIBE", 100_000),
                      then=Hoard(1, each(*[("PUBLISH", "n" * 10_000, "text")] * 20))),
    "prefixes": Hoard(1000, prefixes, then=WRITER),
    "slow subscribers": Hoard(20, each(("SUBSCRIBE", "news")), pause=0.3, then=PUBLISHER),
    "slow long replies": Hoard(40, each(*[("LRANGE", "feed", 0, -1)] * 5), is_answered=False, pause=0.3),
}


class Hoarding:
    """The clients of a hoard at one server."""

    def __init__(self, hoard, server):
        self.hoard, self.server = hoard, server
        self.complaints = {}  # They are promised nothing.
        self.connecting = asyncio.Semaphore(CONNECTING_MAX)
        self.encoding = asyncio.Lock()
        self.writers, self.readers = [], []

    async def run(self):
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(asyncio.gather(*map(self.client, range(self.hoard.clients))), SEND_SECONDS_MAX)
        await asyncio.sleep(HOLD_SECONDS)
        if self.hoard.then:
            await Hoarding(self.hoard.then, self.server).run()
        for reader in self.readers:
            reader.cancel()
        for writer in self.writers:
            writer.transport.abort()
        await asyncio.sleep(HOLD_SECONDS)  # The processes are watched while they forget it all.

    async def client(self, number):
        answered = asyncio.Event()
        with contextlib.suppress(OSError):
            async with self.connecting:
                reader, writer = await asyncio.open_connection(self.server.host.address, self.server.port)
                self.writers.append(writer)
                writer.write(Client.encode(("AUTH", PASSWORD)))
                await reader.readline()
            self.readers.append(asyncio.create_task(self.read(reader, answered)))
            async for request in self.encoded(number):
                writer.write(request)
                await writer.drain()
            if self.hoard.is_answered:
                writer.write(Client.encode(("PING", LAST_WORD)))
                await answered.wait()

    async def encoded(self, number):
        """All clients together make one request in each round of the event loop, which also runs the neighbour."""
        commands = None
        while True:
            async with self.encoding:
                await asyncio.sleep(0)
                commands = commands or iter(self.hoard.requests(number))
                if (command := next(commands, None)) is None:
                    return
                request = Client.encode(command)
            yield request

    async def read(self, reader, answered):
        tail = b""
        with contextlib.suppress(OSError):
            while chunk := await reader.read(CHUNK_BYTES):
                if LAST_WORD in tail + chunk:
                    answered.set()
                tail = (tail + chunk)[-len(LAST_WORD):]
                await asyncio.sleep(self.hoard.pause)
        answered.set()
