"""./dev bench failover --under-up: the pause of writes when a node of `chainring up` is killed or frozen.

One client sends batches of SETs through the router, one after the other. Every batch has keys of every node. The pause
is the longest time that a batch took, from the incident until 100 more batches are acknowledged. "Nothing" is the same
figure without an incident, which is what the machine does by itself.
"""

import argparse
import os
import signal
import statistics
import time

from harness import wait_for
from shipped import ShippedCluster, enter_private_network

BATCH = [("SET", f"key:{number}", "x" * 64) for number in range(32)]
BATCHES_BEFORE, BATCHES_AFTER = 20, 100
NODES = 3
INCIDENTS = {"nothing": None, "killed": signal.SIGKILL, "frozen": signal.SIGSTOP}


def is_whole(cluster: ShippedCluster) -> bool:
    status = cluster.status()
    return bool(status and not status["slots"]["short"] and status["reshard"]["state"] == "idle"
                and sum(member["state"] == "up" for member in status["members"]) == NODES)


def pause_ms(cluster: ShippedCluster, name: str, incident: signal.Signals | None) -> float:
    """The signal is sent while a batch is in flight."""
    pid, longest = cluster.pid(name), 0.0
    with cluster.client() as client:
        for number in range(-BATCHES_BEFORE, BATCHES_AFTER):
            began = time.monotonic()
            client.send(b"".join(map(client.encode, BATCH)))
            if number == 0 and incident:
                os.kill(pid, incident)
            replies = [client.read() for _ in BATCH]
            if set(replies) != {"OK"}:
                raise RuntimeError(f"a write failed: {replies}")
            if number >= 0:
                longest = max(longest, time.monotonic() - began)
    if incident == signal.SIGSTOP:
        os.kill(pid, signal.SIGCONT)
    return longest * 1000


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench failover --under-up", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=9, help="of each incident (default: 9)")
    parser.add_argument("--port", type=int, help="of the router (default: a free one)")
    options = parser.parse_args()
    enter_private_network()
    pauses: dict[str, list[float]] = {name: [] for name in INCIDENTS}
    with ShippedCluster("--nodes", NODES, port=options.port) as cluster:
        for number in range(options.rounds):
            for name, incident in INCIDENTS.items():
                wait_for("all copies", lambda: is_whole(cluster), 120, every=0.2)
                pauses[name].append(pause_ms(cluster, f"n{number % NODES + 1}", incident))
    print("| incident | least | median | worst |\n| --- | --- | --- | --- |")
    for name, found in pauses.items():
        print(f"| {name} | {min(found):.0f} ms | {statistics.median(found):.0f} ms | {max(found):.0f} ms |")


if __name__ == "__main__":
    main()
