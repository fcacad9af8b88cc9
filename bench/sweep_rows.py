"""Reads the rows of `./dev bench commands` from sweep_rows.txt, and makes their requests and their data."""

import dataclasses
import functools
import pathlib
import random
import re
import shlex
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

FOLDER = pathlib.Path(__file__).resolve().parent
PREFIX = "key:"
ELEMENTS_AT_ONCE = 1000
STRIDE = 7919  # This prime visits all elements in an order that is far from the order in memory.
SCRIPTS = {
    "$getter": "return redis.call('GET', KEYS[1])",
    "$setter": "return redis.call('SET', KEYS[1], ARGV[1])",
    "$library": "#!lua name=bench\n"
                "redis.register_function('increment', function(keys) return redis.call('INCR', keys[1]) end)\n"
                "redis.register_function{function_name='fetch', flags={'no-writes'},\n"
                "                        callback=function(keys) return redis.call('GET', keys[1]) end}",
}

Word = object  # bytes, or anything that str() can write
Command = Sequence[Word]


@dataclasses.dataclass(frozen=True)
class Size:
    name: str
    mark: str
    elements: int
    value_bytes: int
    string_bytes: int


SIZES = {size.name: size for size in (Size("small", "s", 40, 64, 1600), Size("large", "l", 100_000, 40_000, 4_000_000),
                                      Size("huge", "h", 1_000_000, 40_000, 100_000_000))}

Filler = Callable[[str, Size], Iterable[Command]]  # gives the commands that put a value under a key


def split(text: str) -> list[list[str]]:
    return [shlex.split(command) for command in text.split(" ; ") if command]


@dataclasses.dataclass(frozen=True)
class Row:
    marks: str
    preparation: str
    request: str
    peer_request: str

    def has(self, size: Size) -> bool:
        return size.mark in self.marks.lower()

    def is_long(self, size: Size) -> bool:
        return size.mark.upper() in self.marks

    def names(self) -> set[str]:
        """The timed commands, named as in the command table."""
        return {both if (both := "|".join(words[:2]).lower()) in command_flags() else words[0].lower()
                for words in split(self.request)}

    def values(self) -> set[str]:
        """The names of the values that the row needs."""
        return set(re.findall(r"[@&](\w+)", f"{self.preparation} {self.request}")) & VALUES.keys()


@functools.cache
def command_flags() -> dict[str, str]:
    """The flags of each command of the command table, as they are written there."""
    text = "".join(path.read_text(encoding="utf-8") for path in (FOLDER.parent / "protocol/command/rows").glob("*.inc"))
    return dict(re.findall(r'^COMMAND\(\s*\w+,\s*"([^"]+)",(.*?)Routing::', text, re.M | re.S))


def read_rows() -> tuple[list[Row], dict[str, str]]:
    """Returns the rows, and the reason for each command that is not timed."""
    rows: list[Row] = []
    excuses: dict[str, str] = {}
    for line in re.sub(r"\n +", " ", (FOLDER / "sweep_rows.txt").read_text(encoding="utf-8")).splitlines():
        if not line or line.startswith("#"):
            continue
        marks, *middle, last = line.split(" | ")
        if marks == "not":
            excuses |= dict.fromkeys(middle[0].split(), last)
        else:
            request, _, other = last.partition(" => ")
            rows.append(Row(marks, "".join(middle), request, other or request))
    return rows, excuses


@functools.cache
def noise(count: int, seed: int = 0) -> bytes:
    return random.Random(seed).randbytes(count)


def scattered(number: int, seed: int) -> float:
    """A number from 0 to 1 that looks random."""
    return number * seed % 1_000_003 / 1_000_003


def adding(command: str, words: Callable[[int], Command], halves: int = 0) -> Filler:
    """The numbers of the elements begin after so many `halves` of the size."""
    def fill(key: str, size: Size) -> Iterator[Command]:
        numbers = range(size.elements * halves // 2, size.elements * (halves + 2) // 2)
        for at in range(0, len(numbers), ELEMENTS_AT_ONCE):
            yield [command, key, *(word for number in numbers[at:at + ELEMENTS_AT_ONCE] for word in words(number))]
    return fill


def expiring(key: str, size: Size) -> Iterator[Command]:
    for _, _, *pairs in VALUES["hash"](key, size):
        yield ["HSETEX", key, "EX", 100_000, "FIELDS", len(pairs) // 2, *pairs]


def stream(key: str, size: Size) -> Iterator[Command]:
    yield from (["XADD", key, f"{number}-1", "a", number, "b", "text"] for number in range(size.elements))
    yield ["XGROUP", "CREATE", key, "g", 0]


def pending(key: str, size: Size) -> Iterator[Command]:
    yield from stream(key, size)
    yield ["XREADGROUP", "GROUP", "g", "c", "STREAMS", key, ">"]


def keys(key: str, size: Size) -> Iterator[Command]:
    return (["SET", f"{key}:{number}", number] for number in range(size.elements))


COLLECTIONS: dict[str, tuple[str, Callable[[int], Command]]] = {
    "list": ("RPUSH", lambda number: [int(1e6 * scattered(number, 611_953))]),
    "set": ("SADD", lambda number: [f"m{number}"]),
    "integers": ("SADD", lambda number: [number]),
    "hash": ("HSET", lambda number: [f"m{number}", number]),
    "zset": ("ZADD", lambda number: [number, f"m{number}"]),
    "lexical": ("ZADD", lambda number: [0, f"m{number}"]),
    "counter": ("PFADD", lambda number: [number]),
    "places": ("GEOADD", lambda number: [10 + scattered(number, 611_953), 50 + scattered(number, 414_213),
                                         f"m{number}"]),
}
VALUES: dict[str, Filler] = {
    **{name: adding(*how) for name, how in COLLECTIONS.items()},
    **{f"{name}2": adding(*how, halves=1) for name, how in COLLECTIONS.items()},
    "value": lambda key, size: [["SET", key, noise(size.value_bytes)]],
    "value2": lambda key, size: [["SET", key, noise(size.value_bytes, 1)]],
    "string": lambda key, size: [["SET", key, noise(size.string_bytes)]],
    "string2": lambda key, size: [["SET", key, noise(size.string_bytes, 1)]],
    "zeros": lambda key, size: [["SETBIT", key, 8 * size.string_bytes - 1, 1]],
    **{fill.__name__: fill for fill in (expiring, stream, pending, keys)},
}


def bulk(word: Word) -> bytes:
    data = word if isinstance(word, bytes) else str(word).encode()
    return b"$%d\r\n%s\r\n" % (len(data), data)


@functools.cache
def variable(name: str, size: Size) -> Command:
    half = range(size.elements // 2)
    makers: Mapping[str, Callable[[], Command]] = {
        "$value": lambda: [noise(size.value_bytes)],
        "$string": lambda: [noise(size.string_bytes)],
        "$members": lambda: [f"m{number}" for number in half],
        "$pairs": lambda: [word for number in half for word in (f"m{number}", number)],
        "$scored": lambda: [word for number in half for word in (number, f"m{number}")]}
    return [SCRIPTS[name]] if name in SCRIPTS else makers[name]()


class Template:
    """The commands of a request or of a preparation, in which only `&keys` and `{e}` are still open."""

    def __init__(self, text: str, size: Size, shares: bool, ask: Callable[[Command], Word]) -> None:
        """With `shares`, all requests change the same copy of a value. `ask` gets a reply from the server."""
        self.size, self.shares, self.ask = size, shares, ask
        self.keys: dict[str, str] = {}  # the name of each key, by its word in the row
        # The open words stay a str, and all others are encoded now.
        self.commands: list[list[str | bytes]] = [
            [one if isinstance(one, str) and ("{e}" in one or "{i}" in one) else bulk(one)
             for word in words for one in self.expand(word)] for words in split(text)]

    def expand(self, word: str) -> Command:
        if word[0] == "=":
            return [self.ask([one for part in shlex.split(word[1:]) for one in self.expand(part)])]
        if word[0] == "$":
            return variable(word, self.size)
        if word[0] in "@&":
            suffix = "" if word[0] == "@" else ":shared" if self.shares and word[1:] in VALUES else ":{i}"
            return [self.keys.setdefault(word, PREFIX + word[1:] + suffix)]
        return [word.replace("{half}", str(self.size.elements // 2))]

    def encode(self, index: int, serial: int) -> list[tuple[int, bytes]]:
        """The number of words and their bytes, for each command.

        `index` counts the requests of a slice, and `serial` those of all slices."""
        element = serial * STRIDE % self.size.elements
        return [(len(parts), b"".join([bulk(part.format(i=index, e=element)) if isinstance(part, str) else part
                                       for part in parts])) for parts in self.commands]
