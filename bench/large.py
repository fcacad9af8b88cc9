"""What others wait while somebody has a very large value: a hash or a sorted set is filled, written to, moved to
another node and deleted, and a list loses elements from its middle.

Four nodes, two copies, one router. Another client reads and writes small keys of all slots, one after the other. Each
step has its longest wait and the 99.9th percentile. Beside them stand those of the same requests on small values, which
is what the machine costs by itself. All is done twice, since memory that had large values before may be slower.

The kind `element` has three copies, and values with a single element of 100 MB: it is written, read, moved between
keys, dumped, restored, published and copied to another node. A step that fails says so at the end of its row.
"""

import argparse
import itertools
import json
import multiprocessing
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
from harness import Client, RedisError, wait_for  # noqa: E402
from shipped import ShippedCluster, enter_private_network  # noqa: E402

AT_ONCE = 200  # elements in one request
REQUESTS_AT_ONCE = 20
PROBED = 1000
KEY = "large"


class Probe:
    """A process with one client, which notes how long it waits."""

    def __init__(self, port):
        self.commands, self.answers = multiprocessing.Pipe()
        self.process = multiprocessing.Process(target=self.run, args=(port, self.answers), daemon=True)
        self.process.start()

    @staticmethod
    def run(port, pipe):
        with Client(port) as client:
            number, waits = 0, []
            while True:
                if pipe.poll():
                    pipe.recv()
                    pipe.send(sorted(waits))
                    waits = []
                number += 1
                words = ("SET", f"small:{number % PROBED}", "x") if number % 2 else ("GET", f"small:{number % PROBED}")
                began = time.monotonic()
                client.pipeline([words])  # an error is an answer, too
                waits.append(time.monotonic() - began)
                time.sleep(0.0005)

    def waits(self):
        """Those since the last call, in ascending order."""
        self.commands.send("tell")
        return self.commands.recv()


def member_requests(kind, key, first, last):
    for at in range(first, last, AT_ONCE):
        numbers = range(at, min(at + AT_ONCE, last))
        if kind == "hash":
            yield ("HSET", key, *(word for n in numbers for word in (f"field:{n}", n)))
        elif kind == "sorted set":
            yield ("ZADD", key, *(word for n in numbers for word in (n, f"member:{n}")))
        else:
            yield ("RPUSH", key, *(f"item:{n}" for n in numbers))


def send(client, requests):
    requests = list(requests)
    for at in range(0, len(requests), REQUESTS_AT_ONCE):
        client.pipeline(requests[at:at + REQUESTS_AT_ONCE])


def settled(client):
    status = json.loads(client.call("RING", "STATUS", "JSON"))
    return status["reshard"]["state"] == "idle" and status["slots"]["short"] == 0 and status


def change_ring(client, *words):
    client.call("RING", *words)
    time.sleep(0.5)
    wait_for("slots to be in place", lambda: settled(client), 600, every=0.2)


def small_steps(client):
    """(what is done, how)"""
    yield "small hashes are written", lambda: send(client, (
        request for n in range(10_000) for request in member_requests("hash", f"hash:{n}", 0, AT_ONCE)))
    yield "a node leaves without large values", lambda: change_ring(client, "REMOVE", "n1")
    yield "and comes back", lambda: change_ring(client, "ADD", "n1")


def steps(kind, elements, client):
    yield f"{kind}: filled", lambda: [send(client, member_requests(kind, KEY, at, min(at + 100_000, elements)))
                             for at in range(0, elements, 100_000)]
    if kind == "list":
        middle = range(elements // 2, elements // 2 + 1400, 7)
        yield f"{kind}: loses elements from its middle", lambda: [client.call("LREM", KEY, 1, f"item:{n}")
                                                                  for n in middle]
    else:
        yield f"{kind}: written to", lambda: send(client, member_requests(kind, KEY, elements, elements + 200_000))
    explained = client.call("EXPLAIN", KEY)
    head = explained[explained.index(b"chain") + 1][0].decode()
    yield f"{kind}: moved to another node", lambda: change_ring(client, "REMOVE", head)
    yield f"{kind}: deleted", lambda: (client.call("DEL", KEY), time.sleep(3))
    change_ring(client, "ADD", head)


def publish(client, cluster, subscribe, command, at, text):
    with cluster.client(at, timeout=120) as listener:
        listener.call(subscribe, "channel")
        client.call(command, "channel", text)
        listener.read()


def element_steps(size, client, cluster):
    """The keys {a}... share a slot, and {b}... are in another one."""
    text = os.urandom(size)
    dumped = {}

    def calls(*lines):
        """LONG stands for the element, and DUMPED for what the last DUMP returned."""
        for line in lines:
            words = [text if word == "LONG" else dumped.get(word, word) for word in line.split()]
            reply = client.call(*words)
            if words[0] == "DUMP":
                dumped["DUMPED"] = reply

    for what, *lines in (
            ("a string, for comparison", "SET {a}k LONG", "GET {a}k", "DEL {a}k"),
            ("HSET", "HSET {a}h f LONG"),
            ("HSET over it, HGET, HEXPIRE", "HSET {a}h f LONG", "HGET {a}h f", "HEXPIRE {a}h 9999 FIELDS 1 f"),
            ("the name of a field", "HSET {a}k LONG v f v", "HKEYS {a}k", "HDEL {a}k LONG", "DEL {a}k"),
            ("RPUSH, LSET, LINSERT", "RPUSH {a}l a LONG", "LSET {a}l 1 LONG", "LINSERT {a}l BEFORE a LONG"),
            ("LINDEX, LMOVE, LPOP", "LINDEX {a}l 0", "LMOVE {a}l {a}k LEFT LEFT", "LPOP {a}k"),
            ("LMOVE to another slot", "LMOVE {a}l {b}k RIGHT LEFT", "LMOVE {b}k {a}l LEFT LEFT"),
            ("SADD, SISMEMBER, SPOP", "SADD {a}k LONG", "SISMEMBER {a}k LONG", "SPOP {a}k"),
            ("ZADD, ZPOPMIN", "ZADD {a}k 1 LONG 2 b", "ZPOPMIN {a}k", "DEL {a}k"),
            ("XADD, XRANGE", "XADD {a}x * f LONG", "XRANGE {a}x - +"),
            ("DUMP and RESTORE of a hash", "DUMP {a}h", "RESTORE {a}k 0 DUMPED", "DEL {a}k"),
            ("DUMP and RESTORE of a stream", "DUMP {a}x", "RESTORE {a}k 0 DUMPED", "DEL {a}k"),
            ("COPY", "COPY {a}l {a}k", "DEL {a}k"),
            ("RENAME to another slot", "RENAME {a}h {b}k", "RENAME {b}k {a}h")):
        yield f"element: {what}", lambda lines=lines: calls(*lines)
    for at in (None, "n1", "n2"):
        with cluster.client(at) as listening:
            listening.call("CONFIG", "SET", "client-output-buffer-limit", "pubsub 0 0 0")
    yield "element: PUBLISH, heard at the router", lambda: publish(client, cluster, "SUBSCRIBE", "PUBLISH", None, text)
    yield "element: PUBLISH, heard at nodes", lambda: [publish(client, cluster, "SUBSCRIBE", "PUBLISH", at, text)
                                                       for at in ("n1", "n2")]
    yield "element: SPUBLISH", lambda: publish(client, cluster, "SSUBSCRIBE", "SPUBLISH", None, text)
    explained = client.call("EXPLAIN", "{a}h")
    head = explained[explained.index(b"chain") + 1][0].decode()
    yield "element: copied to another node", lambda: change_ring(client, "REMOVE", head)


def measure(port, all_steps):
    probe = Probe(port)
    for what, run in all_steps:
        probe.waits()
        failure = ""
        try:
            run()
        except RedisError as error:
            failure = f"  {str(error).split()[0]}"
        waits = probe.waits()
        print(f"{what:<46}{1000 * waits[int(len(waits) * 0.999)]:>8.1f}{1000 * waits[-1]:>9.1f}{len(waits):>10,}"
              f"{failure}", flush=True)
    probe.process.terminate()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kinds", nargs="*", default=["hash", "sorted set", "list", "element"])
    parser.add_argument("--elements", type=int, default=10_000_000)
    parser.add_argument("--element-bytes", type=int, default=100_000_000)
    parser.add_argument("--rounds", type=int, default=2)
    options = parser.parse_args()
    enter_private_network()
    print(f"{machine.describe()}; {options.elements:,} elements; waits of another client in ms")
    print(f"{'':<46}{'p99.9':>8}{'longest':>9}{'requests':>10}")
    kinds = [kind for kind in options.kinds if kind != "element"] * options.rounds
    if kinds:
        with ShippedCluster("--nodes", 4, "--copies", 2, scale=8) as cluster, cluster.client(timeout=120) as client:
            measure(cluster.port, itertools.chain(small_steps(client),
                                                  *(steps(kind, options.elements, client) for kind in kinds)))
    if "element" in options.kinds:
        with ShippedCluster("--nodes", 4, "--copies", 3, scale=8) as cluster, cluster.client(timeout=120) as client:
            measure(cluster.port, element_steps(options.element_bytes, client, cluster))


if __name__ == "__main__":
    main()
