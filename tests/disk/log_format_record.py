"""Records append-only logs of this program's format, as an archive in testdata/ for log_format_test.py:

    CHAINRING_BINARY=build/release/cli/chainring PYTHONPATH=tests/cluster \\
        python3 -B tests/disk/log_format_record.py log-format-2

The archive holds the folder of a cluster of two nodes after two crashes, and recorded.json with the replies that the
cluster gave before them. The first log of each node begins with a pass, which has compressed values. After that come
records with every op, slots that move, and transactions that are open at the cut. One of these logs was closed by a
final save, whose files are left out. The second log of each node has inherited all its slots from the first.
"""

import json
import os
import signal
import sys
import tarfile

from harness import alive, wait_for
from log_files import NOTES_DATABASE, ItemType, files_of, has_begun_pass, items_of, undo_pass, writers_in
from logged_cluster import PATIENCE_SECONDS, SLOTS, LoggedCluster
from loss_test import kill_all
from released_record import (FAR_FUTURE_MS, HERE, MANY, PORT, SNAPSHOT_ENTRIES, add_placement_rule, answer,
                             enter_own_network, log_until_snapshot, write_keys)
from transfers import Teller

DROP = 3
# The ops of whole keys, and those of strings, lists, sets, sorted sets, hashes and streams. The codes 67, 107 and 108
# only roll changes back, so no log has them.
OP_CODES = {*range(1, 15), 16, *range(32, 35), 48, 49, *range(64, 67), *range(80, 85), *range(96, 107), 109}
TELLERS = 8
DOCUMENTS = 4000
# The nodes of this cluster write neither of the first two. The reader does not tell the third from a record.
OTHER_ITEMS = {ItemType.OUTDATED, ItemType.SEALED, ItemType.DATED}

READS = {"string": [("GET",)], "list": [("LRANGE", 0, -1)], "set": [("SMEMBERS",)],
         "zset": [("ZRANGE", 0, -1, "WITHSCORES")],
         "hash": [("HGETALL",), ("HPEXPIRETIME", "FIELDS", 3, "a", "b", "c")]}


def changes(key):
    """Commands that leave a trace of every op in the keys that `key` names. These keys have one slot."""
    stream = key("stream")
    return [
        ("SET", key("set"), "plain"), ("SET", key("put"), "timed", "PXAT", FAR_FUTURE_MS),
        ("SET", key("dropped"), 1), ("DEL", key("dropped")),
        ("SET", key("expires"), 1), ("PEXPIREAT", key("expires"), FAR_FUTURE_MS + 1),
        ("SET", key("old name"), 2), ("RENAME", key("old name"), key("new name")), ("COPY", key("put"), key("copy")),
        ("SET", key("protected"), "owner", "NX"), ("SET", key("written"), "abc"), ("SETRANGE", key("written"), 9, "z"),
        ("MULTI",), ("INCR", key("published")), ("PUBLISH", "channel", "message"),
        ("SPUBLISH", key("channel"), "message"), ("EXEC",),
        ("RPUSH", key("staged"), "short"), ("RPUSH", key("staged"), "long" * 800_000),
        ("RPUSH", key("list"), *"abcdbe"), ("LINSERT", key("list"), "BEFORE", "c", 1), ("LREM", key("list"), 0, "b"),
        ("LSET", key("list"), -1, "last"), ("LPOP", key("list")),
        ("SADD", key("members"), *"abc"), ("SADD", key("members"), *MANY), ("SREM", key("members"), "b"),
        ("ZADD", key("zset"), 1, "a", 2, "b", 3, "c", 4, "d"), ("ZADD", key("zset"), 2.5, "e"),
        ("ZREM", key("zset"), "c"), ("ZREMRANGEBYRANK", key("zset"), 0, 1),
        ("ZADD", key("large zset"), *(word for pair in enumerate(MANY) for word in pair)),
        ("ZREMRANGEBYRANK", key("large zset"), 10, 400),
        ("HSET", key("hash"), "a", 1, "gone", 2), ("HSET", key("hash"), "b", 2), ("HDEL", key("hash"), "gone"),
        ("HSETEX", key("hash"), "PXAT", FAR_FUTURE_MS + 2, "FIELDS", 1, "c", 3),
        ("HPEXPIREAT", key("hash"), FAR_FUTURE_MS + 3, "FIELDS", 1, "a"), ("HINCRBY", key("hash"), "a", 5),
        *(("XADD", stream, f"{number}-1", "field", number) for number in range(1, 300)),
        ("XDEL", stream, "7-1"), ("XTRIM", stream, "MINID", 3),
        ("XSETID", stream, "400-1", "ENTRIESADDED", 500, "MAXDELETEDID", "8-0"),
        ("XGROUP", "CREATE", stream, "group", 0), ("XGROUP", "CREATE", stream, "gone", 0),
        ("XGROUP", "DESTROY", stream, "gone"), ("XGROUP", "CREATECONSUMER", stream, "group", "gone"),
        ("XGROUP", "DELCONSUMER", stream, "group", "gone"),
        ("XREADGROUP", "GROUP", "group", "consumer", "COUNT", 3, "STREAMS", stream, ">"),
        ("XACK", stream, "group", "3-1"), ("XNACK", stream, "group", "FAIL", "IDS", 1, "4-1")]


def write_every_op(client, tag, databases):
    """Returns the commands that read the result. The two `databases` must be unused."""
    def key(name):
        return f"{{{tag}}}{name}"

    first, second = databases
    for command in [*changes(key), ("SELECT", first), ("SET", key("flushed"), 1), ("FLUSHDB",),
                    ("SET", key("swapped"), 1), ("SWAPDB", first, second), ("SELECT", 0)]:
        client.call(*command)
    reads = [("KEYS", key("*")), ("XINFO", "STREAM", key("stream"), "FULL", "COUNT", 0)]
    for name in sorted(map(bytes.decode, client.call("KEYS", key("*")))):
        reads += [(command, name, *arguments)
                  for command, *arguments in (*READS.get(client.call("TYPE", name), ()), ("PEXPIRETIME",))]
    return [*reads, ("SELECT", first), ("KEYS", "*"), ("SELECT", second), ("KEYS", "*"), ("SELECT", 0)]


def write_compressed(client):
    """Returns the commands that read some of the values. Few values differ, which keeps the archive small."""
    client.call("CONFIG", "SET", "maxmemory", "8mb", "maxmemory-policy", "allkeys-lru")
    reads = []
    for number in range(DOCUMENTS):
        key, rows = f"document:{number}", [f"row {row} of the order {number % 7}, which is paid" for row in range(120)]
        kind, *write = (("string", "SET", key, ",".join(rows)), ("list", "RPUSH", key, *rows),
                        ("hash", "HSET", key, *rows))[number % 3]
        client.call(*write)
        command, *arguments = READS[kind][0]
        reads.append((command, key, *arguments))
    client.call("CONFIG", "SET", "maxmemory", "256mb")
    return reads[::50]


def make_passes(cluster, client):
    """Returns when the files before the passes are gone."""
    first_files = set(files_of(cluster.folder))
    client.call("CONFIG", "SET", "auto-aof-rewrite-min-size", 1)
    for number in range(64):  # so that both logs double
        client.pipeline([("SET", number, "x" * 50_000), ("DEL", number)])
    wait_for("the passes", lambda: all(cluster.info(name, "aof_rewrites") for name in cluster.nodes))
    client.call("CONFIG", "SET", "auto-aof-rewrite-min-size", "1gb")
    wait_for("the first files to go", lambda: not first_files & set(files_of(cluster.folder)), PATIENCE_SECONDS)


def items_by_node(folder):
    return [[item for path in files_of(node) for item in items_of(path)] for node in sorted(folder.glob("n?"))]


def open_notes_at_cut(logs):
    """The intent records that the logs have at the last mark of the log that was not closed."""
    cut = min(max(item.mark for item in items) for items in logs if items[-1].type != ItemType.CLOSED)
    notes = set()
    for items in logs:
        for item in items:
            if item.mark >= cut:
                break
            for op in item.ops:
                if op.database == NOTES_DATABASE and op.key:
                    (notes.discard if op.code == DROP else notes.add)((item.slot, op.key))
    return notes


def missing_from(folder):
    """What the logs in this folder of a cluster should have after the first crash, but do not."""
    logs = items_by_node(folder)
    items = [item for items in logs for item in items]
    kinds = set(ItemType) - OTHER_ITEMS - {ItemType.INHERITED}
    return [*(kind.name for kind in kinds - {item.type for item in items}),
            *(f"op {code}" for code in OP_CODES - {op.code for item in items for op in item.ops}),
            *([] if open_notes_at_cut(logs) else ["an open transaction"])]


def crash_in_transactions(cluster):
    """Returns the number of acknowledged steps of each teller."""
    tellers = [Teller(f"teller{number}") for number in range(TELLERS)]
    for teller in tellers:
        teller.start(cluster.client)
    wait_for("some steps", lambda: all(teller.steps > 2 for teller in tellers))
    cluster.wait_for_marks(2)
    survivor = cluster.pid("n1")
    os.kill(survivor, signal.SIGSTOP)
    kill_all([*(pid for pid in cluster.pids() if pid != survivor), cluster.process.pid])
    os.kill(survivor, signal.SIGCONT)  # The death of `up` makes it save.
    wait_for("the final save", lambda: not alive(survivor), PATIENCE_SECONDS)
    for path in cluster.folder.rglob("*.rdb"):
        path.unlink()
    for teller in tellers:
        teller.stop()
    return {teller.name: teller.steps for teller in tellers}


def crash_with_inherited_slots(cluster):
    old_writers = writers_in(cluster.folder)
    cluster.launch()
    wait_for("a pass", lambda: has_begun_pass(cluster.folder, old_writers), PATIENCE_SECONDS)
    cluster.cut_power()
    undo_pass(cluster.folder, old_writers)
    if sum(item.type == ItemType.INHERITED for items in items_by_node(cluster.folder) for item in items) < SLOTS:
        sys.exit("some slots were not inherited")


def record(cluster):
    with cluster.client(timeout=PATIENCE_SECONDS) as client, cluster.client() as listener:
        listener.pipeline([("SUBSCRIBE", "channel"), ("SSUBSCRIBE", "{logged}channel")])
        add_placement_rule(client)
        reads = write_compressed(client)
        client.pipeline([("SET", f"flushed:{number}", number) for number in range(20)])
        reads += write_every_op(client, "copied", (6, 7))
        make_passes(cluster, client)
        for name in cluster.nodes:  # At a node, FLUSHALL covers only the slots of that node.
            with cluster.client(name) as node:
                if not node.call("KEYS", "{copied}*"):
                    node.call("FLUSHALL")
        reads += [("KEYS", "flushed:*"), *write_keys(client)]
        log_until_snapshot(client, cluster.folder)
        client.call("RING", "WEIGHT", "n1", 90)
        wait_for("slots to leave", lambda: any(item.type == ItemType.LEFT for item in items_by_node(cluster.folder)[0]),
                 PATIENCE_SECONDS, every=1)
        cluster.wait_for_status("the end of the move", lambda status: status["reshard"]["state"] == "idle")
        reads += write_every_op(client, "logged", (8, 9))
        replies = [(command, answer(client, command)) for command in reads]
    return {"port": PORT, "options": cluster.options, "replies": replies, "steps": crash_in_transactions(cluster)}


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    enter_own_network()
    with LoggedCluster(2, "--snapshot-entries", SNAPSHOT_ENTRIES, copies=1, coordinators=3, port=PORT) as cluster:
        recorded = cluster.folder / "recorded.json"
        recorded.write_text(json.dumps(record(cluster), indent=1), encoding="utf-8")
        if missing := missing_from(cluster.folder):
            sys.exit(f"the logs lack {', '.join(missing)}")
        crash_with_inherited_slots(cluster)
        with tarfile.open(HERE / "testdata" / f"{sys.argv[1]}.tar.xz", "w:xz") as archive:
            archive.add(recorded, recorded.name)
            archive.add(cluster.folder, "cluster",
                        filter=lambda entry: None if entry.name.endswith(("/log", "/pid", ".json")) else entry)


if __name__ == "__main__":
    main()
