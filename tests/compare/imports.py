#!/usr/bin/env python3
"""Checks that data is the same after it has moved from another server into Chainring, and back.

    ./dev compare imports --oracle redis
    ./dev compare imports stream --oracle valkey --count 5000

First it compares the options of all write commands, as COMMAND DOCS lists them. Then it plays the random sequences of
compare.py on the other server, each on keys of its own. It imports the server's append-only file, which has the
commands as replicas get them, and compares key by key. At last the server loads an export, and it compares again.
"""

import argparse
import pathlib
import subprocess
import sys

import compare
import documented
import grammar
import lines
import oracles
import replies
import sequences
from harness import BINARY, Cluster, RedisServer

# The writes and options that Chainring lacks. The import either fails at them, or does without them.
REFUSED = {"ardel", "ardelrange", "arinsert", "armset", "arring", "arseek", "arset", "cluster|flushslot", "pfdebug",
           "restore-asking", "trimslots", "vadd", "vrem", "vsetattr", "geosearchstore BYPOLYGON"}
NOT_NEEDED = {"migrate", "xcfgset", "xidmprecord", "xadd IDMP", "xadd IDMPAUTO"}  # MIGRATE is logged as DEL
DEADLINE_MAX = 2**46 - 1  # in the year 4199; later ones count as the same
SHOWN_MAX = 5  # of the keys that differ in one family
READS = {b"string": "GET ?", b"list": "LRANGE ? 0 -1", b"set": "SMEMBERS ?", b"hash": "HGETALL ?",
         b"zset": "ZRANGE ? 0 -1 WITHSCORES", b"stream": "XINFO STREAM ? FULL COUNT 0"}


def options_of(docs):
    """All names of commands, and "name TOKEN" for each of their options."""
    def tokens(told):
        for argument in told.get("arguments", []):
            yield from filter(None, [argument.get("token"), *tokens(argument)])

    found = set(docs)
    for name, told in docs.items():
        found |= {f"{name} {token}" for token in tokens(told)} | options_of(told.get("subcommands", {}))
    return found


def compare_options(theirs, ours):
    writes = {name.decode() for _, name in theirs.ask(2, ["ACL", "CAT", "write"])[0][1]}
    lacking = options_of(compare.docs_of(theirs)) - options_of(compare.docs_of(ours)) - REFUSED - NOT_NEEDED
    unknown = sorted(option for option in lacking if option.split()[0] in writes - REFUSED - NOT_NEEDED)
    print(f"options: {len(writes)} write commands, {len(unknown)} differences", *unknown, sep="\n  ")
    return len(unknown)


def contents(server, with_field_deadlines):
    """{(database, key): [(request, reply)]}, where the requests read all that the key holds."""
    found = {}
    for db in (1, 0):
        keys = [key for _, key in server.ask(2, ["SELECT", db], ["KEYS", "*"])[1][1]]
        types = [name for _, name in server.ask(2, *(["TYPE", key] for key in keys))]
        reads = [(key, [key if word == b"?" else word for word in lines.words_of(line)])
                 for key, name in zip(keys, types) for line in (READS[name], "PEXPIRETIME ?")]
        hashes = [key for key, name in zip(keys, types) if name == b"hash" and with_field_deadlines]
        for key, (_, fields) in zip(hashes, server.ask(2, *(["HKEYS", key] for key in hashes))):
            reads.append((key, [b"HPEXPIRETIME", key, b"FIELDS", len(fields), *sorted(name for _, name in fields)]))
        for (key, request), reply in zip(reads, server.ask(2, *(request for _, request in reads))):
            found.setdefault((db, key), []).append((request, reply))
    return found


def capped(deadlines):
    kind, value = deadlines
    return [capped(one) for one in value] if kind == b"*" else min(int(value), DEADLINE_MAX)


def same(one, other):
    def same_reply(request, a, b):
        name = sequences.name_of(request)
        if name.endswith("expiretime"):
            return capped(a) == capped(b)
        return replies.alike(name, documented.as_in_7(name, a), documented.as_in_7(name, b))
    return len(one) == len(other) and all(x == y and same_reply(x, a, b) for (x, a), (y, b) in zip(one, other))


def report(step, got, accepted, log=()):
    """Prints the keys that are as in none of the accepted contents, and returns their number."""
    differing = [place for place in sorted({*got, *accepted[0]})
                 if not any(same(one.get(place, []), got.get(place, [])) for one in accepted)]
    for place in differing[:SHOWN_MAX]:
        print(f"# {step}: database {place[0]}", *(lines.line_of(one) for one in log if place[1] in one), sep="\n")
        for side, keys in (("before", accepted[0]), ("after", got)):
            print(f"#   {place[1]!r} {side}:", *(replies.shown(reply) for _, reply in keys.get(place, [])))
    print(f"{step}: {len(accepted[0])} keys, {len(differing)} differences", flush=True)
    return len(differing)


def is_played(request):
    """Leaves out what waits or changes other keys, and two cases of documented.py that end an import."""
    name = sequences.name_of(request)
    if name == "lset":
        return not any(word.lstrip(b"-").isdigit() and abs(int(word)) >= 2**31 for word in request)
    return name not in ("restore", "waitaof") and name not in sequences.KEYSPACE_WIDE


def play(server, generator, family, seeds):
    """The keys of every second sequence are in several slots."""
    for seed in seeds:
        tag = b"{%d}" % seed if seed % 2 else b"(%d)" % seed
        requests = [documented.safe_for_reference([word.replace(b"{t}", tag) for word in request])
                    for unit in generator.sequence(family, seed) for request in unit.requests()
                    if is_played(request)]
        server.ask(2, *(again for one in requests for again in [one] * (2 if {b"IDMP", b"IDMPAUTO"} & {*one} else 1)))


def run_tool(ours, *words):
    done = subprocess.run([BINARY, *words, "--port", str(ours.address[1])], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        print(done.stdout + done.stderr)
    return done.returncode == 0


def compare_family(ours, generator, family, seeds):
    """Returns the number of differences."""
    fields_expire = "hpexpiretime" in generator.commands
    with RedisServer("--appendonly", "yes", "--appendfsync", "no", "--enable-debug-command", "local") as server:
        theirs, folder = compare.Server(("127.0.0.1", server.port)), pathlib.Path(server.directory)
        theirs.ask(2, ["DEBUG", "SET-ACTIVE-EXPIRE", 0])  # the file must not change during the import
        play(theirs, generator, family, seeds)
        source = contents(theirs, fields_expire)
        # A server does not log everything. What it loads from its own file is therefore right too.
        theirs.ask(2, ["DEBUG", "LOADAOF"])
        reloaded = contents(theirs, fields_expire)
        log = [[word for _, word in words] for path in folder.glob("*/*.incr.aof")
               for _, words in replies.parse_all(path.read_bytes())]
        if not run_tool(ours, "import", folder / "appendonlydir", "--flush"):
            return 1
        imported = contents(ours, fields_expire)
        differences = report(f"{family}, import of {len(log)} commands", imported, [source, reloaded], log)

        target = "valkey-9" if oracles.current == "valkey" else "redis-7.4" if fields_expire else "redis-7.0"
        if not run_tool(ours, "export", folder / "dump.rdb", "--format", target):
            return differences + 1
        assert theirs.ask(2, ["DEBUG", "RELOAD", "NOSAVE"]) == [(b"+", b"OK")], "the server refused the export"
        exported = contents(theirs, fields_expire)
        for place in [place for place, reads in exported.items() if "chainring-released" in repr(reads)]:
            del exported[place], imported[place]  # the manual describes this consumer
        return differences + report(f"{family}, export as {target}", exported, [imported])


def main():
    families = [family for family in sequences.FAMILIES if family != "connection"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("families", nargs="*", metavar="FAMILY", default=families, help=", ".join(families))
    parser.add_argument("--count", type=int, default=500, help="sequences for each family [500]")
    parser.add_argument("--first", type=int, default=1, help="the first seed [1]")
    parser.add_argument("--oracle", choices=oracles.NAMES, default="debian", help="the other server [debian]")
    arguments = parser.parse_args()
    if not set(arguments.families) <= set(families):
        parser.error(f"the families are: {', '.join(families)}")
    oracles.choose(arguments.oracle)
    documented.reference_is_8 = not RedisServer.version().startswith("7.")
    with Cluster("--lease-ms", 2000) as cluster, RedisServer() as server:
        ours, theirs = (compare.Server(("127.0.0.1", one.port)) for one in (cluster, server))
        differences = compare_options(theirs, ours)
        docs = compare.docs_of(theirs)
        commands = grammar.commands_of({**oracles.played(docs), "xadd": docs["xadd"]})
        generator = sequences.Generator({name: one for name, one in commands.items() if name not in REFUSED}, commands)
        seeds = range(arguments.first, arguments.first + arguments.count)
        differences += sum(compare_family(ours, generator, family, seeds) for family in arguments.families)
    sys.exit(1 if differences else 0)


if __name__ == "__main__":
    main()
