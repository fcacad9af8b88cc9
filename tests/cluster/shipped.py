"""Runs clusters with the memory budgets of the chart, and fails when the kernel drops packets for lack of buffer space.

The drops are counted by network namespace, so tests that run side by side do not see each other's. The counter of a
socket would not do, because it includes harmless duplicates and disappears with the socket.
"""

import ctypes
import fcntl
import os
import pathlib
import re
import socket
import struct
import subprocess

from harness import Cluster

CHART_VALUES = pathlib.Path(__file__).resolve().parents[2] / "packaging/chart/values.yaml"
DROP_COUNTERS = ("TCPRcvQDrop", "TCPOFODrop", "OfoPruned", "TCPBacklogDrop")
NODES_PERCENT = 86  # about this much of its memory `chainring up` gives to the nodes
CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1

_has_private_network = False


def chart_megabytes(role):
    """The memory limit that the chart gives a "node" or a "router"."""
    found = re.search(rf"^{role}s:$.*?^  memory: (\d+)([MG])i$", CHART_VALUES.read_text(encoding="utf-8"), re.M | re.S)
    return int(found[1]) * (1024 if found[2] == "G" else 1)


def budget_options(cgroup, megabytes):
    """Makes a mock cgroup with a limit that nothing enforces. Returns the options for `maxmemory auto` in it."""
    os.makedirs(cgroup, exist_ok=True)
    pathlib.Path(cgroup, "memory.max").write_text(f"{megabytes << 20}\n", encoding="ascii")
    return ["--maxmemory", "auto", "--cgroup-dir", str(cgroup)]


def enter_private_network():
    """Moves this process into a network that has only loopback. A user other than root needs user namespaces.

    Call it after all downloads, and before the first thread or server starts."""
    global _has_private_network
    user, group = os.geteuid(), os.getegid()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET | (CLONE_NEWUSER if user else 0)) != 0:
        raise OSError(ctypes.get_errno(), "cannot make a network namespace; allow user namespaces, or run it as root")
    if user:
        for name, text in ("setgroups", "deny"), ("uid_map", f"{user} {user} 1"), ("gid_map", f"{group} {group} 1"):
            pathlib.Path("/proc/self", name).write_text(text, encoding="ascii")
    with socket.socket() as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    _has_private_network = True


class PacketDrops:
    """Counts from its creation on, at a Host of tests/torture/network.py or else in the network of this process."""

    def __init__(self, host=None):
        # The program of in_namespaces.sh has the pid 1.
        assert _has_private_network or os.getpid() == 1, "call enter_private_network() first"
        self.inside = host.inside() if host else []
        self.before = self._read()

    def _read(self):
        lines = subprocess.check_output([*self.inside, "cat", "/proc/net/netstat"], text=True).splitlines()
        counters = dict(zip(*(line.split() for line in lines if line.startswith("TcpExt:"))))
        return {name: int(counters[name]) for name in DROP_COUNTERS}

    def check(self):
        drops = {name: count - self.before[name] for name, count in self._read().items() if count > self.before[name]}
        if drops:
            raise AssertionError(f"the kernel has dropped packets for lack of buffer space: {drops}")


class ShippedCluster(Cluster):
    """`chainring up` with about `scale` times the chart's limits, unless the options have a maxmemory.

    Leaving its context checks for dropped packets."""

    def __init__(self, *options, scale=1, **more):
        self.drops = PacketDrops()
        super().__init__(*options, **more)
        self.router_percent = None
        if "--maxmemory" in self.options:
            return
        nodes = int(self.options[self.options.index("--nodes") + 1]) if "--nodes" in self.options else 3
        megabytes = nodes * chart_megabytes("node") * 100 // NODES_PERCENT
        # A router that needs TLS or a login keeps the share that `up` gives it.
        if not any(option.startswith(("--tls", "--requirepass", "--acl")) for option in self.options):
            self.router_percent = round(100 * chart_megabytes("router") / megabytes)
        self.options += budget_options(self.directory, scale * megabytes)

    def start(self, ready_within=60.0):
        super().start(ready_within)
        for name, (role, _) in self.endpoints().items():
            if role == "router" and self.router_percent:
                with self.client(name) as client:
                    client.call("CONFIG", "SET", "memory-share", self.router_percent)
        return self

    def __exit__(self, kind, *rest):
        super().__exit__(kind, *rest)
        if kind is None:
            self.drops.check()
