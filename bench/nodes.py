"""Compares the CPU time of a request in clusters of several sizes, which run as under `chainring host`.

The part `home` has everyday loads on three and four nodes, with their keys at home and spread. The part `spread` has a
spread cache on 3, 6 and 12 nodes, beside Redis Cluster with as many processes. All processes share this machine, so the
rates do not show what more machines would serve.
"""

import argparse
import binascii
import contextlib
import dataclasses
import functools
import itertools
import json
import os
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

import servers
from everyday import EVERYDAY
from generator import Generator, Load, prepare
from manual import add_write_option, write_parts
from persistence import LOGS
from servers import Peer, PeerServer, Process, Server
from slices import Figures, Rounds, alternate
from tables import markdown, number, with_legend

from harness import Client, RedisError, free_base_port, wait_for  # servers.py has put it on the path
from shipped import enter_private_network

LOADS = {"home": ("get", "set", "queue-script", "enqueue", "tagged", "mset", "multi-set", "multi-get", "mget"),
         "spread": ("get", "set")}
OTHER_KIND = ("cache:#",)  # No load has such keys.
ALL_KINDS = "*:#", "q**", "tag:*"  # These match all keys of the everyday loads.
THREE, AT_HOME, SPREAD, BEFORE = "three hosts", "four, at home", "four, spread", "four, the earlier program"
SIZES = 3, 6, 12
COPIES, SLOTS = 3, 16384
IDLE_SECONDS = 3


def add_rule(client: Client, rule: str) -> None:
    def is_accepted() -> bool:
        reply, = client.pipeline([("RING", "RULES", "ADD", rule)])
        if isinstance(reply, RedisError) and not str(reply).startswith("TRYAGAIN"):
            raise reply
        return not isinstance(reply, RedisError)
    wait_for(f"the rule {rule} to be accepted", is_accepted)
    wait_for(f"the rule {rule} to apply", lambda: b"idle" in client.call("RING", "RULES", "STATUS"))


class Hosts(servers.Chainring):
    """Each node has a router inside. Only the `kinds` are spread, and clients connect at the head of the home."""

    def __init__(self, name: str, nodes: int, kinds: Sequence[str] = ()) -> None:
        super().__init__(nodes, *servers.HOST_LAYOUT, "--routers", str(nodes), "--auto-spread", "no", name=name)
        self.kinds = kinds

    @contextlib.contextmanager
    def start(self, *settings: str) -> Iterator[Server]:
        with super().start(*settings) as server:
            with Client(server.port) as client:
                for kind in self.kinds:
                    add_rule(client, f"spread:{kind}")
                status = json.loads(client.call("RING", "STATUS", "JSON"))
            yield dataclasses.replace(server, port=next(router["port"] for router in status["routers"]
                                                        if router["inside"] == status["home"]["nodes"][0]))


@contextlib.contextmanager
def redis_cluster(peer: Peer, masters: int) -> Iterator[dict[str, Server]]:
    """Gives each master with its two replicas, by a hash tag that it serves."""
    def start() -> Process:
        port = free_base_port()
        server = stack.enter_context(PeerServer(peer.program, port, [
            "--cluster-enabled", "yes", "--cluster-port", str(port - 1), "--repl-diskless-sync-delay", "0"]))
        return Process(port, server.process.pid)

    def ask(process: Process, *words: object) -> bytes:
        with Client(process.port) as client:
            return client.call(*words)

    with contextlib.ExitStack() as stack:
        groups, shards = [[start() for _ in range(COPIES)] for _ in range(masters)], {}
        everyone = list(itertools.chain(*groups))
        for index, (master, *_) in enumerate(groups):
            slots = range(index * SLOTS // masters, (index + 1) * SLOTS // masters)
            ask(master, "CLUSTER", "ADDSLOTSRANGE", slots[0], slots[-1])
            tag = next(tag for tag in itertools.count() if binascii.crc_hqx(b"%d" % tag, 0) % SLOTS in slots)
            shards[f"{{{tag}}}"] = Server(master.port, groups[index], replicas=COPIES - 1)
        for one, other in itertools.combinations(everyone, 2):
            ask(one, "CLUSTER", "MEET", "127.0.0.1", other.port, other.port - 1)
        wait_for("Redis Cluster", lambda: all(b"cluster_state:ok" in ask(one, "CLUSTER", "INFO") for one in everyone))
        for master, *replicas in groups:
            for replica in replicas:
                ask(replica, "CLUSTER", "REPLICATE", ask(master, "CLUSTER", "MYID"))
        wait_for("the replicas", lambda: all(ask(group[0], "INFO").count(b"state=online") == COPIES - 1
                                             for group in groups))
        yield shards


def share_of(load: Load, tag: str, shares: int) -> Load:
    """One of so many equal parts of the load. Its keys begin with the tag."""
    def tagged(words: Sequence[str]) -> list[str]:
        return [tag + word if word.endswith("__rand_int__") else word for word in words]
    return dataclasses.replace(load, connections=round(load.connections / shares), keys=load.keys // shares,
                               read=tagged(load.read), write=tagged(load.write),
                               first=load.first and tagged(load.first))


def slice_together(generators: Sequence[Generator]) -> Figures:
    with ThreadPoolExecutor(len(generators)) as pool:
        parts = list(pool.map(Generator.slice, generators))
    return {"rate": sum(part["rate"] for part in parts),
            "cpu": sum(part["cpu"] * part["requests"] for part in parts) / sum(part["requests"] for part in parts)}


def measure(name: str, sides: Mapping[str, Mapping[str, Server]], seconds: float) -> Rounds:
    """A side has its servers by hash tag. Each of them gets its share of the load from a generator of its own."""
    title, whole = EVERYDAY[name]
    with contextlib.ExitStack() as stack:
        slices: dict[str, Callable[[], Figures]] = {}
        for side, shards in sides.items():
            generators = []
            for tag, server in shards.items():
                load = share_of(whole, tag, len(shards))
                prepare(server, load)
                generators.append(stack.enter_context(Generator(server, load)))
            slices[side] = functools.partial(slice_together, generators)
        rounds = alternate(slices, seconds)
    print(f"{title}: {len(rounds)} rounds", file=sys.stderr, flush=True)
    return rounds


def idle_percent(clusters: Sequence[Server]) -> list[float]:
    """The share of one core that each cluster takes without any load."""
    def so_far() -> list[float]:
        return [sum(cluster.cpu_microseconds().values()) for cluster in clusters]
    before = so_far()
    time.sleep(IDLE_SECONDS)
    return [100 * (now - earlier) / (IDLE_SECONDS * 1e6) for now, earlier in zip(so_far(), before)]


def home_table(loads: Sequence[str], peer: Peer, options: argparse.Namespace) -> tuple[str, str]:
    """Returns the table and its legend."""
    ours: list[servers.Side] = [Hosts(THREE, 3), Hosts(AT_HOME, 4, OTHER_KIND), Hosts(SPREAD, 4, ALL_KINDS)]
    pairs = {side.name: (side.name, peer.name) for side in ours}
    if options.before:
        ours.append(servers.Chainring(4, "--router-inside", "yes", "--routers", "4", name=BEFORE,
                                      program=os.path.abspath(options.before)))
        pairs |= {BEFORE: (BEFORE, peer.name), "spread, over the earlier program": (SPREAD, BEFORE)}
    rows = []
    with servers.running([*ours, servers.Replicated(peer, COPIES - 1)], *LOGS) as started:
        for name in loads:
            rounds = measure(name, {side: {"": server} for side, server in started.items()}, options.seconds)
            rows.append([EVERYDAY[name][0], *(str(rounds.ratio("cpu", *pair)) for pair in pairs.values())])
    return (markdown(["load", *pairs], rows),
            f"A figure is the CPU time of all processes, divided by that of {peer.name} with two replicas and "
            "`WAIT 2`. All servers have `appendonly yes`.")


def spread_table(loads: Sequence[str], peer: Peer, options: argparse.Namespace) -> tuple[str, str]:
    """Returns the table and its legend."""
    rows = []
    with contextlib.ExitStack() as stack:
        started = stack.enter_context(servers.running(Hosts(str(nodes), nodes, ALL_KINDS) for nodes in SIZES))
        sides = {name: {"": server} for name, server in started.items()}
        sides |= {f"peer {nodes}": stack.enter_context(redis_cluster(peer, nodes // COPIES)) for nodes in SIZES}
        idle = idle_percent(list(started.values()))
        for name in loads:
            rounds = measure(name, sides, 2 * options.seconds)
            rows += [[EVERYDAY[name][0], side, number(rounds.median("rate", side)), number(rounds.median("cpu", side)),
                      "" if side == str(SIZES[0]) else str(rounds.ratio("cpu", side, str(SIZES[0]))),
                      str(rounds.ratio("cpu", side, f"peer {side}"))] for side in started]
    header = ["load", "nodes", "requests a second", "CPU time a request, us", f"CPU ratio to {SIZES[0]} nodes",
              "CPU ratio to Redis Cluster"]
    shares = ", ".join(f"{percent:.1f} % with {nodes} nodes" for nodes, percent in zip(SIZES, idle))
    return (markdown(header, rows),
            "CPU time is that of all processes. Redis Cluster has one process for each node, so a third of them are "
            f"masters. Its writes end with `WAIT 2`. An idle Chainring cluster takes this share of one core: {shares}.")


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench nodes", description=__doc__)
    parser.add_argument("loads", nargs="*", metavar="LOAD",
                        help=f"for the part `home`: {', '.join(EVERYDAY)} (default: {', '.join(LOADS['home'])})")
    parser.add_argument("--only", choices=LOADS, help="run only this part (default: both, or `home` with a LOAD)")
    parser.add_argument("--seconds", type=servers.positive, default=10,
                        help="for each load; the part `spread` takes twice as long (default: %(default)s)")
    parser.add_argument("--before", metavar="PROGRAM",
                        help="in the part `home`, also run this chainring program on four nodes with sharding")
    add_write_option(parser)
    servers.add_peer_option(parser, "redis")
    options = parser.parse_args()
    if options.write and (options.before or options.loads):
        parser.error("--write takes neither --before nor a load")
    if unknown := [name for name in options.loads if name not in EVERYDAY]:
        parser.error(f"there is no load '{unknown[0]}'; the loads are {', '.join(EVERYDAY)}")
    if options.loads and options.only == "spread":
        parser.error("the part `spread` takes no load")
    if options.before and not os.access(options.before, os.X_OK):
        parser.error("--before takes the path of a program")
    peers = servers.chosen_peers(parser, options)
    if len(peers) != 1:
        parser.error("this benchmark needs exactly one peer")
    enter_private_network()
    conditions, only = servers.conditions(peers), "home" if options.loads else options.only
    for part, place, table_of in ("home", "home", home_table), ("spread", "nodes", spread_table):
        if only in (None, part):
            table, legend = table_of(options.loads or LOADS[part], peers[0], options)
            text = with_legend(table, f"{legend} A ratio has its 95 % interval. {conditions}")
            print(text, flush=True)
            if options.write:
                write_parts({place: text})


if __name__ == "__main__":
    main()
