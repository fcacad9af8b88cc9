"""What a reader waits while another client fills the server by `redis-cli --pipe`.

Sides take turns in one run: redis-server, a node that the clients are connected to, and the router of the same cluster.
One client sends a GET every few milliseconds; the other one runs `redis-cli --pipe`. Prints the
environment, the medians of both clients on each side, and their ratios to redis-server's.

All keys are in slots that one node heads, so that the same requests can go to that node directly.
"""

import argparse
import binascii
import os
import statistics
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
import peers  # noqa: E402
from harness import Client, Cluster, RedisServer  # noqa: E402

SLOTS = 16384
VALUE = "x" * 64
SIDES = ("redis-server", "node", "router")
PAUSE_SECONDS = 0.001  # between two GETs: else the moments in which they are quick would count most


def keys_headed_by(node, count):
    """Keys of which the node is the head, by its CLUSTER SLOTS."""
    with Client(node) as client:
        ranges = [(first, last) for first, last, head, *_ in client.call("CLUSTER", "SLOTS") if head[1] == node]
    headed = [False] * SLOTS
    for first, last in ranges:
        headed[first:last + 1] = [True] * (last + 1 - first)
    keys, number = [], 0
    while len(keys) < count:
        key = f"pipe:{number}"
        if headed[binascii.crc_hqx(key.encode(), 0) % SLOTS]:
            keys.append(key)
        number += 1
    return keys


def measure(port, feed, key, requests):
    """Returns the median wait of a GET in ms, its 99th percentile, and the SETs per second, while the pipe runs."""
    waits = []
    with Client(port) as reader:
        request = Client.encode(("GET", key))
        with open(feed, "rb") as stdin, subprocess.Popen(["redis-cli", "-p", str(port), "--pipe"], stdin=stdin,
                                                         stdout=subprocess.PIPE, text=True) as pipe:
            begun = time.perf_counter()
            while pipe.poll() is None:
                sent = time.perf_counter()
                reader.send(request)
                reader.read()
                waits.append(time.perf_counter() - sent)
                time.sleep(PAUSE_SECONDS)
            took = time.perf_counter() - begun
            printed = pipe.stdout.read()
    if f"errors: 0, replies: {requests}" not in printed:
        sys.exit(f"bench: redis-cli --pipe says {printed}")
    waits.sort()
    return {"GET ms": statistics.median(waits) * 1e3, "GET p99 ms": waits[len(waits) * 99 // 100] * 1e3,
            "SETs/s": requests / took}


def report(figures):
    names = ("GET ms", "GET p99 ms", "SETs/s")
    print(f"{'side':<14}" + "".join(f"{name:>32}{'ratio':>7}" for name in names))
    beside = {name: statistics.median(one[name] for one in figures[SIDES[0]]) for name in names}
    for side in SIDES:
        line = f"{side:<14}"
        for name in names:
            values = [one[name] for one in figures[side]]
            digits = 0 if name == "SETs/s" else 2
            median = statistics.median(values)
            text = f"{median:,.{digits}f} ({min(values):,.{digits}f}-{max(values):,.{digits}f})"
            line += f"{text:>32}{median / beside[name]:>7.2f}"
        print(line)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--requests", type=int, default=500_000, help="SETs in each measurement")
    parser.add_argument("--copies", type=int, default=3)
    options = parser.parse_args()
    RedisServer.PROGRAM = peers.current("redis") or RedisServer.PROGRAM
    figures = {side: [] for side in SIDES}
    with RedisServer() as redis, Cluster("--copies", options.copies) as cluster:
        node = cluster.endpoints()["n1"][1]
        keys = keys_headed_by(node, 50_000)
        feed = os.path.join(cluster.directory, "feed")
        with open(feed, "w", encoding="ascii") as file:
            for number in range(options.requests):
                file.write(f"SET {keys[number % len(keys)]} {VALUE}\r\n")
        ports = dict(zip(SIDES, (redis.port, node, cluster.port)))
        print(f"{machine.describe()}; redis-server {RedisServer.version()}; 3 nodes, {options.copies} copies, "
              "1 router; "
              f"{options.requests:,} SETs of {len(VALUE)} bytes, {options.rounds} rounds")
        for round_number in range(options.rounds):
            for side in SIDES if round_number % 2 == 0 else SIDES[::-1]:
                print(f"round {round_number + 1} of {options.rounds}, {side}", file=sys.stderr)
                figures[side].append(measure(ports[side], feed, keys[0], options.requests))
    report(figures)


if __name__ == "__main__":
    main()
