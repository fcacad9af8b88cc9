"""Compares the CPU time of a request in clusters of 3, 6 and 12 nodes, each with three copies and one router.

All processes share this machine, so the rates do not show what more machines would serve.
"""

import argparse
import contextlib
import os
import sys
import time
from collections.abc import Sequence

import servers
from everyday import EVERYDAY
from generator import Generator, prepare
from manual import add_write_option, write_parts
from slices import alternate
from tables import markdown, number, with_legend

from harness import BINARY  # servers.py has put it on the path
from shipped import enter_private_network

SIZES = (3, 6, 12)
IDLE_SECONDS = 3


def idle_percent(clusters: Sequence[servers.Server]) -> list[float]:
    """The share of one core that each cluster takes without any load."""
    def so_far() -> list[float]:
        return [sum(cluster.cpu_microseconds().values()) for cluster in clusters]
    before = so_far()
    time.sleep(IDLE_SECONDS)
    return [100 * (now - earlier) / (IDLE_SECONDS * 1e6) for now, earlier in zip(so_far(), before)]


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench nodes", description=__doc__)
    parser.add_argument("loads", nargs="*", metavar="LOAD", default=["get", "set"],
                        help=f"one of {', '.join(EVERYDAY)} (default: get and set)")
    parser.add_argument("--seconds", type=servers.positive, default=60, help="for all loads (default: %(default)s)")
    parser.add_argument("--before", metavar="PROGRAM", help="also compare with this chainring program")
    add_write_option(parser)
    options = parser.parse_args()
    enter_private_network()
    if options.write and options.before:
        parser.error("--write does not take --before")
    if unknown := [name for name in options.loads if name not in EVERYDAY]:
        parser.error(f"there is no load '{unknown[0]}'; the loads are {', '.join(EVERYDAY)}")
    if options.before and not os.access(options.before, os.X_OK):
        parser.error("--before takes the path of a program")
    programs = {"": BINARY} | ({" before": os.path.abspath(options.before)} if options.before else {})
    conditions, rows = servers.conditions([]), []
    with servers.running(servers.Chainring(nodes, name=f"{nodes}{suffix}", program=program)
                         for nodes in SIZES for suffix, program in programs.items()) as started:
        idle = idle_percent([started[str(nodes)] for nodes in SIZES])
        for title, load in map(EVERYDAY.__getitem__, options.loads):
            with contextlib.ExitStack() as stack:
                for server in started.values():
                    prepare(server, load)
                sides = {name: stack.enter_context(Generator(server, load)).slice for name, server in started.items()}
                rounds = alternate(sides, options.seconds / len(options.loads))
            print(f"{title}: {len(rounds)} rounds", file=sys.stderr, flush=True)
            for side in map(str, SIZES):
                others = [str(SIZES[0]), *([f"{side} before"] if options.before else [])]
                rows.append([title, side, number(rounds.median("rate", side)), number(rounds.median("cpu", side)),
                             *("" if other == side else str(rounds.ratio("cpu", side, other)) for other in others)])
    header = ["load", "nodes", "requests a second", "CPU time a request, us", f"CPU ratio to {SIZES[0]} nodes",
              *(["CPU ratio to the earlier program"] if options.before else [])]
    shares = ", ".join(f"{percent:.1f} % with {nodes} nodes" for nodes, percent in zip(SIZES, idle))
    text = with_legend(markdown(header, rows),
                       "CPU time is that of all processes. A ratio has its 95 % interval. An idle cluster takes this "
                       f"share of one core: {shares}. {conditions}")
    print(text, end="")
    if options.write:
        write_parts({"nodes": text})


if __name__ == "__main__":
    main()
