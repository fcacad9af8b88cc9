"""The clients of bench/pipe.py. They send prepared bytes and parse no reply, so that Python can fill a fast link."""

import contextlib
import functools
import selectors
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
