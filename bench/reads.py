"""Compares `read-from any` with `read-from head`, on three copies behind a router.

On a machine with fewer cores than processes, requests a second say little. The CPU time of the busiest node shows what
limits a cluster that has a machine for each node.
"""

import argparse
import itertools

import servers
from generator import KEY, Generator, Load, fill
from slices import alternate
from tables import markdown

from shipped import enter_private_network  # servers.py has put it on the path

KEYS = (("all slots", KEY, 20_000), ("one slot", "{hot}" + KEY, 1000))
FIGURES = {"rate": "requests a second", "cpu": "CPU time of all processes", "busiest node": "of the busiest node"}


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench reads", description=__doc__)
    parser.add_argument("--seconds", type=servers.positive, default=120, help="for all loads (default: %(default)s)")
    options = parser.parse_args()
    enter_private_network()
    print(f"Measured on {servers.describe([])}. The figures are `any` divided by `head`, with 95 % intervals.\n")
    rows, loads = [], list(itertools.product(KEYS, (0, 5), (1, 16)))
    with servers.running(servers.Chainring(3, "--read-from", name, name=name) for name in ("any", "head")) as started:
        for (slots, key, keys), percent, batch in loads:
            load = Load(percent, batch, keys=keys, read=("GET", key), write=("SET", key, "__value__"))
            for server in started.values():
                fill(server, load)
            with Generator(started["any"], load) as anywhere, Generator(started["head"], load) as head:
                rounds = alternate({"any": anywhere.slice, "head": head.slice}, options.seconds / len(loads))
            ratios = [str(rounds.ratio(figure, "any", "head")) for figure in FIGURES]
            rows.append([slots, f"{percent} %", str(batch), *ratios])
    print(markdown(["keys", "writes", "batch", *FIGURES.values()], rows))


if __name__ == "__main__":
    main()
