"""Locks beside etcd and Valkey. A pair is one acquire and one release. bench/README.md explains the columns.

The parts, all of which run unless some are named:
  own        Every client takes its own lock. This part also measures the generator's ceiling.
  contended  All clients take one lock. This part also measures how fair the order is.
  guarded    A guarded SET is compared with a pair and with a plain SET.
  failover   The leading coordinator is killed under 256 clients.
  snapshot   The coordinators write and load snapshots of very many locks.
"""

import argparse
import contextlib
import dataclasses
import os
import shutil
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Sequence

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
import lock_faults  # noqa: E402
import lock_load  # noqa: E402
import servers  # noqa: E402
import summaries  # noqa: E402
from etcd import Etcd  # noqa: E402
from harness import Client, RedisError, free_base_port  # noqa: E402
from shipped import ShippedCluster, enter_private_network  # noqa: E402
from lock_load import Workload  # noqa: E402
from manual import add_write_option, write_parts  # noqa: E402
from results import Results, middle, print_table, total  # noqa: E402
from peers import current  # noqa: E402
from servers import Peer, PeerServer, positive  # noqa: E402

PARTS = ("own", "contended", "guarded", "failover", "snapshot")
DEFAULTS = {"rounds": 3, "seconds": 0.8, "locks": 1_000_000, "snapshot_entries": 5000}
QUICK = {"rounds": 1, "seconds": 0.3, "locks": 100_000, "snapshot_entries": 1000}
PEER_SETTINGS = {"no disk": (), "appendfsync always": ("--appendonly", "yes", "--appendfsync", "always")}
# These ports are relative to the router's. They lie in the block that the harness reserves, and the cluster of three
# nodes and three coordinators leaves them free.
ETCD_PORT_OFFSET, PEER_PORT_OFFSET, STUB_PORT_OFFSET = -1, 26, 31

Row = dict[str, list[float]]


@dataclasses.dataclass(frozen=True)
class Side:
    """A running server and what its clients send. `workload` is None when the server does not support it."""

    name: str
    workload: Workload | None
    port: Callable[[], int]
    pids: Sequence[int] = ()


def supports_waiting(port: int) -> bool:
    with Client(port) as client:
        reply, _ = client.pipeline([("LOCK", "ACQUIRE", "lock:probe", "probe", "TTL", 1000, "WAIT", 1),
                                    ("LOCK", "RELEASE", "lock:probe", "probe")])
    return not isinstance(reply, RedisError)


def supports_guards(port: int) -> bool:
    """An older version accepts the connection's name and ignores it. So the probe writes without holding the lock."""
    with Client(port) as client:
        _, reply = client.pipeline([("CLIENT", "SETNAME", "guard/probe/lock:probe"), ("SET", "probe", "x")])
    return isinstance(reply, RedisError)


def start_peers(stack: contextlib.ExitStack, peer: Peer | None, etcd: Etcd | None, port: int) -> list[Side]:
    """Returns the sides for own locks."""
    sides = []
    if peer:
        for number, (label, settings) in enumerate(PEER_SETTINGS.items()):
            server = stack.enter_context(PeerServer(peer.program, port + PEER_PORT_OFFSET + number, settings))
            with Client(server.port) as client:
                if isinstance(client.pipeline([("DELIFEQ", "probe", "probe")])[0], RedisError):
                    sys.exit(f"bench: {peer.name} has no DELIFEQ; use Valkey 9.0 or later")
            sides.append(Side(f"{peer.name}, {label}", lock_load.OWN, constant(server.port), [server.process.pid]))
    if etcd:
        sides.append(Side(etcd.name, lock_load.ETCD_OWN, etcd.leader_port, stack.enter_context(etcd.start())))
    return sides


def constant(port: int) -> Callable[[], int]:
    return lambda: port


def alternate(part: str, sides: Sequence[Side], counts: Sequence[int], options: argparse.Namespace) -> Results:
    """Measures the sides one after the other, in reverse order in every second round."""
    results = Results()
    for number in range(options.rounds):
        print(f"{part}: round {number + 1} of {options.rounds}", file=sys.stderr)
        for clients in counts:
            for side in sides[::-1 if number % 2 else 1]:
                figures = {} if side.workload is None else lock_load.measure(
                    side.workload, side.port(), clients, lambda: time.sleep(options.seconds), side.pids)
                results.add((clients, side.name), figures)
    return results


def ratio(ours: Row, theirs: Row, figure: str) -> str:
    if not ours or not statistics.median(theirs[figure]):
        return "-"
    return f"{statistics.median(ours[figure]) / statistics.median(theirs[figure]):,.2f}"


def in_ms(micros: Sequence[float]) -> str:
    return f"{statistics.median(micros) / 1000:,.2f}"


def cells(row: Row, first: Row, with_order: bool) -> list[str]:
    found = [f"{middle(row['rate'])} ({min(row['rate']):,.0f}-{max(row['rate']):,.0f})", ratio(first, row, "rate"),
             in_ms(row["p50"]), in_ms(row["p99"]), middle(row["cpu"], 1) if any(row["cpu"]) else "-",
             f"{statistics.median(row['busy']):.0%}", total(map(int, row["errors"]))]
    if with_order:
        found += [f"{sum(row['overtaking']) / max(sum(row['grants']), 1):.1%}", middle(row["fewest"]),
                  middle(row["most"]), in_ms(row["longest"])]
    return found


def print_pairs(title: str, results: Results, first: Side, with_order: bool = False) -> None:
    columns = ["pairs/s", "Chainring over it", "p50, ms", "p99, ms", "CPU per pair, us", "generator busy", "errors"]
    if with_order:
        columns += ["out of order", "fewest pairs", "most pairs", "longest pair, ms"]
    missing = ["not supported"] + ["-"] * (len(columns) - 1)
    print(f"\n{title}\n")
    print_table(["clients", "server", *columns],
                [[clients, name, *(cells(row, results.rows[clients, first.name], with_order) if row else missing)]
                 for (clients, name), row in results.rows.items()])


def own(ours: Side, peers: Sequence[Side], options: argparse.Namespace) -> None:
    ceiling = Side("the generator's ceiling", lock_load.CEILING, constant(options.port + STUB_PORT_OFFSET))
    results = alternate("own", [ours, *peers, ceiling], options.clients, options)
    print_pairs("Every client takes its own lock.", results, ours)
    if options.write:
        write_parts(summaries.own_locks(results, options.conditions))


def contended(ours: Side, peers: Sequence[Side], options: argparse.Namespace) -> None:
    queue = lock_load.QUEUE if supports_waiting(options.port) else None
    sides = [dataclasses.replace(ours, name="Chainring, WAIT", workload=queue)]
    for side in (ours, *peers):
        label, workload = (("lock service", lock_load.ETCD_QUEUE) if side.workload is lock_load.ETCD_OWN
                           else ("polling", lock_load.POLL))
        sides.append(dataclasses.replace(side, name=f"{side.name}, {label}", workload=workload))
    results = alternate("contended", sides, options.clients, options)
    print_pairs("All clients take one lock.", results, sides[0], with_order=True)
    if options.write:
        write_parts(summaries.contended_lock(results, options.conditions))


def guarded(ours: Side, _: Sequence[Side], options: argparse.Namespace) -> None:
    workloads = {"a pair": lock_load.OWN, "a plain SET": lock_load.PLAIN_SET,
                 "a guarded SET": lock_load.GUARDED_SET if supports_guards(options.port) else None}
    sides = [dataclasses.replace(ours, name=name, workload=workload) for name, workload in workloads.items()]
    with Client(options.port) as client:
        client.call("SET", lock_load.GUARDING_LOCK, lock_load.GUARDING_OWNER, "NX", "PX", lock_load.TTL_MS)
    rows = alternate("guarded", sides, [1], options).rows
    print("\nOne client of Chainring writes under a guard.\n")
    print_table(("operation", "per second", "p50, ms", "p50 over a pair's", "p99, ms", "CPU time, us", "errors"),
                [[name, middle(row["rate"]), in_ms(row["p50"]), ratio(row, rows[1, "a pair"], "p50"), in_ms(row["p99"]),
                  middle(row["cpu"], 1), total(map(int, row["errors"]))] if row else [name, "not supported", *"-----"]
                 for (_, name), row in rows.items()])


def compare(peer: Peer | None, etcd: Etcd | None, options: argparse.Namespace) -> None:
    """Runs the parts in which sides alternate. All servers stay up meanwhile, and those that wait are idle."""
    parts = [part for part in (own, contended, guarded) if part.__name__ in options.parts]
    if not parts:
        return
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(ShippedCluster(*servers.HOST_LAYOUT, *servers.LOGGING, port=options.port))
        ours = Side("Chainring", lock_load.OWN, constant(cluster.port), cluster.pids())
        peers = start_peers(stack, peer, etcd, options.port) if parts != [guarded] else []
        for part in parts:
            part(ours, peers, options)


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="./dev bench locks", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("--valkey", metavar="PATH",
                        help="Valkey 9.0 or later, or 'none' (default: the current one, if micromamba is installed)")
    parser.add_argument("--etcd", metavar="PATH", default=shutil.which("etcd") or "none",
                        help="etcd 3.4 or later, or 'none' (default: etcd, if it is installed)")
    parser.add_argument("--quick", action="store_true", help="run one short round, with 100,000 locks in a snapshot")
    parser.add_argument("--clients", type=positive, nargs="+", default=[1, 16, 256], metavar="N",
                        help="the numbers of clients in the parts own and contended (default: 1 16 256)")
    parser.add_argument("--rounds", type=positive, help=f"the number of rounds (default: {DEFAULTS['rounds']})")
    parser.add_argument("--seconds", type=float, help=f"the length of a measurement (default: {DEFAULTS['seconds']})")
    parser.add_argument("--sync-ms", type=positive, metavar="MS",
                        help="replace each sync by a pause of this length; etcd is then left out")
    parser.add_argument("--locks", type=positive, help=f"the locks in a snapshot (default: {DEFAULTS['locks']:,})")
    parser.add_argument("--snapshot-rounds", type=positive, default=1,
                        help="the number of rounds of the part snapshot (default: 1)")
    parser.add_argument("--snapshot-entries", type=positive,
                        help=f"the setting in the part snapshot (default: {DEFAULTS['snapshot_entries']:,})")
    parser.add_argument("--port", type=positive,
                        help="the router's port; servers use ports from 78 below to 31 above it, and Chainring's HTTP "
                             "ports are 1000 higher (default: a free block)")
    parser.add_argument("--dir", default=tempfile.gettempdir(),
                        help="where all servers write; it must be on a real disk (default: %(default)s)")
    add_write_option(parser)
    return parser


def main() -> None:
    parser = make_parser()
    options = parser.parse_args()
    for name, value in (QUICK if options.quick else DEFAULTS).items():
        setattr(options, name, getattr(options, name) or value)
    options.parts = options.parts or PARTS
    if not set(options.parts) <= set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    if options.seconds < 0 or not os.path.isdir(options.dir):
        parser.error("--seconds must be positive, and --dir must be a directory")
    if options.write and not ({"own", "contended"} & set(options.parts)
                              and summaries.CONTENDING_CLIENTS in options.clients):
        parser.error(f"--write needs the part own or contended, with {summaries.CONTENDING_CLIENTS} among --clients")
    if options.sync_ms:
        library = os.path.join(os.path.dirname(os.environ["LOCK_PAIRS_BINARY"]), "libslow_sync.so")
        os.environ.update(LD_PRELOAD=library, SYNC_MICROS=str(options.sync_ms * 1000))
        options.etcd = "none"  # Go calls the kernel directly
    tempfile.tempdir = os.path.abspath(options.dir)
    options.port = options.port or free_base_port()
    try:
        valkey = options.valkey or current("valkey") or shutil.which("valkey-server") or "none"
        peer = None if valkey == "none" else Peer(valkey)
        etcd = None if options.etcd == "none" else Etcd(options.etcd, options.port + ETCD_PORT_OFFSET)
    except ValueError as error:
        parser.error(str(error))
    if options.write and not (peer and etcd):
        parser.error("--write needs Valkey and etcd, and does not take --sync-ms")
    enter_private_network()
    options.conditions = (f"Rounds: {options.rounds}. A measurement takes {options.seconds} s. Figures are medians of "
                          f"the rounds. {servers.conditions([peer] if peer else [], *([etcd.name] if etcd else []))}")
    print(options.conditions)
    for name, found in (("Valkey", peer), ("etcd", etcd)):
        if not found:
            print(f"{name} is left out; --{name.lower()} PATH adds it.")
    compare(peer, etcd, options)
    for part in (lock_faults.failover, lock_faults.snapshot):
        if part.__name__ in options.parts:
            part(options)


if __name__ == "__main__":
    main()
