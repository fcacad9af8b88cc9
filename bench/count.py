"""Counts the instructions, system calls and wake-ups that a request costs in a router and three nodes, and in a peer.

One connection sends GETs or SETs of 64 bytes, alone or in batches of 200. What idle processes do is subtracted.
"""

import argparse
import contextlib
import functools
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

import servers
from generator import Generator, Load, fill
from servers import Peer, Server
from tables import markdown, number

from harness import BINARY, Client, RedisError, free_base_port, wait_for  # servers.py has put it on the path

LOADS = {f"{name}, {shape}": (Load(percent, batch, connections=1, keys=5000, in_order=True), requests)
         for shape, batch, requests in (("alone", 1, 10_000), ("batches of 200", 200, 20_000))
         for name, percent in (("GET", 0), ("SET", 100))}
IDLE_SECONDS = 2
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


def wake_ups(pids: Sequence[int], work: Work, _: pathlib.Path) -> list[int]:
    def so_far(pid: int) -> int:
        return total(r"^voluntary_ctxt_switches:\s(\d+)", *pathlib.Path(f"/proc/{pid}/task").glob("*/status"))
    before = list(map(so_far, pids))
    work()
    return [so_far(pid) - earlier for pid, earlier in zip(pids, before)]


class Processes(contextlib.ExitStack):
    """The processes of one side. They are not started by `chainring up`, so that each can run under a `tool`."""

    def __init__(self, *tool: str) -> None:
        super().__init__()
        self.tool, self.port = tool, free_base_port()
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="chainring-bench-")))
        self.roles: dict[subprocess.Popen[bytes], str] = {}

    def start(self, role: str | None, *command: object) -> None:
        """A process without a role is not counted."""
        with open(self.folder / "log", "ab") as log:
            process = subprocess.Popen([*(self.tool if role else ()), *map(str, command)], cwd=self.folder, stdout=log,
                                       stderr=log)
        self.callback(self.enter_context(process).kill)
        if role:
            self.roles[process] = role

    def start_chainring(self, io_uring: str) -> None:
        def command(kind: str, name: str, offset: int) -> list[object]:
            return [pathlib.Path(BINARY).resolve(), kind, "--name", name, "--port", self.port + offset, "--dir", name,
                    "--http-port", "none", "--coordinators", f"c1=127.0.0.1:{self.port - 1}", "--io-uring", io_uring,
                    "--lease-ms", 20_000, "--request-timeout-ms", 25_000]
        self.start(None, *command("coordinator", "c1", -1), "--initial-nodes", 3)
        self.start("router", *command("router", "r1", 0), *NO_SLOW_LOG)
        for index in (1, 2, 3):
            self.start("three nodes", *command("node", f"n{index}", -1 - index), *NO_SLOW_LOG, "--activedefrag", "no")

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

    def count(self, counter: Counter) -> Iterator[tuple[tuple[str, str], float]]:
        """Yields the count for one request, by load and role."""
        wait_for("the first writes", self.serves, 120, every=0.2)
        server, pids = Server(self.port, []), [process.pid for process in self.roles]
        fill(server, LOADS["SET, alone"][0])
        idle = counter(pids, functools.partial(time.sleep, IDLE_SECONDS), self.folder)
        for name, (load, requests) in LOADS.items():
            figures: dict[str, float] = {}
            with Generator(server, load) as generator:
                generator.run(requests=requests // 20)
                busy = counter(pids, lambda: figures.update(generator.run(requests=requests)), self.folder)
            sums = dict.fromkeys(self.roles.values(), 0.0)
            for role, with_load, without in zip(self.roles.values(), busy, idle):
                sums[role] += (with_load - without * figures["seconds"] / IDLE_SECONDS) / requests
            yield from (((name, role), value) for role, value in sums.items())

    def keep_profiles(self, target: pathlib.Path) -> None:
        target.mkdir(parents=True, exist_ok=True)
        for index, (process, role) in enumerate(self.roles.items()):
            for dump, load in enumerate(("idle", *LOADS), start=1):
                name = re.sub(r"\W+", "-", f"{load} {role} {index}")
                shutil.copy(self.folder / f"callgrind.out.{process.pid}.{dump}", target / name)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench count", description=__doc__)
    parser.add_argument("--only", choices=("instructions", "kernel"), help="kernel means system calls and wake-ups")
    parser.add_argument("--io-uring", choices=("yes", "no"), default="yes",
                        help="for system calls and wake-ups (default: yes); instructions are counted without it")
    parser.add_argument("--keep", metavar="DIR", type=pathlib.Path, help="keep the profiles for callgrind_annotate")
    servers.add_peer_option(parser, "redis")
    options = parser.parse_args()
    peers = servers.chosen_peers(parser, options)
    print(f"Counted on {servers.describe(peers)}.\nThe figures are for one request. Instructions are counted with "
          f"`io-uring no`, and the rest with `io-uring {options.io_uring}`.\n", flush=True)
    passes: dict[str, dict[str, Counter]] = {"instructions": {"instructions": instructions},
                                             "kernel": {"system calls": system_calls, "wake-ups": wake_ups}}
    header, rows = ["load", "role"], dict[tuple[str, str], list[str]]()
    for name in [options.only] if options.only else passes:
        header += passes[name]
        tool = ("valgrind", "--tool=callgrind", "--vgdb-prefix=./vgdb") if name == "instructions" else ()
        for peer in (None, *peers):
            with Processes(*tool) as side:
                if peer:
                    side.start_peer(peer)
                else:
                    side.start_chainring("no" if tool else options.io_uring)
                for counter in passes[name].values():
                    for row, value in side.count(counter):
                        rows.setdefault(row, []).append(number(value) if value >= 1 else f"{value:.3f}")
                if tool and options.keep:
                    side.keep_profiles(options.keep)
    print(markdown(header, [[*row, *rows[row]] for row in sorted(rows, key=lambda row: row[0])]))


if __name__ == "__main__":
    main()
