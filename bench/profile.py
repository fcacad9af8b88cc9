"""Where the processor time of all nodes, or of the router, goes while a local cluster is under load.

Writes come in batches through the router, as in `./dev bench writes`, or reads with --reads. Prints the share of each
library, then of each function. build/profile.data keeps the samples: `perf report -i build/profile.data` shows callers.
"""

import argparse
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import machine  # noqa: E402
from generator import Load, fill, send  # noqa: E402
from harness import Cluster  # noqa: E402
from servers import Server  # noqa: E402

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..")
DATA = os.path.join(ROOT, "build", "profile.data")
LEAST_PERCENT = 0.7


def record(pids, seconds):
    command = ["perf", "record", "-q", "-g", "-F", "999", "-o", DATA, "-p", ",".join(pids), "--", "sleep", str(seconds)]
    if subprocess.run(command, check=False).returncode != 0:
        sys.exit("profile: perf cannot record here; it needs root, or kernel.perf_event_paranoid of 1 or less")


def report(*options):
    run = subprocess.run(["perf", "report", "-i", DATA, "--stdio", "--no-children", "-g", "none", *options],
                         capture_output=True, text=True, check=True)
    print("\n".join(line for line in run.stdout.splitlines() if line.strip() and not line.startswith("#")), "\n")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("role", nargs="?", choices=("node", "router"), default="node")
    parser.add_argument("--batch", type=int, default=16)
    parser.add_argument("--connections", type=int, default=8)
    parser.add_argument("--copies", type=int, default=3)
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=float, default=5)
    parser.add_argument("--reads", action="store_true")
    options = parser.parse_args()
    with Cluster("--copies", options.copies) as cluster:
        server = Server(cluster.port, [])
        load = Load(0 if options.reads else 100, options.batch, options.connections, options.keys)
        fill(server, load)
        pids = [str(cluster.pid(name)) for name, (role, _) in cluster.endpoints().items() if role == options.role]
        send(server, load, during=lambda: record(pids, options.seconds))
    print(f"{machine.describe()}; {'reads' if options.reads else 'writes'} in batches of {options.batch}\n")
    report("--sort", "dso")
    report("--sort", "symbol", "--percent-limit", str(LEAST_PERCENT))


if __name__ == "__main__":
    main()
