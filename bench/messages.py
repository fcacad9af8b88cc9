"""PUBLISH to many listeners, and BLPOP by many workers, beside redis-server, taking turns.

One connection publishes, or adds to a queue, with some requests under way at a time. Latency is from the request to
the arrival at a listener or worker. Processor time is that of all processes of a side for each message, without the
client's. Chainring's clients are connected to one router, or to two. Prints the environment, medians and ratios.
"""

import argparse
import os
import statistics
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
import peers  # noqa: E402
from harness import RedisServer  # noqa: E402
from shipped import ShippedCluster, enter_private_network  # noqa: E402

PROGRAM = os.environ["MESSAGES_BINARY"]
COLUMNS = (("messages/s", 0), ("median", 0), ("p99", 0), ("us", 1))


def load(ports, pids, what, receivers, window, messages):
    """{"messages/s", "median" and "p99" of the latency in us, "us": processor time of a message}"""
    words = [what, ",".join(map(str, ports)), receivers, window, messages]
    with subprocess.Popen([PROGRAM, *map(str, words)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as run:
        if run.stdout.readline() != "ready\n":
            sys.exit("bench: the clients do not connect")
        before = sum(map(machine.cpu_nanoseconds, pids))
        run.stdin.write("\n")
        run.stdin.flush()
        found = run.stdout.readline()
        spent = sum(map(machine.cpu_nanoseconds, pids)) - before
        run.communicate(timeout=60)
    if run.returncode != 0:
        sys.exit("bench: the clients failed")
    done, seconds, median, p99 = map(float, found.split())
    spent /= done * 1e3
    return {"messages/s": done / seconds, "median": median, "p99": p99, "us": spent}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--window", type=int, default=16, help="requests that are under way at a time")
    parser.add_argument("--deliveries", type=int, default=200_000, help="of each measurement, about")
    options = parser.parse_args()
    RedisServer.PROGRAM = peers.current("redis") or RedisServer.PROGRAM
    enter_private_network()
    rows = [("publish", 1, 1), ("publish", 100, 1), ("publish", 1000, 1), ("publish", 1000, 2), ("hand-over", 100, 1),
            ("hand-over", 100, 2)]
    found = {}
    with RedisServer() as redis, ShippedCluster("--routers", 2) as cluster:
        routers = [port for role, port in cluster.endpoints().values() if role == "router"]
        sides = {"redis-server": (lambda count: [redis.port], [redis.process.pid]),
                 "chainring": (lambda count: routers[:count], cluster.pids())}
        for number in range(options.rounds):
            for name in list(sides)[::1 if number % 2 == 0 else -1]:
                ports, pids = sides[name]
                for row in rows:
                    what, receivers, count = row
                    messages = max(options.deliveries // (receivers if what == "publish" else 4), 500)
                    found.setdefault(row, {}).setdefault(name, []).append(
                        load(ports(count), pids, what, receivers, options.window, messages))
    print(f"{machine.describe()}; redis-server {RedisServer.version()}; 3 nodes, 64-byte messages, "
          f"{options.window} under way, {options.rounds} rounds")
    print(f"{'':<32}{'':<14}{'redis-server':<16}{'chainring':<16}ratio")
    for (what, receivers, count), by_side in found.items():
        title = f"{what}, {receivers} at {count} router" + "s" * (count > 1)
        for column, digits in COLUMNS:
            theirs, ours = (statistics.median(one[column] for one in by_side[name]) for name in sides)
            print(f"{title:<32}{column:<14}{theirs:<16,.{digits}f}{ours:<16,.{digits}f}{ours / theirs:.2f}")


if __name__ == "__main__":
    main()
