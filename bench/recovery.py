"""How long three nodes with `appendonly yes` take to recover, beside a peer that loads the same data from its RDB file.

A node restarts gracefully, a node is killed and restarts, an empty node is filled, and all nodes crash. A client writes
meanwhile. The run fails if an acknowledged write is lost, a read is stale, or the copies differ. It needs about six
times the data as memory, and ten times the data below $TMPDIR.
"""

import argparse
import contextlib
import dataclasses
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence

import machine
import manual
import servers
from persistence import MIN_SIZE, NEVER
from servers import Peer, PeerServer
from slices import Figures, Ratio
from tables import markdown, narrowed, number, with_legend

from caches import NODES, figures  # servers.py has put these on the path
from harness import BINARY, Client, RedisError, wait_for
from mixed_data import EVICTING, CheckingClient, MixedData
from recovering import RecoveringCluster
from shipped import enter_private_network

MB = 1_000_000
PATIENCE_SECONDS = 3600
STEPS_BEFORE = 150  # A killed node should have writes that it has not synced.
EVICTED_SHARE = 0.05  # A cache counts as full when it has evicted this share of its documents.
GRACEFUL, KILLED, EMPTY = "a node restarts gracefully", "a killed node restarts", "an empty node is filled"
SERVING, COPIES = "all nodes crash, until they serve", "all nodes crash, until three copies"
PAGE_HEADER = ["data", "event", "seconds", "CPU seconds of the busiest node", "longest wait, s", "errors"]
HEADER = ("data", "event", "seconds", "over the peer's", "CPU seconds of the busiest node", "over the peer's CPU",
          "sent, % of the data", "longest wait, s", "errors")


@dataclasses.dataclass
class Trial:
    """The measurements with one set of data."""

    title: str
    megabytes: float  # of one copy, uncompressed
    loads: list[Figures] = dataclasses.field(default_factory=list)  # of the peer
    events: dict[str, list[Figures]] = dataclasses.field(default_factory=dict)  # with the figures of each round

    def median(self, event: str, figure: str) -> float:
        return statistics.median(one[figure] for one in self.events[event])

    def ratio(self, event: str, figure: str) -> Ratio:
        ratios = [one[figure] / load[figure] for one in self.events[event] for load in self.loads]
        return Ratio(statistics.median(ratios), min(ratios), max(ratios))

    def rows(self, peer: str) -> Iterator[list[str]]:
        seconds, cpu = (statistics.median(load[figure] for load in self.loads) for figure in ("seconds", "cpu"))
        yield [self.title, f"{peer} loads its file", number(seconds), "", number(cpu), "", "", "", ""]
        for event, rounds in self.events.items():
            yield [self.title, event, number(self.median(event, "seconds")), str(self.ratio(event, "seconds")),
                   number(self.median(event, "cpu")), str(self.ratio(event, "cpu")),
                   number(100 * self.median(event, "sent") / MB / self.megabytes),
                   number(max(one["wait"] for one in rounds)), f"{sum(one['errors'] for one in rounds):,.0f}"]


def report(progress: str) -> None:
    print(f"{time.strftime('%T')} {progress}", file=sys.stderr, flush=True)


def fill(cluster: RecoveringCluster, data: MixedData) -> Sequence[int]:
    """Returns the numbers of the documents that the cluster has.

    The nodes rewrite their logs only once, at the end. That is quicker, and leaves the logs alike at all sizes.
    """
    cluster.wait_for_copies()
    with cluster.client() as client:
        _, usual_size = client.call("CONFIG", "GET", MIN_SIZE)
        client.call("CONFIG", "SET", MIN_SIZE, NEVER)
        data.write(client)
        while data.evicts and sum(figures(cluster, "evicted_keys", "stats")) < EVICTED_SHARE * data.documents:
            data.add_documents(client, int(EVICTED_SHARE * data.documents))
        client.call("CONFIG", "SET", MIN_SIZE, usual_size)
        return data.present(client)


def time_load(peer: Peer, directory: str) -> Figures:
    def has_loaded() -> bool:
        if server.process.poll() is not None:
            sys.exit(f"bench: {peer.name} could not load its file")
        with contextlib.suppress(RedisError):
            return server.answers()
        return False

    begun = time.perf_counter()
    with contextlib.ExitStack() as stack:
        server = stack.push(PeerServer(peer.program, peer.port, ["--dir", directory]))
        wait_for("the peer to load its file", has_loaded, PATIENCE_SECONDS)
        load = {"seconds": time.perf_counter() - begun, "cpu": machine.cpu_nanoseconds(server.process.pid) / 1e9}
    return load


def time_start(cluster: RecoveringCluster, event: str, names: Sequence[str]) -> dict[str, Figures]:
    def cpu_seconds() -> dict[str, float]:
        return {name: machine.cpu_nanoseconds(cluster.running[name].pid) / 1e9
                for name in NODES if name in cluster.running}

    def so_far() -> Figures:
        return {"seconds": time.perf_counter() - begun,
                "cpu": max(now - cpu.get(name, 0) for name, now in cpu_seconds().items()),
                "sent": cluster.copied_bytes() - sent}

    found = {}
    sent, cpu, begun = cluster.copied_bytes(), cpu_seconds(), time.perf_counter()
    cluster.start(*names)
    if event == COPIES:
        cluster.wait_for_service()
        found[SERVING] = so_far()
    cluster.wait_for_copies()
    return found | {event: so_far()}


def run_round(cluster: RecoveringCluster, checker: CheckingClient) -> Iterator[tuple[str, Figures]]:
    for event, names in (GRACEFUL, NODES[:1]), (KILLED, NODES[1:2]), (EMPTY, NODES[2:]), (COPIES, NODES):
        with checker.running():
            checker.wait_for_steps(STEPS_BEFORE)
            if event == GRACEFUL:
                cluster.stop(*names)
            elif event == EMPTY:
                cluster.lose_disk(*names)
            else:
                cluster.crash(*names)
            if event == COPIES:
                checker.allow_loss_of_last_seconds()
            found = time_start(cluster, event, names)
        report(f"{event}: {number(found[event]['seconds'])} s, errors: {dict(checker.errors) or 'none'}")
        for title, one in found.items():
            yield title, one | {"wait": checker.longest_wait, "errors": checker.errors.total()}
        if event in (EMPTY, COPIES):  # The crash could hide a difference that the earlier events have left.
            checker.data.compare_copies(cluster)
            report("the copies are equal")
        cluster.wait_for_rewrites()
        cluster.wait_for_copies()


def measure(peer: Peer, options: argparse.Namespace, megabytes: int, evicts: bool) -> Trial:
    data = MixedData(megabytes, evicts)
    settings = ("--maxmemory", megabytes * MB, *EVICTING) if evicts else ()
    with (RecoveringCluster(*settings, program=options.program, lease_ms=options.lease_ms,
                            patience_seconds=PATIENCE_SECONDS, coordinator_options=options.sharding) as cluster,
          tempfile.TemporaryDirectory(prefix="chainring-bench-") as directory):
        report(f"filling {megabytes:,} MB")
        documents = fill(cluster, data)
        size = data.bytes_with(len(documents)) / MB
        trial = Trial(f"{size:,.0f} MB" + (f" in a full cache of {megabytes:,} MB" if evicts else ""), size)
        report(f"filling {peer.name}")
        with peer.start("--dir", directory) as server, Client(server.port, PATIENCE_SECONDS) as client:
            data.write(client, documents)
            client.call("SAVE")
        cluster.wait_for_rewrites()
        cluster.wait_for_copies()
        checker = CheckingClient(cluster, data)
        trial.loads.append(time_load(peer, directory))
        report(f"{peer.name} loads its file: {number(trial.loads[0]['seconds'])} s")
        for _ in range(options.rounds):
            for event, found in run_round(cluster, checker):
                trial.events.setdefault(event, []).append(found)
            trial.loads.append(time_load(peer, directory))
    return trial


def times_for_each_gb(large: Trial, trials: Sequence[Trial]) -> str:
    """A node loads during the fixed waits. So a line through two sizes would promise too much for larger ones."""
    def each_gb(trial: Trial, event: str, figure: str) -> str:
        return f"{1000 * trial.median(event, figure) / trial.megabytes:.1f}"

    header = ["event", "seconds for each GB", *(f"CPU seconds for each GB, with {one.title}" for one in trials)]
    return markdown(header, [[event, each_gb(large, event, "seconds"), *(each_gb(one, event, "cpu") for one in trials)]
                             for event in large.events])


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench recovery", description=__doc__)
    parser.add_argument("--megabytes", type=servers.positive, nargs="*", default=[500, 2000],
                        help="the sizes of one copy of the data; default: 500 2000")
    parser.add_argument("--cache-megabytes", type=servers.positive, nargs="?", default=150,
                        help="the maxmemory of the full cache, which is left out if no number follows; default: 150")
    parser.add_argument("--rounds", type=servers.positive, default=1, help="default: 1")
    parser.add_argument("--lease-ms", type=servers.positive, default=2000,
                        help="each start waits for the lease of the old process; default: 2000")
    parser.add_argument("--program", default=BINARY, help="the path of another chainring program")
    servers.add_peer_option(parser, "redis")
    servers.add_unsharded_option(parser)
    manual.add_write_option(parser)
    options = parser.parse_args()
    sizes = sorted(set(options.megabytes))
    if not os.access(options.program, os.X_OK):
        parser.error(f"cannot run {options.program}")
    if options.write and len(sizes) < 2:
        parser.error("--write needs two sizes")
    peers = servers.chosen_peers(parser, options)
    if len(peers) != 1:
        parser.error("this benchmark needs exactly one peer")
    enter_private_network()
    conditions = (f"Rounds: {options.rounds}. A lease lasts {options.lease_ms:,} ms. "
                  f"{servers.describe_sharding(options)}{servers.conditions(peers, program=options.program)}")
    plan = [(size, False) for size in sizes] + ([(options.cache_megabytes, True)] if options.cache_megabytes else [])
    trials = []
    try:
        for size, evicts in plan:
            trials.append(measure(peers[0], options, size, evicts))
    finally:  # A trial that fails does not cost the results of the earlier ones.
        rows = [row for one in trials for row in one.rows(peers[0].name)]
        print(with_legend(markdown(HEADER, rows), conditions))
    if len(sizes) > 1:
        large = trials[len(sizes) - 1]
        rates = with_legend(times_for_each_gb(large, trials), f"The seconds are those with {large.title}. The CPU "
                            f"seconds are those of the busiest node. {conditions}")
        print(rates)
        if options.write:
            table = with_legend(narrowed(HEADER, rows, PAGE_HEADER), conditions)
            manual.write_parts({"recovery": table}, sizing={"recovery for each GB": rates})


if __name__ == "__main__":
    main()
