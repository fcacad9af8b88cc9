"""./dev bench failover: what clients see when something fails, when something is changed on purpose and while slots
move under full write load, in Chainring and in Redis Cluster, in the same run and with the same client. Start it by
run.sh.

A run is made of rounds, each of which plays all systems, one after the other. With --json the rounds that are done are
kept, and the same command goes on behind them: so a long run can be made in parts, which end up in the same tables.
bench/README.md says what the figures mean. With --sick as the first option, sick hosts are measured instead.
With --links, faults of links and zones are.
"""

import argparse
import contextlib
import os
import shutil
import signal
import statistics
import sys
import tempfile
import threading
import time

import changes
import peers
import results
import summaries
from clusters import SLOTS, Chainring, Hosts, RedisCluster
from harness import RedisError, RedisServer
from incidents import ALL, of_chainring, of_redis
from loader import Loader
from manual import add_write_option, write_parts
from network import Network
from results import Record, Results
from rounds import CHANGES, FAILURES, MOVES, plan, text_of
from servers import LOGGING, Peer, conditions

HOSTS = 5
CLIENTS = 4  # index of their host
STEADY_SECONDS = 1.0        # that are watched before an incident
SETTLED_SECONDS = 2.0       # that are watched after an incident at least ...
QUIET_SECONDS_MOST = 0.2    # ... and until writes are acknowledged in each group again
RECOVERED_SECONDS_MOST = 60
POLL_SECONDS = 0.1
ROUTER_ATTEMPT_MS, NODE_ATTEMPT_MS = 10000, 250
FULL_LOAD_ATTEMPT_MS = 2000
FULL_LOAD_OUTSTANDING = 256
AROUND_MOVE_SECONDS = 2.0  # that are watched before a move, and after it
TIDY_SECONDS = 2.0  # in which nodes defragment their memory after a move
MOVE_SECONDS_MOST = 3600
VALUE_BYTES = 64
READ_PERCENT = 20  # around incidents; else there are writes alone

# Around a planned change each slot that is watched is written once in WATCHED_EVERY_MS: its pause is seen as shorter
# than it was, by up to as much.
WATCHED_EVERY_MS = 10
CHANGED_SECONDS = 0.5  # that are watched after a change


def pause(seconds):
    threading.Event().wait(seconds)


class Bench:
    """Plays rounds. What the one under way has found is in `found`; `troubles` says what ended a part of it."""

    def __init__(self, options, network, directory):
        self.options, self.network, self.directory = options, network, directory
        self.found, self.troubles = {}, []
        self.playing = "start"
        self.started = 0

    def fresh_directory(self):
        self.started += 1
        directory = os.path.join(self.directory, str(self.started))
        os.makedirs(directory)
        return directory

    def loaders(self, system, ways, keys, attempt_ms=None, read_percent=0):
        """One for each way; not started."""
        made = []
        for number, (way, options) in enumerate(system.ways().items()):
            if way not in ways:
                continue
            attempt = attempt_ms or (ROUTER_ATTEMPT_MS if way == "router" else NODE_ATTEMPT_MS)
            made.append(Loader(way, self.network.hosts[CLIENTS], self.fresh_directory(), number, keys=keys,
                               attempt_ms=attempt, value_bytes=VALUE_BYTES, read_percent=read_percent, **options))
        return made

    @contextlib.contextmanager
    def loaded(self, system, ways, keys, **more):
        """The system has started, and each way's keys are written."""
        try:
            system.start()
            with contextlib.ExitStack() as running:
                loaders = self.loaders(system, ways, keys, **more)
                for loader in loaders:
                    running.enter_context(loader).fill()
                yield loaders
        finally:
            self.network.heal()
            system.end()

    def make(self, system, kind):
        """A cluster that has not started; `system` is a rounds.System. Both sides write logs during failures."""
        if system.node_timeout_ms is None:
            return (Hosts if kind == FAILURES else Chainring)(self.network, self.fresh_directory())
        return RedisCluster(self.network, self.fresh_directory(), self.options.peer, system.node_timeout_ms,
                            *(LOGGING if kind == FAILURES else ()))

    def play_round(self, one):
        """Returns {kind: Results}."""
        self.found, self.troubles = {one.kind: Results()}, []
        for system in one.systems:
            cluster = self.make(system, one.kind)
            began, self.playing = time.monotonic(), "start"
            try:
                if one.kind == FAILURES:
                    self.play_incidents(cluster, one)
                elif one.kind == CHANGES:
                    self.play_changes(cluster, one)
                else:
                    self.play_moves(cluster, system.way, system.load_percent)
            except (AssertionError, OSError, RedisError, RuntimeError) as error:  # the others are still worth measuring
                self.troubles.append(f"{one.name}, {cluster.name}, {self.playing}: {error}")
                print(f"  {self.troubles[-1]}", file=sys.stderr, flush=True)
            print(f"  {cluster.name} took {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)
        return self.found

    def tell(self, system, what):
        self.playing = what
        print(f"  {system.name}: {what}", file=sys.stderr, flush=True)

    # ---- failures

    def play_incidents(self, system, one):
        incidents = of_redis if isinstance(system, RedisCluster) else of_chainring
        with self.loaded(system, ("router", "nodes"), self.options.keys, read_percent=READ_PERCENT) as loaders:
            for incident in incidents(self.network, system, one.number):
                if incident.name in one.incidents:
                    self.tell(system, incident.name)
                    self.play(system, loaders, incident)

    def play(self, system, loaders, incident):
        groups = incident.groups(system.places())
        for loader in loaders:
            loader.run(rate=self.options.rate // len(loaders))
        pause(STEADY_SECONDS / 2)
        for loader in loaders:
            loader.watch()
        pause(STEADY_SECONDS)
        incident.begin()
        self.wait_until_settled(loaders, incident, groups)
        reports = [loader.report({**ALL, **groups}) for loader in loaders]
        incident.undo()
        system.wait_until_whole()
        for loader, report in zip(loaders, reports):
            checked = loader.check()
            for group in groups:
                figures = report["groups"][group]
                self.found[FAILURES].add((system.name, loader.way, incident.name, group), {
                    "gap": figures["gap"], "p99": figures["write_times"]["p99"],
                    "longest": figures["write_times"]["longest"], "failed": figures["failed"],
                    "older": report["groups"]["all"]["older"], "writes": figures["writes"], "lost": checked["lost"],
                    "late": checked["late"], "strange": checked["strange"],
                    "examples": checked["examples"], "kinds": report["failures"]})

    def wait_until_settled(self, loaders, incident, groups):
        """Until it is over and the writes of each group are acknowledged again."""
        began = time.monotonic()
        over_at = None
        while time.monotonic() - began < RECOVERED_SECONDS_MOST:
            pause(POLL_SECONDS)
            now = time.monotonic()
            if over_at is None and incident.done() and now - began > incident.seconds:
                over_at = now
            if over_at is not None and now - over_at > SETTLED_SECONDS:
                if all(loader.quiet_seconds(slots) < QUIET_SECONDS_MOST
                       for slots in groups.values() for loader in loaders):
                    return

    # ---- planned changes, slot by slot

    def play_changes(self, system, one):
        of_system = changes.of_redis if isinstance(system, RedisCluster) else changes.of_chainring
        with self.loaded(system, ("router", "nodes"), self.options.keys) as loaders:
            for change in of_system(system, one.number, self.options.big_mb if one.is_long else 0):
                self.tell(system, change.name)
                self.play_change(system, loaders, change, one.number)

    def play_change(self, system, loaders, change, number):
        special = change.prepare()
        system.wait_until_whole()
        apart = self.options.watched_apart
        watched = set(range(number % apart, SLOTS, apart)).union(*special.values())
        places = system.places()
        for loader in loaders:
            loader.run(rate=len(watched) * 1000 // WATCHED_EVERY_MS, slots=watched)
        pause(STEADY_SECONDS / 2)
        for loader in loaders:
            loader.watch()
        pause(STEADY_SECONDS)
        before = [loader.pauses() for loader in loaders]
        for loader in loaders:
            loader.watch()
        move = change.begin()
        self.wait_for_move(move)
        pause(CHANGED_SECONDS)
        seen = [(loader.pauses(), loader.report(ALL)) for loader in loaders]
        after = system.places()
        change.undo()
        changed = {slot for slot in watched if places[slot] != after[slot]}.difference(*special.values())
        groups = {"changed": changed, "others": watched.difference(changed, *special.values()), **special}
        for loader, steady, (pauses, report) in zip(loaders, before, seen):
            checked = loader.check()
            for group, slots in groups.items():
                if slots:
                    self.found[CHANGES].add((system.name, loader.way, change.name, group), {
                        "pauses": [pauses[slot] for slot in slots if slot in pauses],
                        "before": [steady[slot] for slot in slots if slot in steady],
                        "failed": report["groups"]["all"]["failed"], "lost": checked["lost"],
                        "late": checked["late"], "strange": checked["strange"], "trouble": move.trouble,
                        "kinds": report["failures"]})

    @staticmethod
    def wait_for_move(move):
        """Returns how many seconds it took."""
        began = time.monotonic()
        while not move.ended():
            if time.monotonic() - began > MOVE_SECONDS_MOST:
                move.trouble.append("not done in time")
                break
            pause(POLL_SECONDS)
        return time.monotonic() - began

    # ---- slots that move under full load

    def play_moves(self, system, way, percent):
        with self.loaded(system, (way,), self.options.move_keys,
                         attempt_ms=ROUTER_ATTEMPT_MS if way == "router" else FULL_LOAD_ATTEMPT_MS) as (loader,):
            system.prepare_spare()
            load = {"outstanding": FULL_LOAD_OUTSTANDING}
            if percent < 100:
                loader.run(**load)
                load = {"rate": int(self.steady(loader, STEADY_SECONDS)[0] * percent / 100)}
            for name, begin in system.moves():
                if not self.options.moves or name in self.options.moves:
                    self.tell(system, f"{name}, clients at {way}, {percent} % load")
                    loader.run(**load)
                    self.found[MOVES].add((system.name, way, f"{percent} %", name),
                                          self.play_move(system, loader, begin))

    @staticmethod
    def steady(loader, after_seconds):
        """The writes a second, and their p99."""
        pause(after_seconds)
        loader.watch()
        pause(AROUND_MOVE_SECONDS)
        report = loader.report(ALL)
        of_all = report["groups"]["all"]
        return of_all["writes"] / report["micros"] * 1e6, of_all["write_times"]["p99"]

    def play_move(self, system, loader, begin):
        before = system.places()
        steady, steady_p99 = self.steady(loader, STEADY_SECONDS)
        loader.watch()
        move = begin()
        seconds = self.wait_for_move(move)
        after = system.places()
        moved = {slot for slot in before if before[slot] != after[slot]}
        copies = sum(len(set(after[slot]) - set(before[slot])) for slot in moved)
        report = loader.report({**ALL, "moved": moved})
        if not report["complete"]:
            move.trouble.append(f"clients' figures are of the first {report['micros'] / 1e6:.0f} s only")
        later, later_p99 = self.steady(loader, TIDY_SECONDS)
        checked = loader.check()
        of_all, of_moved = report["groups"]["all"], report["groups"]["moved"]
        return {
            "seconds": seconds, "slots": len(moved), "copies": copies,
            "rate": copies * loader.keys / SLOTS * loader.value_bytes / seconds / 1e6,
            "steady": steady, "later": later, "writes": of_all["writes"] / report["micros"] * 1e6,
            "moved_writes": of_moved["writes"] / report["micros"] * 1e6,
            "steady_p99": steady_p99, "later_p99": later_p99, "p99": of_all["write_times"]["p99"],
            "longest": of_moved["write_times"]["longest"], "gap": of_moved["gap"], "failed": of_all["failed"],
            "older": of_all["older"], "lost": checked["lost"], "late": checked["late"],
            "strange": checked["strange"], "trouble": move.trouble, "kinds": report["failures"]}


def print_results(record, options):
    for one in record.machines:
        print(one)
    if record.results[FAILURES].rows:
        print(f"""
Failures: {options.rate:,} operations a second, {options.keys:,} keys of {VALUE_BYTES} bytes for each kind of client.
Times in ms, median (worst) of the rounds.
""")
        results.print_failures(record.results[FAILURES])
    if record.results[CHANGES].rows:
        print(f"""
Planned changes: the longest time that a write to a slot waited, in ms, over the slots of all rounds.
One slot of {options.watched_apart} is watched, other ones in each round; each kind of client writes it every
{WATCHED_EVERY_MS} ms, and it may have paused for as much longer than is shown.
"Before" are the same slots in the second before: what the machine does by itself.
""")
        results.print_pauses(record.results[CHANGES])
    if record.results[MOVES].rows:
        print(f"""
Slots that move under load. Full load is {FULL_LOAD_OUTSTANDING} writes at a time:
{options.move_keys:,} keys of {VALUE_BYTES} bytes. Times in ms, median (worst) of the rounds.
""")
        results.print_moves(record.results[MOVES])
    for trouble in record.troubles:
        print(f"\nEnded early: {trouble}")


def fsync_ms(directory):
    """The median of what a small append with fsync costs there."""
    path, times = os.path.join(directory, "fsync"), []
    with open(path, "wb", buffering=0) as file:
        for _ in range(50):
            began = time.monotonic()
            file.write(b"x" * 512)
            os.fsync(file.fileno())
            times.append(time.monotonic() - began)
    os.unlink(path)
    return statistics.median(times) * 1000


def environment(directory, peer):
    return f"{conditions([peer])} An fsync took {fsync_ms(directory):.1f} ms."


def write_results(record, options):
    """An incomplete run could hide lost writes, so it changes no page."""
    troubles = [f"{one.name} has not run" for one in plan(options) if one.name not in record.done]
    troubles += [trouble for trouble in record.troubles if not trouble.startswith(CHANGES)]
    troubles += [trouble for row in record.results[MOVES].rows.values() for trouble in sum(row["trouble"], [])]
    if troubles:
        sys.exit(f"bench: no page was changed: {troubles[0]}")
    machines, parts = " ".join(dict.fromkeys(record.machines)), {}
    if options.rounds:
        slow = f", but at most {options.slow_rounds} with the time-out of 15 s" if options.slow_rounds else ""
        parts |= summaries.failures(record.results[FAILURES], (
            f"The load is {options.rate:,} operations a second on {options.keys:,} keys. Rounds: {options.rounds} for "
            f"the first three failures and {options.other_rounds} for the others{slow}. {machines}"))
    if options.move_rounds:
        parts |= summaries.resharding(record.results[MOVES], (
            f"There are {options.move_keys:,} keys. Rounds: {options.move_rounds}. {machines}"))
    write_parts(parts)


def choose_peer(parser, named):
    program = named or peers.current("valkey") or "debian"
    try:
        return Peer(RedisServer.PROGRAM if program == "debian" else program)
    except ValueError as error:
        return parser.error(str(error))


def parse_options():
    parser = argparse.ArgumentParser(prog="./dev bench failover", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=20, help="of kill, freeze and cut host (default: 20)")
    parser.add_argument("--other-rounds", type=int, default=10,
                        help="of other failures and of planned changes (default: 10)")
    parser.add_argument("--slow-rounds", type=int, default=3,
                        help="of Redis Cluster's failures with its default time-out, and of planned changes with "
                             "its resharding and with big slots (default: 3)")
    parser.add_argument("--move-rounds", type=int, default=3, help="of moves under full write load (default: 3)")
    parser.add_argument("--rate", type=int, default=4000, help="operations a second around failures (default: 4000)")
    parser.add_argument("--keys", type=int, default=200_000, help="of each kind of client (default: 200000)")
    parser.add_argument("--move-keys", type=int, default=1_000_000, help="under full write load (default: 1000000)")
    parser.add_argument("--big-mb", type=int, default=100, help="of a value that moves with its slot (default: 100)")
    parser.add_argument("--watched-apart", type=int, default=128,
                        help="one slot of so many is watched around planned changes, and written 100 times a second "
                             "by each kind of client (default: 128)")
    parser.add_argument("--systems", default="chainring,redis", help="chainring, redis or both (default), by commas")
    parser.add_argument("--peer", metavar="PATH",
                        help="the server of the other cluster, or 'debian' for Debian's redis-server (default: the "
                             "current Valkey if it is installed or micromamba is, otherwise Debian's)")
    parser.add_argument("--incidents", help="only these failures, by commas; named as in the table")
    parser.add_argument("--moves", help="only these moves under load, by commas; named as in the table")
    parser.add_argument("--quick", action="store_true", help="one round of each, and a tenth of the keys moves")
    parser.add_argument("--json", metavar="FILE",
                        help="keeps each round's figures; rounds that are in it are not played again")
    parser.add_argument("--minutes", type=float, default=float("inf"),
                        help="begins no round that would end later; with --json the same command goes on there")
    parser.add_argument("--plan", action="store_true", help="only tells what is to be played and how long that takes")
    parser.add_argument("--logs", metavar="DIR", help="a directory to be made, where all logs are kept")
    add_write_option(parser)
    options = parser.parse_args()
    options.systems = options.systems.split(",")
    if not set(options.systems) <= {"chainring", "redis"}:
        parser.error("--systems are chainring and redis")
    options.peer = choose_peer(parser, options.peer)
    options.incidents = options.incidents.split(",") if options.incidents else []
    options.moves = options.moves.split(",") if options.moves else []
    if options.moves:
        options.rounds = options.other_rounds = 0
    if options.quick:
        for name in ("rounds", "other_rounds", "slow_rounds", "move_rounds"):
            setattr(options, name, min(getattr(options, name), 1))
        options.move_keys //= 10
    if options.write and (len(set(options.systems)) < 2 or options.incidents
                          or bool(options.rounds) != bool(options.other_rounds)):
        parser.error("--write needs both systems, and either all failures or none")
    if options.write and options.moves and summaries.MOVE not in options.moves:
        parser.error(f"--write needs '{summaries.MOVE}' among --moves")
    return options


def interrupt(*_):
    raise KeyboardInterrupt


def play_all(options, record, directory):
    """As far as time allows."""
    to_play = [one for one in plan(options) if one.name not in record.done]
    print(f"{len(to_play)} rounds, about {text_of(sum(one.seconds for one in to_play))}", file=sys.stderr, flush=True)
    if options.plan:
        for one in to_play:
            print(f"{one.name}: {one.seconds:.0f} s", file=sys.stderr)
    if options.plan or not to_play:
        return
    record.machines.append(environment(directory, options.peer))
    bench, began = Bench(options, Network(HOSTS), directory), time.monotonic()
    for number, one in enumerate(to_play):
        left = sum(other.seconds for other in to_play[number:])
        if number > 0 and time.monotonic() - began + one.seconds > options.minutes * 60:
            print(f"time is up; about {text_of(left)} are left", file=sys.stderr)
            return
        print(f"{one.name}; about {text_of(left)} are left", file=sys.stderr, flush=True)
        record.finish(one.name, bench.play_round(one), bench.troubles)


def main():
    options = parse_options()
    signal.signal(signal.SIGTERM, interrupt)  # the first process of a namespace would not notice it
    settings = {name: getattr(options, name)
                for name in ("rate", "keys", "move_keys", "big_mb", "watched_apart", "systems", "incidents", "moves")}
    settings["peer"] = options.peer.name
    try:
        record = Record(options.json, settings, (FAILURES, CHANGES, MOVES))
    except ValueError as error:
        sys.exit(f"bench: {error}")
    directory = options.logs or tempfile.mkdtemp(prefix="chainring-bench-")
    os.makedirs(directory, exist_ok=not options.logs)
    ended = False
    try:
        play_all(options, record, directory)
        ended = True
    finally:
        if not options.plan:
            print_results(record, options)
        if ended and not options.logs:
            shutil.rmtree(directory)
        else:
            print(f"logs are in {directory}", file=sys.stderr)
    if options.write and not options.plan:
        write_results(record, options)


if __name__ == "__main__":
    main()
