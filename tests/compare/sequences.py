"""Random sequences of requests for one family of commands. The same seed gives the same sequence."""

import pathlib
import random as randoms

import documented
import grammar
import lines
import replies
import scripts

KEYS = [b"{t}a", b"{t}b", b"{t}c", b"{t}other", b"{t}none"]
OTHER_KEYS = [b"{t}w1", b"{t}w2", b"{t}w3", b"{t}h1", b"{t}h2"]  # for SORT BY and GET
_DRAWN_KEYS = [KEYS[0]] * 12 + [KEYS[1]] * 8 + [KEYS[2]] * 3 + KEYS[3:]
FAMILIES = ["string", "list", "set", "hash", "zset", "stream", "bitmap", "hyperloglog", "geo", "generic", "scripting",
            "connection"]

# Commands that make values of a family; they come more often, so that the others find something.
_BUILDERS = {
    "string": ["set", "append", "mset", "incrby"], "list": ["rpush", "lpush", "rpush"],
    "set": ["sadd", "sadd", "sadd"], "hash": ["hset", "hset", "hincrby"], "zset": ["zadd", "zadd", "zadd", "zincrby"],
    "stream": ["xadd", "xadd", "xadd", "xgroup|create", "xreadgroup", "xreadgroup", "xnack"],
    "bitmap": ["setbit", "bitfield"],
    "hyperloglog": ["pfadd", "pfadd"], "geo": ["geoadd", "geoadd", "geoadd"],
    "generic": ["set", "rpush", "sadd", "hset", "zadd", "xadd", "expire"], "scripting": [],
    "connection": ["command|getkeys", "command|getkeysandflags"],
}
_WHOLE = {  # how a value is read whole
    "string": [b"GET"], "list": [b"LRANGE", b"0", b"-1"], "set": [b"SMEMBERS"], "hash": [b"HGETALL"],
    "zset": [b"ZRANGE", b"0", b"-1", b"WITHSCORES"], "stream": [b"XRANGE", b"-", b"+"],
}
_VALUE_OF = {"connection": "string", "bitmap": "string", "hyperloglog": "string", "geo": "zset"}
_READ_BEFORE = {"spop": "set", "srandmember": "set", "hrandfield": "hash", "zrandmember": "zset"}
_FILLERS = {
    "list": [b"RPUSH"], "set": [b"SADD"], "hash": [b"HSET"], "zset": [b"ZADD"], "string": [b"SET"],
}
KEYSPACE_WIDE = {"keys", "scan", "randomkey", "dbsize", "flushdb", "flushall", "swapdb"}
WAIT = {"blpop", "brpop", "blmove", "brpoplpush", "blmpop", "bzpopmin", "bzpopmax", "bzmpop", "xread", "xreadgroup"}
CONTAINERS = {"object", "xinfo", "xgroup", "script", "function", "command", "memory", "client", "config"}


def _is_wrapped(request):
    """Whether the request is a script that runs the command in request[4:]."""
    return len(request) > 4 and request[1] in scripts.WRAPPERS


def name_of(request):
    """The command that a request runs, as in COMMAND DOCS, also when a script runs it."""
    if _is_wrapped(request):
        request = request[4:]
    name = request[0].decode(errors="replace").lower()
    if name in CONTAINERS and len(request) > 1:
        name += "|" + request[1].decode(errors="replace").lower()
    return name


def uses_undeclared_key(request):
    """Whether a wrapper's command names another key than the declared one, or a pattern of keys, or works on all keys.
    The other scripts use only the keys that they declare."""
    if not _is_wrapped(request):
        return False
    declared = request[3]
    tag = declared[:len(b"{t}")]
    return name_of(request) in KEYSPACE_WIDE or any(tag in word and word != declared for word in request[5:])


def _beginnings():
    """{family: [request]}"""
    found = {}
    for line in pathlib.Path(__file__).with_name("beginnings.txt").read_text(encoding="utf-8").splitlines():
        if line.startswith("["):
            family = found.setdefault(line.strip("[]"), [])
        elif line and not line.startswith(";"):
            family.append(lines.words_of(line))
    return found


class Unit:
    """Requests that stay together when a sequence is shortened. how: "plain", "multi" or one of scripts.WRAPPERS;
    groups: lists of requests, each with what its judgement needs before and after it."""

    def __init__(self, how, *groups):
        self.how, self.groups = how, groups

    def commands(self):
        return [command for group in self.groups for command in group]

    def waits(self):
        """Whether it would wait if it were plain."""
        return any(name_of(command) in WAIT for command in self.commands())

    def requests(self):
        if self.how == "plain":
            return self.commands()
        if self.how == "multi":
            return [[b"MULTI"], *self.commands(), [b"EXEC"]]
        return [[b"EVAL", self.how, b"1", KEYS[0], *command] for command in self.commands()]

    def simpler(self):
        """The same without MULTI or a script, with fewer groups, and with fewer arguments."""
        if self.how != "plain" and not self.waits():
            yield Unit("plain", *self.groups)
        for place, group in enumerate(self.groups):
            before, after = self.groups[:place], self.groups[place + 1:]
            if before or after:
                yield Unit(self.how, *before, *after)
            for shorter in _shorter(group[0]) if len(group) == 1 else ():
                yield Unit(self.how, *before, [shorter], *after)


def _shorter(command):
    if len(command) > 12:
        yield command[:len(command) // 2 + 1]
    else:
        for left_out in range(2, len(command)):
            yield command[:left_out] + command[left_out + 1:]


class Generator:
    """commands: {name: grammar.Command} of what both servers have; documented: of all that redis-server has."""

    def __init__(self, commands, documented_commands, keyspace_anywhere=False):
        self.only_plain = {"swapdb"} if keyspace_anywhere else KEYSPACE_WIDE
        self.commands, self.documented = commands, list(documented_commands.values())
        self.beginnings = _beginnings()
        self.by_family = {family: [c for c in commands.values() if c.family == family] for family in FAMILIES}

    def has(self, family):
        return bool(self.by_family[family])

    def sequence(self, family, seed):
        random = randoms.Random(f"{family} {seed}")
        units = list(self._first(family, random))
        for _ in range(random.choice((3, 6, 10, 15, 20))):
            units.append(self._unit(family, random))
        return units

    def _first(self, family, random):
        """A key of another type, and now and then a value that is too large for a compact encoding."""
        value = _VALUE_OF.get(family, family)
        other = [b"SET", KEYS[3], b"text"] if value not in ("string", "generic") else [b"RPUSH", KEYS[3], b"x"]
        if other[0].decode().lower() in self.commands:
            yield Unit("plain", [other])
        if family == "scripting":
            flushes = [[b"SCRIPT", b"FLUSH"], [b"FUNCTION", b"FLUSH"]]
            yield Unit("plain", [request for request in flushes if name_of(request) in self.commands])
        if random.random() < 0.85:
            for request in self.beginnings[family]:
                if name_of(request) in self.commands and random.random() < 0.8:
                    yield Unit("plain", self._with_reads(self.commands[name_of(request)], request))
        if random.random() < 0.08 and family in _FILLERS and _FILLERS[family][0].decode().lower() in self.commands:
            yield Unit("plain", [self._filler(value, random)])

    @staticmethod
    def _filler(value, random):
        count = random.choice((100, 129, 200, 513, 600))
        numbers = [b"%d" % random.randrange(-1000, 100000) for _ in range(count)]
        if value == "hash":
            numbers = [word for number in numbers for word in (b"f" + number, number)]
        elif value == "zset":
            numbers = [word for number in numbers for word in (number, b"m" + number)]
        elif value == "string":
            numbers = [b" ".join(numbers)]
        return [*_FILLERS[value], KEYS[0], *numbers]

    def _unit(self, family, random):
        scripted = {"scripting": 0.3, "connection": 0}.get(family, 2) if "eval" in self.commands else 0
        how = random.choices(("plain", "multi", "script"), (6, 2, scripted))[0]
        if how == "script":
            how = random.choice(scripts.WRAPPERS)
        count = random.randrange(1, 4) if how == "multi" else 1
        groups = [self._requests(family, how, random) for _ in range(count)]
        if how == "multi":  # SCRIPT and FUNCTION commands run before the others there
            groups.sort(key=lambda group: len(group) > 1 or group[0][0].upper() not in (b"SCRIPT", b"FUNCTION"))
        return Unit(how, *groups)

    def _requests(self, family, how, random):
        if family == "scripting" and random.random() < 0.9:
            return scripts.requests(self.commands, random, KEYS)
        pool = [command for command in self.by_family[family] if "|" not in command.name or family != "scripting"]
        draw = random.random()
        builders = [self.commands[name] for name in _BUILDERS[family] if name in self.commands]
        if builders and draw < 0.35:
            pool = builders
        elif draw > 0.9 and self.by_family["generic"]:
            pool = self.by_family["generic"]
        command = random.choice(pool)
        waits = command.name in WAIT and command.family != "stream"  # XREAD: only with BLOCK. 7.0 has no such scripts.
        if (waits and how != "multi") or (command.name in self.only_plain and how != "plain"):
            command = random.choice(builders or [c for c in self.by_family["generic"] if c.name not in KEYSPACE_WIDE])
        request = grammar.make(command, random, _DRAWN_KEYS, blocking=how == "multi")
        if command.name.startswith("command|"):  # about another request
            other = random.choice(self.documented)
            about = grammar.make(other, random, _DRAWN_KEYS)
            request = command.words + about + ([KEYS[0]] if len(about) == 1 else [])  # 7.0 takes none of one word
        return self._with_reads(command, request)

    def _with_reads(self, command, request):
        """What is random is judged by what can be read before it; what remains of it is taken away."""
        if command.name == "randomkey":
            return [[b"KEYS", b"*"], request]
        if command.name == "dbsize":  # redis-server counts expired keys until somebody looks for them
            return [[b"EXISTS", key] for key in KEYS + OTHER_KEYS] + [request]
        if command.name in replies.SORTS and replies.is_sorted_by(request):  # elements of one weight have any order
            stored = [request[i + 1] for i, word in enumerate(request[:-1]) if word.upper() == b"STORE"]
            return [request] + ([[b"DEL", *stored]] if stored else [])
        if "lex" in command.name and len(request) > 2:  # means something only when all scores are the same
            same = [b"ZUNIONSTORE", KEYS[2], b"1", request[1], b"WEIGHTS", b"0"]
            return [same, [request[0], KEYS[2], *request[2:]]]
        if command.name in ("xclaim", "xautoclaim", "xreadgroup"):  # 7.2 makes the consumer even if it gets nothing
            return [*self._consumers_of(request), request]
        value = _READ_BEFORE.get(command.name)
        if value is None or len(request) < 2:
            return [request]
        read = [_WHOLE[value][0], request[1], *_WHOLE[value][1:]]
        return [read, request] + ([[b"SCARD", request[1]], [b"DEL", request[1]]] if command.name == "spop" else [])

    @staticmethod
    def _consumers_of(request):
        """XGROUP CREATECONSUMER for the consumer that a request names, at each of its keys."""
        group, consumer = (request + [b""] * 3)[2:4]
        return [[b"XGROUP", b"CREATECONSUMER", key, group, consumer] for key in request if key in KEYS]

    def last(self, family):
        """Reads all keys whole."""
        value = _VALUE_OF.get(family, family)
        kinds = list(_WHOLE) if value in ("generic", "scripting") else [value]
        requests = []
        for key in KEYS:
            requests += [[b"TYPE", key], [b"PTTL", key]]
            requests += [[_WHOLE[kind][0], key, *_WHOLE[kind][1:]] for kind in kinds
                         if _WHOLE[kind][0].decode().lower() in self.commands]
        if value == "stream" and "xinfo|stream" in self.commands:
            requests += [[b"XINFO", b"STREAM", key, b"FULL"] for key in KEYS[:3]]
        return Unit("plain", requests)


class _PartedWays(Exception):
    """From here on the two servers hold different values, for a reason that documented.py tells."""


def _differs(request, a, b, before):
    """(name, reply, reply) when the replies to one request differ, else None."""
    name = name_of(request)
    a, b = (documented.as_in_valkey(documented.as_in_7(name, reply)) for reply in (a, b))
    if replies.alike(name, a, b, before, request):
        return None
    if documented.is_changed_in_8(name, request):
        raise _PartedWays
    if documented.stays(name, a, b):
        if documented.parts_ways(name, a, b):
            raise _PartedWays
        return None
    if request[1:2] == [scripts.IN_RESP3] and replies.alike_but_scrambled(name, a, b):
        return None
    return name, a, b


def first_difference(requests, one, other):
    """The first request whose replies differ: (place, name, reply, reply), or None."""
    try:
        return _first_difference(requests, one, other)
    except _PartedWays:
        return None


def have_same_effect(requests, one, other):
    """Whether the replies are alike, and show no documented difference after which the keys differ."""
    try:
        return _first_difference(requests, one, other) is None
    except _PartedWays:
        return False


def _first_difference(requests, one, other):
    queued = None
    before = None
    for place, (request, a, b) in enumerate(zip(requests, one, other)):
        name = name_of(request)
        if queued is not None and name == "exec":
            difference = _differs_in_transaction(queued, a, b)
            queued = None
        else:
            difference = _differs(request, a, b, before)
            if name == "multi":
                queued = []
            elif queued is not None and a == (b"+", b"QUEUED"):
                queued.append(request)
        if difference is not None:
            return place, *difference
        before = (a, b)
    return None


def _differs_in_transaction(queued, a, b):
    if a == b:
        return None
    if a[0] != b"*" or b[0] != b"*" or a[1] is None or b[1] is None or len(a[1]) != len(b[1]):
        return "exec", a, b
    before = None
    for request, x, y in zip(queued, a[1], b[1]):
        difference = _differs(request, x, y, before)
        if difference is not None:
            return difference
        before = (x, y)
    return None
