#!/usr/bin/env python3
"""Plays random ACL rules and requests on Redis 7.2 and on Chainring, and prints where their replies differ.

    ./dev compare users                  500 sequences; installs Redis 7.2 from conda-forge on first use
    ./dev compare users --seed 17        one sequence
    ./dev compare users --recorded       against users.jsonl instead of a running Redis, as the suite does
    ./dev compare users --record         writes users.jsonl

A sequence changes one user several times, reads the user back, and asks ACL DRYRUN about random requests. Then the user
logs in and sends requests, and ACL LOG is read. What protocol/command/differences.txt states is not played.

[one-judge]
"""

import argparse
import hashlib
import json
import pathlib
import random
import sys

import compare
import oracles
from harness import Client, Cluster, RedisError, RedisServer

RECORDED = pathlib.Path(__file__).with_name("users.jsonl")
RECORDED_SEQUENCES = 32
NAMES = ["a", "a:1", "a:b:2", "ab", "b:1", "c", "x*", "[x]"]
PATTERNS = ["a:*", "a*", "b:*", "a:b:*", "c", "*:1", "?", "[ab]:?", "[^a]*", "x\\*", "a*b*", "a:**"]
CATEGORIES = ["all", "all", "keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap",
              "hyperloglog", "geo", "stream", "pubsub", "admin", "fast", "slow", "blocking", "dangerous", "connection",
              "transaction", "scripting", "READ"]
COMMANDS = ["get", "set", "GET", "del", "select", "config", "config|get", "config|set", "client", "client|id", "eval",
            "publish", "subscribe", "multi", "exec", "object", "object|encoding", "xread", "failover", "acl|load"]
USER_RULES = ["on", "off", "ON", "nopass", "resetpass", "reset", "clearselectors", "sanitize-payload", ">one", ">two",
              "<one", "skip-sanitize-payload", ">", "", *(sign + hashlib.sha256(b"two").hexdigest() for sign in "#!")]
SELECTOR_RULES = ["allkeys", "~*", "%R~*", "resetkeys", "allchannels", "&*", "resetchannels", "allcommands", "+@all",
                  "nocommands", "+select|0", "+SELECT|1", "+get|A:1", "+replicaof|no"]
WRONG_RULES = ["+nothing", "-@nothing", "+", "+get|", "-select|0", "+config|nothing", "+config|get|x", "+get|a|b", "%",
               "%~a", "%RR~a", "%X~a", "~a b", "&a b", "#abc", "!" + "A" * 64, "nothing", "(on)", "(+get", "+get)", "("]
# Many selectors begin with wide rights, so that keys and channels decide.
STARTS = [[], ["+@all"], ["+@all", "%R~a*", "%W~*:1", "&a:*"], ["+@read", "+@write", "~a*"]]
# K stands for a name, and P for a pattern.
SENT = ["GET K", "SET K v", "SET K v GET", "DEL K K", "MGET K K K", "MSET K v K v", "STRLEN K", "APPEND K v", "TYPE K",
        "GETDEL K", "RENAME K K", "COPY K K", "PUBLISH K m", "SPUBLISH K m", "SELECT 0", "SELECT 1", "CLIENT ID",
        "CONFIG GET port", "OBJECT ENCODING K", "ACL WHOAMI"]
CALLED = ["GET K", "SET K v", "PUBLISH K m"]
TRIED = [*SENT, "SUBSCRIBE K K", "PSUBSCRIBE P", "PSUBSCRIBE P P", "SSUBSCRIBE K", "UNSUBSCRIBE K", "SUNSUBSCRIBE K",
         "BITFIELD K GET u8 0", "BITFIELD K SET u8 0 1", "BITOP AND K K K", "SORT K", "SORT K STORE K", "SORT_RO K",
         "SORT K BY nosort", "GEORADIUS K 0 0 1 km", "GEORADIUS K 0 0 1 km STORE K", "XREAD STREAMS K K 0 0",
         "GEORADIUSBYMEMBER K m 1 km STOREDIST K", "XREADGROUP GROUP g c STREAMS K >", "ZUNIONSTORE K 2 K K",
         "ZINTER 2 K K", "LMPOP 2 K K LEFT", "BZMPOP 0 1 K MIN", "SINTERCARD 2 K K", "EVAL_RO s 2 K K", "FCALL f 1 K",
         "PFMERGE K K", "EVALSHA s 0", "AUTH p", "HELLO", "RESET", "GET", "NOTHING", "CONFIG NOTHING", "CONFIG"]
# These commands need more rights than in Redis [unnamed-keys], or are in the categories of Redis 8. Redis 7.2
# does not judge the key of a PFMERGE that has no source.
DIFFERENT = {"flushall", "flushdb", "swapdb", "randomkey", "cluster|getkeysinslot", "sync", "save", "bgsave", "keys",
             "scan", "wait", "pfmerge"}
FIXED = ["ACL CAT", "ACL CAT nothing", "ACL CAT a b", "ACL GENPASS 0", "ACL GENPASS 4097", "ACL GENPASS x", "ACL USERS",
         "ACL GENPASS 1 2", "ACL LOG x", "ACL LOG -1", "ACL LOG 1 2", "ACL GETUSER nobody", "ACL GETUSER default",
         "ACL DRYRUN nobody GET a", "ACL DELUSER nobody", "ACL DELUSER default", "ACL WHOAMI", "ACL NOTHING",
         "CLIENT KILL USER nobody"]


def selector_rule(draw):
    kind = draw.random()
    if kind < 0.01:
        return draw.choice(WRONG_RULES)
    if kind < 0.2:
        return draw.choice(SELECTOR_RULES)
    if kind < 0.5:
        return draw.choice(["~", "~", "%R~", "%W~", "%rw~", "&"]) + draw.choice(PATTERNS)
    return draw.choice("++-") + ("@" + draw.choice(CATEGORIES) if kind < 0.8 else draw.choice(COMMANDS))


def rules(draw):
    made = []
    for _ in range(draw.randint(0, 8)):
        kind = draw.random()
        if kind < 0.15:
            made.append(draw.choice(USER_RULES))
        elif kind < 0.3:
            inside = draw.choice(STARTS) + [selector_rule(draw) for _ in range(draw.randint(0, 5))]
            selector = f"({' '.join(inside)})"
            made += selector.split(" ") if draw.random() < 0.5 else [selector]
        else:
            made.append(selector_rule(draw))
    return made


def filled(template, draw):
    return [draw.choice({"K": NAMES, "P": PATTERNS}.get(word, [word])) for word in template.split()]


def templates_of(server):
    """{name: a request with the right number of arguments}, for the commands whose keys have fixed positions."""
    found = {}
    waiting = server.ask(2, [b"COMMAND"])[0][1]
    while waiting:
        name, arity, flags, *_, subcommands = (value for _, value in waiting.pop()[1])
        waiting += subcommands
        words = name.decode().split("|")
        if not subcommands and (b"+", b"movablekeys") not in flags:
            found[name.decode()] = " ".join(words + ["K"] * (abs(int(arity)) - len(words)))
    return found


def sequence(seed, templates):
    """[(who sends it, request)]"""
    draw = random.Random(seed)
    admin = [["ACL", "DELUSER", "u"], ["ACL", "SETUSER", "u", *draw.choice(STARTS)]]
    for _ in range(2):
        admin += [["ACL", "SETUSER", "u", *rules(draw)], ["ACL", "GETUSER", "u"]]
    admin += [["ACL", "SETUSER", "u", "on", ">pw"], ["ACL", "LIST"], ["ACL", "LOG", "RESET"]]
    admin += [["ACL", "DRYRUN", "u", *filled(draw.choice(choice), draw)] for choice in [TRIED, templates] * 10]
    user = [["AUTH", draw.choice(["u", "nobody"]), "wrong"], ["AUTH", "u", "pw"]]
    user += [filled(draw.choice(SENT), draw) for _ in range(4)]
    user += [["EVAL", "redis.call(unpack(ARGV))", "0", *filled(draw.choice(CALLED), draw)]]
    user += [["MULTI"], filled(draw.choice(SENT), draw)]
    return [*(("admin", one) for one in admin), *(("user", one) for one in user), ("admin", ["ACL", "LOG", "100"])]


def plain(reply):
    """A reply of compare.Server as JSON can hold it. Each value begins with its type."""
    kind, value = reply
    if isinstance(value, list):
        return [kind.decode(), *map(plain, value)]
    return kind.decode() + ("(nil)" if value is None else value.decode() if isinstance(value, bytes) else str(value))


def without_times(log):
    """Of the fields that differ between two runs, only the types are kept."""
    changing = {"$age-seconds", "$client-info", "$entry-id", "$timestamp-created", "$timestamp-last-updated"}
    for entry in log[1:]:
        for place in range(1, len(entry), 2):
            if entry[place] in changing:
                entry[place + 1] = entry[place + 1][0]
    return log


def play(server, version, steps):
    """The replies. Of the user's requests, they only tell whether and how each was refused."""
    answers = []
    with Client(server.address[1]) as user:
        for who, request in steps:
            if who == "admin":
                answer = plain(server.ask(version, request)[0])
                answers.append(without_times(answer) if request[1] == "LOG" and isinstance(answer, list) else answer)
                continue
            answer = user.pipeline([request])[0]
            refused = isinstance(answer, RedisError) and str(answer).startswith(("NOPERM", "WRONGPASS", "ERR ACL"))
            answers.append(str(answer) if refused else "allowed")
    return answers


def played_on_redis(ours, seeds):
    """Yields (seed, steps, replies). The seed 0 stands for the requests that do not depend on a user."""
    oracles.choose("redis", "7.2")
    with RedisServer() as process:
        redis = compare.Server(("127.0.0.1", process.port))
        known = templates_of(ours).keys() - DIFFERENT
        templates = sorted(template for name, template in templates_of(redis).items() if name in known)
        # A sequence may be the first, or follow another one.
        for server in (redis, ours):
            server.ask(2, [b"ACL", b"SETUSER", b"u"])
        for seed in seeds:
            steps = sequence(seed, templates) if seed else [("admin", line.split()) for line in FIXED]
            yield seed, steps, play(redis, version_of(seed), steps)


def recorded(ours):
    ours.ask(2, [b"ACL", b"SETUSER", b"u"])
    sequences = {}
    for line in RECORDED.read_text(encoding="utf-8").splitlines():
        seed, who, request, reply = json.loads(line)
        steps, replies = sequences.setdefault(seed, ([], []))
        steps.append((who, request))
        replies.append(reply)
    return [(seed, *played) for seed, played in sequences.items()]


def record(sequences):
    with RECORDED.open("w", encoding="utf-8") as file:
        for seed, steps, replies in sequences:
            for step, reply in zip(steps, replies):
                print(json.dumps([seed, *step, reply], separators=(",", ":")), file=file)


def version_of(seed):
    return 2 + seed % 2


def differs(ours, seed, steps, expected):
    """Plays one sequence, and prints it up to its first difference."""
    got = play(ours, version_of(seed), steps)
    for place, (one, other) in enumerate(zip(expected, got)):
        if one != other:
            print(f"# users --seed {seed}, RESP{version_of(seed)}")
            for number, (who, request) in enumerate(steps[:place + 1]):
                if number == place or who == "user" or request[1] == "SETUSER":
                    print(compare.lines.line_of(word.encode() for word in request))
            print(f"#   redis-server: {one}\n#   chainring:    {other}\n", flush=True)
            return True
    return False


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=500, help="sequences [500]")
    parser.add_argument("--seed", type=int, help="play only this one")
    parser.add_argument("--recorded", action="store_true", help="compare with the recorded replies")
    parser.add_argument("--record", action="store_true", help="record the replies of Redis")
    arguments = parser.parse_args()
    count = RECORDED_SEQUENCES if arguments.record else arguments.count
    seeds = range(count + 1) if arguments.seed is None else [arguments.seed]
    with Cluster("--lease-ms", 3000, "--request-timeout-ms", 10000) as cluster:
        ours = compare.Server(("127.0.0.1", cluster.port))
        if arguments.record:
            return record(played_on_redis(ours, seeds))
        expected = recorded(ours) if arguments.recorded else played_on_redis(ours, seeds)
        found = [differs(ours, *one) for one in expected]
    print(f"users: {len(found)} sequences, {sum(found)} with differences")
    return 1 if any(found) or not found else 0


if __name__ == "__main__":
    sys.exit(main())
