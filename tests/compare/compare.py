#!/usr/bin/env python3
"""Plays random sequences of commands on redis-server and on Chainring, and prints where their replies differ.

    ./dev compare                        500 sequences for each family of commands
    ./dev compare list zset --count 5000
    ./dev compare list --seed 17         one sequence
    ./dev compare --play FILE            a sequence as it was printed
    ./dev compare list --engine          at the engine alone, which is built in seconds
    ./dev compare --slots several        the same sequences with each key in a slot of its own, through the router
    ./dev compare --unsharded            the same keys in a cluster with `sharding no`; events must keep their order
    ./dev compare --spread               in such a cluster, with some of the keys spread and the others at home
    ./dev compare --oracle valkey        against the current Valkey or Redis instead of Debian's redis-server
    ./dev compare users                  ACL rules and requests, against Redis 7.2 (users.py)
    ./dev compare imports                the data after an import and after an export (imports.py)
    ./dev compare --only events          only the keyspace events

It starts its own redis-server and its own cluster. Sequences are played at a node and through a router, in RESP2 and in
RESP3, taking turns by their seeds. A sequence that differs is shortened until nothing more can be left out.
Then a fifth of the sequences is played again to compare their keyspace events, and at last those of expiry.
"""

import argparse
import os
import pathlib
import random
import shutil
import socket
import subprocess
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parent.parent
PROGRAMS = TESTS.parent / "build/release"
os.environ.setdefault("CHAINRING_BINARY", str(PROGRAMS / "cli/chainring"))
sys.path.insert(0, str(TESTS / "cluster"))

import documented
import events
import grammar
import lines
import oracles
import replies
import sequences
from harness import Client, Cluster, RedisServer, wait_for

MARK = b"the last reply"
MEMORY = "/dev/shm"  # a folder there: coordinators then wait for no disk
MEMORY_MIN = 1 << 30
PLAYS = [("node", 2), ("router", 3), ("node", 3), ("router", 2)]  # by seed


def _read_to_mark(connection):
    """What comes before the reply to ECHO."""
    last = b"$%d\r\n%s\r\n" % (len(MARK), MARK)
    parts, tail = [], b""
    while not tail.endswith(last):
        part = connection.recv(1 << 20)
        if not part:
            raise ConnectionError("the connection was closed")
        parts.append(part)
        tail = (tail + part)[-len(last):]
    return b"".join(parts)[:-len(last)]


def _cut_behind_scripts(requests):
    """The requests as pipelines. Each script that uses an undeclared key ends one."""
    pipelines = [[]]
    for request in requests:
        pipelines[-1].append(request)
        if sequences.uses_undeclared_key(request):
            pipelines.append([])
    return pipelines


class Server:
    """One address, with a connection for each protocol version.

    Some scripts use keys that they do not declare. A pipeline has no order for those if they are in other
    slots (docs/limits.md), so a client of such a cluster `waits_for_scripts`.
    """

    def __init__(self, address, waits_for_scripts=False):
        self.address, self.connections = address, {}
        self.waits_for_scripts, self.unsent = waits_for_scripts, []

    def _connection(self, version):
        if version not in self.connections:
            self.connections[version] = wait_for(f"a server at {self.address}", lambda: self._connect(version))
        return self.connections[version]

    def _connect(self, version):
        """None while a process that has crashed is not there again."""
        connection = socket.socket(socket.AF_UNIX if isinstance(self.address, str) else socket.AF_INET)
        connection.settimeout(20)
        try:
            connection.connect(self.address)
            connection.sendall(Client.encode([b"HELLO", b"%d" % version]) + Client.encode([b"ECHO", MARK]))
            _read_to_mark(connection)
            return connection
        except OSError:
            connection.close()
            return None

    def begin(self, version, requests):
        """Sends the first pipeline. A server that answers much meanwhile waits in its own buffers."""
        first, *self.unsent = _cut_behind_scripts(requests) if self.waits_for_scripts else [requests]
        try:
            self._send(version, first)
        except OSError:
            pass  # end() says it

    def _send(self, version, requests):
        self._connection(version).sendall(b"".join(map(Client.encode, [*requests, [b"ECHO", MARK]])))

    def end(self, version):
        """(all replies as bytes, what went wrong). After a failure the connection is begun anew."""
        try:
            data = _read_to_mark(self._connection(version))
            for requests in self.unsent:
                self._send(version, requests)
                data += _read_to_mark(self._connection(version))
            return data, None
        except OSError as error:
            self.connections.pop(version).close()
            return b"", str(error)

    def ask(self, version, *requests):
        self.begin(version, requests)
        data, error = self.end(version)
        if error:
            raise ConnectionError(error)
        return replies.parse_all(data)


_REMOVE = [b"DEL", *sequences.KEYS, *sequences.OTHER_KEYS]
FATAL = "(fatal)"
MISPLACED = (b"CROSSSLOT", b"MOVED", b"ERR Script attempted to access keys that do not hash to the same slot",
             b"ERR BY option of SORT denied in cluster mode", b"ERR GET option of SORT denied in cluster mode")
CLEAN = [[b"SELECT", b"1"], _REMOVE, [b"SELECT", b"0"], _REMOVE]


def spread(requests):
    """The same without the keys' tag, so that each key is in a slot of its own."""
    return [[word.replace(b"{t}", b"(t)") for word in request] for request in requests]


class Difference:
    """place, request, name: of the first command that was answered otherwise; expected and got are replies."""

    def __init__(self, requests, found):
        self.place, self.name, self.expected, self.got = found
        self.requests = requests[:self.place + 1]

    def kind(self):
        """The same for differences that look alike."""
        def rough(reply):
            kind, value = reply
            return kind, value[:60] if kind == b"-" else value is None
        return self.name, rough(self.expected), rough(self.got)


class Comparison:
    def __init__(self, redis, servers):
        """servers: {"node": Server, "router": Server}; either may be left out."""
        self.redis, self.servers = redis, servers
        self.misplaced = 0
        self.several_slots = False  # whether the keys have no common tag
        self.unsharded = False

    def play(self, units, where, version):
        """The first Difference, or None. In one slot, requests that take other keys by mistake are left out."""
        while True:
            difference = self._play(units, where, version)
            if difference is None or self.several_slots:
                return difference
            if difference.got[0] != b"-" or not difference.got[1].startswith(MISPLACED):
                return difference
            place = difference.place
            for number, unit in enumerate(units):
                place -= len(unit.requests())
                if place < 0:
                    units = units[:number] + units[number + 1:]
                    break
            self.misplaced += 1

    def _placed(self, requests):
        return spread(requests) if self.several_slots else requests

    def _play(self, units, where, version):
        requests = self._placed([documented.safe_for_reference(one) for unit in units for one in unit.requests()])
        server = self.servers[where]
        for each in (self.redis, server):
            each.begin(version, self._placed(CLEAN) + requests)
        (expected, _), (got, error) = self.redis.end(version), server.end(version)
        if error is None and expected == got:
            return None
        one = replies.parse_all(expected)[len(CLEAN):]
        if error is not None:
            place = self._fatal(server, version, units)
            return Difference(requests, (place, FATAL, one[place], (b"-", error.encode())))
        found = sequences.first_difference(requests, one, replies.parse_all(got)[len(CLEAN):])
        return Difference(requests, found) if found else None

    def _fatal(self, server, version, units):
        """The place of the last request before the connection or the process ends, if it does so again."""
        place = -1
        server.begin(version, self._placed(CLEAN))
        server.end(version)
        for unit in units:
            place += len(unit.requests())
            server.begin(version, self._placed(unit.requests()))
            if server.end(version)[1] is not None:
                break
        return place

    def shorten(self, units, where, version, difference):
        """The difference like this one that the shortest sequence has."""
        kind = difference.kind()
        if difference.name == FATAL:  # each try would take longer, as a process that crashes is started later and later
            return difference

        def still(fewer):
            found = self.play(fewer, where, version)
            return found if found and found.kind() == kind else None

        size = max(len(units) // 2, 1)
        while True:
            place = 0
            while place < len(units):
                fewer = units[:place] + units[place + size:]
                found = still(fewer)
                if found:
                    units, difference = fewer, found
                else:
                    place += size
            if size == 1:
                break
            size //= 2
        for place in range(len(units)):
            simplified = True
            while simplified:
                simplified = False
                for simpler in units[place].simpler():
                    fewer = units[:place] + [simpler] + units[place + 1:]
                    found = still(fewer)
                    if found:
                        units, difference, simplified = fewer, found, True
                        break
        return difference


class EventComparison(Comparison):
    """Compares the keyspace events of sequences whose replies are alike. Chainring's are heard at the router.

    A command on several slots may publish from any of them, so its events have no fixed order. Sequences for one slot
    are therefore played at the node, which refuses a request that names another slot by mistake.
    """

    def __init__(self, of_replies):
        self.where = "router" if of_replies.several_slots else "node"
        super().__init__(of_replies.redis, {self.where: of_replies.servers[self.where]})
        self.several_slots, self.unsharded = of_replies.several_slots, of_replies.unsharded
        self.listeners = [events.Listener(server.address) for server in (self.redis, of_replies.servers["router"])]

    def play(self, units, where, version, expires=False):
        units = [unit for unit in units
                 if not any(documented.has_other_events(sequences.name_of(one), one) for one in unit.commands())]
        requests = self._placed([documented.safe_for_reference(one) for unit in units for one in unit.requests()])
        keys, = self._placed([sequences.KEYS])
        answers, heard = [], []
        for server, listener in zip((self.redis, self.servers[where]), self.listeners):
            server.ask(version, *self._placed(CLEAN))
            listener.take(keys)
            answers.append(server.ask(version, *requests))
            if expires:
                listener.await_expiry()
            heard.append(listener.take(keys))
        expected, got = map(sorted, heard) if self.several_slots and not self.unsharded else heard
        if expected == got or not sequences.have_same_effect(requests, *answers):
            return None
        return events.Difference(requests, expected, got)


def docs_of(server):
    def plain(reply):
        kind, value = reply
        if kind == b"%":
            return {key[1].decode(): plain(item) for key, item in zip(value[::2], value[1::2])}
        return [plain(item) for item in value] if kind in b"*~" else value.decode()
    return plain(server.ask(3, [b"COMMAND", b"DOCS"])[0])


def commands_of_both(commands, server):
    """Those of the grammar's commands that the other server runs too: it is asked for each."""
    known = {}
    for name, command in commands.items():
        request = grammar.make_least(command, random.Random(1), [b"{t}probe"])
        if name in sequences.WAIT and command.family != "stream":
            reply = server.ask(2, [b"MULTI"], request, [b"DISCARD"])[1]
        else:
            reply = server.ask(2, request)[0]
        if not (reply[0] == b"-" and reply[1].startswith((b"ERR unknown command", b"ERR unknown subcommand"))):
            known[name] = command
        server.ask(2, [b"DEL", b"{t}probe"])
    return known


def describe(where, version, difference, origin):
    return "\n".join([f"# {origin}, at a {where}, RESP{version}", *map(lines.line_of, difference.requests),
                      f"#   redis-server: {replies.shown(difference.expected)}",
                      f"#   chainring:    {replies.shown(difference.got)}"])


def compare_family(comparison, generator, family, seeds, most):
    """The texts of what was found, one for each kind."""
    found = {}
    last = generator.last(family)
    for seed in seeds:
        where, version = PLAYS[seed % len(PLAYS)]
        if where not in comparison.servers:
            where = next(iter(comparison.servers))
        units = [*generator.sequence(family, seed), last]
        difference = comparison.play(units, where, version)
        if difference is None:
            continue
        kind = difference.kind()
        if kind in found:
            continue
        shortest = comparison.shorten(units, where, version, difference)
        if kind == events.NAME:  # only the shortest sequence shows which command is to blame
            kind = kind, sequences.name_of([one for one in shortest.requests if one != [b"EXEC"]][-1])
            if kind in found:
                continue
        found[kind] = describe(where, version, shortest, f"{family} --seed {seed}")
        print(found[kind] + "\n", flush=True)
        if len(found) >= most:
            break
    return found


def compare_expiry(comparison, commands):
    """Returns the number of differences."""
    cases = [case for case in events.EXPIRING if all(sequences.name_of(request) in commands for request in case)]
    played = [comparison.play([sequences.Unit("multi", case)], comparison.where, 2, expires=True) for case in cases]
    found = [describe(comparison.where, 2, difference, "expiry") for difference in played if difference]
    print(*found, f"events of expiry: {len(cases)} cases, {len(found)} differences", sep="\n")
    return len(found)


class EngineServer:
    """engine_server, behind the socket `path`."""

    def __init__(self, program):
        self.directory = tempfile.TemporaryDirectory(prefix="chainring-engine-")
        self.path = os.path.join(self.directory.name, "socket")
        self.process = subprocess.Popen([program, self.path])

    def __enter__(self):
        wait_for("engine_server", lambda: os.path.exists(self.path))
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(20)
        self.directory.cleanup()


def find_head(cluster):
    """The address of the node that takes writes of the keys' slot."""
    ports = [port for role, port in cluster.endpoints().values() if role == "node"]
    for port in ports:
        with Client(port) as client:
            if not client.pipeline([[b"DEL", sequences.KEYS[0]]])[0].__class__.__name__.endswith("Error"):
                return ("127.0.0.1", port)
    raise AssertionError("no node takes writes")


def spread_some_keys(cluster):
    """The two keys that the sequences use most end up at different places, and so do those of SORT BY."""
    for rule in ("spread:**b", "spread:**other", "spread:**1"):
        done = cluster.command("rules", "add", rule, "--move")
        assert done.returncode == 0, done.stdout + done.stderr


def play_file(comparison, path):
    text = pathlib.Path(path).read_text(encoding="utf-8").splitlines()
    requests = [lines.words_of(line) for line in text if line.strip() and not line.startswith("#")]
    differs = False
    for where in comparison.servers:
        for version in (2, 3):
            found = comparison.play([sequences.Unit("plain", requests)], where, version)
            differs |= found is not None
            same = f"# {path}: no difference at a {where}, RESP{version}"
            print(describe(where, version, found, path) if found else same)
    return 1 if differs else 0


def run(arguments, comparison):
    comparison.unsharded = arguments.unsharded
    comparison.several_slots = arguments.slots == "several" or arguments.unsharded or arguments.spread
    if arguments.play:
        return play_file(EventComparison(comparison) if arguments.only == "events" else comparison, arguments.play)
    anywhere = next(iter(comparison.servers.values()))
    commands = grammar.commands_of(oracles.played(docs_of(comparison.redis)))
    generator = sequences.Generator(commands_of_both(commands, anywhere), commands, arguments.keyspace)
    families = arguments.families or sequences.FAMILIES
    if arguments.engine and not arguments.families:
        families = [family for family in families if family != "connection"]  # that is a process' own matter
    seeds = range(arguments.first, arguments.first + arguments.count)
    if arguments.seed is not None:
        seeds = [arguments.seed]
    total = 0
    if arguments.only != "events":
        total += compare_families(arguments, comparison, generator, {family: family for family in families}, seeds)
        seeds = seeds[::5]
    if arguments.only != "replies" and not arguments.engine:
        comparison = EventComparison(comparison)
        titles = {family: f"{family}-events" for family in families if family != "connection"}
        total += compare_families(arguments, comparison, generator, titles, seeds)
        total += compare_expiry(comparison, generator.commands)
    return 1 if total else 0


def compare_families(arguments, comparison, generator, titles, seeds):
    """titles: {family: its name in the output}. Returns the number of kinds of differences."""
    total = 0
    for family, title in titles.items():
        if not generator.has(family):
            print(f"{family}: no commands yet")
            continue
        begun = time.monotonic()
        for server in (comparison.redis, *comparison.servers.values()):
            server.ask(2, [b"FLUSHALL"])
        found = compare_family(comparison, generator, family, seeds, arguments.most)
        total += len(found)
        print(f"{title}: {len(generator.by_family[family])} commands, {len(seeds)} sequences, "
              f"{len(found)} kinds of differences, {time.monotonic() - begun:.1f} s", flush=True)
        if arguments.out:
            write_findings(pathlib.Path(arguments.out), title, found)
    return total


def write_findings(folder, family, found):
    text = f"{len(found)} kinds of differences from redis-server.\n\n"
    text += "\n\n".join(f"```\n{each}\n```" for each in found.values())
    (folder / f"found-{family}.md").write_text(text + "\n", encoding="utf-8")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("families", nargs="*", metavar="FAMILY", help=", ".join(sequences.FAMILIES))
    parser.add_argument("--count", type=int, default=500, help="sequences for each family [500]")
    parser.add_argument("--first", type=int, default=1, help="the first seed [1]")
    parser.add_argument("--seed", type=int, help="play only this one")
    parser.add_argument("--play", metavar="FILE", help="play a sequence as it was printed")
    parser.add_argument("--most", type=int, default=20, help="end a family after so many kinds of differences [20]")
    parser.add_argument("--out", metavar="FOLDER", help="write found-FAMILY.md there")
    parser.add_argument("--only", choices=("replies", "events"), help="what to compare [both]")
    parser.add_argument("--engine", action="store_true", help="play at the engine alone")
    parser.add_argument("--slots", choices=("one", "several"), default="one", help="where the keys are [one]")
    parser.add_argument("--unsharded", action="store_true", help="use keys without a tag, and `sharding no`")
    parser.add_argument("--spread", action="store_true", help="the same, and spread some of these keys")
    parser.add_argument("--keyspace", action="store_true", help="KEYS, SCAN and their like in MULTI and scripts too")
    parser.add_argument("--oracle", choices=oracles.NAMES, default="debian",
                        help="Debian's redis-server, or the current Redis or Valkey from conda-forge [debian]")
    arguments = parser.parse_args()
    if arguments.engine and arguments.slots == "several":
        parser.error("keys in several slots need a cluster")
    has_home = arguments.unsharded or arguments.spread
    if arguments.unsharded + arguments.spread + (arguments.engine or arguments.slots == "several") > 1:
        parser.error("--unsharded and --spread cannot be combined with each other, --engine or --slots several")
    if arguments.engine and arguments.only == "events":
        parser.error("keyspace events need a cluster")
    for family in arguments.families:
        if family not in sequences.FAMILIES:
            parser.error(f"there is no family '{family}'; these are: {', '.join(sequences.FAMILIES)}")
    if os.access(MEMORY, os.W_OK) and shutil.disk_usage(MEMORY).free > MEMORY_MIN:
        tempfile.tempdir = MEMORY
    oracles.choose(arguments.oracle)
    documented.reference_is_8 = not RedisServer.version().startswith("7.")
    with RedisServer() as server:
        redis = Server(("127.0.0.1", server.port))
        if arguments.engine:
            with EngineServer(PROGRAMS / "tests/compare/engine_server") as engine:
                status = run(arguments, Comparison(redis, {"engine": Server(engine.path)}))
        else:
            options = ("--sharding", "no") * has_home + ("--nodes", 5) * arguments.spread
            with Cluster("--lease-ms", 2000, *options) as cluster:
                if arguments.spread:
                    spread_some_keys(cluster)
                are_apart = arguments.spread or arguments.slots == "several"
                servers = {"router": Server(("127.0.0.1", cluster.port), waits_for_scripts=are_apart)}
                # For keys without a common tag, a node may answer CROSSSLOT, as in Redis Cluster.
                if arguments.slots == "one" and not has_home:
                    servers = {"node": Server(find_head(cluster)), **servers}
                status = run(arguments, Comparison(redis, servers))
    sys.exit(status)


if __name__ == "__main__":
    main()
