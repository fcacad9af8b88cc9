"""The keyspace events of two servers: listening to them, and showing how they differ.

Events of one slot arrive in their order. So a listener has heard all events of a key when it hears that of a later
write to a mark, which is a key in the same slot.
"""

import lines
from harness import Client

NAME = "(events)"
_MARK = b"the last event"
_EXPIRY_SECONDS_MAX = 10

# After each of these transactions, something in {t}a expires while no client looks at it.
EXPIRING = [[lines.words_of(line) for line in text.split("; ")] for text in (
    "SET {t}a 1 PX 100",
    "RPUSH {t}b x; PEXPIRE {t}b 100; RENAME {t}b {t}a",
    "SADD {t}a x; PEXPIRE {t}a 100; MOVE {t}a 1",
    "HSET {t}a f 1 g 2 h 3; HPEXPIRE {t}a 100 FIELDS 2 f g",
    "HSET {t}a f 1 g 2; HPEXPIRE {t}a 100 FIELDS 2 f g",
    "HSET {t}a f 1; EXPIRE {t}a 1000; HPEXPIRE {t}a 100 FIELDS 1 f",
    "HSET {t}a f 1; HEXPIRE {t}a 1000 FIELDS 1 f; PEXPIRE {t}a 100",
    "HSETEX {t}a PX 100 FIELDS 1 f " + "long" * 100,
)]


class Listener:
    """Turns the events of a server on. An event is (key, database, name)."""

    def __init__(self, address):
        self.writer, self.reader = (Client(address[1], _EXPIRY_SECONDS_MAX, address[0]) for _ in range(2))
        self.writer.call("CONFIG", "SET", "notify-keyspace-events", "EA")
        self.reader.call("PSUBSCRIBE", "__keyevent@*")
        self.heard = []

    def _next(self):
        _, _, channel, key = self.reader.read()
        self.heard.append((key, *channel.removeprefix(b"__keyevent@").split(b"__:")))
        return self.heard[-1]

    def await_expiry(self):
        try:
            while not self._next()[2].endswith(b"expired"):
                pass
        except TimeoutError:
            raise AssertionError(f"no event of expiry followed these: {self.heard}") from None

    def take(self, keys):
        """The events of these keys since the last call."""
        marks = {_mark_of(key) for key in keys}
        self.writer.pipeline([request for mark in marks for request in (("SET", mark, 1), ("DEL", mark))])
        while marks:
            key, _, name = self._next()
            if name == b"del":
                marks.discard(key)
        heard, self.heard = self.heard, []
        return [event for event in heard if event[0] in keys]


def _mark_of(key):
    return (key[:key.index(b"}") + 1] if key.startswith(b"{") else b"{%s}" % key) + _MARK


class Difference:
    """Has the members of compare.Difference. `expected` and `got` list all events of the requests."""

    def __init__(self, requests, expected, got):
        self.requests, self.name = requests, NAME
        self.expected, self.got = ((b"*", [(b"$", b" ".join(event)) for event in side]) for side in (expected, got))

    def kind(self):
        return NAME
