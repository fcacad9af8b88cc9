"""Documents that compress well, one large sorted set and one large stream, with a client that checks its writes.

Bulk replies are compared as bytes, because parsing gigabytes in Python would take minutes.
"""

import collections
import concurrent.futures
import contextlib
import functools
import itertools
import json
import random
import re
import threading
import time

from caches import NODES
from harness import Client, RedisError

DOCUMENTS_PER_MB, MEMBERS_PER_MB, ENTRIES_PER_MB = 550, 1000, 155
DOCUMENT_BYTES, MEMBER_BYTES, ENTRY_BYTES = 1480, 31, 1000
EVICTING = ("--maxmemory-policy", "allkeys-lru", "--evict-only", "prefix=document:")
BATCH = 2000
COUNTERS = 200
STEP_SECONDS = 0.01
LOSS_SECONDS_MAX = 5  # of service, in a crash of all nodes
PAUSE_SECONDS = 0.5  # A longer wait does not count as service.
LAST_REPLY = b"the end of the batch"


@functools.cache
def _corpus():
    chance = random.Random(1)
    return json.dumps([{"id": chance.randrange(10**6), "state": chance.choice(["open", "paid", "sent"]),
                        "url": f"https://shop.example/orders/{chance.randrange(10**8)}"}
                       for _ in range(50_000)]).encode()


def _text(number, size):
    start = number * 1_000_003 % (len(_corpus()) - size)
    return _corpus()[start:start + size]


def _document(number):
    return b"document:%010d" % number


def _batches(numbers):
    return (numbers[first:first + BATCH] for first in range(0, len(numbers), BATCH))


def _for_documents(command, numbers):
    head = b"*2\r\n$%d\r\n%s\r\n$%d\r\n" % (len(command), command, len(_document(0)))
    return b"".join(b"%s%s\r\n" % (head, _document(number)) for number in numbers)


def _exchange(clients, requests):
    """Sends the encoded requests to all clients. Returns the bytes of each one's replies, and fails at an error."""
    for client in clients:
        client.send(requests + Client.encode(("ECHO", LAST_REPLY)))
    found = []
    for client in clients:
        replies = bytearray(b"\n")
        while not replies.endswith(LAST_REPLY + b"\r\n"):
            chunk = client.file.read1(1 << 18)
            assert chunk, "the server has closed the connection"
            replies += chunk
        error = re.search(rb"\n-([A-Z][^\r]*)", replies)
        assert not error, f"{requests[:60]} and the following requests got {error[1].decode()}"
        found.append(replies)
    return found


class MixedData:
    """The data that one cluster should have. Only one thread may use it at a time."""

    def __init__(self, megabytes, evicts=False):
        self.documents = megabytes * DOCUMENTS_PER_MB
        self.members = megabytes * MEMBERS_PER_MB
        self.entries = megabytes * ENTRIES_PER_MB
        self.evicts = evicts  # whether documents may be missing

    def bytes_with(self, documents):
        return documents * DOCUMENT_BYTES + self.members * MEMBER_BYTES + self.entries * ENTRY_BYTES

    def write(self, client, documents=None):
        """Writes the sorted set, the stream, and the documents with these numbers or else all."""
        for batch in _batches(range(self.members)):
            pairs = ((-1 - number * 7919 % self.members, b"member:%016d" % number) for number in batch)
            client.call("ZADD", "ranking", *itertools.chain.from_iterable(pairs))
        for batch in _batches(range(self.entries)):
            _exchange([client], b"".join(
                Client.encode(("XADD", "events", f"{number}-1", "body", _text(number, ENTRY_BYTES)))
                for number in batch))
        self._write_documents(client, range(self.documents) if documents is None else documents)

    def add_documents(self, client, count):
        self._write_documents(client, range(self.documents, self.documents + count))
        self.documents += count

    @staticmethod
    def _write_documents(client, numbers):
        form = b"*3\r\n$3\r\nSET\r\n$%d\r\n%%s\r\n$%d\r\n%%s\r\n" % (len(_document(0)), DOCUMENT_BYTES)
        for batch in _batches(numbers):
            _exchange([client], b"".join(form % (_document(number), _text(number, DOCUMENT_BYTES)) for number in batch))

    def present(self, client):
        """The numbers of the documents that were not evicted."""
        if not self.evicts:
            return range(self.documents)
        return [number for batch in _batches(range(self.documents))
                for number, reply in zip(batch, _exchange([client], _for_documents(b"EXISTS", batch))[0].split())
                if reply == b":1"]

    def compare_copies(self, cluster):
        """Reads all data at each node. Fails if the copies differ or lack data. REQUIRES: no client writes."""
        def read(requests, attempts=1):
            for _ in range(attempts):
                first, *others = _exchange(nodes, requests)
                if all(other == first for other in others):
                    return first
            raise AssertionError(f"the copies differ in {requests[:80]} or the following requests")

        with contextlib.ExitStack() as stack:
            nodes = [stack.enter_context(cluster.client(name)) for name in NODES]
            for batch in _batches(range(self.documents)):
                # A cache may evict a document between the reads of two nodes.
                digests = read(_for_documents(b"DIGEST", batch), attempts=10 if self.evicts else 1)
                assert self.evicts or b"$-1" not in digests, f"a document of {batch} is missing"
            for batch in _batches(range(self.members)):
                members = read(Client.encode(("ZRANGE", "ranking", batch[0], batch[-1], "WITHSCORES")))
                assert members.count(b"member:") == len(batch), f"a member of {batch} is missing"
            for batch in _batches(range(self.entries)):
                entries = read(Client.encode(("XRANGE", "events", batch[0], batch[-1])))
                assert entries.startswith(b"\n*%d\r" % len(batch)), f"an entry of {batch} is missing"
            read(b"".join(map(Client.encode, self.reads_of_checked_writes())))

    def reads_of_checked_writes(self):
        return [("ZRANGE", "ranking", 0, "+inf", "BYSCORE"), ("XRANGE", "events", self.entries, "+"),
                *(("GET", f"counter:{number}") for number in range(COUNTERS))]


class CheckingClient:
    """Makes a step every STEP_SECONDS, or as soon as the last one is answered. A step writes its number to a counter,
    the sorted set and the stream, writes a document, and reads another counter. Call all methods from one thread."""

    def __init__(self, cluster, data):
        self.cluster, self.data = cluster, data
        self.errors = collections.Counter()  # by their codes, in the latest run
        self.longest_wait = 0.0  # seconds between two steps without an error, in the latest run
        self._lock = threading.Lock()  # guards the following
        self._step = 0
        self._crash_step = 0  # the step that was in flight at the last crash of all nodes
        self._good_step = 0  # the last one without an error
        self._service_seconds = 0.0
        self._acknowledged = collections.defaultdict(dict)  # {key: {step: the service seconds at that time}}
        self._thread = None

    @contextlib.contextmanager
    def running(self):
        """Writes in a thread. Afterwards it checks the acknowledged writes of all runs so far."""
        self.errors, self.longest_wait = collections.Counter(), 0.0
        ended = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            self._thread = pool.submit(self._run, ended)
            try:
                yield self
                self.wait_for_steps(2)
            finally:
                ended.set()
            self._thread.result()
        with self.cluster.client() as client:
            self.check(client)

    def wait_for_steps(self, count):
        wanted = self._step + count
        self.cluster.wait("more writes", lambda: self._good_step >= wanted or self._thread.done())

    def allow_loss_of_last_seconds(self):
        """Call it between a crash of all nodes and their start."""
        with self._lock:
            self._crash_step = self._step
            for key, steps in self._acknowledged.items():
                self._acknowledged[key] = {step: seconds for step, seconds in steps.items()
                                           if seconds < self._service_seconds - LOSS_SECONDS_MAX}

    def check(self, client):
        """Fails unless the server has each acknowledged write."""
        members, entries, *counters = (client.call(*read) for read in self.data.reads_of_checked_writes())
        for key, found in ("ranking", members), ("events", [fields[1] for _, fields in entries]):
            assert len(set(found)) == len(found), f"a write to {key} has run twice"
            lost = sorted(self._acknowledged[key].keys() - map(int, found))
            assert not lost, f"{key} has lost {len(lost)} acknowledged writes, from step {lost[0]} to {lost[-1]}"
        for number, value in enumerate(counters):
            self._check_counter(f"counter:{number}", value)

    def _check_counter(self, key, value):
        newest = max(self._acknowledged[key], default=0)
        assert int(value or 0) >= newest, f"{key} is {value}, although {newest} was acknowledged"

    def _run(self, ended):
        due = last_success = time.monotonic()
        with self.cluster.client() as client:
            while not ended.wait(due - time.monotonic()):
                due = time.monotonic() + STEP_SECONDS
                if self._make_step(client):
                    waited = time.monotonic() - last_success
                    last_success += waited
                    self.longest_wait = max(self.longest_wait, waited)
                    with self._lock:
                        self._service_seconds += min(waited, PAUSE_SECONDS)
                        self._good_step = self._step

    def _make_step(self, client):
        """Returns whether all its requests have succeeded."""
        with self._lock:
            step = self._step = self._step + 1
        writes = [("SET", f"counter:{step % COUNTERS}", step), ("ZADD", "ranking", step, step),
                  ("XADD", "events", "*", "step", step)]
        if self.data.evicts:  # Only a new key makes a cache evict.
            self.data.documents += 1
        document = self.data.documents - 1 if self.data.evicts else random.randrange(self.data.documents)
        read = f"counter:{random.randrange(COUNTERS)}"
        replies = client.pipeline([*writes, ("SET", _document(document), _text(-step, DOCUMENT_BYTES)), ("GET", read)])
        with self._lock:
            for (_, key, *_), reply in zip(writes, replies):
                if step > self._crash_step and not isinstance(reply, RedisError):
                    self._acknowledged[key][step] = self._service_seconds
            if not isinstance(replies[-1], RedisError):
                self._check_counter(read, replies[-1])
        codes = [str(reply).split()[0] for reply in replies if isinstance(reply, RedisError)]
        self.errors.update(codes)
        return not codes
