"""The clients of bench/pipe.py. They send prepared bytes and parse no reply, so that Python can fill a fast link."""

import contextlib
import functools
import itertools
import select
import selectors
import socket
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from harness import Client, RedisError

END = b"the end\r\n"
DATA_BYTES = 5_000_000  # of the keys that one load uses
TICK_SECONDS = 0.001
RECEIVED = bytearray(1 << 20)


def request(verb: str, value_bytes: int, number: int) -> bytes:
    key = f"{value_bytes}:{number % (DATA_BYTES // value_bytes)}"
    return bytes(Client.encode((verb, key, b"x" * value_bytes) if verb == "SET" else (verb, key)))


@functools.cache
def requests(verb: str, value_bytes: int, count: int) -> bytes:
    return b"".join([*(request(verb, value_bytes, number) for number in range(count)),
                     Client.encode(("ECHO", END.strip()))])


def receive(client: Client) -> tuple[int, int]:
    """Reads into RECEIVED, and returns the numbers of bytes and errors. The end of the connection is one error."""
    size = 0
    with contextlib.suppress(OSError):
        size = client.socket.recv_into(RECEIVED)
    if size and RECEIVED.find(b"-", 0, size) < 0:  # No value has this byte.
        return size, 0
    return size, max(1, RECEIVED.count(b"\n-", 0, size))


def pipeline(client: Client, verb: str, value_bytes: int, count: int) -> dict[str, float]:
    """Sends all requests without waiting, as `redis-cli --pipe` does."""
    data, tail, errors = requests(verb, value_bytes, count), b"", 0
    with ThreadPoolExecutor(1) as sender:
        began = time.monotonic()
        sender.submit(client.send, data)
        while not tail.endswith(END):
            size, failed = receive(client)
            errors += failed
            if not size:
                return {"rate": 0, "errors": errors}
            tail = tail[-len(END):] + RECEIVED[max(0, size - len(END)):size]
        return {"rate": (count - errors) / (time.monotonic() - began), "errors": errors}


def offer(clients: Sequence[Client], value_bytes: int, rate: float, seconds: float) -> dict[str, float]:
    """Sends GETs at this rate, however late the replies are, and returns the rate at which they were served."""
    sent = received = errors = 0
    with selectors.DefaultSelector() as selector:
        for client in clients:
            selector.register(client.socket, selectors.EVENT_READ, client)
        began = time.monotonic()
        while (elapsed := time.monotonic() - began) < seconds:
            while sent < rate * elapsed:
                with contextlib.suppress(OSError):  # receive() counts it
                    clients[sent % len(clients)].send(request("GET", value_bytes, sent))
                sent += 1
            for key, _ in selector.select(TICK_SECONDS):
                size, failed = receive(key.data)
                received, errors = received + size, errors + failed
                if not size:
                    selector.unregister(key.fileobj)
    return {"rate": received / value_bytes / elapsed, "errors": errors}


def reconnect(address: tuple[str, int], clients: int, depth: int, patience: float, seconds: float) -> dict[str, float]:
    """Each client sends pipelines of small SETs, one at a time. If one takes longer than `patience`, the client closes
    its connection and sends it again on a new one. After an error it waits as long. Returns the rate of the SETs whose
    pipelines were answered in time.
    """
    data = b"".join(request("SET", 64, number) for number in range(depth))
    waiting: dict[int, tuple[socket.socket, float]] = {}  # by descriptor, with the oldest deadline first
    missing: dict[int, int] = {}  # bytes of replies; a client that is still connecting has no entry
    served = errors = 0

    def send(link: socket.socket, deadline: float) -> None:
        with contextlib.suppress(OSError):  # The client then runs out of patience.
            link.send(data)
        waiting[link.fileno()], missing[link.fileno()] = (link, deadline), depth * len(b"+OK\r\n")

    def dial() -> None:
        link = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        link.connect_ex(address)
        waiting[link.fileno()] = link, time.monotonic() + patience
        poller.register(link, select.EPOLLOUT)

    def hang_up(number: int) -> None:
        missing.pop(number, None)
        waiting.pop(number)[0].close()

    with select.epoll() as poller:
        began = time.monotonic()
        counts_from, dialled = began + 2 * patience, 0
        while (now := time.monotonic()) < counts_from + seconds:
            while dialled < clients * min(1.0, (now - began) / patience):
                dial()
                dialled += 1
            for number, _ in poller.poll(TICK_SECONDS):
                link, deadline = waiting[number]
                if number not in missing:
                    poller.modify(number, select.EPOLLIN)
                    send(link, deadline)
                    continue
                size = 0
                with contextlib.suppress(OSError):
                    size = link.recv_into(RECEIVED)
                missing[number] -= size
                if not size or RECEIVED.find(b"-", 0, size) >= 0:
                    errors += 1
                    poller.unregister(number)
                elif not missing[number]:
                    served += depth if now >= counts_from else 0
                    del waiting[number]
                    send(link, time.monotonic() + patience)
            for number in list(itertools.takewhile(lambda one: waiting[one][1] < now, waiting)):
                hang_up(number)
                dial()
        for number in list(waiting):
            hang_up(number)
    return {"rate": served / seconds, "errors": errors}


class SmallClient:
    """Sets and gets tiny keys, one at a time."""

    def __init__(self, client: Client) -> None:
        self.client = client
        self.waits_ms: list[float] = []
        self.errors = 0

    def call(self) -> float:
        time.sleep(TICK_SECONDS)  # Otherwise the moments in which it is quick would count most.
        number, began = len(self.waits_ms), time.monotonic()
        self.client.send(request("GET" if number % 2 else "SET", 8, number // 2))
        self.errors += isinstance(self.client.read(), RedisError)
        self.waits_ms.append(1000 * (time.monotonic() - began))
        return self.waits_ms[-1]
