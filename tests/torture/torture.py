"""./dev torture: a cluster of real processes on hosts that are network namespaces, clients that write down what they
see, and one incident after another. Start it by run.sh.

Exits 1 when anything acknowledged was lost, a history cannot be explained, a client of a router saw an error that it
should not see, a process ended by itself, or the cluster did not become whole again; then logs and histories are kept.
"""

import argparse
import json
import math
import os
import random
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

import actions
import faults
import greedy
import operations
import outages
import power_cuts
import sharding
import sickness
from audit import Auditor, fill, limit_memory, told_by_nodes
from board import SETTLED_SECONDS, Board
from clients import Plan
from harness import wait_for
from network import HERE, Network
from places import REPAIR_AFTER_MS, Places
from processes import HTTP_PORT, Cluster, LogPipe

CLIENTS_EACH = 4  # on routers; one more goes to nodes itself
WAITING_CLIENTS_MOST = 10  # of waiters.py
MEMORY_LEFT = 16 << 20  # for what may be given up; and in each minute clients write so much that stays:
MEMORY_A_MINUTE = 2 << 20
MINUTES_A_ROUND = 5
WHOLE_SECONDS = 90
FULL_SECONDS = 900
PROGRESS_SECONDS = 60
TEND_SECONDS = 0.05
ENDING_SECONDS = 60
JUDGED_SECONDS = 600


class ClientProcess:
    """One process of clients, and the thread that reads what it tells."""

    def __init__(self, plan, board, program="clients.py"):
        self.name = f"clients {plan.number}"
        self.board = board
        self.complete_below = 0  # generations
        self.trouble = []
        self.ledgers = None
        self.queue_ledgers = []
        self.process = subprocess.Popen([sys.executable, os.path.join(HERE, program), json.dumps(vars(plan))],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            news = json.loads(line)
            self.board.add_news(news)
            self.trouble = news["trouble"]
            self.ledgers = news.get("ledgers")
            self.queue_ledgers = news.get("queue_ledgers", [])
            self.complete_below = news["generation"]
        if self.ledgers is None:
            self.trouble = self.trouble or ["a process of clients ended"]

    def signal(self, number):
        self.process.send_signal(number)

    def stop(self):
        self.process.stdin.close()
        self.process.wait(ENDING_SECONDS)
        self.reader.join(ENDING_SECONDS)


class Torture:
    HOSTS = 4
    CLIENT_PROCESSES = 3
    SPARES = {faults.SPARE}  # They start when the ring exists, and so stay out of it.
    KINDS, APART = faults.ALL, faults.APART

    def __init__(self, options, directory):
        self.options, self.directory = options, directory
        self.random = random.Random(options.seed)
        self.network = Network(self.HOSTS)
        self.cluster = self.make_cluster(self.network.hosts)
        if options.router_inside:
            self.cluster.put_routers_inside()
        self.ballast = {}
        self.clients = []
        self.world = faults.World(self.network, self.cluster, self.random, self.clients)
        self.board = Board(time.monotonic(), self.KINDS, self.APART)
        self.places = Places(self.cluster, self.board, faults.BASE_NODES)
        self.auditor = None
        self.stopping = threading.Event()
        self.tender = threading.Thread(target=self.tend, daemon=True)
        self.watcher = threading.Thread(target=self.places.watch, args=(self.stopping,), daemon=True)

    def make_cluster(self, hosts):
        return Cluster(hosts, self.directory, routers=(hosts[0], hosts[3]), small_disks=True,
                       group=("--repair-after-ms", str(REPAIR_AFTER_MS)))

    def begin(self, kind):
        prefix = f"{sharding.switch(self.cluster, self.options)}, " if self.options.switches else ""
        incident = faults.ALL[kind](self.world)
        incident.what = prefix + incident.what
        return incident

    def tend(self):
        while not self.stopping.wait(TEND_SECONDS):
            for member in self.cluster.members.values():
                wrong = member.tend() if member.process else None
                if wrong:
                    self.board.violate(wrong)

    def run(self):
        self.start()
        if self.play():
            self.finish()
        self.tell_all()
        return 1 if self.board.violations or self.board.count_errors(single=True) else 0

    def play(self):
        """False when there is no point in going on."""
        told_at = time.monotonic()
        until = told_at + self.options.minutes * 60
        for kind in faults.deck(self.random, self.options.kinds, self.options.rounds):
            if time.monotonic() > until:
                break
            if not self.incident(kind):
                return False
            if time.monotonic() - told_at > PROGRESS_SECONDS:
                told_at = time.monotonic()
                print(self.board.progress(), flush=True)
        return True

    def tell_all(self):
        print(self.board.table())
        print(self.board.progress(), flush=True)
        if self.options.markdown:
            print(self.board.markdown(), file=self.options.markdown, flush=True)

    def start(self):
        self.cluster.start(name for name in self.cluster.members if name not in self.SPARES)
        self.tender.start()
        wait_for("a table", lambda: (self.cluster.status() or {"slots": {}})["slots"].get("served") == 16384,
                 WHOLE_SECONDS)
        self.cluster.start(self.cluster.members.keys() & self.SPARES)
        self.places.remember(wait_for("a whole cluster", self.cluster.is_whole, WHOLE_SECONDS))
        sharding.prepare(self.cluster, self.options)
        fill(self.cluster, self.options.keys, self.ballast)
        if self.options.full_cache:
            self.limit_memory()
        histories = os.path.join(self.directory, "histories")
        os.makedirs(histories)
        routers = [[router.host.address, router.port] for router in self.cluster.role("router")]
        nodes = [[node.host.address, node.port] for node in self.cluster.workers()]
        self.board.origin = time.monotonic()
        for number in range(self.CLIENT_PROCESSES):
            plan = Plan(number=number, seed=self.options.seed, origin=self.board.origin, directory=histories,
                        routers=[routers[client % len(routers)] for client in range(CLIENTS_EACH)], nodes=nodes)
            self.clients.append(ClientProcess(plan, self.board))
        plan = Plan(number=len(self.clients), seed=self.options.seed, origin=self.board.origin, directory=histories,
                    routers=[routers[client % len(routers)] for client in range(WAITING_CLIENTS_MOST)], nodes=nodes,
                    fills=self.options.full_cache)
        self.clients.append(ClientProcess(plan, self.board, "waiters.py"))
        self.auditor = Auditor(self.cluster, self.board, histories,
                               lambda: min(client.complete_below for client in self.clients), self.options.seed)
        self.auditor.start()
        self.watcher.start()
        wait_for("clients at work", lambda: self.board.operations > 100, WHOLE_SECONDS)

    def limit_memory(self):
        minutes = self.options.minutes if self.options.rounds is None else MINUTES_A_ROUND * self.options.rounds
        limit_memory(self.cluster, MEMORY_LEFT + int(minutes * MEMORY_A_MINUTE))

    def incident(self, kind):
        """False when there is no point in going on."""
        begun = time.monotonic()
        self.board.open(kind, kind, self.board.now())
        window = self.board.windows[-1]
        self.places.open({faults.SPARE} if kind in faults.RESHAPING else ())
        lives = {node: node.lives for node in self.cluster.pairs()}
        incident = self.begin(kind)
        window.stalled = {node.host.address for node in lives if node in incident.stalled}
        window.what = incident.what
        self.stopping.wait(incident.seconds)
        incident.undo()
        undone = time.monotonic()
        self.places.undone()
        window.what = incident.what
        if incident.wrong:
            self.board.violate(incident.wrong)
        whole = self.wait_until_whole(window)
        window.exited = {node.host.address for node in lives if node.lives != lives[node]}
        window.whole_after = time.monotonic() - undone
        self.stopping.wait(max(SETTLED_SECONDS, self.options.pause - (time.monotonic() - begun)))
        print(self.board.last_line(), flush=True)
        if late := self.board.late_errors():
            print(late, flush=True)
        if not whole:
            self.board.violate(f"not whole again {WHOLE_SECONDS} s after {kind}: {window.what}: "
                               f"{json.dumps(self.cluster.status())}")
            return False
        for trouble in (*(text for client in self.clients for text in client.trouble), self.auditor.trouble):
            if trouble:
                raise RuntimeError(trouble)
        return True

    def wait_until_whole(self, window):
        """Puts nodes back into the ring that lost their place, as an operator would."""
        put_back = set()

        def whole():
            status = self.cluster.is_whole()
            # Slowness is measured over ten seconds, so a healed host may still be excluded during the next incident.
            if not status or outages.named_faults(status) & {"host_slow", "link_slow"}:
                return False
            if (self.options.spread or self.options.switches) and not sharding.is_settled(self.cluster):
                return False
            missing = self.places.put_back(status)
            put_back.update(missing)
            if not missing:
                self.places.remember(status)
            return not missing
        try:
            return wait_for("the cluster to be whole", whole, WHOLE_SECONDS, every=0.1)
        except AssertionError:
            return False
        finally:
            window.what += "".join(f", {name} put back" for name in sorted(put_back))

    def finish(self):
        for client in self.clients:
            client.stop()
        wait_for("everything to be judged", lambda: self.auditor.next >= self.generations() or self.auditor.trouble,
                 JUDGED_SECONDS)
        self.auditor.stopping.set()
        self.auditor.join(ENDING_SECONDS)
        if self.auditor.trouble:
            raise RuntimeError(self.auditor.trouble)
        self.auditor.check_queues([ledger for client in self.clients for ledger in client.queue_ledgers])
        self.auditor.check_everything([ledger for client in self.clients for ledger in client.ledgers],
                                      self.options.keys, self.ballast)

    def generations(self):
        """How many there were: a history of each is on disk until it is judged."""
        left = [int(name.split(".")[0]) for name in os.listdir(self.auditor.directory)]
        return max(left, default=-1) + 1 if any(number >= self.auditor.next for number in left) else 0


class SickHosts(Torture):
    """The incidents of sickness.py, in a cluster with default timing and without the spare node."""

    CLIENT_PROCESSES = 1  # More would overload a small machine, and then no host would be healthy.
    KINDS = APART = sickness.KINDS

    def __init__(self, options, directory):
        super().__init__(options, directory)
        self.ballast = sickness.make_ballast(options.ballast_mb)
        self.course = None

    def make_cluster(self, hosts):
        """The checks ask the first router, so it is on the host that never gets sick."""
        cluster = Cluster(hosts, self.directory, routers=(hosts[3], hosts[0]), small_disks=True,
                          settings=("--appendonly", "yes") * self.options.appendonly, workers_each=self.options.workers)
        del cluster.members[faults.SPARE]
        for member in cluster.members.values():
            member.log_pipe = LogPipe(member.log)
        return cluster

    def start(self):
        super().start()
        if self.options.full_cache:
            wait_for("a full cache", lambda: any(told_by_nodes(self.cluster, "stats", "evicted_keys")), FULL_SECONDS,
                     every=0.5)

    def begin(self, kind):
        self.course = sickness.Course(self.world, self.board, self.options)
        return self.course.run(kind)

    def wait_until_whole(self, window):
        self.course.repair()
        return super().wait_until_whole(window)

    def incident(self, kind):
        try:
            return super().incident(kind)
        except sickness.Fatal as error:
            self.board.violate(str(error))
            return False


class Zones(Torture):
    """The incidents of outages.py, on six nodes with workers and a full cache."""

    HOSTS = outages.NODES + 1
    CLIENT_PROCESSES = 1
    SPARES = set()
    KINDS = APART = outages.KINDS

    def __init__(self, options, directory):
        super().__init__(options, directory)
        self.cache = outages.Cache(self.cluster)
        self.places.always = [node.name for node in self.cluster.role("node")]
        for member in self.cluster.role("node") + self.cluster.role("router")[1:]:
            member.set_option("--failure-zone", f"z{self.network.hosts.index(member.host) % outages.ZONES + 1}")
        for router in self.cluster.role("router"):
            router.set_option("--http-port", HTTP_PORT)

    def make_cluster(self, hosts):
        """The checks ask the first router, so it has a host of its own that never fails."""
        return Cluster(hosts, self.directory, routers=(hosts[-1], *hosts[:outages.ZONES]), small_disks=True,
                       group=("--repair-after-ms", str(1000 * outages.REPAIR_AFTER_SECONDS)),
                       initial_nodes=outages.NODES, workers_each=1 if self.options.router_inside else outages.WORKERS)

    def start(self):
        super().start()
        self.limit_memory()
        self.cache.fill()

    def begin(self, kind):
        return outages.Outage(self.world, self.board, self.cache).run(kind)

    def finish(self):
        self.cache.count("DEL")
        super().finish()


def parse_options():
    parser = argparse.ArgumentParser(prog="./dev torture", description="Real processes under faults.")
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--minutes", type=float, default=5, help="how long incidents are made (default: 5)")
    length.add_argument("--rounds", type=int, help="make every kind of incident so many times instead")
    parser.add_argument("--seed", type=int, default=None, help="draws the incidents and what clients call")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--power-cuts", action="store_true",
                      help="set appendonly yes, and kill all processes at once in every incident")
    mode.add_argument("--sick", action="store_true",
                      help=f"make hosts sick for a long time; the kinds are: {', '.join(sickness.KINDS)}")
    mode.add_argument("--zones", action="store_true",
                      help=f"let links and zones of six nodes fail; the kinds are: {', '.join(outages.KINDS)}")
    mode.add_argument("--operator", action="store_true",
                      help=f"take an operator's actions on small disks; the kinds are: {', '.join(actions.KINDS)}")
    mode.add_argument("--greedy", action="store_true",
                      help=f"overload a healthy cluster; the kinds are: {', '.join(greedy.KINDS)}")
    parser.add_argument("--kinds", help=f"kinds of incidents, separated by commas; all are: {', '.join(faults.ALL)}; "
                                        f"with --power-cuts they say when the cut comes: {', '.join(power_cuts.KINDS)}")
    parser.add_argument("--router-inside", action="store_true", help="run a router inside each node, in any mode")
    placement = parser.add_mutually_exclusive_group()
    placement.add_argument("--unsharded", action="store_true", help="keep all keys at home, in any mode")
    placement.add_argument("--spread", action="store_true", help="have a home beside spread keys, in any mode")
    parser.add_argument("--switches", action="store_true", help="spread or gather keys as each incident begins")
    parser.add_argument("--keys", type=int, default=50_000, help="how many keys are there from the beginning")
    parser.add_argument("--pause", type=float, default=0, metavar="SECONDS", help="least time between two incidents")
    parser.add_argument("--markdown", metavar="FILE", type=argparse.FileType("w"),
                        help="write the table to this file as well, for tests/README.md")
    parser.add_argument("--keep", action="store_true", help="keep logs and histories in any case")
    of_modes = {name: module.add_options(parser.add_argument_group(f"options of --{name}"))
                for name, module in (("sick", sickness), ("operator", operations), ("greedy", greedy),
                                     ("power-cuts", power_cuts))}
    options = parser.parse_args()
    for name, of_mode in of_modes.items():
        for option in of_mode:
            if not getattr(options, name.replace("-", "_")) and getattr(options, option.dest) != option.default:
                parser.error(f"{option.option_strings[0]} needs --{name}")
    if min(options.workers, options.ballast_mb, options.copy_seconds, options.data_mb, options.mbit) < 1:
        parser.error("--workers, --ballast-mb, --copy-seconds, --data-mb and --mbit must be at least 1")
    options.full_cache = options.full_cache or not (options.sick or options.zones)
    if (options.power_cuts or options.operator or options.greedy) and (options.pause or options.markdown):
        parser.error("--power-cuts, --operator and --greedy cannot be combined with --pause or --markdown")
    if options.switches and (options.sick or options.zones or options.operator or options.greedy):
        parser.error("--switches cannot be combined with --sick, --zones, --operator or --greedy")
    if options.actions:
        if options.kinds or options.rounds is not None:
            parser.error("--actions cannot be combined with --kinds or --rounds")
        options.kinds, options.rounds = options.actions, 1
    options.mode, known = ((power_cuts.PowerCuts, power_cuts.KINDS) if options.power_cuts else
                           (operations.Operator, actions.KINDS) if options.operator else
                           (greedy.Overload, greedy.KINDS) if options.greedy else
                           (Zones, outages.KINDS) if options.zones else
                           (SickHosts, sickness.KINDS) if options.sick else (Torture, faults.ALL))
    if options.router_inside:
        if options.workers > 1 or "workers" in (options.kinds or "").split(","):
            parser.error("--router-inside needs nodes with one worker")
        known = [kind for kind in known if kind != "workers"]
    options.kinds = list(known) if options.kinds is None else options.kinds.split(",")
    unknown = [kind for kind in options.kinds if kind not in known]
    if unknown:
        parser.error(f"there is no kind of incident {unknown[0]!r}")
    if options.rounds is not None:
        options.minutes = math.inf
    if options.seed is None:
        options.seed = random.SystemRandom().randrange(1, 1 << 31)
    return options


def check_local_reads(cluster):
    """Returns the exit status. A run without local reads has not tested the pairs."""
    count = sum(node.inner.local_reads() for node in cluster.pairs() if node.is_running())
    print(f"{'' if count else 'VIOLATION: '}{count} local reads since the last start of each node", flush=True)
    return 0 if count else 1


def main():
    def interrupt(*_):
        for number in (signal.SIGTERM, signal.SIGINT):  # once is enough
            signal.signal(number, signal.SIG_IGN)
        raise KeyboardInterrupt
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, interrupt)
    options = parse_options()
    directory = tempfile.mkdtemp(prefix="chainring-torture-")
    length = f"{options.minutes} minutes" if options.rounds is None else f"{options.rounds} rounds"
    print(f"seed {options.seed}, {length}, logs and histories in {directory}", flush=True)
    torture, status = options.mode(options, directory), 1
    if options.unsharded or options.spread:
        # An operator compares the rules with those that it has set, and greedy clients must not meet a move of keys.
        torture.cluster.begin_unsharded(spreads_by_itself=options.spread and not (options.operator or options.greedy))
    try:
        status = torture.run() or (check_local_reads(torture.cluster) if options.router_inside else 0)
        status = status or (sharding.check_switches(torture.cluster) if options.switches else 0)
    except KeyboardInterrupt:
        print("interrupted")
        torture.tell_all()
    finally:
        torture.stopping.set()
        torture.cluster.end()
        if status == 0 and not options.keep:
            shutil.rmtree(directory)
        else:
            print(f"kept: {directory}; again: ./dev torture {shlex.join([*sys.argv[1:], f'--seed={options.seed}'])}",
                  flush=True)
    return status


if __name__ == "__main__":
    sys.exit(main())
