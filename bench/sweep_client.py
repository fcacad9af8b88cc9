"""Sends the requests of one row of `./dev bench commands` to one server, and measures their CPU time."""

import dataclasses
import itertools
import os
import re
import ssl
import time
from collections.abc import Iterable, Sequence

from servers import Server
from slices import Figures
from sweep_rows import PREFIX, VALUES, Command, Row, Size, Template, bulk, command_flags

from harness import Client, RedisError  # servers.py has put it on the path

SLICE_MICROSECONDS = 4000
REQUESTS_MAX, PIPELINE_MIN, GROUP_REQUESTS = 1000, 10, 10
QUIET_SECONDS, LONG_QUIET_SECONDS, SETTLE_SECONDS_MAX = 0.002, 0.01, 20
TIMEOUT_SECONDS = 60
SCRIPT_WORDS_MAX = 7000  # Lua cannot unpack many more.
END = bulk("the end of the slice")
ECHO_END = b"*2\r\n" + bulk("ECHO") + END
ERROR = re.compile(rb"\r\n-([A-Z]{3,} [ -~]+)\r\n")  # also inside the reply of EXEC
# Each command in ARGV begins with the number of its words.
CALLER = """local at = 1
while at <= #ARGV do
  local last = at + ARGV[at]
  redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end"""

WAYS = "alone", "pipeline", "multi", "script", "resp3", "tls", "spread"
ALONE, PIPELINE, MULTI, SCRIPT, RESP3, TLS, SPREAD = WAYS

Encoded = tuple[int, bytes]  # the number of a command's words, and their bytes


def can_run(row: Row, size: Size, way: str) -> bool:
    if way == PIPELINE:
        return not row.is_long(size)
    if way == SCRIPT and any("kNoScript" in command_flags()[name] for name in row.names()):
        return False
    if way == SCRIPT and re.search(r"\$(members|pairs|scored)", row.request) and size.elements > SCRIPT_WORDS_MAX:
        return False
    return way not in (MULTI, SCRIPT) or "x" not in row.marks


def framed(commands: Iterable[Encoded]) -> bytes:
    return b"".join([b"*%d\r\n%s" % command for command in commands])


@dataclasses.dataclass(frozen=True)
class Target:
    server: Server
    tls_port: int
    tls: ssl.SSLContext | None

    def is_running(self) -> bool:
        """Whether a thread runs or waits for a core. The kernel has not yet added all the CPU time of such a thread."""
        for pid in self.server.cpu_microseconds():
            for thread in os.listdir(f"/proc/{pid}/task"):
                try:
                    with open(f"/proc/{pid}/task/{thread}/stat", "rb", buffering=0) as file:
                        if file.read(100).rpartition(b") ")[2][:1] == b"R":
                            return True
                except (FileNotFoundError, ProcessLookupError):  # The thread has exited.
                    continue
        return False

    def cpu(self) -> float:
        return sum(self.server.cpu_microseconds().values())

    def settled_cpu(self, quiet_seconds: float) -> float:
        """Waits until the server has done the work that it has put off, and returns its CPU time in microseconds."""
        deadline, after = time.monotonic() + SETTLE_SECONDS_MAX, self.cpu()
        while time.monotonic() < deadline:
            time.sleep(quiet_seconds)
            before, after = after, self.cpu()
            if after - before < 0.02 * quiet_seconds * 1e6 and not self.is_running():
                return self.cpu()
        raise TimeoutError("the server does not become idle")


class Connection(Client):
    def __init__(self, target: Target, way: str = ALONE) -> None:
        super().__init__(target.tls_port if way == TLS else target.server.port, TIMEOUT_SECONDS,
                         tls=target.tls if way == TLS else None)
        self.wait = Client.encode(("WAIT", target.server.replicas, 0)) if target.server.replicas else b""
        if way == RESP3:
            self.call("HELLO", 3)

    def exchange(self, requests: bytes) -> None:
        """Returns when all copies have the writes. The replies are only searched for errors, since parsing is slow."""
        self.send(requests + self.wait + ECHO_END)
        chunks, tail = [b"\r\n"], b""
        while not tail.endswith(END):
            chunks.append(self.socket.recv(1 << 18))
            if not chunks[-1]:
                raise ConnectionError("closed by the server")
            tail = tail[-len(END):] + chunks[-1][-len(END):]
        if error := ERROR.search(b"".join(chunks)):
            raise RedisError(error[1].decode())

    def converse(self, request: bytes, replies: int) -> None:
        self.send(request)
        for _ in range(replies):
            reply = self.read()
            for one in reply if isinstance(reply, list) else [reply]:
                if isinstance(one, RedisError):
                    raise one

    def run(self, commands: Iterable[Command]) -> None:
        self.exchange(b"".join(map(Client.encode, commands)))


def fill(targets: Iterable[Target], name: str, size: Size) -> None:
    commands = map(Client.encode, VALUES[name](PREFIX + name, size))
    batches = list(iter(lambda: b"".join(itertools.islice(commands, REQUESTS_MAX)), b""))
    for target in targets:
        with Connection(target) as connection:
            for batch in batches:
                connection.exchange(batch)


class Runner:
    """Runs one row at one server. Call begin() before the slices of each way, and close() at the end."""

    def __init__(self, target: Target, row: Row, size: Size) -> None:
        self.target, self.is_long = target, row.is_long(size)
        self.quiet_seconds = LONG_QUIET_SECONDS if self.is_long else QUIET_SECONDS
        self.shares = size.name != "small" and not self.is_long
        self.connection = Connection(target)

        def template(text: str) -> Template:
            return Template(text, size, self.shares, lambda words: self.connection.call(*words))
        self.preparation = template(row.preparation)
        if '"=' in row.request:  # Such a reply may depend on the preparation.
            self.prepare([(0, 0)])
        self.request = template(row.peer_request if target.server.replicas else row.request)
        self.keys = self.preparation.keys | self.request.keys
        # A value that has to be restored for each request may take much longer than the request.
        self.count_max = 1 if self.is_long and "&" in row.request + row.preparation else REQUESTS_MAX
        self.way, self.count, self.waits, self.caller = ALONE, 1, True, b""
        self.serial = self.indexes = 0
        self.connection.run(["COPY", PREFIX + word[1:], key] for word, key in self.keys.items() if ":shared" in key)
        self.resets = Template(" ; ".join(f"COPY @{word[1:]} {word} REPLACE" if word[1:] in VALUES else f"DEL {word}"
                                          for word, key in self.keys.items() if "{i}" in key), size, False, str)

    def begin(self, way: str) -> None:
        """Connects, and warms up. That also finds how many requests fill a slice, and whether they write."""
        self.connection.close()
        self.connection = Connection(self.target, way)
        self.way, self.count, self.waits = way, 1 if self.is_long else 2, True
        if way == SCRIPT:
            self.caller = self.connection.call("SCRIPT", "LOAD", CALLER)
        self.target.settled_cpu(LONG_QUIET_SECONDS if self.shares or self.is_long else QUIET_SECONDS)
        if self.is_long:
            return
        self.slice()
        changes, count = self.changes(), 0
        while self.count > 2 * count:  # The fixed cost of a short slice makes its requests look too slow.
            count = self.count
            self.slice()
        self.waits = self.changes() > changes

    def changes(self) -> int:
        is_needed = self.way == ALONE and self.target.server.replicas
        return self.target.server.processes[0].info("rdb_changes_since_last_save") if is_needed else 0

    def prepare(self, numbers: Sequence[tuple[int, int]]) -> None:
        self.connection.exchange(b"".join(dict.fromkeys(framed(self.preparation.encode(*pair)) for pair in numbers)))

    def group(self, numbers: Sequence[tuple[int, int]]) -> bytes:
        """These requests as they are sent, which may be inside a transaction or a script."""
        commands = [command for pair in numbers for command in self.request.encode(*pair)]
        if self.way == MULTI:
            return framed([(1, bulk("MULTI")), *commands, (1, bulk("EXEC"))])
        if self.way != SCRIPT:
            return framed(commands)
        keys = dict.fromkeys(key.format(i=index) for index, _ in numbers for key in self.request.keys.values())
        words = b"".join(map(bulk, ["EVALSHA", self.caller, len(keys), *keys]))
        return framed([(3 + len(keys) + sum(1 + count for count, _ in commands),
                        words + b"".join(bulk(count) + data for count, data in commands))])

    def slice(self) -> Figures:
        """The CPU time for one request, in microseconds."""
        numbers = list(enumerate(range(self.serial, self.serial + self.count)))
        self.serial, self.indexes = self.serial + self.count, max(self.indexes, self.count)
        step = 1 if self.way == ALONE or self.is_long else GROUP_REQUESTS
        groups = [self.group(numbers[at:at + step]) for at in range(0, len(numbers), step)]
        if self.resets.commands or self.preparation.commands:
            self.connection.exchange(b"".join(framed(self.resets.encode(*pair)) for pair in numbers))
            self.prepare(numbers)
            self.target.settled_cpu(self.quiet_seconds)
        before = self.target.cpu()
        self.send(groups)
        cpu = (self.target.settled_cpu(self.quiet_seconds) - before) / self.count
        count_min = 1 if step == 1 else 2 if cpu > SLICE_MICROSECONDS else PIPELINE_MIN
        self.count = min(max(round(SLICE_MICROSECONDS / cpu), count_min), self.count_max)
        return {"cpu": cpu}

    def send(self, groups: Sequence[bytes]) -> None:
        if self.is_long:
            for group in groups:
                self.connection.exchange(group)
        elif self.way == ALONE:
            wait = self.connection.wait if self.waits else b""
            for group in groups:
                self.connection.converse(group + wait, len(self.request.commands) + bool(wait))
        else:
            self.connection.exchange(b"".join(groups))

    def close(self) -> None:
        """Deletes the keys that the row has made."""
        self.connection.close()
        keys = {key.format(i=index) for word, key in self.keys.items() if word[0] == "&" or word[1:] not in VALUES
                for index in range(max(self.indexes, 1))}
        with Connection(self.target) as connection:
            connection.run(["DEL", key] for key in keys)
