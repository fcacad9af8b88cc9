"""Records what a released program stores, as an archive in testdata/ for released_test.py:

    tests/releases/build_released.sh COMMIT build/released
    CHAINRING_BINARY=build/released/build/cli/chainring PYTHONPATH=tests/cluster \\
        python3 -B tests/disk/released_record.py COMMIT

The archive holds the folder of a cluster after a graceful shutdown, and recorded.json with the replies that the cluster
gave before it. For a release that saves keys it also holds an export, and a second version of the coordinators'
folders in which the shutdown is part of the snapshot instead of the log.
"""

import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile

from harness import BINARY, Client, Cluster, RedisError, wait_for
from raft_files import snapshot_index

HERE = pathlib.Path(__file__).resolve().parent
PORT = 27379
SNAPSHOT_ENTRIES = 100
OPTIONS = ("--nodes", 3, "--copies", 2, "--lease-ms", 2000, "--snapshot-entries", SNAPSHOT_ENTRIES)
WITHOUT_SAVED_KEYS = {"955918a"}  # It has no exports either, and its coordinators store no settings.
FAR_FUTURE_MS = 7_258_118_400_000  # the year 2200
# An export states the date on which a lock expires, so a recorded lock has to last as long as the archive is used.
LOCK_TTL_MS = 100 * 365 * 86_400_000
MANY = [f"element:{i}" for i in range(600)]  # more than the compact encodings hold

# For each key: the commands that write it, and those that read it, without the key's name.
KEYS = {
    "data:string": ([("SET", "word")], [("GET",)]),
    "data:number": ([("SET", -12345)], [("GET",)]),
    "data:long": ([("SET", "long" * 50_000)], [("GET",)]),
    "data:bits": ([("SETBIT", 1000, 1)], [("GET",)]),
    "data:timed": ([("SET", "v", "PXAT", FAR_FUTURE_MS)], [("GET",)]),
    "data:queue:mail:1": ([("SET", "placed by a rule")], [("GET",)]),
    "data:deleted": ([("SET", "v"), ("DEL",)], []),
    "data:list": ([("RPUSH", "a", 1, -70000), ("PEXPIREAT", FAR_FUTURE_MS + 1)], [("LRANGE", 0, -1)]),
    "data:long-list": ([("RPUSH", *MANY * 3)], [("LRANGE", 0, -1)]),
    "data:numbers": ([("SADD", 3, 1, 70000)], [("SMEMBERS",)]),
    "data:set": ([("SADD", "b", 1, "a")], [("SMEMBERS",)]),
    "data:large-set": ([("SADD", *MANY)], [("SMEMBERS",)]),
    "data:zset": ([("ZADD", 1.5, "b", "-inf", "a", 0.1, "c")], [("ZRANGE", 0, -1, "WITHSCORES")]),
    "data:large-zset": ([("ZADD", i / 7, name) for i, name in enumerate(MANY)], [("ZRANGE", 0, -1, "WITHSCORES")]),
    "data:hash": ([("HSET", "f", 1, "g", "word"), ("HPEXPIREAT", FAR_FUTURE_MS + 2, "FIELDS", 1, "f")],
                  [("HGETALL",), ("HPEXPIRETIME", "FIELDS", 2, "f", "g")]),
    "data:large-hash": ([("HSET", name, i) for i, name in enumerate(MANY)], [("HGETALL",)]),
    "data:estimate": ([("PFADD", *MANY)], [("PFCOUNT",)]),
    "data:places": ([("GEOADD", 13.361389, 38.115556, "Palermo")], [("GEOHASH", "Palermo")]),
    "data:stream": ([("XADD", "5-1", "a", 1), ("XADD", "5-2", "a", 2), ("XADD", "6-0", "b", 3), ("XDEL", "5-2")],
                    [("XRANGE", "-", "+")]),
}


def enter_own_network():
    """Runs this program again in a network namespace of its own. The coordinators' logs name the cluster's addresses,
    so a recorded cluster needs its recorded ports. There they are free, and nobody else can be reached at them."""
    if "CHAINRING_OWN_NETWORK" not in os.environ:
        os.environ["CHAINRING_OWN_NETWORK"] = "1"
        script = HERE.parent / "torture" / "in_namespaces.sh"
        os.execv(script, [script, sys.executable, "-B", *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def answer(client, command):
    """The reply as a text that is equal for equal contents. A long one is represented by its digest."""
    reply = client.call(*command)
    if command[0] in ("KEYS", "SMEMBERS"):
        reply = sorted(reply)
    elif command[0] == "HGETALL":
        reply = sorted(zip(reply[::2], reply[1::2]))
    text = repr(reply)
    return text if len(text) < 500 else "sha256 " + hashlib.sha256(text.encode()).hexdigest()


def write_keys(client):
    """Returns the commands that read them."""
    reads = []
    for key, (writes, own_reads) in KEYS.items():
        for name, *arguments in writes:
            client.call(name, key, *arguments)
        reads += [(name, key, *arguments) for name, *arguments in (*own_reads, ("TYPE",), ("PEXPIRETIME",))]
    client.call("XGROUP", "CREATE", "data:stream", "group", 0)
    client.call("XREADGROUP", "GROUP", "group", "consumer", "COUNT", 1, "STREAMS", "data:stream", ">")
    spread = [f"data:{i}" for i in range(500)]  # so that every file has some keys
    for key in spread:
        client.call("SET", key, key.upper())
    client.pipeline([("SELECT", 5), ("SET", "data:string", "five"), ("SELECT", 0)])
    return [*reads, ("XPENDING", "data:stream", "group"), ("XINFO", "GROUPS", "data:stream"), ("MGET", *spread),
            ("KEYS", "data:*"), ("SELECT", 5), ("GET", "data:string"), ("SELECT", 0)]


def add_placement_rule(client):
    def added():
        reply, = client.pipeline([("RING", "RULES", "ADD", "data:queue:(*):**")])
        return not isinstance(reply, RedisError)  # It answers TRYAGAIN while the nodes look through their keys.

    wait_for("the rule", added)


def write_at_coordinators(client, name):
    """Writes locks, a script and a function. Returns the reads that also hold after an export, and the others."""
    lock = f"lock:{name}"
    client.call("LOCK", "ACQUIRE", lock, f"owner of {name}", "TTL", LOCK_TTL_MS)
    client.call("HSET", f"{lock}:hash", "holder", 2)
    library = f"#!lua name={name}\nredis.register_function('{name}', function() return '{name}' end)"
    client.call("FUNCTION", "LOAD", library)
    script = client.call("SCRIPT", "LOAD", f"return '{name}'").decode()
    has_its_ttl = f"local ttl = redis.call('PTTL', KEYS[1]) return ttl > {LOCK_TTL_MS // 2} and ttl <= {LOCK_TTL_MS}"
    return ([("GET", lock), ("HGETALL", f"{lock}:hash"), ("FCALL", name, 0)],
            [("LOCK", "TOKEN", lock, f"owner of {name}"), ("EVALSHA", script, 0), ("EVAL", has_its_ttl, 1, lock)])


def log_until_snapshot(client, folder):
    """Adds log entries until every coordinator has a snapshot of all that was written before."""
    def snapshots():
        return [snapshot_index(folder / name) for name in ("c1", "c2", "c3")]

    def has_new_ones():
        client.call("SET", "lock:filler", "filler")
        client.call("DEL", "lock:filler")
        return all(now > earlier for now, earlier in zip(snapshots(), before))

    for _ in range(2):  # The first snapshot may have been in progress already.
        before = snapshots()
        wait_for("snapshots", has_new_ones, 120, every=0)


def snapshot_the_shutdown(cluster):
    """Runs the coordinators of the stopped cluster without nodes, until their snapshots contain the shutdown."""
    def leader():
        for name in names:
            try:
                with cluster.client(name) as client:
                    client.call("DEL", "lock:filler")
                return name
            except (OSError, RedisError):
                continue
        return None

    folder, names = pathlib.Path(cluster.directory), ("c1", "c2", "c3")
    processes = [subprocess.Popen([BINARY, "coordinator", "--config", folder / name / "config.toml"],
                                  env=cluster.peer_environment()) for name in names]
    try:
        with cluster.client(wait_for("a leader", leader)) as client:
            log_until_snapshot(client, folder)
    finally:
        for process in processes:
            process.terminate()
        for process in processes:
            process.wait(60)


def record(release, folder):
    saves_keys = release not in WITHOUT_SAVED_KEYS
    cluster = Cluster(*OPTIONS, port=PORT, directory=str(folder / "cluster"))
    with cluster:
        with Client(PORT) as client:
            add_placement_rule(client)
            reads = {"keys": write_keys(client), "exported": [], "coordinators": [("RING", "RULES", "LIST")]}
            # One half of the coordinators' state is in their snapshots, and the other half only in their logs.
            for name, setting in (("in_snapshot", ("maxmemory-policy", "volatile-lfu")),
                                  ("in_log", ("slowlog-max-len", 77))):
                exported, others = write_at_coordinators(client, name)
                reads["exported"] += exported
                reads["coordinators"] += others
                if saves_keys:
                    client.call("CONFIG", "SET", *setting)
                    reads["coordinators"].append(("CONFIG", "GET", setting[0]))
                if name == "in_snapshot":
                    log_until_snapshot(client, folder / "cluster")
            if saves_keys:
                client.call("SAVE")
                shutil.copy(folder / "cluster/r1/data/dump.rdb", folder / "export.rdb")
            else:
                del reads["keys"]
            replies = {group: [(command, answer(client, command)) for command in commands]
                       for group, commands in reads.items()}
            token = client.call("LOCK", "TOKEN", "lock:in_log", "owner of in_log")
        recorded = {"port": PORT, "options": OPTIONS, "cluster_id": cluster.status()["cluster_id"],
                    "last_token": token, "replies": replies}
        assert cluster.stop() == 0, cluster.lines
    (folder / "recorded.json").write_text(json.dumps(recorded, indent=1), encoding="utf-8")
    if saves_keys:
        shutil.copytree(folder / "cluster", folder / "untouched")
        snapshot_the_shutdown(cluster)
        (folder / "shutdown-in-snapshot").mkdir()
        for name in ("c1", "c2", "c3"):
            (folder / "cluster" / name).rename(folder / "shutdown-in-snapshot" / name)
        shutil.rmtree(folder / "cluster")
        (folder / "untouched").rename(folder / "cluster")


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    enter_own_network()
    with tempfile.TemporaryDirectory(prefix="chainring-released-") as folder:
        record(sys.argv[1], pathlib.Path(folder))
        with tarfile.open(HERE / "testdata" / f"{sys.argv[1]}.tar.xz", "w:xz") as archive:
            for path in sorted(pathlib.Path(folder).iterdir()):
                archive.add(path, path.name)


if __name__ == "__main__":
    main()
