"""The grammar of Redis' commands, as redis-server's COMMAND DOCS tells it, and random requests made from it."""

import oracles
import values

# Commands that would not come back, are another tool's matter, or change what the following sequences see.
LEFT_OUT = {"migrate", "wait", "pfdebug", "pfselftest", "script|debug", "script|kill", "function|kill",
            "function|stats", "function|dump", "function|restore", "auth", "quit", "reset", "hello", "client|kill",
            "client|pause", "client|unpause", "client|reply", "client|tracking", "client|caching", "client|list",
            "client|info", "client|id", "client|setname", "client|getname"}
GROUPS = {"string": "string", "list": "list", "set": "set", "hash": "hash", "sorted-set": "zset", "stream": "stream",
          "bitmap": "bitmap", "hyperloglog": "hyperloglog", "geo": "geo", "generic": "generic",
          "scripting": "scripting", "connection": "connection"}
OF_GROUP_SERVER = {
    "dbsize": "generic", "flushdb": "generic", "flushall": "generic", "swapdb": "generic",
    "command|getkeys": "connection", "command|getkeysandflags": "connection",
}


class Command:
    """name: as in COMMAND DOCS, "xgroup|create"; words: how a request begins."""

    def __init__(self, name, family, arguments):
        self.name, self.family, self.arguments = name, family, arguments
        self.words = [word.encode() for word in name.split("|")]


def commands_of(docs):
    """{name: Command} of the reply to COMMAND DOCS in RESP3, as plain dictionaries.

    Each redis-server tells them in another order, so they are sorted: a seed then always gives the same sequence."""
    found = {}
    for name, told in sorted(docs.items()):
        for name_of_row, row in sorted((told.get("subcommands") or {name: told}).items()):
            family = OF_GROUP_SERVER.get(name_of_row, GROUPS.get(told["group"]))
            if family is not None and name_of_row not in LEFT_OUT and not name_of_row.endswith("|help"):
                found[name_of_row] = Command(name_of_row, family, row.get("arguments", []))
    return found


class Request:
    """One request that is being made: its arguments, and which of them are keys."""

    def __init__(self, command, random, keys):
        self.command, self.random, self.keys = command, random, keys
        self.args = list(command.words)
        self.option_odds = random.choice((0.1, 0.3, 0.6))
        self.key_places = []
        self.count_place = None  # where the number of the keys that follow stands
        self.fields_place = None  # where the number of the fields of a hash stands

    def key(self):
        self.key_places.append(len(self.args))
        self.args.append(self.random.choice(self.keys))

    def settle_counts(self):
        if self.fields_place is not None:
            count = (len(self.args) - self.fields_place - 1) // (2 if self.command.name == "hsetex" else 1)
            if self.random.random() < 0.03:
                count = self.random.choice([0, -1, count - 1, count + 1, "x", 2**63])
            self.args[self.fields_place] = str(count).encode()
        if self.count_place is not None:
            count = sum(place > self.count_place for place in self.key_places)
            if self.command.name.endswith("store"):  # none of its keys stands after the others
                count = max(count, 1)
            if self.random.random() < 0.03:
                count = self.random.choice([0, -1, count - 1, "x", 2**63])
            self.args[self.count_place] = str(count).encode()


def make(command, random, keys, blocking=True):
    """A random request as a list of bytes. Without `blocking` it has no option that makes it wait."""
    request = Request(command, random, keys)
    _add_all(command.arguments, request, blocking)
    request.settle_counts()
    if random.random() < 0.06:
        _spoil(request)
    if command.name in _OPTIONS_AFTER_FIELDS and oracles.current == "redis" and random.random() < 0.3:
        _put_options_last(request)
    if command.name == "set":
        _avoid_two_replies(request.args)
    return request.args


def make_least(command, random, keys):
    """A request without options, of the form that the command expects."""
    request = Request(command, random, keys)
    _add_all([a for a in command.arguments if "optional" not in a.get("flags", ())], request, False, once=True)
    request.settle_counts()
    return request.args


def _add_all(arguments, request, blocking, once=False):
    random = request.random
    order = list(arguments)
    # Options may come in any order, as long as they stand side by side.
    if random.random() < 0.3:
        first = next((i for i, a in enumerate(order) if "optional" in a.get("flags", ())), len(order))
        last = first
        while last < len(order) and "optional" in order[last].get("flags", ()):
            last += 1
        options = order[first:last]
        random.shuffle(options)
        order[first:last] = options
    for argument in order:
        flags = argument.get("flags", ())
        if "optional" in flags and random.random() > request.option_odds:
            continue
        if argument.get("token") == "BLOCK" and not blocking:
            continue
        times = 1
        if "multiple" in flags and not once:
            times = random.choice((1, 1, 2, 2, 3, 4))
        token = argument.get("token")
        for turn in range(times):
            if token is not None and argument["type"] != "pure-token" and (turn == 0 or "multiple_token" in flags):
                request.args.append(_any_case(token, random))
            _add(argument, request, blocking, once)


def _add(argument, request, blocking, once):
    kind, random = argument["type"], request.random
    if kind == "oneof":
        choice = random.choice(argument["arguments"])
        if "token" in choice and choice["type"] != "pure-token":
            request.args.append(_any_case(choice["token"], random))
        _add(choice, request, blocking, once)
    elif kind == "block":
        if argument["name"] == "streams":
            return _add_streams(request)
        if argument["name"] == "ids":
            return _add_counted_ids(request)
        _add_all(argument["arguments"], request, blocking, once)
    elif kind == "pure-token":
        request.args.append(_any_case(argument["token"], random))
    elif kind == "key":
        request.key()
    elif argument["name"] == "numkeys":
        request.count_place = len(request.args)
        request.args.append(b"1")
    elif argument["name"] == "numfields":
        request.fields_place = len(request.args)
        request.args.append(b"1")
    else:
        request.args.append(values.draw(request.command, argument, random, request.args))


def _add_streams(request):
    count = request.random.choice((1, 1, 2))
    for _ in range(count):
        request.key()
    place = {"name": "id", "type": "string"}
    for _ in range(count):
        request.args.append(values.draw(request.command, place, request.random, request.args))


def _add_counted_ids(request):
    """The number of the ids of a stream, and these."""
    random = request.random
    count = random.choice((1, 1, 2, 3, 4))
    told = count if random.random() < 0.95 else random.choice([0, -1, count - 1, count + 1, "x", 2**63])
    request.args.append(str(told).encode())
    place = {"name": "id", "type": "string"}
    request.args += [values.draw(request.command, place, random, request.args) for _ in range(count)]


def _any_case(token, random):
    style = random.random()
    if style < 0.8:
        return token.encode()
    return (token.lower() if style < 0.95 else token.title()).encode()


def _spoil(request):
    """Makes the request one that a careless client would send. Keys stay keys, so that the slot stays the same."""
    random, args = request.random, request.args
    free = [place for place in range(len(request.command.words), len(args)) if place not in request.key_places]
    how = random.randrange(4)
    if how == 0 and free and free[-1] == len(args) - 1:
        args.pop()
    elif how == 1 and free and request.count_place is None:
        args[random.choice(free)] = random.choice(values.ODD)
    elif how > 1 and not _ends_in_keys(request.command.arguments) and request.command.name not in _GREW:
        args.append(random.choice([args[place] for place in free] + values.ODD))


# Redis 8.8 takes the options of these commands after the fields too. The number is the position of the first option.
_OPTIONS_AFTER_FIELDS = {"hexpire": 3, "hpexpire": 3, "hexpireat": 3, "hpexpireat": 3, "hgetex": 2, "hsetex": 2}


def _put_options_last(request):
    args, first, fields = request.args, _OPTIONS_AFTER_FIELDS[request.command.name], request.fields_place - 1
    args[first:] = args[fields:] + args[first:fields]


def _avoid_two_replies(args):
    """Redis 8.8 sends two replies to a SET with GET and a digest of the wrong length, so such a request loses GET."""
    if any(word.upper() in (b"IFDEQ", b"IFDNE") and len(digest) != 16 for word, digest in zip(args[3:], args[4:])):
        args[3:] = [word for word in args[3:] if word.upper() != b"GET"]


_GREW = {"zrank", "zrevrank"}  # 7.2 gave them an option, so that it judges what is added when it runs


def _ends_in_keys(arguments):
    """Whether what is added to a request would be a key, in another slot."""
    if not arguments:
        return False
    last = arguments[-1]
    if last["type"] == "block":
        return "multiple" in last.get("flags", ()) and any(part["type"] == "key" for part in last["arguments"])
    return last["type"] == "key" and "multiple" in last.get("flags", ())
