"""Clients whose writes show, after a crash of all nodes, to which moment the data has gone back.

A teller has keys of its own in many slots, and makes numbered steps. A step is a transaction that moves money between
two accounts and changes a value of every type, followed by a single SET. The keys are a function of the number of
steps, so one comparison finds half a transaction, a gap, and a write that ran twice.
"""

import bisect
import threading
import time

from harness import Client, RedisError

ACCOUNTS = 7
KEPT = 5  # elements of each collection
FAR_FUTURE_MS = 7_258_118_400_000  # the year 2200


def transfer_of(step):
    """The account that pays, the account that is paid, and the amount."""
    return step % ACCOUNTS, (step + 1 + step % (ACCOUNTS - 1)) % ACCOUNTS, step


class Teller:
    """Only one thread at a time may use it, and only `steps` and `errors` may be read between start() and join()."""

    def __init__(self, name):
        self.name = name
        self.steps = 0     # whose transactions are acknowledged
        self.certain = 0   # steps that the cluster had when this teller last checked it
        self.times = []    # the wall-clock times of the acknowledgements since then
        self.errors = []
        self.stopping = threading.Event()
        self.thread = None

    def key(self, what):
        return f"{self.name}.{what}"

    def transaction(self, step):
        key, (payer, payee, amount) = self.key, transfer_of(step)
        commands = [
            ("DECRBY", key(payer), amount), ("INCRBY", key(payee), amount), ("INCR", key("steps")),
            ("SET", key("timed"), step, "PXAT", FAR_FUTURE_MS + step),
            ("RPUSH", key("list"), step), ("LTRIM", key("list"), -KEPT, -1),
            ("SADD", key("set"), step), ("SREM", key("set"), step - KEPT),
            ("ZADD", key("zset"), step, step), ("ZREM", key("zset"), step - KEPT),
            ("HSET", key("hash"), "step", step), ("HPEXPIREAT", key("hash"), FAR_FUTURE_MS + step, "FIELDS", 1, "step"),
            ("XADD", key("stream"), "MAXLEN", KEPT, f"{step}-0", "step", step),
            ("XGROUP", "CREATE", key("stream"), "group", 0) if step == 1 else
            ("XACK", key("stream"), "group", f"{step - 1}-0"),
            ("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", key("stream"), ">")]
        return [("MULTI",), *commands, ("EXEC",)]

    def expected(self, steps):
        """{read: reply} after so many steps."""
        key, balances = self.key, [0] * ACCOUNTS
        for payer, payee, amount in map(transfer_of, range(1, steps + 1)):
            balances[payer] -= amount
            balances[payee] += amount
        latest = [b"%d" % step for step in range(max(1, steps - KEPT + 1), steps + 1)]
        deadline = FAR_FUTURE_MS + steps if steps else -2
        replies = {
            ("EVAL_RO", "return tonumber(redis.call('GET', KEYS[1]) or 0)", 1, key(account)): balance
            for account, balance in enumerate(balances)} | {
            ("PEXPIRETIME", key("timed")): deadline, ("LRANGE", key("list"), 0, -1): latest,
            ("SORT_RO", key("set")): latest, ("ZRANGE", key("zset"), 0, -1): latest,
            ("HVALS", key("hash")): latest[-1:], ("HPEXPIRETIME", key("hash"), "FIELDS", 1, "step"): [deadline],
            ("XRANGE", key("stream"), "-", "+"): [[step + b"-0", [b"step", step]] for step in latest]}
        if steps:
            pending = latest[-1] + b"-0"
            replies["XPENDING", key("stream"), "group"] = [1, pending, pending, [[b"consumer", b"1"]]]
        return replies

    def start(self, connect):
        """Makes steps on the connection that `connect` returns, until stop(), an error, or the end of the cluster."""
        self.stopping.clear()
        self.thread = threading.Thread(target=self.work, args=(connect(),), daemon=True)
        self.thread.start()

    def work(self, client: Client):
        try:
            with client:
                client.call("SET", self.key("after"), self.steps)
                while not self.stopping.is_set():
                    reply = client.pipeline(self.transaction(self.steps + 1))[-1]
                    for part in reply if isinstance(reply, list) else [reply]:
                        if isinstance(part, RedisError):
                            raise part
                    self.times.append(time.time())
                    self.steps += 1
                    client.call("SET", self.key("after"), self.steps)
        except RedisError as error:
            self.errors.append(str(error))
        except OSError:
            pass

    def stop(self):
        self.stopping.set()
        self.thread.join()

    def steps_before(self, wall_time):
        return self.certain + bisect.bisect_left(self.times, wall_time)

    def check(self, client, least):
        """Returns what is wrong with the keys, as sentences. At least `least` steps must have survived. The teller
        then continues from the step that the cluster has."""
        found, after = (int(client.call("GET", self.key(what)) or 0) for what in ("steps", "after"))
        wrong = []
        if not least <= found <= self.steps + 1:
            wrong.append(f"{self.name} has {found} steps; {self.steps} were acknowledged, and {least} must survive")
        if after not in (found - 1, found):
            wrong.append(f"{self.name} has the transaction of step {found}, but the SET of step {after}")
        expected = self.expected(found)
        for (read, reply), got in zip(expected.items(), client.pipeline(list(expected))):
            if got != reply:
                wrong.append(f"{self.name} has {found} steps, but {read} is {got!r} instead of {reply!r}")
        self.steps = self.certain = found
        self.times = []
        return wrong
