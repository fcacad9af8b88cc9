"""EXEC over several slots beside EXEC in one slot, on one cluster of three nodes, taking turns.

Each transaction has 2 or 10 SETs, of keys in as many slots or all in one. Latency is that of one client alone;
throughput that of many, on keys of their own. Prints the environment, medians with their spread, and the ratios.

The last rows are scripts that increment a key of their own and one key that all clients share. CPU time is that of all
processes of the cluster for one transaction. An error ends the benchmark.
"""

import argparse
import os
import resource
import statistics
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
from shipped import ShippedCluster, enter_private_network  # noqa: E402

PROGRAM = os.environ["TRANSACTIONS_BINARY"]
SCRIPT = 0  # in place of a number of SETs


def load(cluster, connections, sets, together, transactions):
    """(transactions a second, median, p99 and CPU time in microseconds)"""
    def cpu_microseconds():
        return sum(map(machine.cpu_nanoseconds, cluster.pids())) / 1000

    def await_leftovers():
        """The program ends with a script in flight on each connection. This one waits in line behind them."""
        with cluster.client() as client:
            client.call("INCR", "shared")

    numbers = [cluster.port, connections, sets, int(together), transactions]
    before = cpu_microseconds()
    run = subprocess.run([PROGRAM, *map(str, numbers)], capture_output=True, text=True, timeout=600, check=False)
    cpu = cpu_microseconds() - before
    if run.returncode != 0:
        sys.exit(f"bench: {run.stderr.strip()}")
    if sets == SCRIPT:
        await_leftovers()
    done, seconds, median, p99 = map(float, run.stdout.split())
    return done / seconds, median, p99, cpu / done


def spread(values, digits=0):
    return f"{statistics.median(values):,.{digits}f} ({min(values):,.{digits}f}-{max(values):,.{digits}f})"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--sets", type=int, nargs="*", default=[2, 10])
    parser.add_argument("--connections", type=int, nargs="+", default=[1, 50])
    parser.add_argument("--contenders", type=int, nargs="*", default=[10, 1500], help="connections that run scripts")
    parser.add_argument("--transactions", type=int, default=20_000, help="of each measurement with many connections")
    options = parser.parse_args()
    enter_private_network()
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    rows = [(connections, sets) for connections in options.connections for sets in options.sets]
    rows += [(connections, SCRIPT) for connections in options.contenders]
    found = {}
    with ShippedCluster("--copies", 3) as cluster:
        for number in range(-1, options.rounds):  # the first one makes the keys and does not count
            for connections, sets in rows:
                for together in (True, False) if number % 2 == 0 else (False, True):
                    count = options.transactions // (1 if connections > 1 else 4)
                    result = load(cluster, connections, sets, together, count)
                    if number >= 0:
                        found.setdefault((connections, sets), {}).setdefault(together, []).append(result)
    print(f"{machine.describe()}; 3 nodes, 3 copies, 64-byte values, {options.rounds} rounds")
    print(f"{'connections, SETs':<20}{'':<14}{'one slot':<34}{'a slot each':<34}ratio")
    for (connections, sets), sides in found.items():
        row = f"{connections}, {'shared key' if sets == SCRIPT else sets}"
        rate = "scripts/s" if sets == SCRIPT else "EXECs/s"
        for column, name in enumerate((rate, "median, us", "p99, us", "CPU, us")):
            one, many = ([result[column] for result in sides[together]] for together in (True, False))
            ratio = statistics.median(many) / statistics.median(one)
            print(f"{row:<20}{name:<14}{spread(one):<34}{spread(many):<34}{ratio:.2f}")


if __name__ == "__main__":
    main()
