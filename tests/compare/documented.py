"""The known differences between Chainring's replies and those of the reference server, with their reasons.

Chainring follows Redis 7.4. The usual reference is Debian's redis-server: 7.0.15 on Debian 12, and 8.0 on Debian 13.
oracles.py has the others.
"""

import re

import oracles

_WAIT = {"blpop", "brpop", "blmove", "brpoplpush", "blmpop", "bzpopmin", "bzpopmax", "bzmpop", "xread", "xreadgroup"}

# What Redis 7.2 or later answers instead: commands, 7.0.15's answer, the newer one, and where it is to be found.
# Answers are regular expressions for the whole of an error, a text or a number; None stands for any.
NEWER = [
    ({"get"}, rb"[\d.]+e\+\d+", rb"\d+", "7.2, src/script_lua.c: the shortest form of a script's numbers"),
    (_WAIT, None, rb"ERR timeout is out of range.*", "7.2, src/timeout.c"),
    ({"command|getkeys", "command|getkeysandflags"}, rb"ERR wrong number of arguments.*", rb"ERR .*",
     "7.2, src/commands/command-getkeys.json: commands of one word are taken"),
    ({"bitcount", "bitpos"}, None, rb"ERR (syntax error|value is not an integer or out of range).*",
     "8.0, redis/redis#11734 and #12394: arguments are judged before the key"),
    ({"bitcount"}, rb"ERR syntax error.*", None, "Valkey 8.0's release notes: BITCOUNT takes a start without an end"),
    ({"lpos"}, None, rb"ERR value is out of range, value must between .*", "7.2, src/t_list.c"),
    ({"zrank", "zrevrank"}, rb"ERR [Ww]rong number of arg.*", None, "7.2: WITHSCORE"),
    ({"object|encoding"}, rb"quicklist", rb"listpack", "7.2's release notes: small lists are listpacks"),
    ({"object|encoding"}, rb"hashtable", rb"listpack", "7.2's release notes: small sets are listpacks"),
    ({"xsetid"}, None, rb"ERR The ID specified in XSETID is smaller than .*",
     "7.2, src/t_stream.c: it judges the id by deleted entries too, and in another order"),
    ({"xgroup|createconsumer"}, rb"1", rb"0", "7.2's release notes: XREADGROUP makes its consumer in any case"),
    ({"xinfo|consumers"}, None, None, "7.2's release notes: the same, and the field 'inactive'"),
    ({"xread", "xreadgroup"}, rb"ERR xread(group)? command is not allowed with BLOCK option from scripts.*", None,
     "7.4's release notes: with BLOCK in a script they answer as if the time were up"),
    ({"xread", "xreadgroup"}, rb"ERR Unbalanced .*", rb"ERR Unbalanced '.*", "8.8: the error names the ids that fit"),
    ({"xreadgroup"}, rb"ERR Invalid stream ID .*", rb"ERR The \+ ID is meaningless .*", "7.4: XREAD has the id +"),
]

# Differences that stay, in the same form, with the reason. The manual has it too.
_GETKEYS = {"command|getkeys", "command|getkeysandflags"}
_CANNOT_RUN = "Of a request that could not run, Redis tells keys by some rules and an error by others."
OURS = [
    (_GETKEYS, rb"ERR Invalid .*", None, _CANNOT_RUN),
    (_GETKEYS, None, rb"ERR Invalid .*", _CANNOT_RUN),
    ({"sort", "sort_ro"}, rb"ERR One or more scores can't be converted into double", None,
     "After one number that was out of range, Redis refuses all others until errno is set back."),
    ({"hpexpireat", "hgetex", "hsetex"}, rb"ERR invalid expire time in .*", None,
     "As in Valkey, a Unix time in milliseconds may lie after the year 4199."),
    ({"object|refcount"}, None, rb"1", "Values are not shared, so every value has one reference."),
    ({"object|encoding"}, rb"embstr|raw", rb"int", "A number is stored as one, however it was made."),
    ({"object|encoding"}, rb"skiplist", rb"listpack", "A sorted set stays as it is when SORT reads it."),
    ({"object|encoding"}, rb"listpackex", rb"listpack", "A hash is converted only when a field gets a deadline."),
    ({"object|encoding"}, rb"raw", rb"embstr", "A short HyperLogLog is stored beside its key."),
    ({"scan", "sscan", "hscan", "zscan"}, None, rb"ERR invalid cursor.*", "A cursor is written in digits only."),
]

# What Redis 8.0 answers differently than both 7.2 and Chainring, in the same form. These differences are accepted only
# when the reference has version 8 or a later one, which includes Valkey.
REDIS_8 = [
    ({"lrem"}, rb"ERR value is out of range, value must between .*", None, "It refuses the lowest 64-bit count."),
    ({"lset"}, rb"OK", rb"ERR index out of range", "It truncates an index to 32 bits in a small list."),
    ({"client|setinfo"}, rb"OK", rb"ERR .* cannot contain .*", "It checks a value only up to its first NUL byte."),
]
reference_is_8 = False  # compare.py sets it

# The commands on deadlines of fields follow Redis 8.8. Redis 8.0 and Valkey take no option after the fields, and they
# have other texts and another order for the errors.
_FIELD_COMMANDS = {"hexpire", "hpexpire", "hexpireat", "hpexpireat", "hgetex", "hsetex"}
_FIELDS_ONLY = {"httl", "hpttl", "hexpiretime", "hpexpiretime", "hpersist", "hgetdel"}  # they have no options
_ERROR = rb"(ERR|WRONGTYPE) .*"
BEFORE_REDIS_8_8 = [
    (_FIELD_COMMANDS, _ERROR, _ERROR, "It has other errors."),
    (_FIELD_COMMANDS, rb"ERR (The `numfields` parameter|Parameter `numFields`|numfields should|wrong number).*", None,
     "It takes no option after the fields."),
]

# What only the current Redis answers differently, in the same form.
REDIS_8_8 = [
    ({"restore"}, None, rb"ERR DUMP payload version or checksum are wrong.*", "It takes a checksum of 0 as none."),
    ({"delex"}, rb"ERR Key should be of string type.*", rb"WRONGTYPE .*", "Chainring has released this error code."),
    (_FIELD_COMMANDS, rb"ERR unknown argument: .*", rb"ERR unknown argument: .*", "It cuts the word at a NUL byte."),
    ({"hsetex"}, rb"ERR unknown argument: NX.*", None, "It does not have Valkey's NX."),
]

# What only the current Valkey answers differently, in the same form.
VALKEY_9 = [
    ({"msetex"}, rb"ERR .*", rb"ERR (invalid numkeys value|wrong number of key-value pairs).*", "It has other errors."),
    ({"getex"}, rb"ERR (value is not an integer|invalid expire time).*", None, "It checks the time before the key."),
    ({"hsetex"}, rb"0", rb"ERR (value is not an integer|invalid expire time).*", "It checks NX and XX first."),
    (_FIELD_COMMANDS, None, rb"ERR invalid expire time in .*", "It takes deadlines of fields beyond 2^46 ms."),
    (_FIELDS_ONLY, _ERROR, _ERROR, "It has other errors."),
    (_FIELDS_ONLY, None, rb"ERR Mandatory argument FIELDS .*", "It takes any word for FIELDS."),
    ({"object|encoding"}, rb"hashtable", rb"listpackex", "It keeps deadlines of fields only in hash tables."),
    ({"scan"}, rb"ERR unknown type name .*", None, "It refuses a type that it does not know."),
    ({"evalsha", "evalsha_ro"}, rb"NOSCRIPT .*", rb"NOSCRIPT .*", "The error has a new text."),
    ({"eval", "eval_ro", "script|load"}, rb"ERR Could not find scripting engine .*", rb"ERR Unexpected engine .*",
     "The error has a new text."),
    ({"client|unblock"}, None, rb"ERR unknown subcommand or wrong number .*", "It ignores extra arguments."),
    ({"georadiusbymember", "georadiusbymember_ro", "geosearch", "geosearchstore"}, rb"ERR member .* does not exist.*",
     rb"ERR could not decode requested zset member.*", "The error has a new text."),
]


def _matches(pattern, reply):
    return pattern is None or isinstance(reply[1], bytes) and re.fullmatch(pattern, reply[1], re.DOTALL)


def stays(name, expected, got):
    """Whether this difference is one of these."""
    of_oracle = {"redis": REDIS_8_8, "valkey": VALKEY_9}.get(oracles.current, [])
    if oracles.current != "redis":
        of_oracle = of_oracle + BEFORE_REDIS_8_8
    return any(name in names and _matches(theirs, expected) and _matches(ours, got)
               for names, theirs, ours, _ in NEWER + OURS + (REDIS_8 if reference_is_8 else []) + of_oracle)


def parts_ways(name, expected, got):
    """Whether one server has changed a key and the other has refused, so that what follows cannot be compared."""
    writes = name in ("xsetid", "lrem", "lset", "restore") or name in {*_FIELD_COMMANDS, "hpersist", "hgetdel"}
    return writes and expected[0] != got[0] and b"-" in (expected[0], got[0])


def is_changed_in_8(name, request):
    """Whether the reference has version 8, and treats this request differently than 7.2 does."""
    words = [word.lower() for word in request]
    if oracles.current == "valkey" and name.startswith(("z", "geo")) and b"0x10" in words:
        return True  # it refuses hexadecimal floating-point numbers
    if oracles.current != "redis" and (b"aggregate", b"count") in zip(words, words[1:]):
        return True  # only Redis 8.8 has it
    if name == "xread":  # 7.0 refuses the id "+", which stands for the last entry
        return not reference_is_8 and b"+" in words
    if name == "xreadgroup":  # Redis ignores CLAIM for the streams that follow one whose id is not ">"
        return b"claim" in words and words[-1] == b">" and words[-2] != b">" and words[-3] != b"streams"
    if name == "command|getkeysandflags":  # the destination of SINTERSTORE has the flag OW instead of RW
        if oracles.current == "valkey" and {b"hsetex", b"hgetex", b"ifeq"} & set(words):
            return True  # it gives their keys other flags than Redis does
        return reference_is_8 and b"sinterstore" in words
    # With a negative offset, 7.2 returns nothing, and 8.0 counts from the end of a large sorted set.
    offsets = [after for word, after in zip(words, words[1:]) if word == b"limit"]
    return reference_is_8 and name.startswith(("zrange", "zrevrange")) and any(one[:1] == b"-" for one in offsets)


def as_in_7(name, reply):
    """The reply without what the versions report differently.

    Version 8 prints coordinates in their shortest form instead of with 17 decimals. Each version estimates differently
    how many entries a consumer group has read, and how far it lags. In that, Chainring follows the current Redis.
    """
    kind, value = reply
    if value is None or not (reference_is_8 or name.startswith("xinfo")):
        return reply
    if kind in b"*%":
        fields = (b"lag", b"entries-read") if name.startswith("xinfo") and oracles.current != "redis" else ()
        estimates = {place + 1 for place, item in enumerate(value) if item[1] in fields}
        return kind, [(b":", b"0") if at in estimates else as_in_7(name, item) for at, item in enumerate(value)]
    if name.startswith("geo") and kind in b"$," and re.fullmatch(rb"-?\d+\.\d{5,}(e-\d+)?", value):
        return kind, b"%.17f" % float(value)
    return reply


def as_in_valkey(reply):
    """The reply with the wording of Valkey, if that is the reference.

    Its errors about scripts do not name the script. They also leave out the word Redis, or replace it.
    """
    kind, value = reply
    if oracles.current != "valkey" or value is None:
        return reply
    if kind in b"*%":
        return kind, [as_in_valkey(item) for item in value]
    if kind in b"-$":
        value = re.sub(rb" script: \w+, on ", b" script: on ", value).replace(b"Lua redis lib command", b"Command")
        value = re.sub(rb"\b(Redis|Valkey|redis lib|redis|server)[ .]", b"", value)
    return kind, value


def has_other_events(name, request):
    """Whether the reference may publish other keyspace events for this request."""
    words = [word.lower() for word in request]
    if name == "bitfield":  # Redis has no event if all writes fail, although the string may have grown
        return b"fail" in words
    if name == "msetex" and oracles.current == "valkey":  # it publishes `expire` after `set`, and Redis before
        return True
    if oracles.current == "redis" and name not in ("set", "msetex"):
        return False
    # The servers disagree about a deadline that has passed. Redis 7.0 stores the key first, 8.8 deletes it at once, and
    # Valkey publishes `expired` or `hexpired`.
    times = [after for word, after in zip(words, words[1:]) if word in (b"exat", b"pxat", b"ex", b"px")]
    if oracles.current == "valkey" and "expire" in name:
        times = words[words.index(name.encode()):][2:3]
    return any(re.fullmatch(rb"-\d+|\d\d?", time) for time in times)


def safe_for_reference(request):
    """The request in a form that the reference survives.

    Debian's 8.0.2 crashes in FUNCTION FLUSH if the last redis.call() of a function had nil as an argument. So there a
    function without a key fails before it makes that call.
    """
    if not reference_is_8:
        return request
    return [re.sub(rb"(redis\.call\('\w+', )keys\[1\]", rb"\1assert(keys[1])", word) for word in request]
