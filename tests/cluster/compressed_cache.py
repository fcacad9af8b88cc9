"""A cluster that is filled with documents that compress well, mixed with random tokens."""

import itertools
import json
import pathlib
import random
import re

from caches import MB, NODES, PATIENT, figures, send_all, settle
from harness import BINARY, Client
from supervisor import Supervisor

MAXMEMORY = 8 * MB
BUDGET = 48 * MB + MAXMEMORY * 5 // 3  # the memory in which `maxmemory auto` chooses MAXMEMORY
DOCUMENTS_PER_FILL = 7000


class CompressedCache(Supervisor):
    def __init__(self, *node_options, program=BINARY):
        super().__init__(node_options=("--maxmemory", "auto", "--maxmemory-policy", "allkeys-lru", *node_options))
        (self.directory / "memory.max").write_text(f"{BUDGET}\n")
        self.options["n"] += ["--cgroup-dir", self.directory]
        self.times = list(PATIENT)
        self.install(program)
        self.random = random.Random(1)
        self.numbers = itertools.count()
        self.rows = [json.dumps({"id": self.random.randrange(10**6), "state": self.random.choice(["open", "paid"]),
                                 "url": f"https://shop.example/orders/{number}"}) for number in range(20_000)]

    def install(self, program):
        self.programs = dict.fromkeys(self.ports, program)

    def client(self, name="r1"):
        return Client(self.ports[name], 60)

    def _writes(self, number, documents_per_token):
        if number % documents_per_token == 0:
            yield "SET", f"token:{number}", self.random.randbytes(64)
        key = f"document:{number}"
        if number % 5 == 0:
            yield "RPUSH", key, *self.random.choices(self.rows, k=40)
        else:
            yield "SET", key, ",".join(self.random.choices(self.rows, k=2000 if number % 50 == 1 else 80))

    def fill(self, documents_per_token=1):
        """Returns how many documents are left. With one token for each, the tokens are about 1 % of the bytes."""
        self.settle()
        evicted = sum(figures(self, "evicted_keys", "stats"))
        with self.client() as client:
            send_all(client, [write for number in itertools.islice(self.numbers, DOCUMENTS_PER_FILL)
                              for write in self._writes(number, documents_per_token)], 50)
        documents = self.documents()
        assert sum(figures(self, "evicted_keys", "stats")) > evicted, "the cache is not full"
        return documents

    def documents(self):
        """Counts them when all slots have their copies, and evictions have ended."""
        self.settle()
        settle(self)
        with self.client() as client:
            return len(client.call("KEYS", "document:*"))

    def peak_bytes(self):
        """The most resident memory that a running node has had."""
        texts = [pathlib.Path(f"/proc/{self.running[name].pid}/status").read_text() for name in NODES]
        return max(int(re.search(r"VmHWM:\s*(\d+)", text)[1]) for text in texts) << 10

    def restart(self, *options):
        done = self.run("restart", "--yes", *options)
        assert done.returncode == 0, done.stdout + done.stderr
