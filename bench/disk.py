"""Data on its way to and from files, beside redis-server on the same keys in one run.

import   `chainring import` of redis-server's file, its check included; beside how fast redis-server loads that file
backup   `redis-cli --rdb` while SETs go on at a fixed rate; their p99, from when they were due, without and with it
stop     RING SHUTDOWN, then SIGTERM, until all processes have ended; beside SHUTDOWN SAVE
start    from starting the program until DBSIZE counts all keys

A cluster has three nodes, which share this machine's cores and its disk ($TMPDIR). With three copies they write and
load three times as much as redis-server.
"""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
from generator import CONSTANT_SET, Load, send  # noqa: E402
from harness import BINARY, Client, RedisError, RedisServer, wait_for  # noqa: E402
from shipped import ShippedCluster, enter_private_network  # noqa: E402
from servers import Server  # noqa: E402

LONG_SECONDS = 1800
CONNECTIONS, BATCH = 2, 10
VALUE_BYTES = len(CONSTANT_SET[-1])
COLUMNS = ("import, keys/s", "backup, s", "p99 without, ms", "p99 with backup, ms", "p99 with / without", "stop, s",
           "start, s")


def timed(action):
    begun = time.perf_counter()
    action()
    return time.perf_counter() - begun


def run(*command):
    done = subprocess.run(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                          timeout=LONG_SECONDS, check=False)
    if done.returncode != 0:
        sys.exit(f"bench: {command[0]} says {done.stderr[-500:]}")


def wait_for_keys(port, keys):
    def all_there():
        try:
            with Client(port, LONG_SECONDS) as client:
                found = client.call("DBSIZE")
        except (OSError, RedisError):
            return False
        return found == keys or sys.exit(f"bench: {found} of {keys} keys are there")
    wait_for("all keys", all_there, LONG_SECONDS)


def under_load(port, options, action):
    """(seconds of the action, p99 of the SETs meanwhile in ms)"""
    load = Load(batch=BATCH, connections=CONNECTIONS, keys=options.keys, rate=int(options.rate), write=CONSTANT_SET)
    figures = send(Server(port, []), load, during=action)
    return figures["seconds"], figures["p99"] / 1000


def measure_backup(port, options, directory):
    file = "-" if options.discard else os.path.join(directory, "backup.rdb")
    _, quiet = under_load(port, options, lambda: time.sleep(options.seconds))
    seconds, busy = under_load(port, options, lambda: run("redis-cli", "-p", port, "--rdb", file))
    if not options.discard:
        os.remove(file)
    return seconds, quiet, busy, busy / quiet


def measure_redis(options, directory):
    """Leaves dump.rdb in the directory."""
    settings = ("--dir", directory, "--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0")
    with RedisServer(*settings) as redis, Client(redis.port, LONG_SECONDS) as client:
        client.call("DEBUG", "POPULATE", options.keys, "key", VALUE_BYTES)
        backup = measure_backup(redis.port, options, directory)
        client.send(Client.encode(("SHUTDOWN", "SAVE")))
        stop = timed(redis.process.wait)
    redis = RedisServer(*settings)
    try:
        start = timed(lambda: wait_for_keys(redis.port, options.keys))
    finally:
        redis.__exit__()
    return options.keys / start, *backup, stop, start


def measure_cluster(options, directory, copies):
    def stop():
        with cluster.client(timeout=LONG_SECONDS) as client:
            client.call("RING", "SHUTDOWN")
        cluster.stop(signal.SIGTERM, LONG_SECONDS)

    def start():
        wait_for_keys(cluster.start(LONG_SECONDS).port, options.keys)

    with ShippedCluster("--copies", copies, scale=4) as cluster:
        seconds = timed(lambda: run(BINARY, "import", os.path.join(directory, "dump.rdb"), "--port", cluster.port))
        wait_for_keys(cluster.port, options.keys)
        figures = (options.keys / seconds, *measure_backup(cluster.port, options, directory), timed(stop), timed(start))
        with cluster.client(timeout=LONG_SECONDS) as client:
            client.call("FLUSHALL")  # so that the last stop has nothing to save
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=10_000_000)
    parser.add_argument("--copies", type=int, nargs="+", default=[1, 3])
    parser.add_argument("--rate", type=int, default=20_000, help="SETs a second beside the backup")
    parser.add_argument("--seconds", type=float, default=5, help="of SETs without a backup")
    parser.add_argument("--discard", action="store_true", help="the backup, as if another machine wrote the file")
    options = parser.parse_args()
    enter_private_network()
    print(f"{machine.describe()}; redis-server {RedisServer.version()}; {options.keys:,} keys of {VALUE_BYTES} bytes; "
          f"{options.rate:,} SETs a second in batches of {BATCH}")
    print(f"{'':<14}" + "".join(f"{name:>{len(name) + 3}}" for name in COLUMNS))

    def report(side, figures):
        cells = (f"{figure:>{len(name) + 3},.{0 if name == COLUMNS[0] else 2}f}"
                 for name, figure in zip(COLUMNS, figures))
        print(f"{side:<14}" + "".join(cells), flush=True)

    with tempfile.TemporaryDirectory(prefix="chainring-bench-") as directory:
        report("redis-server", measure_redis(options, directory))
        for copies in options.copies:
            report(f"copies = {copies}", measure_cluster(options, directory, copies))


if __name__ == "__main__":
    main()
