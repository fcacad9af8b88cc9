"""Arguments near the edges: what a parameter of a name and type is given."""

import oracles

LONG = b"long text " * 12  # longer than what the compact encodings take
ODD = [b"", b"0", b"-1", b"x", b"\xff\r\n", b"nan", b"NX", b"COUNT", b"LIMIT", b"9223372036854775808", b"1.5", b"*"]
WORDS = [b"a", b"b", b"c", b"d", b"e", b"1", b"2", b"3", b"10", b"-5", b"3.5", b"", b"A", b"\x00\xff\r\n\x80", b"a b",
         b"007", b"9223372036854775807", b"-9223372036854775808", b"9223372036854775808", "ü€".encode(), LONG]
COUNTS = [b"1", b"2", b"3", b"5", b"10", b"1", b"2", b"0", b"-1", b"-2"]
SMALL = [b"0", b"1", b"2", b"3", b"5", b"10", b"-1", b"-2", b"-3", b"-10"]
EDGES = [b"9223372036854775807", b"-9223372036854775808", b"9223372036854775808", b"2147483648", b"4294967296", b"-0",
         b"+1", b" 1", b"1 ", b"01", b"1.0", b"", b"0x1", b"abc", b"1e3", b"-9223372036854775807"]
DOUBLES = [b"0", b"1", b"2", b"-1", b"1.5", b"3.14159", b"-0.1", b"10", b"100", b"0.1", b"0.30000000000000004",
           b"1e3", b"17179869184", b"1e17", b"123456789012345678"]
DOUBLE_EDGES = [b"inf", b"-inf", b"+inf", b"Infinity", b"nan", b"-0", b"1e308", b"-1e308", b"1e400", b"5e-324", b".5",
                b"1.", b"0x10", b"", b"abc", b" 1", b"1 ", b"1e", b"1.7976931348623157e308", b"9007199254740993"]
INDEXES = [b"0", b"1", b"2", b"3", b"5", b"-1", b"-2", b"-3", b"100", b"-100"]
SCORE_LIMITS = [b"-inf", b"+inf", b"0", b"(0", b"1", b"(1", b"2", b"3.5", b"(10", b"-inf", b"100"]
SCORE_LIMIT_EDGES = [b"(inf", b"(-inf", b"nan", b"(", b"x", b"", b"((1", b"(nan", b"-5", b"1e400"]
LEX_LIMITS = [b"-", b"+", b"[a", b"(a", b"[b", b"(c", b"[d", b"[e", b"[1", b"-", b"+"]
LEX_LIMIT_EDGES = [b"[", b"(", b"a", b"", b"-inf", b"(\xff", b"+x", b"-x"]
STREAM_IDS = [b"0", b"0-0", b"1", b"1-0", b"1-1", b"1-2", b"2", b"2-1", b"3-0", b"5-5", b"7", b"10-1", b"100"]
STREAM_ID_EDGES = [b"18446744073709551615-18446744073709551615", b"18446744073709551615", b"1-18446744073709551615",
                   b"18446744073709551616", b"-1", b"1-", b"-", b"+", b"x-1", b"", b"1-1-1", b"1-x", b"$", b">", b"*"]
STREAM_LIMIT_EDGES = [b"(-", b"(18446744073709551615-18446744073709551615", b"(x", b"(0-0", b"", b"($", b"(+"]
TIME_EDGES = [b"0", b"-1", b"9223372036854775807", b"9223372036854775", b"-9223372036854775808", b"x", b"1.5", b"",
              b"9223372036854775808"]
PLACES = [(b"13.361389", b"38.115556"), (b"15.087269", b"37.502669"), (b"2.3522", b"48.8566"),
          (b"-122.4194", b"37.7749"), (b"0", b"0"), (b"180", b"85.05112878"),
          (b"-180", b"-85.05112878"), (b"179.9", b"10"), (b"-179.9", b"10"),
          (b"13.4", b"38.1"), (b"13.5", b"38.2"), (b"181", b"0"), (b"0", b"86"), (b"nan", b"0"), (b"x", b"0")]
RADII = [b"0", b"1", b"10", b"100", b"200", b"1000", b"5000", b"20000", b"1000000", b"0.5", b"-1", b"x", b"1e10"]
PATTERNS = [b"*", b"*", b"a*", b"?", b"[a-c]", b"[^a]*", b"*{t}*", b"{t}*", b"\\*", b"", b"x", b"*1*", b"["]
SORT_PATTERNS = [b"{t}w*", b"{t}h*->f", b"#", b"{t}nosort", b"*", b"{t}*->", b"{t}s*"]
BIT_TYPES = [b"u8", b"i8", b"u1", b"i1", b"u16", b"i5", b"u63", b"i64", b"u32",
             b"U8", b"u64", b"i65", b"u0", b"x8", b"u"]
BIT_OFFSETS = [b"0", b"1", b"7", b"8", b"9", b"100", b"#0", b"#1", b"#5", b"1000",
               b"-1", b"#-1", b"#", b"x", b"4294967296"]
# The digests of "10", "some text", "ohmytext", "mynewtext", "a" and "1", which keys often hold.
DIGESTS = [b"d0698444ed39c832", b"9adb6b467fc89847", b"C5BD71B3A5512E5E", b"0462dacc62893b93", b"e6c632b61e964e1f",
           b"65cd25028f98f158"]
GROUPS = [b"g1"] * 9 + [b"g2", b"g2", b"", b"none"]
CONSUMERS = [b"alice"] * 4 + [b"bob", b"bob", b"", b"nobody"]

# Numbers whose size decides how much is answered or stored stay small or are refused.
REPEATS = [b"0", b"1", b"2", b"3", b"5", b"100", b"-1", b"-2", b"-5", b"-30", b"9223372036854775808", b"x",
           b"-9223372036854775808", b"1.0"]


def _mostly(random, usual, edges, odds=0.1):
    return random.choice(edges if random.random() < odds else usual)


def draw(command, argument, random, before):
    """A value for `argument` of `command`, as bytes; `before` is the request so far."""
    name, kind, own = argument["name"], argument["type"], command.name
    by_family = _FAMILIES.get(command.family)
    if by_family is not None:
        value = by_family(own, name, random, before)
        if value is not None:
            return value
    if name == "pattern":
        return random.choice(SORT_PATTERNS if own.startswith("sort") else PATTERNS)
    if name == "cursor":
        return _mostly(random, [b"0"], [b"x", b"", b" 0"])
    if name == "timeout":
        return _mostly(random, [b"0", b"0.1", b"1"], [b"-1", b"x", b"nan", b"inf", b"1e20", b""], 0.2)
    if kind == "unix-time":
        unit = b"000" if "milli" in name else b""
        return _mostly(random, [b"4102444800" + unit, b"4102444900" + unit], [b"1", *TIME_EDGES], 0.2)
    if name in ("seconds", "milliseconds", "ms", "ttl"):
        # Never the same twice: whether it is later than before would depend on the millisecond.
        to_come = random.randrange(100, 10**7) * (1 if name == "seconds" else 1000)
        return _mostly(random, [b"%d" % to_come], TIME_EDGES, 0.15)
    if kind == "double":
        return _mostly(random, DOUBLES, DOUBLE_EDGES)
    if kind == "integer":
        if own in ("srandmember", "hrandfield", "zrandmember"):
            return random.choice(REPEATS)
        if name in ("db", "destination-db", "index1", "index2"):
            return _mostly(random, [b"0", b"1", b"1"], [b"16", b"-1", b"x", b"4294967296"])
        return _mostly(random, COUNTS if name in ("count", "limit", "len", "num-matches") else SMALL, EDGES)
    return random.choice(random.choice((WORDS[:6], WORDS[:12], WORDS[:12], WORDS)))


def _string(own, name, random, before):
    if name.endswith("-digest"):
        return _mostly(random, DIGESTS, [b"462dacc62893b93", b"", b"z" * 16, b"0" * 17])
    if name in ("ifeq-value", "ifne-value", "comparison-value"):
        return random.choice([b"10", b"some text", b"ohmytext", b"mynewtext", b"a", b"1", b""])
    if name in ("lowerbound", "upperbound"):
        if b"BYFLOAT" in map(bytes.upper, before):
            return _mostly(random, DOUBLES, DOUBLE_EDGES, 0.2)
        return _mostly(random, [*SMALL, b"11", b"12", b"100"], EDGES, 0.2)
    if own == "setrange" and name == "offset":
        return _mostly(random, [b"0", b"1", b"5", b"20", b"300"], [b"-1", b"536870912", b"x", b"9223372036854775807"])
    if name in ("value", "increment", "decrement") and own not in ("incrbyfloat", "incrby", "decrby"):
        return random.choice(WORDS + [b"1", b"10", b"5.0", b"ohmytext", b"mynewtext", b"1e5", b" 1", b"-0"])
    return None


def _hash(_, name, random, __):
    if name == "unix-time-milliseconds" and oracles.current == "valkey":  # only it keeps times after the year 4199
        return _mostly(random, [b"4102444800000", b"4102444900000"], [b"1", b"0", b"-1", b"x", b""], 0.2)
    return None


def _bitmap(own, name, random, _):
    if name == "encoding":
        return _mostly(random, BIT_TYPES[:9], BIT_TYPES[9:])
    if name == "offset":
        if own == "setbit":
            return _mostly(random, [b"0", b"1", b"7", b"8", b"100", b"4000"], [b"-1", b"4294967296", b"x", b""])
        return _mostly(random, BIT_OFFSETS[:10] if "field" in own else BIT_OFFSETS[:6], BIT_OFFSETS[10:])
    if name == "operation":
        return random.choice([b"AND", b"OR", b"XOR", b"NOT", b"not", b"and", b"NAND"])
    if own in ("setbit", "bitpos") and name in ("value", "bit"):
        return _mostly(random, [b"0", b"1"], [b"2", b"-1", b"x", b""])
    if name in ("value", "increment"):
        return _mostly(random, [b"1", b"-1", b"100", b"127", b"200", b"255", b"-100"], EDGES)
    return None


def _zset(own, name, random, before):
    if name in ("start", "stop", "min", "max"):
        if "lex" in own:
            return _mostly(random, LEX_LIMITS, LEX_LIMIT_EDGES)
        if own in ("zremrangebyrank", "zrevrange"):
            return _mostly(random, INDEXES, EDGES)
        if own not in ("zrange", "zrangestore"):
            return _mostly(random, SCORE_LIMITS, SCORE_LIMIT_EDGES)
        # BYSCORE and BYLEX come later; both limits are of one kind.
        if name in ("stop", "max"):
            return random.choice(next((kind for kind in (LEX_LIMITS, SCORE_LIMITS[:2]) if before[-1] in kind), INDEXES))
        return random.choice(random.choice((INDEXES, INDEXES, SCORE_LIMITS, LEX_LIMITS)))
    if own == "zincrby" and name == "increment":
        return _mostly(random, DOUBLES, DOUBLE_EDGES)
    if name == "weight":
        return _mostly(random, [b"1", b"2", b"0", b"-1", b"0.5"], DOUBLE_EDGES)
    return None


def _stream(own, name, random, _):
    if name in ("group", "groupname"):
        return random.choice(GROUPS)
    if name in ("consumer", "consumername"):
        return random.choice(CONSUMERS)
    if name == "min-idle-time" and own == "xreadgroup":
        # Only what XNACK has released. The order of the others would depend on the millisecond of their delivery.
        return _mostly(random, [b"100000000"], [b"-1", b"x", b"", b"9223372036854775807"])
    if name == "min-idle-time":
        return _mostly(random, [b"0", b"0", b"100000000"], [b"-1", b"x", b""])
    if name in ("start", "end") and own != "xautoclaim":
        usual = b"-" if (name == "start") else b"+"
        return _mostly(random, [usual, usual, usual, b"(1-1", b"(2", *STREAM_IDS[:9]], STREAM_LIMIT_EDGES)
    if name in ("id", "last-id", "start", "max_deleted_entry_id"):
        if own == "xreadgroup" and random.random() < 0.7:
            return b">"
        if own == "xread" and random.random() < 0.2:
            return b"+"
        if own == "xadd" and random.random() < 0.3:
            return random.choice([b"1-*", b"2-*", b"5-*", b"100-*", b"x-*"])
        return _mostly(random, STREAM_IDS[:9] if own != "xadd" else STREAM_IDS, STREAM_ID_EDGES)
    if name == "threshold":
        return _mostly(random, [b"0", b"1", b"2", b"3", b"5"], [b"-1", b"2-1", b"1-2", b"x", b"100"], 0.3)
    if name == "milliseconds":  # of BLOCK, within MULTI
        return _mostly(random, [b"0", b"1", b"100"], [b"-1", b"x", b""])
    if name == "ms":
        return _mostly(random, [b"0", b"100000"], [b"-1", b"x"])
    return None


def _geo(own, name, random, before):
    if name == "longitude":
        return random.choice(PLACES[:11] if random.random() < 0.95 else PLACES)[0]
    if name == "latitude":
        return next((latitude for longitude, latitude in PLACES if longitude == before[-1]), b"0")
    if name in ("radius", "width", "height"):
        return _mostly(random, RADII[:10], RADII[10:])
    if name.startswith("member"):
        return random.choice(WORDS[:5])
    return None


def _generic(own, name, random, _):
    if name == "type":
        return random.choice([b"string", b"list", b"hash", b"set", b"zset", b"stream", b"STRING", b"x"])
    if own == "restore" and name == "serialized-value":
        return random.choice([b"", b"x", b"\x00\xc0\x01\x0a\x00" + bytes(8)])  # a checksum of 0 is not checked
    if own == "scan" and name == "count":
        return _mostly(random, [b"1", b"10", b"1000"], [b"0", b"-1", b"x"])
    return None


_FAMILIES = {"string": _string, "hash": _hash, "bitmap": _bitmap, "zset": _zset, "stream": _stream,
             "geo": _geo, "generic": _generic}
