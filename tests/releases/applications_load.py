"""A cluster that is a full cache and also holds the queues of real libraries, whose workers are in bench/workers."""

import contextlib
import random
import signal
import types

from caches import MB, PATIENT, figures, send_all
from crew import APPLICATIONS, Crew
from harness import Client, wait_for
from supervisor import Supervisor

QUEUES = ("celery", "rq", "bullmq", "laravel-queue")
MAXMEMORY = 64 * MB
PAGE_BYTES = 16_000
THIS_HOST = types.SimpleNamespace(address="127.0.0.1", inside=lambda *command: command)


def page(key):
    return random.Random(key).randbytes(PAGE_BYTES)


class CacheWithQueues(Supervisor):
    """The cached pages have a TTL, so they are evicted, and the waiting jobs are not."""

    def __init__(self, program, sharding):
        super().__init__(node_options=("--maxmemory", MAXMEMORY, "--maxmemory-policy", "volatile-lru"), routers=2)
        self.options["c"] += ["--sharding", sharding]
        self.times = list(PATIENT)
        self.programs = dict.fromkeys(self.ports, program)
        self.pages_written = 0

    def client(self, name="r1"):
        return Client(self.ports[name], 60)

    def write_pages(self, count, router="r1"):
        keys = [b"page:%d" % (self.pages_written + number) for number in range(count)]
        self.pages_written += count
        with self.client(router) as client:
            send_all(client, [("SET", key, page(key), "EX", 86400) for key in keys], 20)

    def fill(self):
        evicted = sum(figures(self, "evicted_keys", "stats"))
        while sum(figures(self, "evicted_keys", "stats")) == evicted:
            self.write_pages(100)

    def pages(self):
        """Returns the keys of the cached pages, and checks their contents."""
        with self.client() as client:
            keys = client.call("KEYS", "page:*")
            for key, value in zip(keys, send_all(client, [("GET", key) for key in keys], 20)):
                assert value in (None, page(key)), key
        return set(keys)

    @contextlib.contextmanager
    def working(self, router):
        """Runs a worker for each queue, and yields a function that writes pages until a condition holds.
        At the end, each job must have run once, and without any error."""
        def step():
            self.write_pages(1, router)
            for crew in crews:
                crew.check()

        server = types.SimpleNamespace(host=THIS_HOST, port=self.ports[router], client=lambda _: self.client(router))
        with contextlib.ExitStack() as stack:
            crews = [stack.enter_context(Crew(name, APPLICATIONS[name], 1, [server])) for name in QUEUES]
            for crew in crews:
                if crew.application.finished:  # A crew expects only its own jobs there.
                    self.ask([("DEL", crew.application.finished)])
                crew.start(THIS_HOST)
            for crew in crews:
                crew.signal(signal.SIGCONT)
            yield lambda what, condition: wait_for(what, lambda: step() or condition(), 600, every=0.2)
            for crew in crews:
                crew.finish()
                crew.kill()
        print(f"jobs through {router}:", {crew.name: crew.journal.jobs for crew in crews}, flush=True)
