"""What touches several slots or takes long: three nodes with three copies through a router, beside one redis-server.

Each row has the median and p99 of a request, the processor time of all of the server's processes for it, and the
longest that another client waited for a SET meanwhile. That client's own processor time is counted too: it asks every
5 ms. A request that is refused or not answered makes a row that says so.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import multiprocessing
import os
import statistics
import sys
import time
import typing

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "tests", "cluster"))
import machine  # noqa: E402
import peers  # noqa: E402
from harness import Client, RedisError, RedisServer, wait_for  # noqa: E402
from shipped import ShippedCluster, enter_private_network  # noqa: E402

ANSWER_SECONDS = 20
CASE_SECONDS = 1.5  # no further request is begun after these
PROBE_SECONDS = 0.005

THIRTEEN_CALLS = """
local n = redis.call('INCR', KEYS[1]) local waiting = redis.call('LLEN', KEYS[2])
redis.call('HSET', KEYS[3], 'id', n, 'state', 'wait')
redis.call('LPUSH', KEYS[4], n) redis.call('LTRIM', KEYS[4], 0, 99)
redis.call('ZADD', KEYS[5], n, n) redis.call('ZREMRANGEBYRANK', KEYS[5], 0, -100)
redis.call('SADD', KEYS[6], n % 100) local paused = redis.call('EXISTS', KEYS[7]) redis.call('HINCRBY', KEYS[8], 'n', 1)
redis.call('SET', KEYS[9], n) redis.call('PEXPIRE', KEYS[9], 100000) local meta = redis.call('GET', KEYS[10])
return n"""
TWO_LENGTHS = "return redis.call('LLEN', KEYS[1]) + redis.call('LLEN', KEYS[2])"
FOLLOW = "local key, n = KEYS[1], 0 while key do key, n = redis.call('GET', key), n + 1 end return n"
ENCODE = "local t = {} for i = 1, 100000 do t[i] = 'abcdefg' end for i = 1, 200 do cjson.encode(t) end return 1"


def check(reply):
    """Raises the first error in a reply."""
    if isinstance(reply, RedisError):
        raise reply
    for part in reply if isinstance(reply, list) else ():
        check(part)


def element(number):
    return b"%0100d" % number


def filled(command, key, count, words=lambda number: [element(number)], at_once=1000):
    """Commands that give the key so many elements, by default of 100 bytes."""
    for first in range(0, count, at_once):
        numbers = range(first, min(first + at_once, count))
        yield [command, *([key] if key else []), *(word for number in numbers for word in words(number))]


@dataclasses.dataclass
class Requests:
    """request(n): the commands of the nth request, which are sent together. fill(): commands that come before."""
    title: str
    request: typing.Callable
    fill: typing.Callable = tuple
    count: int = 1000
    clients: int = 1

    @contextlib.contextmanager
    def prepared(self, side):
        """Gives the function that is measured; that returns the seconds of each request."""
        with side.client() as client:
            for command in self.fill():
                client.call(*command)
        requests = [(b"".join(map(Client.encode, commands)), len(commands))
                    for commands in map(self.request, range(self.count))]

        def play(first):
            seconds, end = [], time.perf_counter() + CASE_SECONDS
            with side.client() as client:
                for data, replies in requests[first::self.clients]:
                    began = time.perf_counter()
                    client.send(data)
                    answers = [client.read() for _ in range(replies)]
                    seconds.append(time.perf_counter() - began)
                    check(answers)
                    if time.perf_counter() > end:
                        break
            return seconds

        with concurrent.futures.ThreadPoolExecutor(self.clients) as pool:
            yield lambda: sum(pool.map(play, range(self.clients)), [])


def lmove(title, count):
    return Requests(f"LMOVE over two slots, {title} wait", lambda n: [["LMOVE", "from", "to", "LEFT", "RIGHT"]],
                    lambda: filled("RPUSH", "from", count))


def calls(title, prefix):
    return Requests(f"13 calls on 10 keys in {title}",
                    lambda n: [["EVAL", THIRTEEN_CALLS, 10, *(f"{prefix}:{key}" for key in range(10))]])


def finds(count):
    return Requests(f"a script that finds {count:,} keys", lambda n: [["EVAL", FOLLOW, 1, "link:0"]],
                    lambda: filled("MSET", None, count - 1, lambda n: [f"link:{n}", f"link:{n + 1}"]), count=10)


def many_sets(client):
    value = b"v" * 900
    return [["MULTI"], *(["SET", f"{client}:{key}", value] for key in range(60_000)), ["EXEC"]]


CASES = {
    "lmove-small": lmove("100 KB", 1000),
    "lmove-10mb": lmove("10 MB", 100_000),
    "lmove-75mb": lmove("75 MB", 750_000),
    "smove": Requests("SMOVE, 10 MB", lambda n: [["SMOVE", "from", "to", element(n)]],
                      lambda: filled("SADD", "from", 100_000)),
    "lmpop": Requests("LMPOP, 10 MB", lambda n: [["LMPOP", 2, "none", "from", "LEFT"]],
                      lambda: filled("RPUSH", "from", 100_000)),
    "zmpop": Requests("ZMPOP, 10 MB", lambda n: [["ZMPOP", 2, "none", "from", "MIN"]],
                      lambda: filled("ZADD", "from", 100_000, lambda n: [n, element(n)])),
    "xread": Requests("XREAD, 10 MB", lambda n: [["XREAD", "COUNT", 1, "STREAMS", "none", "from", 0, n]],
                      lambda: filled("XADD", "from", 2500, lambda n: [n + 1, "field", element(n) * 40], at_once=1)),
    "llen": Requests("two LLEN in a script, 10 MB", lambda n: [["EVAL", TWO_LENGTHS, 2, "none", "from"]],
                     lambda: filled("RPUSH", "from", 100_000)),
    "calls-several": calls("10 slots", "queue"),
    "calls-one": calls("one slot", "{queue}"),
    "finds-500": finds(500),
    "finds-2000": finds(2000),
    "set-10mb": Requests("SET of 10 MB", lambda n: [["SET", "long", b"v" * 10_000_000]], count=5),
    "set-100mb": Requests("SET of 100 MB", lambda n: [["SET", "long", b"v" * 100_000_000]], count=2),
    "sunionstore": Requests("SUNIONSTORE of 1,500,000 members in one slot",
                            lambda n: [["SUNIONSTORE", "{s}all", "{s}a", "{s}b"]],
                            lambda: [*filled("SADD", "{s}a", 750_000, lambda n: [b"a%d" % n]),
                                     *filled("SADD", "{s}b", 750_000, lambda n: [b"b%d" % n])], count=1),
    "sort": Requests("SORT of 1,000,000 numbers, stored", lambda n: [["SORT", "{s}from", "STORE", "{s}to"]],
                     lambda: filled("RPUSH", "{s}from", 1_000_000, lambda n: [n * 7919 % 1_000_003]), count=1),
    "cjson": Requests("200 times cjson.encode of 1 MB", lambda n: [["EVAL", ENCODE, 1, "none"]], count=1),
    "exec": Requests("60,000 SETs of 900 bytes in one EXEC, four at once", many_sets, count=4, clients=4),
}


@dataclasses.dataclass
class Side:
    name: str
    port: int
    pids: typing.Callable

    def client(self):
        return Client(self.port, ANSWER_SECONDS)

    def cpu_seconds(self):
        return sum(machine.cpu_nanoseconds(pid) for pid in self.pids() if pid) / 1e9

    def insist(self, *command):
        """Asks until it is done: the case before may have left the cluster without leases."""
        def done():
            with self.client() as client:
                return not isinstance(client.pipeline([command])[0], RedisError)
        wait_for(command[0], done, ANSWER_SECONDS)


def probe(side, pipe):
    """The other client: a process of its own, which waits for no thread of this one. Its keys are at all nodes, and in
    no slot that a long command keeps busy. Sends (its longest wait, its errors) when it is told to end."""
    longest, errors, asked = 0, 0, 0
    pipe.send("begun")
    began = time.perf_counter()
    try:
        with side.client() as client:
            while asked == 0 or not pipe.poll(PROBE_SECONDS):
                asked += 1
                began = time.perf_counter()
                errors += isinstance(client.pipeline([["SET", f"probe:{asked % 16}", 1]])[0], RedisError)
                longest = max(longest, time.perf_counter() - began)
    except OSError:
        longest, errors = max(longest, time.perf_counter() - began), errors + 1
    pipe.send((longest, errors))


def measure(side, case):
    """([median, p99, processor time, longest wait of others] in seconds, None for what is not known; a remark)"""
    figures, errors, remark = [None] * 4, 0, ""
    try:
        side.insist("FLUSHALL")
        with case.prepared(side) as play:
            ours, theirs = multiprocessing.Pipe()
            other = multiprocessing.get_context("fork").Process(target=probe, args=(side, theirs), daemon=True)
            other.start()
            ours.recv()
            try:
                before = side.cpu_seconds()
                seconds = play()
                figures[:3] = (statistics.median(seconds), sorted(seconds)[len(seconds) * 99 // 100],
                               (side.cpu_seconds() - before) / len(seconds))
            finally:
                ours.send("end")
                figures[3], errors = ours.recv()
                other.join()
    except TimeoutError:
        remark = f"not done within {ANSWER_SECONDS} s"
    except (RedisError, OSError, AssertionError) as error:
        remark = f"failed: {str(error)[:70]}"
    return figures, remark + (f" ({errors} errors of others)" if errors else "")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help="names or their beginnings: " + ", ".join(CASES))
    wanted = tuple(parser.parse_args().cases) or ("",)
    RedisServer.PROGRAM = peers.current("redis") or RedisServer.PROGRAM
    enter_private_network()
    for word in wanted:
        if not any(name.startswith(word) for name in CASES):
            parser.error(f"there is no case '{word}'; these are: {', '.join(CASES)}")
    with RedisServer() as redis, ShippedCluster("--copies", 3, scale=4) as cluster:
        sides = [Side("redis-server", redis.port, lambda: [redis.process.pid]),
                 Side("Chainring", cluster.port, cluster.pids)]
        print(f"{machine.describe()}; 3 nodes, 3 copies")
        print(f"{'in ms':<16}" + "".join(f"{column:>12}" for column in ("median", "p99", "processor", "others wait")))
        for name, case in CASES.items():
            if not name.startswith(wanted):
                continue
            print(f"{name}: {case.title}")
            for side in sides:
                figures, remark = measure(side, case)
                row = "".join(f"{'-':>12}" if one is None else f"{one * 1e3:>12,.2f}" for one in figures)
                print(f"  {side.name:<14}{row}  {remark}".rstrip(), flush=True)


if __name__ == "__main__":
    main()
