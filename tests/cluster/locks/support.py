"""What the tests of locks share: the cluster, waiting clients, and threads whose errors reach the test."""

import select
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import BINARY, RedisError, SharedCluster, wait_for

LONG_MS = 600_000  # a TTL or a wait that no test outlasts
PATIENCE_SECONDS = 60


class Waiter:
    """A client that has sent LOCK ACQUIRE with WAIT, and has not read the reply."""

    def __init__(self, client, name, owner, *options, ttl=LONG_MS, wait=LONG_MS):
        self.client, self.owner = client, owner
        self.id = client.call("CLIENT", "ID")
        client.send(client.encode(("LOCK", "ACQUIRE", name, owner, "TTL", ttl, "WAIT", wait, *options)))

    def is_answered(self):
        return bool(select.select([self.client.socket], [], [], 0)[0])

    def reply(self):
        return self.client.read()

    def token(self):
        reply = self.reply()
        if not isinstance(reply, list):
            raise AssertionError(f"{self.owner} expected a grant, and got {reply!r}")
        return reply[0]


class Threads:
    """Runs functions in the background of a `with` block. Its end sets `ending`, joins them and raises their errors."""

    def __init__(self):
        self.ending = threading.Event()
        self.pool = ThreadPoolExecutor(64)
        self.futures = []

    def start(self, function, *arguments):
        self.futures.append(self.pool.submit(function, *arguments))
        return self.futures[-1]

    def wait_for(self, what, condition):
        """Like harness.wait_for(), but it fails as soon as a thread has failed."""
        def checked():
            for future in self.futures:
                if future.done():
                    future.result()
            return condition()
        return wait_for(what, checked, PATIENCE_SECONDS)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.ending.set()
        self.pool.shutdown()
        if kind is None:
            for future in self.futures:
                future.result()


def transaction(client, *commands):
    """Returns the reply of EXEC. An error is returned as a value."""
    return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def warnings(cluster, words):
    """Returns the problems in the status that mention these words."""
    return [problem for problem in wait_for("the status", cluster.status)["problems"] if words in problem["what"]]


class LockTest(SharedCluster):
    """Each test begins without keys and locks. `client` is connected to the first router."""

    # These settings keep a busy machine from causing elections and time-outs.
    PATIENT = ("--lease-ms", 4000, "--election-ms", 700, "--request-timeout-ms", 30000)
    OPTIONS = ("--routers", 2, *PATIENT)

    def setUp(self):
        self.client = self.connect()
        self.client.call("FLUSHALL")
        self.client.call("LOCK", "FLUSH")

    def connect(self, process=None):
        return self.enterContext(self.cluster.client(process, PATIENCE_SECONDS))

    def status(self):
        return wait_for("the status", self.cluster.status)

    def leader(self):
        return wait_for("a leader", lambda: self.status()["leader"])

    def acquire(self, name, owner, *options, ttl=LONG_MS):
        """Returns the token, or None."""
        grant = self.client.call("LOCK", "ACQUIRE", name, owner, "TTL", ttl, *options)
        return grant and grant[0]

    def hold(self, name, owner, *options, ttl=LONG_MS):
        token = self.acquire(name, owner, *options, ttl=ttl)
        self.assertIsNotNone(token, f"{name} was refused to {owner}")
        return token

    def release(self, name, owner, *options):
        return self.client.call("LOCK", "RELEASE", name, owner, *options)

    def info(self, name):
        """Returns LOCK INFO as a dictionary, or None."""
        reply = self.client.call("LOCK", "INFO", name)
        return reply and {field.decode(): value for field, value in zip(reply[::2], reply[1::2])}

    def wait_for_waiters(self, name, count):
        wait_for(f"{count} waiters for {name}", lambda: self.info(name)["waiters"] == count, every=0.002)

    def enqueue(self, name, owner, *options, at=None, **times):
        """Returns a new waiter for a held lock, once the leader has put it in the queue."""
        before = self.info(name)["waiters"]
        waiter = Waiter(self.connect(at), name, owner, *options, **times)
        self.wait_for_waiters(name, before + 1)
        return waiter

    def subscribe(self, channel, at=None):
        listener = self.connect(at)
        self.assertEqual(listener.call("SUBSCRIBE", channel), [b"subscribe", channel.encode(), 1])
        return listener

    def change_pattern(self, verb, pattern):
        """Repeats RING LOCKS until the change has an outcome."""
        def is_done():
            try:
                self.client.call("RING", "LOCKS", verb, pattern)
                return True
            except RedisError as error:
                if not str(error).startswith(("TRYAGAIN", "CLUSTERDOWN")):
                    raise
                return False
        wait_for(f"the outcome of {verb} {pattern}", is_done, PATIENCE_SECONDS)

    def cli(self, subcommand, *words):
        return subprocess.run([BINARY, "lock", subcommand, *words, "--port", str(self.port)], capture_output=True,
                              text=True, timeout=PATIENCE_SECONDS, check=False)

    def assert_error(self, reply, pattern):
        self.assertIsInstance(reply, RedisError)
        self.assertRegex(str(reply), pattern)
