"""Counts what a request costs in a router and its nodes, and in a peer without replicas.

The figures are instructions, copied bytes, system calls, wake-ups and packets. What idle processes do is subtracted.
In the `plain` loads, one connection sends GETs or SETs of 64 bytes, alone or in batches. The `everyday` loads are those
of `./dev bench`, on fewer keys.
"""

import argparse
import contextlib
import dataclasses
import functools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

import servers
from everyday import EVERYDAY, with_few_keys
from generator import Generator, Load, prepare
from servers import Peer, Server
from tables import markdown, number, with_legend

# servers.py has put these on the path.
from harness import BINARY, Client, RedisError, free_base_port, inner_router_environment, wait_for
from shipped import PacketDrops, budget_options, chart_megabytes, enter_private_network

PLAIN = {f"{name}-{shape}": Load(percent, batch, connections=1, in_order=True)
         for shape, batch in (("alone", 1), ("batch-50", 50), ("batch-200", 200))
         for name, percent in (("get", 0), ("set", 100))}
LOADS = PLAIN | {name: load for name, (_, load) in EVERYDAY.items()}
GROUPS = {"plain": list(PLAIN), "everyday": list(EVERYDAY)}
IDLE_SECONDS = 2
NODES_MAX = 24  # Their ports must fit into the block that the harness reserves.
# Under a tool, the usual heartbeats of a large cluster would cost more than the load, and drown its counts.
RARE_HEARTBEATS = ("--heartbeat-ms", 2000, "--lease-ms", 20_000, "--request-timeout-ms", 25_000)
NO_SLOW_LOG = ("--slowlog-log-slower-than", 10 ** 9)  # Under callgrind, every request would count as slow.

Work = Callable[[], object]
Counter = Callable[[Sequence[int], Work, pathlib.Path], list[int]]  # It returns a count for each of the pids.


def total(pattern: str, *files: pathlib.Path) -> int:
    return sum(int(found) for file in files for found in re.findall(pattern.encode(), file.read_bytes(), re.MULTILINE))


def instructions(pids: Sequence[int], work: Work, folder: pathlib.Path) -> list[int]:
    def order(word: str) -> None:
        runs = [subprocess.Popen(["vgdb", "--vgdb-prefix=./vgdb", f"--pid={pid}", word], cwd=folder,
                                 stderr=subprocess.DEVNULL) for pid in pids]
        if any([run.wait() for run in runs]):
            sys.exit("bench: vgdb cannot reach a process under callgrind")
    order("zero")
    work()
    order("dump")
    return [total(r"^totals: (\d+)", max(folder.glob(f"callgrind.out.{pid}.*"), key=lambda one: int(one.suffix[1:])))
            for pid in pids]


def system_calls(pids: Sequence[int], work: Work, folder: pathlib.Path) -> list[int]:
    with contextlib.ExitStack() as stack:
        for pid in pids:
            command = ["strace", "-f", "-qq", "-c", "-U", "calls,name", "-o", f"strace.{pid}", f"--attach={pid}"]
            stack.callback(stack.enter_context(subprocess.Popen(command, cwd=folder)).send_signal, signal.SIGINT)
            wait_for("strace to attach", lambda: total(r"^TracerPid:\s(\d+)", pathlib.Path(f"/proc/{pid}/status")), 5)
        work()
    return [total(r"(\d+) total$", folder / f"strace.{pid}") for pid in pids]


def growth(so_far: Callable[[int, pathlib.Path], int]) -> Counter:
    def counter(pids: Sequence[int], work: Work, folder: pathlib.Path) -> list[int]:
        before = [so_far(pid, folder) for pid in pids]
        work()
        return [so_far(pid, folder) - earlier for pid, earlier in zip(pids, before)]
    return counter


@growth
def wake_ups(pid: int, _: pathlib.Path) -> int:
    return total(r"^voluntary_ctxt_switches:\s(\d+)", *pathlib.Path(f"/proc/{pid}/task").glob("*/status"))


@growth
def copied_bytes(pid: int, folder: pathlib.Path) -> int:
    return int.from_bytes((folder / f"copied.{pid}").read_bytes(), sys.byteorder)


def packets(pids: Sequence[int], work: Work, _: pathlib.Path) -> list[int]:
    """Counts the TCP segments with data that the processes send."""
    def by_socket() -> dict[tuple[int, str], int]:
        listed = subprocess.run(["ss", "-tinpeOH"], capture_output=True, text=True, check=True).stdout
        return {(int(pid), inode): int(sent)
                for pid, inode, sent in re.findall(r"pid=(\d+).* ino:(\d+).* data_segs_out:(\d+)", listed)}
    before = by_socket()
    work()
    after = by_socket()
    return [sum(sent - before.get(socket, 0) for socket, sent in after.items() if socket[0] == pid) for pid in pids]


PASSES: dict[str, dict[str, Counter]] = {
    "instructions": {"instructions": instructions},
    "copies": {"copied bytes": copied_bytes},
    "kernel": {"system calls": system_calls, "wake-ups": wake_ups},
    "packets": {"packets": packets},
}


def tool_of(name: str) -> Sequence[str]:
    """The command under which the processes of a pass run."""
    if name == "copies":
        return "env", f"LD_PRELOAD={os.environ['COPIED_BYTES_LIBRARY']}"
    return ("valgrind", "--tool=callgrind", "--vgdb-prefix=./vgdb") if name == "instructions" else ()


class Processes(contextlib.ExitStack):
    """The processes of one side. They are not started by `chainring up`, so that each can run under a `tool`."""

    def __init__(self, *tool: str) -> None:
        super().__init__()
        self.tool, self.port = tool, free_base_port()
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="chainring-bench-")))
        self.roles: dict[subprocess.Popen[bytes], str] = {}

    def start(self, role: str | None, *command: object, **variables: str) -> None:
        """A process without a role is not counted."""
        with open(self.folder / "log", "ab") as log:
            process = subprocess.Popen([*(self.tool if role else ()), *map(str, command)], cwd=self.folder, stdout=log,
                                       stderr=log, env={**os.environ, **variables})
        self.callback(self.enter_context(process).kill)
        if role:
            self.roles[process] = role

    def start_chainring(self, nodes: int, *settings: str, inside: bool = False) -> None:
        def command(kind: str, name: str, offset: int) -> list[object]:
            return [pathlib.Path(BINARY).resolve(), kind, "--name", name, "--port", self.port + offset, "--dir", name,
                    "--http-port", "none", "--coordinators", f"c1=127.0.0.1:{self.port - 1}", *settings,
                    *RARE_HEARTBEATS]
        budgets = {role: budget_options(self.folder / role, chart_megabytes(role)) for role in ("node", "router")}
        if "valgrind" in self.tool:  # A router in a cgroup checks its free pages by the clock, which drowns the counts.
            budgets = {role: [] for role in budgets}
        self.callback(PacketDrops().check)
        self.start(None, *command("coordinator", "c1", -1), "--initial-nodes", nodes)
        router = [*command("router", "r1", 0), *NO_SLOW_LOG, *budgets["router"]]
        if not inside:
            self.start(f"router of {nodes} nodes", *router)
        for index in range(1, nodes + 1):
            inner = inner_router_environment(self.folder / "r1.toml", router[2:]) if inside and index == 1 else {}
            self.start(f"{nodes} nodes", *command("node", f"n{index}", 21 + index), *NO_SLOW_LOG,
                       "--activedefrag", "no", *budgets["node"], **inner)

    def start_peer(self, peer: Peer) -> None:
        program = self.folder / "redis-server"  # Debian's program acts as a server only under this name.
        program.symlink_to(pathlib.Path(peer.program).resolve())
        self.start(f"one {peer.name}", program, "--port", self.port, "--bind", "127.0.0.1", "--save", "", *NO_SLOW_LOG)

    def serves(self) -> bool:
        if any(process.poll() is not None for process in self.roles):
            sys.exit(f"bench: a process has exited:\n{(self.folder / 'log').read_text(errors='replace')[-2000:]}")
        with contextlib.suppress(OSError, RedisError), Client(self.port) as client:
            return all(client.call("SET", f"key:{key}", 1) for key in range(50))
        return False

    def count(self, counter: Counter, loads: Mapping[str, Load],
              requests: int | None) -> Iterator[tuple[tuple[str, str], float]]:
        """Yields the count for one request, by load and role."""
        wait_for("the first writes", self.serves, 300, every=0.2)
        server, pids = Server(self.port, []), [process.pid for process in self.roles]
        prepare(server, with_few_keys(Load()))
        idle = counter(pids, functools.partial(time.sleep, IDLE_SECONDS), self.folder)
        for name, load in loads.items():
            prepare(server, load)
            figures: dict[str, float] = {}
            wanted = requests or load.keys * (1 if load.batch == 1 else 4)
            with Generator(server, load) as generator:
                generator.run(requests=wanted // 10)
                busy = counter(pids, lambda: figures.update(generator.run(requests=wanted)), self.folder)
            sums = dict.fromkeys(self.roles.values(), 0.0)
            for role, with_load, without in zip(self.roles.values(), busy, idle):
                sums[role] += (with_load - without * figures["seconds"] / IDLE_SECONDS) / figures["requests"]
            yield from (((name, role), value) for role, value in sums.items())

    def keep_profiles(self, target: pathlib.Path, loads: Sequence[str]) -> None:
        target.mkdir(parents=True, exist_ok=True)
        for index, (process, role) in enumerate(self.roles.items()):
            for dump, load in enumerate(("idle", *loads), start=1):
                name = re.sub(r"\W+", "-", f"{load} {role} {index}")
                shutil.copy(self.folder / f"callgrind.out.{process.pid}.{dump}", target / name)


def chosen_loads(parser: argparse.ArgumentParser, options: argparse.Namespace) -> dict[str, Load]:
    names = [name for word in options.loads or GROUPS for name in GROUPS.get(word, [word])]
    if unknown := [name for name in names if name not in LOADS]:
        parser.error(f"there is no load '{unknown[0]}'; the loads are {', '.join([*GROUPS, *LOADS])}")
    return {name: dataclasses.replace(with_few_keys(LOADS[name]),
                                      connections=options.connections or LOADS[name].connections) for name in names}


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench count", description=__doc__)
    parser.add_argument("loads", nargs="*", metavar="LOAD", help=f"{', '.join([*GROUPS, *LOADS])} (default: all)")
    parser.add_argument("--only", choices=PASSES, action="append",
                        help="kernel means system calls and wake-ups; repeatable")
    parser.add_argument("--nodes", type=int, choices=range(1, NODES_MAX + 1), metavar="N", action="append",
                        help="the size of the cluster, which has up to three copies; repeatable (default: 3)")
    parser.add_argument("--requests", type=servers.positive,
                        help="for each load (default: up to 5,000, or 20,000 in batches)")
    parser.add_argument("--connections", type=servers.positive, help="instead of the number that the load has")
    parser.add_argument("--io-uring", choices=("yes", "no"), default="yes",
                        help="default: yes; instructions are always counted without it")
    parser.add_argument("--router-inside", dest="inside", action="store_true",
                        help="run the router inside a node, and count it with the nodes")
    parser.add_argument("--keep", metavar="DIR", type=pathlib.Path, help="keep the profiles for callgrind_annotate")
    servers.add_peer_option(parser, "redis")
    options = parser.parse_args()
    loads, peers = chosen_loads(parser, options), servers.chosen_peers(parser, options)
    enter_private_network()
    passes = options.only or PASSES
    exception = "Instructions are always counted with `io-uring no`. " if "instructions" in passes else ""
    legend = (f"The figures are for one request, with `io-uring {options.io_uring}`. {exception}"
              f"{servers.conditions(peers)}")
    header, rows = ["load", "role"], dict[tuple[str, str], list[str]]()
    for name in passes:
        header += PASSES[name]
        for kind in (*dict.fromkeys(options.nodes or [3]), *peers):
            with Processes(*tool_of(name)) as side:
                if isinstance(kind, Peer):
                    side.start_peer(kind)
                else:
                    side.start_chainring(kind, "--io-uring", "no" if name == "instructions" else options.io_uring,
                                         "--local-sockets", "no" if name == "packets" else "yes", inside=options.inside)
                for counter in PASSES[name].values():
                    for row, value in side.count(counter, loads, options.requests):
                        rows.setdefault(row, []).append(number(value) if value >= 1 else f"{value:.3f}")
                if name == "instructions" and options.keep:
                    side.keep_profiles(options.keep, list(loads))
    order = list(loads)
    table = markdown(header, [[*row, *rows[row]] for row in sorted(rows, key=lambda row: order.index(row[0]))])
    print(with_legend(table, legend), end="")


if __name__ == "__main__":
    main()
