"""The parts of bench/locks.py that disturb a cluster: a killed leader, and snapshots of very many locks."""

import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import lock_load  # noqa: E402
import machine  # noqa: E402
from harness import RedisError, wait_for  # noqa: E402
from raft_files import snapshot_index  # noqa: E402
from shipped import ShippedCluster  # noqa: E402
from lock_load import Figures  # noqa: E402
from results import Results, middle, print_table, spread, total  # noqa: E402
from servers import Process  # noqa: E402

FAILOVER_CLIENTS = 256
FAILOVER_SECONDS = 1.5
FILL_CONNECTIONS = 8
FILL_BATCH = 500
PING_PAUSE_SECONDS = 0.001
PATIENCE_SECONDS = 120


def coordinators(cluster: ShippedCluster) -> list[str]:
    return [name for name, (role, _) in cluster.endpoints().items() if role == "coordinator"]


def settled_leader(cluster: ShippedCluster) -> str:
    """Waits until all other coordinators follow one leader, and returns its name."""
    def leader() -> str | None:
        status = cluster.status()
        settled = status and all(one["state"] in ("leader", "follower") for one in status["coordinators"])
        return status["leader"] if settled else None

    return wait_for("a leader that all coordinators follow", leader, PATIENCE_SECONDS, every=0.1)


def kill_leader(cluster: ShippedCluster) -> Figures:
    """`chainring up` restarts the victim, so the clients also see it rejoin."""
    leader = settled_leader(cluster)
    pid = cluster.pid(leader)

    def kill() -> None:
        time.sleep(0.2)
        os.kill(pid, signal.SIGKILL)
        time.sleep(FAILOVER_SECONDS)

    figures = lock_load.measure(lock_load.OWN, cluster.port, FAILOVER_CLIENTS, kill)
    cluster.new_pid(leader, pid)
    return figures


def failover(options: argparse.Namespace) -> None:
    results = Results()
    with ShippedCluster("--save-on-stop", "no", port=options.port) as cluster:
        for _ in range(options.rounds):
            results.add((), kill_leader(cluster))
    row = results.rows[()]
    print(f"\nThe leading coordinator is killed under {FAILOVER_CLIENTS} clients. The worst round is in parentheses.\n")
    print_table(("rounds", "pause, ms", "longest pair, ms", "errors"),
                [[options.rounds, spread(row["pause"]), spread(row["longest"]), total(map(int, row["errors"]))]])


def fill(cluster: ShippedCluster, locks: int) -> None:
    """Several connections pipeline their requests, so that many locks share a log entry."""
    template = lock_load.command("SET", "lock:held:" + "#" * 10, lock_load.owner(0), "NX", "PX", lock_load.TTL_MS)

    def take(share: range) -> None:
        with cluster.client(timeout=PATIENCE_SECONDS) as client:
            for first in range(0, len(share), FILL_BATCH):
                numbers = share[first:first + FILL_BATCH]
                client.send(b"".join(template.replace(b"#" * 10, b"%010d" % number) for number in numbers))
                for reply in [client.read() for _ in numbers]:
                    if reply != "OK":
                        sys.exit(f"bench: a lock was not granted: {reply}")

    with concurrent.futures.ThreadPoolExecutor(FILL_CONNECTIONS) as pool:
        list(pool.map(take, [range(first, locks, FILL_CONNECTIONS) for first in range(FILL_CONNECTIONS)]))


def longest_ping(cluster: ShippedCluster, name: str, stop: threading.Event) -> float:
    """Returns microseconds. A coordinator answers in its event loop, so a stall of the loop delays the answer."""
    longest = 0.0
    with cluster.client(name, PATIENCE_SECONDS) as client:
        while not stop.wait(PING_PAUSE_SECONDS):
            sent = time.monotonic()
            client.call("PING")
            longest = max(longest, time.monotonic() - sent)
    return longest * 1e6


def applied(cluster: ShippedCluster, name: str) -> int:
    return Process(cluster.endpoints()[name][1], cluster.pid(name)).info("chainring_applied")


def wait_for_snapshots(cluster: ShippedCluster) -> None:
    """Waits until every coordinator has begun and finished a snapshot."""
    now = max(applied(cluster, name) for name in coordinators(cluster))

    def has_new_snapshot(name: str) -> bool:
        return snapshot_index(pathlib.Path(cluster.directory, name)) > now

    wait_for("a snapshot at every coordinator", lambda: all(map(has_new_snapshot, coordinators(cluster))),
             PATIENCE_SECONDS, every=0.1)
    time.sleep(0.3)  # Shortening the log is part of the work.


def stalls(cluster: ShippedCluster, until_snapshots: bool, seconds: float = 0) -> Figures:
    """One client takes and releases a lock, while each coordinator is pinged. `stall` is the longest PING."""
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(coordinators(cluster))) as pool:
        pings = [pool.submit(longest_ping, cluster, name, stop) for name in coordinators(cluster)]
        try:
            figures = lock_load.measure(lock_load.OWN, cluster.port, 1,
                                        lambda: wait_for_snapshots(cluster) if until_snapshots else time.sleep(seconds))
        finally:
            stop.set()
        return {**figures, "stall": max(ping.result() for ping in pings)}


def restart_follower(cluster: ShippedCluster, locks: int) -> float:
    """Returns the seconds from the start of the new process until it reports all locks."""
    leader = settled_leader(cluster)
    name = next(name for name in coordinators(cluster) if name != leader)
    before = cluster.pid(name)
    os.kill(before, signal.SIGKILL)
    process = Process(cluster.endpoints()[name][1], cluster.new_pid(name, before))

    def has_loaded() -> bool:
        with contextlib.suppress(OSError, RedisError):
            return process.info("chainring_locks") >= locks
        return False

    wait_for(f"{name} to load its snapshot", has_loaded, PATIENCE_SECONDS)
    return machine.age_seconds(process.pid)


def snapshot(options: argparse.Namespace) -> None:
    results = Results()
    with ShippedCluster("--save-on-stop", "no", "--lock-count-max", options.locks + 1, "--snapshot-entries",
                        options.snapshot_entries, "--coordinator-share", 70, port=options.port) as cluster:
        results.add(("0",), stalls(cluster, until_snapshots=False, seconds=options.seconds))
        print(f"taking {options.locks:,} locks", file=sys.stderr)
        began = time.monotonic()
        fill(cluster, options.locks)
        print(f"that took {time.monotonic() - began:.1f} s; waiting for snapshots", file=sys.stderr)
        for _ in range(options.snapshot_rounds):
            settled_leader(cluster)
            figures = stalls(cluster, until_snapshots=True)
            results.add((f"{options.locks:,}",), {**figures, "load": restart_follower(cluster, options.locks)})
    print("\nSnapshots. The worst round is in parentheses. The row without locks shows the noise of the machine.\n")
    print_table(("locks", "rounds", "longest stall of a coordinator, ms", "longest pair, ms", "errors", "loading, s"),
                [[*key, len(row["stall"]), spread(row["stall"]), spread(row["longest"]), total(map(int, row["errors"])),
                  f"{middle(row['load'], 2)} ({max(row['load']):.2f})" if "load" in row else "-"]
                 for key, row in results.rows.items()])
