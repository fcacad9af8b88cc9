"""./dev bench failover --links: what a fault of a link or a zone costs the clients of a healthy host, 15 s later.

  mtu        The path between two of three hosts drops large packets.
  other-end  That path is cut. When one end is excluded, the node at the other end dies.
  slow-zone  Packets to and from two of six hosts are 50 ms late.
  cut-host   One of three hosts is cut off.

Each measurement has a fresh cluster. bench/README.md says what the figures mean.
"""

import argparse
import math
import signal
import sys
import tempfile
import time

import machine
from clusters import WHOLE_SECONDS
from failover import interrupt
from failover_sick import SICK_SECONDS, WARM_SECONDS, WINDOW_SECONDS, Figures, table
from harness import RedisError, wait_for
from incidents import ALL
from loader import Loader
from network import Network, Wire
from processes import PASSWORD, ShippedHostCluster
from tables import OURS, Samples

ZONES = 3
KEYS = 10_000
PACKET_BYTES_MAX = 1450
VALUE_BYTES = 2000
DELAY_MS = 50
ATTEMPT_MS = 2000  # A write that hangs has to fail within the window.


class Trial:
    """A cluster with a node on each host, and a coordinator and a router on the first host of each zone."""

    def __init__(self, network: Network, directory: str, nodes: int) -> None:
        self.network, self.directory, self.nodes = network, directory, nodes
        self.cluster = ShippedHostCluster(network.hosts, directory, routers=network.hosts[:ZONES], initial_nodes=nodes)
        self.healthy, *self.ends = network.hosts[:ZONES]

    def start(self, round_number: int) -> None:
        """The leader is on the healthy host in the first round, and at an end of the fault in the next two."""
        hosts = self.network.hosts[:self.nodes]
        for index, node in enumerate(self.cluster.role("node")):
            node.set_option("--failure-zone", f"zone{index % ZONES}")
        self.cluster.start(name for name, member in self.cluster.members.items() if member.host in hosts)
        status = wait_for("the cluster to be whole", self.cluster.is_whole, WHOLE_SECONDS)
        first = hosts.index(self.cluster.members[status["leader"]].host) - round_number
        self.healthy, *self.ends = (hosts[(first + zone) % ZONES] for zone in range(ZONES))

    def drop_large_packets(self) -> None:
        self.network.between(self.ends[:1], self.ends, Wire(packet_bytes_max=PACKET_BYTES_MAX))

    def kill_other_end(self) -> None:
        def excluded() -> list[str]:
            status = self.cluster.status() or {"members": []}
            return [member["name"] for member in status["members"] if not member["slots"]]
        self.network.between(self.ends[:1], self.ends, Wire(cut=True))
        out = wait_for("an exclusion", excluded, WHOLE_SECONDS)
        nodes = [node for node in self.cluster.role("node") if node.host in self.ends]
        min(nodes, key=lambda node: node.name in out).kill(0)

    def slow_down_zone(self) -> None:
        hosts = self.network.hosts
        self.network.between(hosts[hosts.index(self.ends[0])::ZONES], hosts, Wire(delay_ms=DELAY_MS))

    def cut_off_host(self) -> None:
        self.network.around(self.ends[0], Wire(cut=True))

    def measure(self, fault: str, rate: int) -> Figures:
        router = next(router for router in self.cluster.role("router") if router.host is self.healthy)
        address = f"{self.healthy.address}:{router.port}"
        with Loader("router", self.healthy, self.directory, 0, [address], KEYS, cluster=False,
                    attempt_ms=ATTEMPT_MS, password=PASSWORD, read_percent=0, value_bytes=VALUE_BYTES) as loader:
            loader.fill()
            loader.run(rate=rate)
            time.sleep(WARM_SECONDS)
            before, _ = watch(loader)
            FAULTS[fault](self)
            time.sleep(SICK_SECONDS)
            after, errors = watch(loader)
        yield "p99 before, ms", before
        yield f"p99 after {SICK_SECONDS} s, ms", after
        yield "p99 after over before", after / before
        yield f"errors after {SICK_SECONDS} s", errors


FAULTS = {"mtu": Trial.drop_large_packets, "other-end": Trial.kill_other_end, "slow-zone": Trial.slow_down_zone,
          "cut-host": Trial.cut_off_host}


def watch(loader: Loader) -> tuple[float, int]:
    """The p99 of writes in milliseconds, which is infinite if none succeeds, and the number of errors."""
    loader.watch()
    time.sleep(WINDOW_SECONDS)
    seen = loader.report(ALL)["groups"]["all"]
    return seen["write_times"]["p99"] / 1000 if seen["writes"] else math.inf, seen["failed"]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench failover --links", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("faults", nargs="*", metavar="FAULT", default=list(FAULTS), help="(default: all)")
    parser.add_argument("--rounds", type=int, default=3, help="how often to measure (default: 3)")
    parser.add_argument("--rate", type=int, default=1000, help="writes a second (default: 1000)")
    options = parser.parse_args()
    if not set(options.faults) <= set(FAULTS):
        parser.error(f"the faults are {', '.join(FAULTS)}")
    return options


def main() -> int:
    options = parse_options()
    signal.signal(signal.SIGTERM, interrupt)
    network = Network(2 * ZONES)
    rows: dict[str, Samples] = {}
    status = 0
    print(machine.describe(), flush=True)
    for index, fault in enumerate(options.faults * options.rounds):
        with tempfile.TemporaryDirectory(prefix="chainring-bench-") as directory:
            trial = Trial(network, directory, 2 * ZONES if fault == "slow-zone" else ZONES)
            print(f"  {fault}", file=sys.stderr, flush=True)
            try:
                trial.start(index // len(options.faults))
                for name, value in trial.measure(fault, options.rate):
                    rows.setdefault(f"{fault}: {name}", {}).setdefault(OURS, []).append(value)
            except (AssertionError, OSError, RedisError, RuntimeError) as error:
                print(f"Ended early: {fault}: {error}")
                status = 1
            finally:
                network.heal()
                trial.cluster.end()
    print("\nCells show the median (lowest to highest round).\n")
    print(table(rows, [OURS], ATTEMPT_MS))
    return status


if __name__ == "__main__":
    sys.exit(main())
