"""Hit ratios of a full cache, beside peers with the same maxmemory.

A client reads keys, and writes each key that it misses, as an application does with a cache.

With --trace, it replays files with one key a line, plain or .xz. Chainring runs three nodes with three copies, and the
client connects to the router. Values are incompressible, and all reads count. Simulated policies are printed beside the
servers.

Without --trace, it runs synthetic histories against a lone node:
  zipf     the popularity of keys follows Zipf's law with exponent 0.99
  scans    the same, and now and then somebody reads many keys once, one after the other
  shifts   the same law, but again and again other keys become the popular ones
  moves    all keys of a working set, which fits in, are used alike; now and then it is given up for another one
Each side runs the same history. The first fifth fills the cache and does not count. Values are what applications keep
in caches most of the time, JSON documents of one of two kinds (--values); or random bytes, which nobody can compress.
"""

import argparse
import functools
import hashlib
import itertools
import lzma
import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import policies  # noqa: E402
import replay  # noqa: E402
import servers  # noqa: E402
from harness import Client  # noqa: E402
from shipped import enter_private_network  # noqa: E402

KEYS = 500_000
EXPONENT = 0.99
POLICIES = ("allkeys-lru", "allkeys-lfu")
# The options of each mode, with their defaults.
TRACE_DEFAULTS = {"maxmemory_mb": [8], "pipeline": 20, "policy": ["allkeys-lru"], "value_bytes": 4000}
HISTORY_DEFAULTS = {"maxmemory_mb": [96], "pipeline": 100, "policy": POLICIES, "reads": 4_000_000, "values": "profiles",
                    "seed": 1}


FIRST_NAMES = ("anna", "ben", "carla", "david", "emma", "felix", "greta", "hans", "ida", "jonas", "klara", "lukas",
               "mia", "noah", "olga", "paul", "rosa", "samuel", "thea", "victor")
PLACES = ("Berlin", "Lagos", "Lima", "London", "Madrid", "Nairobi", "Oslo", "Paris", "Seoul", "Toronto")
WORDS = ("and", "books", "building", "cats", "cities", "code", "coffee", "data", "design", "for", "games", "in", "love",
         "maps", "mountains", "music", "of", "open", "people", "running", "science", "software", "source", "systems",
         "teaching", "the", "things", "tools", "travel", "with", "words", "writing")
PLANS = ("free", "free", "team", "business")


def session(key):
    """Of a user who has logged in, about 180 bytes: 32 of them are a token, and 30 to 40 other letters and digits."""
    drawn = hashlib.blake2b(b"%d" % key, digest_size=32).digest()
    name = f"{FIRST_NAMES[drawn[0] % len(FIRST_NAMES)]}{drawn[1]}{drawn[2]}"
    return (f'{{"id":{key},"user":"{name}","email":"{name}@example.com","session":"{drawn[16:].hex()}",'
            f'"created":"{date(drawn[3:])}","plan":"{PLANS[drawn[8] % 4]}","items":{drawn[9]},'
            f'"total":{drawn[10]}.{drawn[11]}}}').encode()


def profile(key):
    """The answer of an API about a user, as large sites give them: 860 bytes, most of them names and addresses."""
    drawn = hashlib.blake2b(b"%d" % key, digest_size=40).digest()
    first, last = (FIRST_NAMES[drawn[i] % len(FIRST_NAMES)] for i in range(2))
    login = f"{first}-{last}{drawn[2]}{drawn[3]}"
    own = f"https://api.example.com/users/{login}"
    bio = " ".join(WORDS[at % len(WORDS)] for at in drawn[20:20 + drawn[4] % 16])
    return (f'{{"login":"{login}","id":{key},"avatar_url":"https://images.example.com/u/{key}?v=4","url":"{own}",'
            f'"html_url":"https://example.com/{login}","followers_url":"{own}/followers",'
            f'"following_url":"{own}/following","starred_url":"{own}/starred",'
            f'"subscriptions_url":"{own}/subscriptions","events_url":"{own}/events",'
            f'"type":"User","site_admin":false,"name":"{first.title()} {last.title()}","company":null,'
            f'"location":"{PLACES[drawn[5] % len(PLACES)]}","email":"{login}@example.com","bio":"{bio}",'
            f'"public_repos":{drawn[6]},"followers":{drawn[7] * drawn[8]},"following":{drawn[9]},'
            f'"created_at":"{date(drawn[10:])}","updated_at":"{date(drawn[15:])}"}}').encode()


def date(drawn):
    return (f"2026-{drawn[0] % 12 + 1:02}-{drawn[1] % 28 + 1:02}T{drawn[2] % 24:02}:{drawn[3] % 60:02}:"
            f"{drawn[4] % 60:02}Z")


def random_bytes(key):
    return b"".join(hashlib.blake2b(b"%d %d" % (key, part)).digest() for part in range(4))[:215]


VALUES = {"sessions": session, "profiles": profile, "random": random_bytes}


def zipf(count, rand):
    weights = list(itertools.accumulate(rank ** -EXPONENT for rank in range(1, KEYS + 1)))
    return rand.choices(range(KEYS), cum_weights=weights, k=count)


def with_scans(count, rand):
    """Every third read is one of a scan, and of a key that nobody else reads."""
    reads, between = zipf(count, rand), KEYS // 5
    history, scanned = [], KEYS
    for at in range(0, count, between):
        history += reads[at:at + between]
        history += range(scanned, scanned + between // 2)
        scanned += between // 2
    return history[:count]


def with_shifts(count, rand):
    """After every tenth of the reads, the ranks belong to other keys, a third of them new."""
    return [(key + 10 * at // count * (KEYS // 3)) % (2 * KEYS) for at, key in enumerate(zipf(count, rand))]


def with_moves(count, rand):
    working_set = KEYS // 10
    return [at * 2 // count * working_set + rand.randrange(working_set) for at in range(count)]


HISTORIES = {"zipf": zipf, "scans": with_scans, "shifts": with_shifts, "moves": with_moves}


def measure(side, policy, maxmemory_mb, keys, value, pipeline, uncounted=0):
    """Returns the hit ratio of a new server, and the number of keys that it holds at the end."""
    with side.start(*servers.cache_settings(maxmemory_mb, policy)) as server, Client(server.port) as client:
        try:
            hits = sum(itertools.islice(replay.replay(client, keys, value, pipeline), uncounted, None))
        except replay.UnexpectedReply as error:
            sys.exit(f"bench: {side.name}: {error}")
        return hits / (len(keys) - uncounted), server.keys()


def print_heading(title):
    print(f"\n{title}\n{'server':<16}{'policy':<14}{'keys held':>10}{'hit ratio':>11}{'Chainring leads by':>20}")


def print_row(name, policy, ratio, keys, own_ratio=None):
    lead = "" if own_ratio is None else f"{100 * (own_ratio - ratio):>+20.2f}"
    print(f"{name:<16}{policy:<14}{keys:>10,}{ratio:>11.2%}{lead}", flush=True)


def compare(chainring, own_policies, peers, run):
    """Prints a row for each server and policy. `run` measures one of them.

    Returns Chainring's hit ratio and keys under its first policy, and the most keys that a peer holds, or 0.
    """
    own = []
    for policy in own_policies:
        own.append(run(chainring, policy))
        print_row(chainring.name, policy, *own[-1])
    own_ratio, own_keys = own[0]
    peer_keys = 0
    for peer, policy in itertools.product(peers, POLICIES):
        ratio, keys = run(peer, policy)
        print_row(peer.name, policy, ratio, keys, own_ratio)
        peer_keys = max(peer_keys, keys)
    return own_ratio, own_keys, peer_keys


def run_traces(options, peers, traces):
    print(f"{servers.describe(peers)}; three nodes with three copies, through the router; "
          f"incompressible values of {options.value_bytes:,} bytes, pipeline {options.pipeline}")
    chainring = servers.Chainring(3, *options.sharding)
    value = functools.partial(replay.incompressible, size=options.value_bytes)
    for (path, trace), maxmemory_mb in itertools.product(traces, options.maxmemory_mb):
        print_heading(f"{os.path.basename(path)}: {len(trace):,} reads of {max(trace) + 1:,} keys, "
                      f"maxmemory {maxmemory_mb} MB")
        run = functools.partial(measure, maxmemory_mb=maxmemory_mb, keys=trace, value=value, pipeline=options.pipeline)
        own_ratio, own_keys, peer_keys = compare(chainring, options.policy, peers, run)
        simulations = [("S3-FIFO", policies.s3_fifo, own_keys, "as Chainring")]
        if peers:
            simulations.append(("S3-FIFO", policies.s3_fifo, peer_keys, "as best peer"))
        _, _, capacity, origin = simulations[-1]
        simulations += [("exact LRU", policies.lru, capacity, origin), ("optimum", policies.optimum, capacity, origin)]
        for name, policy, capacity, origin in simulations:
            hits = sum(policy(trace, capacity)) if capacity else 0
            print_row(f"({origin})", name, hits / len(trace), capacity, own_ratio)


def run_histories(options, peers):
    print(f"{servers.describe(peers)}; a lone node; {KEYS:,} keys, values: {options.values}, "
          f"{options.reads:,} reads, pipeline {options.pipeline}, seed {options.seed}")
    chainring = servers.Chainring(1, *options.sharding)
    for name in options.histories or HISTORIES:
        history = HISTORIES[name](options.reads, random.Random(options.seed))
        for maxmemory_mb in options.maxmemory_mb:
            print_heading(f"{name}: maxmemory {maxmemory_mb} MB")
            compare(chainring, options.policy, peers,
                    functools.partial(measure, maxmemory_mb=maxmemory_mb, keys=history, value=VALUES[options.values],
                                      pipeline=options.pipeline, uncounted=len(history) // 5))


def load_trace(parser, path):
    try:
        trace = replay.load(path)
    except (OSError, EOFError, lzma.LZMAError) as error:
        parser.error(f"cannot read {path}: {error}")
    if not trace:
        parser.error(f"{path} has no keys")
    return trace


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("histories", nargs="*", metavar="HISTORY", help=f"of {', '.join(HISTORIES)}; all by default")
    parser.add_argument("--trace", nargs="+", action="extend", metavar="FILE", help="replay these files instead")
    servers.add_peer_option(parser)
    servers.add_unsharded_option(parser)
    parser.add_argument("--maxmemory-mb", type=servers.positive, action="append",
                        help="repeatable; default: 8 for traces, 96 for histories")
    parser.add_argument("--pipeline", type=servers.positive,
                        help="reads in one batch; default: 20 for traces, 100 for histories")
    parser.add_argument("--policy", choices=POLICIES, action="append",
                        help="Chainring's policy; repeatable; default: allkeys-lru for traces, both for histories")
    parser.add_argument("--value-bytes", type=servers.positive, help="for traces; default: 4000")
    parser.add_argument("--reads", type=servers.positive, help="in each history; default: 4000000")
    parser.add_argument("--values", choices=VALUES, help="for histories; default: profiles")
    parser.add_argument("--seed", type=int, help="for histories; default: 1")
    options = parser.parse_args()
    if not set(options.histories) <= HISTORIES.keys():
        parser.error(f"there are the histories {', '.join(HISTORIES)}")
    if options.trace and options.histories:
        parser.error("name either histories or --trace")
    defaults = TRACE_DEFAULTS if options.trace else HISTORY_DEFAULTS
    for name in TRACE_DEFAULTS | HISTORY_DEFAULTS:
        if getattr(options, name) is None:
            setattr(options, name, defaults.get(name))
        elif name not in defaults:
            parser.error(f"--{name.replace('_', '-')} applies only {'without' if options.trace else 'with'} --trace")
    peers = servers.chosen_peers(parser, options)
    enter_private_network()
    print(servers.describe_sharding(options), end="")
    if options.trace:
        run_traces(options, peers, [(path, load_trace(parser, path)) for path in options.trace])
    else:
        run_histories(options, peers)


if __name__ == "__main__":
    main()
