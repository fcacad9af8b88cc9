"""./dev bench sentinel: what applications with Sentinel clients see when their router is drained, killed or frozen.

Each application increments a counter in a loop (tests/clients/sentinel_clients/). In every other round,
the router that fails is also the Sentinel that it asks first. Its pause is the longest time between two increments, and
counts as 0 below 20 ms. The table has the median and the worst pause, and the errors that reached the application in
all rounds together.
"""

import argparse
import contextlib
import io
import statistics

from harness import free_base_port
from shipped import ShippedCluster, enter_private_network
from sentinel_clients.applications import INCIDENTS, OPTIONS, Routers


def cell(rounds: list[list[str]]) -> str:
    pauses = [max((int(line.split()[1]) for line in lines if line.startswith("pause")), default=0) for lines in rounds]
    errors = sum(line.startswith("error") for lines in rounds for line in lines)
    return f"{statistics.median(pauses):.0f} ms | {max(pauses)} ms | {errors}"


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench sentinel", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=6, help="of each incident (default: 6)")
    parser.add_argument("--timeout-ms", type=int, default=500, help="of the clients' sockets (default: 500)")
    parser.add_argument("--port", type=int, help="of the first router (default: a free one)")
    options = parser.parse_args()
    enter_private_network()
    port = options.port or free_base_port()
    sentinel_port = port + 26  # where further nodes would be
    printed: dict[tuple[str, str], list[list[str]]] = {}
    for number in range(options.rounds):
        cluster = ShippedCluster("--routers", len(INCIDENTS) + 1, "--sentinel-port", sentinel_port, *OPTIONS, port=port)
        with cluster, Routers(cluster, sentinel_port) as routers, contextlib.redirect_stdout(io.StringIO()):
            for incident in INCIDENTS:
                with routers.applications(options.timeout_ms, ask_master_first=number % 2 == 0) as runs:
                    for name, lines in routers.fail(incident, runs).items():
                        printed.setdefault((incident, name), []).append(lines)
    print("| router is | client | median pause | worst pause | errors |\n| --- | --- | --- | --- | --- |")
    for (incident, name), rounds in printed.items():
        print(f"| {incident} | {name} | {cell(rounds)} |")


if __name__ == "__main__":
    main()
