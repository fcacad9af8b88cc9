"""How accurate the estimates of a cluster with three copies are.

With --trace, the predicted hit ratios at half and twice the memory are compared with real runs at those sizes.
Without it, `chainring top` is compared with what a load of 1,000,000 keys really stores and reads.
"""

import argparse
import functools
import itertools
import json
import os
import random
import statistics
import subprocess
import time
from collections.abc import Sequence

import replay
import servers
from tables import markdown

from harness import BINARY, Client  # servers.py has put it on the path
from shipped import enter_private_network

REPORTS_ARRIVE_SECONDS = 1.5
KEYS, ZIPF_EXPONENT = 1_000_000, 0.99
# The number of keys and the bytes of each value.
PREFIXES = {"item:": (KEYS, 20), "page:": (5000, 4000), "file:": (8, 1_000_000)}


def run_trace(trace: Sequence[int], megabytes: int, value_bytes: int) -> tuple[float, dict[int, float]]:
    """Returns the real hit ratio, and the predicted ones by the percentage of memory."""
    value = functools.partial(replay.incompressible, size=value_bytes)
    with servers.Chainring(3).start(*servers.cache_settings(megabytes)) as server, Client(server.port) as client:
        hits = sum(replay.replay(client, trace, value, 20))
        time.sleep(REPORTS_ARRIVE_SECONDS)
        points = json.loads(client.call("RING", "STATUS", "JSON"))["hit_curve"]["points"]
    return hits / len(trace), {point["memory_percent"]: point["hit_ratio"] for point in points}


def compare_curves(paths: Sequence[str], megabytes: int, value_bytes: int) -> None:
    rows, errors = [], []
    for path in paths:
        trace = replay.load(path)
        today, predicted = run_trace(trace, megabytes, value_bytes)
        rows.append([os.path.basename(path), f"{today:.1%}"])
        for percent in (50, 200):
            real, _ = run_trace(trace, megabytes * percent // 100, value_bytes)
            rows[-1] += [f"{real:.1%}", f"{predicted[percent]:.1%}" if predicted else "none"]
            errors += [100 * abs(predicted[percent] - real)] if predicted else []
    print(markdown(["trace", f"at {megabytes} MB", "at half", "predicted", "at twice", "predicted"], rows))
    if errors:
        print(f"The error is {statistics.mean(errors):.1f} points on average, and {max(errors):.1f} at most.")


def compare_top() -> None:
    weights = list(itertools.accumulate(rank ** -ZIPF_EXPONENT for rank in range(1, KEYS + 1)))
    with servers.Chainring(3).start() as server, Client(server.port) as client:
        memory = dict.fromkeys(PREFIXES, 0)
        for prefix, (count, size) in PREFIXES.items():
            for first in range(0, count, 1000):
                keys = [f"{prefix}{number:06}" for number in range(first, min(first + 1000, count))]
                client.pipeline([("SET", key, random.randbytes(size)) for key in keys])
            memory[prefix] = count * client.call("MEMORY", "USAGE", keys[0])
        with subprocess.Popen([BINARY, "top", "--json", "--port", str(server.port)], stdout=subprocess.PIPE) as top:
            while top.poll() is None:
                ranks = random.choices(range(KEYS), cum_weights=weights, k=200)
                client.pipeline([("GET", f"item:{rank:06}") for rank in ranks])
            report = json.loads(top.communicate()[0])
    found = {one["key"] for one in report["hottest_by_requests"]} & {f"item:{rank:06}" for rank in range(10)}
    print(f"Of the ten hottest keys, {len(found)} were found in {report['measured_ms'] / 1000:.1f} s.\n")
    shown = {one["prefix"]: one["memory_bytes"] for one in report["prefixes"]}
    rows = [[prefix, f"{real:,}", f"{shown.get(prefix + '*', 0):,}"] for prefix, real in memory.items()]
    print(markdown(["prefix", "bytes by MEMORY USAGE", "estimated"], rows))


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench usage", description=__doc__)
    parser.add_argument("--trace", nargs="+", metavar="FILE", help="files with one key a line, plain or .xz")
    parser.add_argument("--maxmemory-mb", type=servers.positive, default=8, help="an even number; default: 8")
    parser.add_argument("--value-bytes", type=servers.positive, default=4000, help="default: 4000")
    options = parser.parse_args()
    enter_private_network()
    if options.maxmemory_mb % 2:
        parser.error("--maxmemory-mb must be even")
    if options.trace:
        compare_curves(options.trace, options.maxmemory_mb, options.value_bytes)
    else:
        compare_top()


if __name__ == "__main__":
    main()
