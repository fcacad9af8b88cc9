"""What the hops of a write on three copies cost, apart from the work of a database.

The first table counts the allocations, and the copies of the value, on each hop of one SET. The last line is the least
that a lone write could take on this machine: processes that only forward 100 bytes stand in for the router and nodes.
"""

import os
import statistics
import subprocess

PROCESSES = 4  # a router and three nodes
RUNS = 5


def main() -> None:
    print("One SET on three copies, without the operating system and the network:", flush=True)
    subprocess.run([os.environ["HOPS_BINARY"]], check=True)
    runs = [subprocess.run([os.environ["RELAY_BINARY"], str(PROCESSES), "50000"], capture_output=True, text=True,
                           timeout=600, check=True).stdout.split() for _ in range(RUNS)]
    cpu, latency = (statistics.median(map(float, column)) for column in zip(*runs))
    print(f"\nProcesses that only forward 100 bytes need {cpu} us of CPU time, and answer after {latency} us.")


if __name__ == "__main__":
    main()
