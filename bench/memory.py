"""Bytes that values of every type take in a node, beside redis-server.

Each shape of values is loaded into a server that has just begun. What counts is by how much the process has grown, for
each element; what the server itself says (used_memory) stands beside it. A node takes memory from the system in pages
of 2 MB, so few megabytes of values say little: see --times.
"""

import argparse
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
import peers  # noqa: E402
import servers  # noqa: E402
from harness import Client, RedisError, RedisServer  # noqa: E402
from shipped import ShippedCluster, enter_private_network  # noqa: E402

WORDS_AT_ONCE = 500  # in one request


def one_by_one(command, words):
    """Requests that add `words` to a value, in portions."""
    return [(*command, *words[at:at + WORDS_AT_ONCE]) for at in range(0, len(words), WORDS_AT_ONCE)]


def pairs(count, first, second):
    return [word for number in range(count) for word in (first % number, second % number)]


# name: (elements of one value, values, the requests that make the value of a key)
SHAPES = {
    "small strings": (1, 1_000_000, lambda key: [("SET", key, "value:" + key)]),
    "hashes of 10 fields": (10, 100_000, lambda key: [("HSET", key, *pairs(10, "field:%d", "value:%d"))]),
    "sets of 1,000 numbers": (1_000, 1_000, lambda key: one_by_one(("SADD", key), [7 * n for n in range(1_000)])),
    "sorted sets of 100,000": (100_000, 10, lambda key: one_by_one(("ZADD", key), pairs(100_000, "%d", "member:%d"))),
    "hashes of 100,000": (100_000, 10, lambda key: one_by_one(("HSET", key), pairs(100_000, "field:%d", "value:%d"))),
    "lists of 100,000": (100_000, 10, lambda key: one_by_one(("RPUSH", key), [f"item:{n}" for n in range(100_000)])),
    "streams of 100,000": (100_000, 10, lambda key: [("XADD", key, f"{1_700_000_000_000 + n}-0", "sensor", n % 50,
                                                      "value", n) for n in range(100_000)]),
}


def used_memory(client):
    return int(re.search(rb"used_memory:(\d+)", client.call("INFO", "memory"))[1])


def fill(client, shape, times):
    """False when the server does not know the command."""
    _, values, requests_of = SHAPES[shape]
    waiting = []
    for number in range(values * times):
        waiting += requests_of(f"key:{number}")
        if len(waiting) >= 1000 or number == values * times - 1:
            for reply in client.pipeline(waiting):
                if isinstance(reply, RedisError):
                    if str(reply).startswith("ERR unknown command"):
                        return False
                    raise reply
            waiting = []
    return True


def measure(port, pid, shape, times):
    """Bytes for each element: by the process' growth, and by its own count. None when it does not know the command."""
    elements = SHAPES[shape][0] * SHAPES[shape][1] * times
    with Client(port) as client:
        resident, used = machine.resident_bytes(pid), used_memory(client)
        if not fill(client, shape, times):
            return None
        return (machine.resident_bytes(pid) - resident) / elements, (used_memory(client) - used) / elements


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("shapes", nargs="*", metavar="WORD", help="only shapes whose name has one of these words")
    parser.add_argument("--times", type=int, default=5, help="so many times as many values as a million elements have")
    servers.add_unsharded_option(parser)
    options = parser.parse_args()
    RedisServer.PROGRAM = peers.current("redis") or RedisServer.PROGRAM
    enter_private_network()
    print(f"{servers.describe_sharding(options)}{machine.describe()}; redis-server {RedisServer.version()}; "
          "bytes for each element, in brackets by used_memory")
    print(f"{'values':<26}{'redis-server':>18}{'node':>18}{'ratio':>7}")
    for shape in SHAPES:
        if options.shapes and not any(word in shape for word in options.shapes):
            continue
        with ShippedCluster("--nodes", 1, "--copies", 1, "--coordinators", 1, *options.sharding, scale=4) as cluster:
            own = measure(cluster.endpoints()["n1"][1], cluster.pid("n1"), shape, options.times)
        if own is None:
            print(f"{shape:<26}{'the node has no such type yet':>36}")
            continue
        with RedisServer() as redis:
            beside = measure(redis.port, redis.process.pid, shape, options.times)
        texts = [f"{grown:.1f} ({told:.1f})" for grown, told in (beside, own)]
        print(f"{shape:<26}{texts[0]:>18}{texts[1]:>18}{own[0] / beside[0]:>7.2f}", flush=True)


if __name__ == "__main__":
    main()
