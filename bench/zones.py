"""Reads in three zones with 1 ms of delay in each direction: their latency, and the bytes that cross zones.

Each zone has one copy. The reader is in zone a. The writer and the peer's primary are in zone b.
"""

import argparse
import ctypes
import itertools
import os
import random
import re
import signal
import sys
import tempfile
import time
from collections.abc import Iterator

import servers
from failover import interrupt
from failover_sick import Replicas
from harness import Client, wait_for
from network import Host, Network, Wire, run
from processes import Server, ShippedHostCluster
from results import quantile
from tables import OURS, markdown, number

IN_NAMESPACES = os.path.join(os.path.dirname(__file__), "../tests/torture/in_namespaces.sh")
ZONES = "bacab"  # of the hosts: three have the copies, the fourth has the reader, and the fifth has the writer
READER, WRITER = 3, 4
KEYS = 1000
READS_PER_WRITE = 9
HEADER = ["load", "server", "read p50, us", "read p99, us", "write p50, us", "share of bytes that cross zones",
          "such bytes for each request", "stale reads"]


def enter_namespaces() -> None:
    """Restarts this program in namespaces of its own. They have no network, so install the peers first."""
    if os.getpid() != 1:
        os.execv(IN_NAMESPACES, [IN_NAMESPACES, sys.executable, *sys.argv])
    signal.signal(signal.SIGTERM, interrupt)  # The first process of a namespace would not notice it otherwise.


def enter_network(descriptor: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(descriptor, 0) != 0:
        raise OSError(ctypes.get_errno(), "cannot enter a network namespace")


def connect(host: Host, server: Server) -> Client:
    """Connects from this host. A socket stays in the namespace in which it was created."""
    with open("/proc/self/ns/net", "rb") as own, open(f"/run/netns/{host.name}", "rb") as other:
        enter_network(other.fileno())
        try:
            return server.client(30)
        finally:
            enter_network(own.fileno())


class Zones:
    def __init__(self, options: argparse.Namespace, directory: str) -> None:
        self.options, self.directory = options, directory
        self.network = Network(len(ZONES))
        self.hosts = self.network.hosts
        self.zone = {host.address: zone for host, zone in zip(self.hosts, ZONES)}
        pairs = list(itertools.permutations(self.hosts, 2))
        self.network.set({(one, other): Wire(delay_ms=1, in_order=True) for one, other in pairs
                          if self.zone[one.address] != self.zone[other.address]})
        for sender, receiver in pairs:
            run(*sender.inside("iptables", "-A", "OUTPUT", "-d", receiver.address))  # This rule only counts.

    def sent_bytes(self) -> tuple[int, int]:
        """The bytes between all hosts so far, and those of them between zones."""
        links = [(int(count), self.zone[host.address] != self.zone[to]) for host in self.hosts for count, to in
                 re.findall(r":(\d+)\] -A OUTPUT -d ([\d.]+)", run(*host.inside("iptables-save", "-c")))]
        return sum(count for count, _ in links), sum(count for count, crosses in links if crosses)

    def run_load(self, reader: Client, writer: Client, writes: bool, confirmation: list[tuple]) -> list[str]:
        """A value is its version. A read is stale if it misses a write that was acknowledged before it began."""
        def request(key: int) -> tuple[str, str, str]:
            return "SET", f"key:{key}", str(versions[key]).ljust(self.options.value_bytes)
        versions, keys = [time.monotonic_ns()] * KEYS, random.Random(1)
        writer.pipeline([request(key) for key in range(KEYS)])
        wait_for("all keys", lambda: all(int(value or 0) == versions[0]
                                         for value in reader.pipeline([("GET", f"key:{key}") for key in range(KEYS)])))
        read_ns, write_ns, stale, before = [], [], 0, self.sent_bytes()
        for index in range(self.options.reads):
            key = keys.randrange(KEYS)
            if writes and index % READS_PER_WRITE == 0:
                versions[key] = time.monotonic_ns()
                if (reply := writer.pipeline([request(key), *confirmation])[0]) != "OK":
                    raise reply
                write_ns.append(time.monotonic_ns() - versions[key])
            begun = time.monotonic_ns()
            value = reader.call("GET", f"key:{key}")
            read_ns.append(time.monotonic_ns() - begun)
            stale += int(value) < versions[key]
        sent, crossed = (now - earlier for now, earlier in zip(self.sent_bytes(), before))
        return [*(number(quantile(times, share) / 1000) if times else ""
                  for times, share in ((read_ns, 0.5), (read_ns, 0.99), (write_ns, 0.5))),
                f"{100 * crossed / sent:.0f} %", f"{crossed / len(read_ns + write_ns):,.0f}",
                f"{stale:,} of {len(read_ns):,}"]

    def rows(self, name: str, reads_from: Server, writes_to: Server, waits: bool = False) -> Iterator[list[str]]:
        with connect(self.hosts[READER], reads_from) as reader, connect(self.hosts[WRITER], writes_to) as writer:
            if not waits:
                yield ["only reads", name, *self.run_load(reader, writer, False, [])]
            yield ["10 % writes", name, *self.run_load(reader, writer, True, Replicas.confirmation if waits else [])]

    def chainring(self) -> Iterator[list[str]]:
        # The long lease keeps a busy machine from causing a failover.
        cluster = ShippedHostCluster(self.hosts[:READER], self.directory, self.hosts[READER:],
                                     settings=("--lease-ms", "2000"))
        for member in (*cluster.role("node"), *cluster.role("router")):
            member.command[:0] = ["env", f"CHAINRING_FAILURE_ZONE={self.zone[member.host.address]}"]
        try:
            cluster.start(cluster.members)
            wait_for("the cluster", cluster.is_whole, every=0.1)
            yield from self.rows(OURS, cluster.members["r1"], cluster.members["r2"])
        finally:
            cluster.end()

    def peer(self, peer: servers.Peer) -> Iterator[list[str]]:
        side = Replicas(self.hosts, tempfile.mkdtemp(dir=self.directory), peer)
        primary, local, _ = side.servers
        try:
            side.start()
            yield from self.rows(f"{peer.name}, primary", primary, primary)
            yield from self.rows(f"{peer.name}, local replica", local, primary)
            yield from self.rows(f"{peer.name}, local replica, `WAIT 2`", local, primary, waits=True)
        finally:
            side.end()


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench zones", description=__doc__)
    parser.add_argument("--reads", type=servers.positive, default=3000, help="in each row (default: %(default)s)")
    parser.add_argument("--value-bytes", type=servers.positive, default=1000, help="(default: %(default)s)")
    servers.add_peer_option(parser, "redis")
    options = parser.parse_args()
    peers = servers.chosen_peers(parser, options)
    enter_namespaces()
    print(f"Measured on {servers.describe(peers)}.\nValues have {options.value_bytes:,} bytes. The first read after "
          "each write asks for the key that was written.\n", flush=True)
    with tempfile.TemporaryDirectory(prefix="chainring-bench-") as directory:
        zones = Zones(options, directory)
        rows = itertools.chain(zones.chainring(), *map(zones.peer, peers))
        print(markdown(HEADER, sorted(rows, key=lambda row: row[0], reverse=True)))


if __name__ == "__main__":
    main()
