"""A real redis-server follows a cluster by REPLICAOF, and has the same keys after commands of every type.

    replica_test.py                   with Debian's redis-server, which has no TTLs of hash fields
    replica_test.py --oracle redis    with Redis 8.8, or "valkey" for Valkey 9.1; micromamba installs them
    replica_test.py --count 300       with so many random sequences of each family
"""

import argparse
import importlib
import pathlib
import sys
import tempfile
import unittest

from harness import Client, Cluster, RedisError, RedisServer, wait_for

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "compare"))
compare, grammar, oracles, sequences = map(importlib.import_module, ("compare", "grammar", "oracles", "sequences"))

FAMILIES = [family for family in sequences.FAMILIES if family not in ("scripting", "connection")]
PATIENT = ("--lease-ms", 4000, "--request-timeout-ms", 20_000)  # nothing here is about failures
STAND_IN = b"chainring-released"
READS = {"string": ["GET"], "list": ["LRANGE", 0, -1], "set": ["SMEMBERS"], "hash": ["HGETALL"],
         "zset": ["ZRANGE", 0, -1, "WITHSCORES"]}
# With these options, a stream may get counters that no command can give a replica.
INEXACT_OPTIONS = {b"ACKED", b"ENTRIESREAD", b"ENTRIESADDED"}
LONG_TEXT = bytes(range(256)) * 12_000  # a node stages an element of this size
SCORES = ["0.1", "inf", "-inf", "5e-324", "1.7976931348623157e308", "0.30000000000000004", "9007199254740994"]


def pairs(flat):
    return dict(zip(flat[::2], flat[1::2]))


def stream_contents(client, key, with_counters):
    """It leaves out what engine/translation/stream_commands.h calls lost."""
    info = pairs(client.call("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    messages = {entry[0] for entry in info[b"entries"]}
    found = [info[b"entries"], info[b"last-generated-id"]]
    if with_counters:
        found += [info[b"entries-added"], info[b"max-deleted-entry-id"]]
    for group in map(pairs, info[b"groups"]):
        consumers = [pairs(one)[b"name"] for one in group[b"consumers"]]
        pending = [(name, b"", 0, count) if owner in (STAND_IN, b"") else (name, owner, time, count)
                   for name, owner, time, count in group[b"pending"] if name in messages]
        found += [group[b"name"], group[b"last-delivered-id"], with_counters and group[b"entries-read"],
                  [name for name in consumers if name != STAND_IN], pending]
    return found


def named_requests(prefix):
    """Large values, hash fields with TTLs, and what the grammar of an older server lacks."""
    def key(name):
        return f"{prefix}:{name}"

    numbers = range(1, 9001)
    yield from [("SET", key("string"), LONG_TEXT, "EX", 9000), ("SETBIT", key("string"), 30_000_000, 1),
                ("RPUSH", key("list"), "first"), ("RPUSH", key("list"), *(n % 7 for n in numbers), LONG_TEXT, "last"),
                ("LREM", key("list"), 0, 3), ("LREM", key("list"), -2, 5), ("LINSERT", key("list"), "AFTER", 6, "new"),
                ("SADD", key("set"), *numbers, LONG_TEXT),
                ("ZADD", key("zset"), *(word for n in numbers for word in (n % 50, n))),
                ("ZADD", key("zset"), *(word for score in SCORES for word in (score, f"is {score}"))),
                ("ZREMRANGEBYRANK", key("zset"), 100, 5000), ("HSET", key("hash"), "long", LONG_TEXT)]
    for name, count in (("small", 4), ("medium", 600), ("hash", 9000)):
        fields = [word for n in range(count) for word in (n, n)]
        yield from [("HSETEX", key(name), "EX", 8000, "FIELDS", count, *fields), ("HINCRBY", key(name), 0, 5),
                    ("HPERSIST", key(name), "FIELDS", 1, 1), ("HEXPIRE", key(name), 7000, "FIELDS", 1, 2),
                    ("HSET", key(name), 3, "lasting")]
    yield from (("XADD", key("stream"), f"0-{n}", "field", n) for n in range(1, 400))
    yield from [("XGROUP", "CREATE", key("stream"), "g", 0),
                ("XREADGROUP", "GROUP", "g", "c", "COUNT", 300, "STREAMS", key("stream"), ">"),
                ("XNACK", key("stream"), "g", "FAIL", "IDS", 2, "0-9", "0-4"),
                ("XACKDEL", key("stream"), "g", "IDS", 1, "0-250")]
    for name in ("string", "list", "set", "zset", "small", "medium", "hash", "stream"):
        yield from [("EXPIRE", key(name), 9000), ("COPY", key(name), key(f"{name} copied")),
                    ("COPY", key(name), key(f"{name} moved")), ("MOVE", key(f"{name} moved"), 1)]


def requests_with_passed_deadlines():
    """The replica runs them when their deadlines have passed. Each key outlives its first deadline."""
    return [("MULTI",), ("SET", "passed:string", 1, "PX", 20), ("APPEND", "passed:string", 2),
            ("RENAME", "passed:string", "passed:renamed"), ("PERSIST", "passed:renamed"),
            ("RPUSH", "passed:list", 1), ("PEXPIRE", "passed:list", 20), ("RPUSH", "passed:list", 2),
            ("PERSIST", "passed:list"), ("HSETEX", "passed:hash", "PX", 20, "FIELDS", 3, "a", 1, "b", 2, "c", 3),
            ("HINCRBY", "passed:hash", "a", 1), ("HPEXPIRE", "passed:hash", 30, "FIELDS", 1, "b"),
            ("HPERSIST", "passed:hash", "FIELDS", 2, "a", "b"), ("HEXPIRE", "passed:hash", 9000, "FIELDS", 1, "c"),
            ("EXEC",)]


class Replica(unittest.TestCase):
    count = 20

    def start(self, *options):
        self.cluster = self.enterContext(Cluster(*PATIENT, "--coordinators", 1, *options))
        self.log = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "log"
        server = self.enterContext(RedisServer("--logfile", str(self.log)))
        self.source = self.enterContext(self.cluster.client(timeout=60))
        self.replica = self.enterContext(Client(server.port, timeout=60))
        docs = compare.docs_of(self.server_at(server.port))
        documented = grammar.commands_of(oracles.played(docs))
        self.player = self.server_at(self.cluster.port)  # it takes errors that are no UTF-8
        known = compare.commands_of_both(documented, self.player)
        self.generator = sequences.Generator(known, documented)
        self.has_field_ttls = "hsetex" in docs
        self.inexact_tags = set()
        self.marks = 0

    def server_at(self, port):
        server = compare.Server(("127.0.0.1", port))
        self.addCleanup(lambda: [connection.close() for connection in server.connections.values()])
        return server

    def write(self, requests):
        replies = self.source.pipeline(list(requests))
        self.assertEqual([reply for reply in replies if isinstance(reply, RedisError)], [])

    def play(self, seeds):
        """Each sequence has keys of its own. Those of every second one are in several slots."""
        for family in FAMILIES:
            for seed in seeds:
                tag = (b"{%s%d}" if seed % 2 else b"(%s%d)") % (family.encode(), seed)
                requests = [[word.replace(b"{t}", tag) for word in request]
                            for unit in self.generator.sequence(family, seed) for request in unit.requests()
                            if sequences.name_of(request) not in {"waitaof", *sequences.KEYSPACE_WIDE}]
                if any(word.upper() in INEXACT_OPTIONS for request in requests for word in request):
                    self.inexact_tags.add(tag)
                self.player.ask(2, *requests)

    def contents(self, client, key):
        kind = client.call("TYPE", key)
        if kind == "stream":
            value = stream_contents(client, key, not key.startswith(tuple(self.inexact_tags)))
        else:
            value = client.call(READS[kind][0], key, *READS[kind][1:])
        if kind == "set":
            value.sort()
        elif kind == "zset":
            value[1::2] = map(float, value[1::2])
        elif kind == "hash":
            value = sorted(pairs(value).items())
            if self.has_field_ttls:
                value += client.call("HPEXPIRETIME", key, "FIELDS", len(value), *(field for field, _ in value))
        return kind, client.call("PEXPIRETIME", key), value

    def check_replica(self):
        self.marks += 1
        self.source.call("SET", "mark", self.marks)
        wait_for("the last write", lambda: self.replica.pipeline([("GET", "mark")]) == [b"%d" % self.marks], 120)
        log = self.log.read_text(encoding="utf-8", errors="replace").partition("REPLICAOF")[2]
        self.assertEqual([line for line in log.splitlines() if " # " in line], [])
        errors = self.replica.call("INFO", "errorstats").split()[2:]
        self.assertEqual([line for line in errors if not line.startswith(b"errorstat_LOADING")], [])
        self.assertEqual(log.count("Full resync"), 1)
        differences = []
        for db in (1, 0):
            for client in (self.source, self.replica):
                client.call("SELECT", db)
            keys = sorted(self.source.call("KEYS", "*"))
            self.assertEqual(set(self.replica.call("KEYS", "*")) ^ set(keys), set())
            for key in keys:
                ours, theirs = self.contents(self.source, key), self.contents(self.replica, key)
                if ours != theirs:
                    differences.append(f"{key} of database {db}:\n  {ours!r:.1500}\n  {theirs!r:.1500}")
        if differences:
            self.fail(f"{len(differences)} keys differ:\n" + "\n".join(differences[:5]))

    def follow(self):
        self.source.call("CONFIG", "SET", "stream-backlog", "256mb")
        self.write(named_requests("before"))
        self.play(range(self.count // 4))
        self.replica.call("REPLICAOF", "127.0.0.1", self.cluster.port)
        self.play(range(self.count // 4, self.count // 2))
        self.check_replica()
        self.write(named_requests("after"))
        self.write(requests_with_passed_deadlines())
        self.play(range(self.count // 2, self.count))
        self.check_replica()
        self.write([("SWAPDB", 0, 1), ("SET", "swapped", 1), ("SELECT", 1), ("FLUSHDB",), ("SET", "flushed", 1),
                    ("SELECT", 0)])
        self.check_replica()
        self.write([("FLUSHALL",), ("SET", "last", 1)])
        self.check_replica()

    def test_it_follows_a_sharded_cluster(self):
        self.start()
        self.follow()

    def test_it_follows_a_cluster_without_sharding(self):
        self.start("--sharding", "no")
        self.follow()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--oracle", choices=oracles.NAMES, default="debian")
    parser.add_argument("--count", type=int, default=Replica.count)
    arguments, others = parser.parse_known_args()
    oracles.choose(arguments.oracle)
    Replica.count = arguments.count
    unittest.main(argv=[sys.argv[0], *others], verbosity=2)
