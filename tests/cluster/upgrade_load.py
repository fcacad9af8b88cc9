"""A cluster with users and append-only logs, and a load that checks every answer while its processes are replaced."""

import contextlib
import os
import threading
import time

from harness import Client, RedisError, wait_for
from supervisor import Supervisor

LOGIN = {"user": "app", "password": "password of the application"}
# A step may be repeated after its router has restarted. The counter shows that, and also a step that was lost.
COUNT_STEP = """
local step, done = tonumber(ARGV[1]), tonumber(redis.call('GET', KEYS[1]) or 0)
if done ~= step - 1 then return done end
redis.call('RPUSH', KEYS[2], step)
redis.call('XADD', KEYS[3], step .. '-1', 'step', step)
return redis.call('INCR', KEYS[1])
"""


@contextlib.contextmanager
def logged_cluster(program, workers=1, default_times=False, sharding=None):
    options = ("--workers", workers)
    cluster = Supervisor(node_options=("--appendonly", "yes", *options), router_options=options, routers=2)
    cluster.options["c"] += ["--snapshot-entries", 200]  # so that a restarted coordinator can be sent a snapshot
    if sharding:  # releases before 0.6.0 do not know the setting
        cluster.options["c"] += ["--sharding", sharding]
    cluster.environment = {**os.environ, "CHAINRING_PEER_SECRET": "the secret of the upgraded cluster"}
    cluster.programs = dict.fromkeys(cluster.ports, program)
    if default_times:
        cluster.times = []
    with cluster:
        cluster.settle()
        replies = cluster.ask([("ACL", "SETUSER", "app", "on", ">" + LOGIN["password"], "~*", "+@all", "-@admin")])
        assert replies == ["OK"], replies
        yield cluster


class Stepper(threading.Thread):
    """Each step writes to all types, in a transaction and a script over several slots, and takes a lock."""

    def __init__(self, cluster, name, routers, token):
        super().__init__(daemon=True, name=name)
        self.cluster, self.routers, self.token = cluster, routers, token
        self.steps, self.failure = 0, None
        self.longest = {}  # the longest wait for each command, in seconds
        self.stopping = threading.Event()
        self.start()

    def key(self, kind):
        return f"{self.name}:{kind}"

    def run(self):
        try:
            while not self.stopping.is_set():
                self.routers = self.routers[::-1]
                self.use(self.routers[0])
        except Exception as error:  # Load.check() raises it
            self.failure = error

    def use(self, router):
        process = self.cluster.running.get(router)
        try:
            client = Client(self.cluster.ports[router], **LOGIN)
        except ConnectionError:
            return
        try:
            while not self.stopping.wait(0.005):
                self.step(client, self.steps + 1)
                self.steps += 1
        except ConnectionError:
            process.wait(10)  # Only a router that exits may close a connection.
        finally:
            client.close()

    def call(self, client, *commands):
        began = time.monotonic()
        reply = client.pipeline(commands)[-1]
        self.longest[commands[-1][0]] = max(self.longest.get(commands[-1][0], 0), time.monotonic() - began)
        for part in reply if isinstance(reply, list) else [reply]:
            if isinstance(part, RedisError):
                raise part
        return reply

    def step(self, client, step):
        self.call(client, ("SET", self.key(step), "-value", "EX", 86400))
        self.call(client, ("MULTI",), ("SETRANGE", self.key(step), 0, "+"), ("HSET", self.key("hash"), step, step),
                  ("SADD", self.key("set"), step), ("ZADD", self.key("zset"), step, step),
                  ("SETBIT", self.key("bits"), step, 1), ("PFADD", self.key("log"), step), ("EXEC",))
        assert self.call(client, ("GET", self.key(step))) == b"+value", step
        counted = self.call(client, ("EVAL", COUNT_STEP, 3, *map(self.key, ("count", "list", "stream")), step))
        assert counted == step, (counted, step)
        lock = (f"lock:{self.name}:{time.monotonic_ns()}", "owner")
        token = self.call(client, ("LOCK", "ACQUIRE", *lock, "TTL", 60000))[0]
        assert token > self.token, (token, self.token)
        self.token = token
        assert self.call(client, ("LOCK", "RELEASE", *lock)) == 1

    def verify(self, client):
        """The cluster must have all of the first `steps` steps."""
        numbers = [b"%d" % step for step in range(1, self.steps + 1)]
        assert client.call("MGET", *(self.key(int(step)) for step in numbers)) == [b"+value"] * self.steps
        assert client.call("HMGET", self.key("hash"), *numbers) == numbers
        assert client.call("SMISMEMBER", self.key("set"), *numbers) == [1] * self.steps
        assert client.call("ZRANGE", self.key("zset"), 0, self.steps - 1) == numbers
        assert client.call("LRANGE", self.key("list"), 0, self.steps - 1) == numbers
        assert client.call("BITCOUNT", self.key("bits"), 1, self.steps, "BIT") == self.steps
        assert client.call("PFADD", self.key("log"), *numbers) == 0
        assert [entry[1][1] for entry in client.call("XRANGE", self.key("stream"), "-", self.steps)] == numbers


class Contender(Stepper):
    """Each step is one pipeline: transactions on two sets that all contenders share, an MSET and an MGET."""

    TRANSACTIONS = 4
    SETS = ("shared:left", "shared:right")
    begun = 0  # the last step that was sent

    def members(self, step):
        return [f"{self.name}:{step}:{number}" for number in range(self.TRANSACTIONS)]

    def step(self, client, step):
        is_repeated, self.begun = self.begun == step, step
        members, keys, commands = self.members(step), [self.key(name) for name in "abc"], []
        for member in members:
            commands += [("MULTI",), ("GETSET", self.key("last"), member),
                         *(("SADD", key, member) for key in self.SETS),
                         *(("SCARD", key) for key in self.SETS), ("EXEC",)]
        commands += [("MSET", *(word for key in keys for word in (key, step))), ("MGET", *keys)]
        *replies, written, read = client.pipeline(commands)
        assert (written, read) == ("OK", [b"%d" % step] * len(keys)), (written, read)
        results = [reply for reply in replies if reply not in ("OK", "QUEUED")]
        assert all(isinstance(result, list) for result in results), results
        assert [result[0].decode() for result in results[1:]] == members[:-1], results  # in their order
        for _, added_left, added_right, left, right in results:
            assert (added_left, left) == (added_right, right), results  # each as a whole
            assert added_left == 1 or is_repeated, results  # and once

    def verify(self, client):
        members = [member for step in range(1, self.steps + 1) for member in self.members(step)]
        for key in self.SETS:
            assert client.call("SMISMEMBER", key, *members) == [1] * len(members)


class Load(contextlib.AbstractContextManager):
    """Two clients, which begin at different routers. The end of the context verifies all that was acknowledged."""

    def __init__(self, cluster):
        self.cluster, self.steppers, self.stopped = cluster, [], []
        self.start()

    def start(self):
        token = max((one.token for one in self.stopped), default=0)
        self.steppers = [Stepper(self.cluster, f"client{len(self.stopped) + number}", routers, token)
                         for number, routers in enumerate((self.cluster.routers, self.cluster.routers[::-1]))]
        self.goes_on()

    def add_contenders(self):
        """Adds two for each router. They run until stop()."""
        self.steppers += [Contender(self.cluster, f"contender{len(self.stopped) + number}", routers, 0)
                          for number, routers in enumerate((self.cluster.routers, self.cluster.routers[::-1]) * 2)]
        self.goes_on()

    def check(self):
        for one in self.steppers:
            if one.failure:
                raise one.failure

    def goes_on(self, steps=10):
        goals = [(one, one.steps + steps) for one in self.steppers]
        wait_for("the load to go on", lambda: self.check() or all(one.steps >= goal for one, goal in goals), 120)

    def take_longest_waits(self):
        """In milliseconds, by command, since the last call."""
        waits = {}
        for one in self.steppers:
            longest, one.longest = one.longest, {}
            for command, seconds in list(longest.items()):
                waits[command] = max(waits.get(command, 0), round(seconds * 1000))
        return waits

    def stop(self):
        self.abandon()
        self.check()

    def abandon(self):
        """Stops the clients, whatever errors they have got since the last check."""
        for one in self.steppers:
            one.stopping.set()
        for one in self.steppers:
            one.join()
        self.stopped += self.steppers

    def verify(self):
        with Client(self.cluster.ports["r1"], **LOGIN) as client:
            for one in self.stopped:
                one.verify(client)

    def __exit__(self, kind, *_):
        self.abandon()
        if kind is None:
            self.check()
            self.verify()
