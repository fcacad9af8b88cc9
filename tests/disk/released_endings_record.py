"""Records the directories that a released program leaves after each way of stopping, for released_test.py:

    tests/releases/build_released.sh 25af709 build/released
    CHAINRING_BINARY=build/released/build/cli/chainring PYTHONPATH=tests/cluster \\
        python3 -B tests/disk/released_endings_record.py 25af709

It writes one archive to testdata/ for each of the ENDINGS, with the same layout as those of released_record.py. The
release must have append-only logs, workers and users. The unsharded endings need 0.6.0, and those from `home-stop` on
need 0.7.0. Further arguments choose some of the endings.

With CHAINRING_NEXT_BINARY, that program takes over before the ending, and the upgrade stays unfinished.
"""

import contextlib
import json
import os
import signal
import sys
import tarfile

from following import answer as answer_of, note_of
from harness import Process, alive, wait_for
from log_files import files_of, last_mark
from logged_cluster import PATIENCE_SECONDS, LoggedCluster
from loss_test import kill_all
from released_record import (HERE, PORT, SNAPSHOT_ENTRIES, add_placement_rule, answer, enter_own_network,
                             log_until_snapshot, write_at_coordinators, write_keys)

LEFT_OUT = ("/log", "/output", "/pid", "/config.toml", ".json")  # They name paths, and `up` writes them again.
SOURCE_PORT = PORT + 3000


def stop(cluster):
    assert cluster.stop(within=PATIENCE_SECONDS) == 0, cluster.lines


def stop_without_leader(cluster):
    pids = cluster.pids()
    os.kill(cluster.process.pid, signal.SIGSTOP)
    kill_all([*map(cluster.pid, ("c1", "c2", "c3")), cluster.process.pid])  # The death of `up` makes the nodes save.
    wait_for("the final saves", lambda: not any(map(alive, pids)), PATIENCE_SECONDS)


def crash(cluster):
    def marks():
        return [last_mark(path.read_bytes()) for path in files_of(cluster.folder)]

    wanted = max(marks()) + 2
    wait_for("all writes to be before the cut", lambda: min(marks()) >= wanted, PATIENCE_SECONDS, every=0.2)
    cluster.cut_power()


# The number of nodes, and further options of `up`. Without sharding, each node has one of the two copies.
SHARDED, WITH_WORKERS, UNSHARDED = (3, "--workers", 1), (3, "--workers", 2), (2, "--sharding", "no")
WITH_HOME, WITH_SYNCS = (4, "--sharding", "no"), (*UNSHARDED, "--appendfsync", "always")
STANDBY = (*UNSHARDED, "--standby-of", f"redis://127.0.0.1:{SOURCE_PORT}")
# How the cluster stops, its layout, and the setting appendonly.
ENDINGS = {"stop": (stop, SHARDED, "yes"), "crash": (crash, SHARDED, "yes"),
           "workers-stop": (stop, WITH_WORKERS, "yes"), "workers-crash": (crash, WITH_WORKERS, "yes"),
           "unsharded-stop": (stop, UNSHARDED, "yes"), "unsharded-crash": (crash, UNSHARDED, "yes"),
           "no-leader": (stop_without_leader, SHARDED, "yes"), "no-leader-no-log": (stop_without_leader, SHARDED, "no"),
           "home-stop": (stop, WITH_HOME, "yes"), "home-crash": (crash, WITH_HOME, "yes"),
           "always-crash": (LoggedCluster.cut_power, WITH_SYNCS, "yes"), "standby-crash": (crash, STANDBY, "yes")}


def record(cluster):
    with cluster.client(timeout=PATIENCE_SECONDS) as client:
        add_placement_rule(client)
        reads = {"keys": write_keys(client), "coordinators": [("RING", "RULES", "LIST"), ("ACL", "LIST")]}
        for name, setting in (("in_snapshot", ("maxmemory", "1gb")), ("in_log", ("slowlog-max-len", 77))):
            exported, others = write_at_coordinators(client, name)
            client.call("CONFIG", "SET", *setting)
            client.call("ACL", "SETUSER", name, "on", f">password-{name}", "~data:*", "+@read")
            reads["coordinators"] += [*exported, *others, ("CONFIG", "GET", setting[0]),
                                      ("AUTH", name, f"password-{name}"), ("RESET",)]
            if name == "in_snapshot":
                client.call("ACL", "SETUSER", "dismissed", "on", ">password")
                log_until_snapshot(client, cluster.folder)
        client.call("ACL", "DELUSER", "dismissed")
        return {"port": PORT, "options": cluster.options, "cluster_id": cluster.status()["cluster_id"],
                "last_token": client.call("LOCK", "TOKEN", "lock:in_log", "owner of in_log"),
                "replies": {group: [(command, answer(client, command)) for command in commands]
                            for group, commands in reads.items()}}


def record_with_home(cluster):
    """The numbered keys are spread, and the others stay at home."""
    done = cluster.command("rules", "add", "spread:data:#")
    assert done.returncode == 0, done.stdout + done.stderr
    return record(cluster)


def record_with_syncs(cluster):
    """Its last write is acknowledged right before the power cut, so no mark of the logs covers it."""
    cluster.wait_for_logs("counts")
    recorded = record(cluster)
    with cluster.client() as client:
        client.call("SET", "last", "write")
    recorded["replies"]["keys"].append((("GET", "last"), repr(b"write")))
    return recorded


def record_standby(standby):
    """The standby gets its keys both by a full copy and from the stream. Its source is lost afterwards."""
    with LoggedCluster(1, "--stream-backlog", "64mb", port=SOURCE_PORT) as source, source.client() as client:
        add_placement_rule(client)
        reads = write_keys(client)
        follower = Process([standby.program, "standby", "follow", standby.folder / "spool", "--dir", standby.folder])
        with contextlib.ExitStack() as stack:
            stack.callback(follower.end)
            wait_for("the full copy", lambda: note_of(standby).get("phase") == "whole", PATIENCE_SECONDS)
            client.call("SET", "streamed", "later")
            wait_for("the stream", lambda: answer_of(standby, "GET", "streamed"), PATIENCE_SECONDS)
        token, _ = client.call("LOCK", "ACQUIRE", "lock:job", "owner", "TTL", 600_000)
        replies = [(command, answer(client, command)) for command in (*reads, ("GET", "streamed"))]
    return {"port": PORT, "options": standby.options, "cluster_id": standby.status()["cluster_id"],
            "last_token": token, "replies": {"keys": replies}}


RECORDERS = {WITH_HOME: record_with_home, WITH_SYNCS: record_with_syncs, STANDBY: record_standby}


def begin_upgrade(cluster, program):
    stop(cluster)
    cluster.program = program
    cluster.start()
    with cluster.client(timeout=PATIENCE_SECONDS) as client:
        log_until_snapshot(client, cluster.folder)
    assert cluster.status()["upgrade"]["state"] == "ready"


def is_kept(entry):
    is_log_of_worker = "/log." in entry.name and "/data/" not in entry.name
    return not entry.name.endswith(LEFT_OUT) and not is_log_of_worker


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    enter_own_network()
    for name in sys.argv[2:] or ENDINGS:
        end, layout, appendonly = ENDINGS[name]
        with LoggedCluster(*layout, "--snapshot-entries", SNAPSHOT_ENTRIES, appendonly=appendonly, copies=2,
                           coordinators=3, port=PORT) as cluster:
            recorded = cluster.folder / "recorded.json"
            recorded.write_text(json.dumps(RECORDERS.get(layout, record)(cluster), indent=1), encoding="utf-8")
            if "CHAINRING_NEXT_BINARY" in os.environ:
                begin_upgrade(cluster, os.environ["CHAINRING_NEXT_BINARY"])
            end(cluster)
            with tarfile.open(HERE / "testdata" / f"{sys.argv[1]}-{name}.tar.xz", "w:xz") as archive:
                archive.add(recorded, recorded.name)
                archive.add(cluster.folder, "cluster", filter=lambda entry: entry if is_kept(entry) else None)


if __name__ == "__main__":
    main()
