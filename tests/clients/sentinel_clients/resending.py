"""A Sentinel client that behaves like go-redis.

It asks for the master before each new connection, and it listens to +switch-master. When either names another master,
it closes its connections to the old one, also the busy ones. It sends a pipeline again unless it has read all replies.
"""

import concurrent.futures
import contextlib
import socket
import threading

from harness import Client

PIPELINES = (1, 1, 1, 1, 3)  # the length of each thread's pipelines
# It takes some milliseconds, so that there is always a write in flight.
INCREMENT = "for i = 1, 1000000 do end return redis.call('incr', KEYS[1])"


class ResendingClient:
    """Increments the keys count:0, count:1 and so on within its block. `counted` says how often."""

    def __init__(self, sentinel_port):
        self.sentinel_port = sentinel_port
        self.master = None
        self.counted = [0] * len(PIPELINES)
        self.connections = []
        self.lock = threading.RLock()
        self.ends = threading.Event()
        self.threads = concurrent.futures.ThreadPoolExecutor(len(PIPELINES) + 1)
        self.subscriber = Client(sentinel_port, timeout=None)
        self.runs = []

    def __enter__(self):
        self.subscriber.call("SUBSCRIBE", "+switch-master")
        self.threads.submit(self.listen)
        self.runs = [self.threads.submit(self.count, number) for number in range(len(PIPELINES))]
        return self

    def __exit__(self, *_):
        self.ends.set()
        with self.subscriber, self.threads:
            self.subscriber.socket.shutdown(socket.SHUT_RDWR)
            for run in self.runs:
                run.result()

    def listen(self):
        while not self.ends.is_set():
            self.switch_to(int(self.subscriber.read()[2].split()[-1]))

    def switch_to(self, master):
        with self.lock:
            while master != self.master and self.connections:
                with contextlib.suppress(OSError):
                    self.connections.pop().socket.shutdown(socket.SHUT_RDWR)
            self.master = master

    def connect(self):
        with self.lock, Client(self.sentinel_port) as sentinel:
            self.switch_to(int(sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[1]))
            self.connections.append(Client(self.master))
            return self.connections[-1]

    def count(self, number):
        pipeline = [("EVAL", INCREMENT, 1, f"count:{number}")] * PIPELINES[number]
        while not self.ends.is_set():
            with contextlib.suppress(OSError), self.connect() as client:
                while not self.ends.is_set():
                    self.counted[number] += len(client.pipeline(pipeline))
