"""Replies of two servers: reading them, and whether they say the same.

Replies are compared as they come, byte by byte. Where they differ, they are taken apart: what has no order is compared
as a set, what is random by membership in what the command before it read, and times within a tolerance.
"""

import re
import time

SECONDS_APART = 10  # between the two servers' executions of one sequence

UNORDERED = {"smembers", "sunion", "sinter", "sdiff", "hkeys", "hvals", "keys", "command|list", "command|getkeys"}
DEEPLY_UNORDERED = {"function|list", "command|info", "command|getkeysandflags"}
PAIRS_UNORDERED = {"hgetall"}  # in RESP2 a flat list
RANDOM = {"spop", "srandmember", "hrandfield", "zrandmember", "randomkey"}
SCANS = {"scan", "sscan", "hscan", "zscan"}
SORTS = {"sort", "sort_ro"}
TIMES_LEFT = {"ttl": 1, "pttl": 1000, "expiretime": 1, "pexpiretime": 1000}
FIELD_TIMES_LEFT = {"h" + name: name for name in TIMES_LEFT}  # an array of such replies
# What EVAL told is known at one router or node, and another one's SCRIPT FLUSH reaches it a moment later.
OPAQUE = {"dump", "memory|usage", "time", "object|idletime", "script|exists"}
WITH_DOUBLES = ("z", "bz", "geo", "eval", "fcall")


def parse(data, place=0):
    """(reply, next place): a reply is (kind, value), kind being its first byte."""
    end = data.index(b"\r\n", place)
    kind, rest = data[place:place + 1], data[place + 1:end]
    place = end + 2
    if kind in b"$=!":
        size = int(rest)
        if size < 0:
            return (kind, None), place
        return (kind, data[place:place + size]), place + size + 2
    if kind in b"*~>%":
        count = int(rest)
        if count < 0:
            return (kind, None), place
        items = []
        for _ in range(count * 2 if kind == b"%" else count):
            item, place = parse(data, place)
            items.append(item)
        return (kind, items), place
    return (kind, rest), place


def parse_all(data):
    replies, place = [], 0
    while place < len(data):
        reply, place = parse(data, place)
        replies.append(reply)
    return replies


def shown(reply):
    kind, value = reply
    if value is None:
        return "(nil)" if kind != b"*" else "(nil array)"
    if kind in b"*~>%":
        left, right = {b"*": "[]", b"~": "{}", b"%": "{}", b">": "<>"}[kind]
        items = [shown(item) for item in value[:40]] + (["..."] if len(value) > 40 else [])
        if kind == b"%":
            items = [f"{a}: {b}" for a, b in zip(items[::2], items[1::2])]
        return left + ", ".join(items) + right
    if kind in b"$=":
        text = repr(value[:200])[2:-1]
        return f'"{text}"' + ("..." if len(value) > 200 else "")
    return {b"_": "(null)"}.get(kind, (kind + value).decode(errors="backslashreplace"))


_number = re.compile(rb"-?\d+$")
_double = re.compile(rb"-?\d+(\.\d+)?(e[-+]\d+)?$")
_stream_id = re.compile(rb"(\d{13})-\d+$")


def _is_now(value, scale):
    return abs(int(value) - time.time() * scale) < 3600 * scale


def _near_in_time(a, b):
    """Both are times near the present, in seconds or milliseconds, or ids of a stream made of them."""
    ids = _stream_id.match(a), _stream_id.match(b)
    if all(ids):
        a, b = ids[0][1], ids[1][1]
    if not (_number.match(a) and _number.match(b)):
        return False
    for digits, scale in ((13, 1000), (10, 1)):
        if len(a) == len(b) == digits:
            return _is_now(a, scale) and _is_now(b, scale) and abs(int(a) - int(b)) <= SECONDS_APART * scale
    return False


def _flat(reply):
    kind, value = reply
    if kind in b"*~%>" and value is not None:
        for item in value:
            yield from _flat(item)
    else:
        yield value


def _ordered(reply):
    """The same for two replies that differ in the order of what has none."""
    return repr(_sorted_inside(reply))


def _sorted_inside(reply):
    kind, value = reply
    if value is None or kind not in b"*~%>":
        return reply
    items = [_sorted_inside(item) for item in value]
    if kind == b"%":
        return kind, sorted(zip(items[::2], items[1::2]), key=repr)
    return kind, sorted(items, key=repr) if kind == b"~" else items


def same(a, b):
    """Whether two replies say the same, for commands without rules of their own."""
    if a == b:
        return True
    (kind, x), (other_kind, y) = a, b
    if kind != other_kind or x is None or y is None:
        return False
    if kind in b"*>":
        return len(x) == len(y) and all(map(same, x, y))
    if kind in b"~%":
        if _ordered(a) == _ordered(b) or (len(x) == len(y) and all(map(same, x, y))):
            return True
        if kind == b"%" and len(x) == len(y):  # maps whose values are times
            right = {repr(key): value for key, value in zip(y[::2], y[1::2])}
            return all(repr(key) in right and same(value, right[repr(key)]) for key, value in zip(x[::2], x[1::2]))
        return False
    if x.startswith(b"HYLL") and y.startswith(b"HYLL"):  # bytes 8 to 15 keep the latest count, if somebody asked
        return x[:8] + x[16:] == y[:8] + y[16:]
    return _near_in_time(x, y)


def _as_set(reply):
    kind, value = reply
    return kind, sorted(map(_ordered, value)) if value is not None and kind in b"*~" else value


def _timeless(reply):
    """With one word for all times near the present."""
    kind, value = reply
    if kind in b"*~%" and value is not None:
        return kind, [_timeless(item) for item in value]
    return (kind, b"now") if value is not None and _near_in_time(value, value) else reply


def _deeply_sorted(reply):
    kind, value = reply
    return kind, sorted(map(_deeply_sorted, value), key=repr) if kind in b"*~%" and value is not None else value


def _as_pairs(reply):
    kind, value = reply
    if kind != b"*" or value is None or len(value) % 2:
        return _as_set(reply) if kind == b"*" else _ordered(reply)
    return kind, sorted(zip(map(_ordered, value[::2]), map(_ordered, value[1::2])))


def _shape(reply):
    kind, value = reply
    return (kind, [_shape(item) for item in value]) if kind in b"*~%" and value is not None else (kind, value is None)


def _random_alike(a, b, read_before):
    """read_before: the replies of both servers to the command before, which read the whole value."""
    if _shape(a) != _shape(b):
        return False
    if read_before is None or a[0] == b"-":
        return a == b
    return all(set(_flat(reply)) <= {*_flat(before), None} for reply, before in zip((a, b), read_before))


def _scans_alike(a, b, begins):
    if a[0] != b"*" or b[0] != b"*" or len(a[1]) != 2 or len(b[1]) != 2:
        return a == b
    if begins and a[1][0][1] == b[1][0][1] == b"0":
        return _as_pairs(a[1][1]) == _as_pairs(b[1][1]) or _as_set(a[1][1]) == _as_set(b[1][1])
    return _shape(a)[1][0] == _shape(b)[1][0]  # where a cursor leads is each server's own matter




# Fields of XINFO that depend on the millisecond, or that only some versions have.
_NOT_COMPARED = (b"idle", b"inactive", b"active-time", b"nacked-count", b"idmp-duration", b"idmp-maxsize",
                 b"pids-tracked", b"iids-tracked", b"iids-added", b"iids-duplicates")


def _without_idle_times(reply, name):
    """Consumers of streams without what depends on the millisecond, and without what later versions add."""
    kind, value = reply
    if kind not in b"*%" or value is None:
        return reply
    if name in ("xpending", "xreadgroup") and len(value) == 4 and value[2][0] == b":" and value[2][1] != b"-1":
        return kind, [value[0], value[1], (b":", b"idle"), value[3]]
    items = [_without_idle_times(item, name) for item in value]
    for place in range(len(items) - 2, -1, -1):
        if items[place][1] in _NOT_COMPARED and items[place + 1][0] == b":":
            del items[place:place + 2]
    return kind, items


def _doubles_alike(reply):
    """Doubles in one form: 7.0.15 prints 17 digits, 7.2 as few as read back, and integers up to 2^62 in full. Small
    sorted sets keep no sign of zero; SORT makes them large ones in Redis, which keep it."""
    kind, value = reply
    if value is None or kind not in b"*~%>$,":
        return reply
    if kind in b"*~%>":
        return kind, [_doubles_alike(item) for item in value]
    return kind, repr(float(value) + 0.0).encode() if _double.match(value) else value


def is_sorted_by(request):
    return any(word.upper() == b"BY" for word in request)


def alike_but_scrambled(name, a, b):
    """Scripts make arrays of RESP3's maps, in an order that means nothing."""
    a, b = (_deeply_sorted(_timeless(_without_idle_times(reply, name))) for reply in (a, b))
    return a == b


def alike(name, a, b, read_before=None, request=()):
    """Whether replies `a` and `b` to a request for the command `name` ("xinfo|stream") say the same."""
    if a == b:
        return True
    if name.startswith(WITH_DOUBLES):
        a, b = _doubles_alike(a), _doubles_alike(b)
        read_before = read_before and tuple(map(_doubles_alike, read_before))
    if name in UNORDERED:
        return _as_set(a) == _as_set(b)
    if name in DEEPLY_UNORDERED:
        return _deeply_sorted(a) == _deeply_sorted(b)
    if name in PAIRS_UNORDERED:
        return _as_pairs(a) == _as_pairs(b)
    if name in RANDOM:
        return _random_alike(a, b, read_before)
    if name in SCANS:
        return _scans_alike(a, b, b"0" in request[1:3])
    if name in TIMES_LEFT and a[0] == b[0] == b":":
        x, y = int(a[1]), int(b[1])
        return min(x, y) >= 0 and abs(x - y) <= SECONDS_APART * TIMES_LEFT[name]
    if name in FIELD_TIMES_LEFT and a[0] == b[0] == b"*" and len(a[1]) == len(b[1]):
        return all(alike(FIELD_TIMES_LEFT[name], x, y) for x, y in zip(a[1], b[1]))
    if name in OPAQUE:
        return _shape(a) == _shape(b)
    if name in SORTS and is_sorted_by(request):
        return a[0] == b[0] == b"*" and len(a[1]) == len(b[1])
    if name.startswith("xinfo") or name in ("xpending", "xreadgroup"):
        return same(_without_idle_times(a, name), _without_idle_times(b, name))
    return same(a, b)
