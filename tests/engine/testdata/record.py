#!/usr/bin/env python3
"""Writes Redis' replies into the transcripts next to this file.

    tests/engine/testdata/record.py [FILE.txt ...]

Starts the installed redis-server (7.0 or later) on a free port and sends it the commands of each transcript. To add
cases, add lines that begin with "> " and run this; then read the diff. Tests replay the files and need no Redis.
Transcripts whose names end in _newer.txt are recorded from the current Redis, which bench/peers.py installs.

A transcript holds:
    # a comment
    > SET key "a value"          a command, quoted as redis-cli quotes
    +OK\\r\\n                      its reply, escaped; of commands in UNORDERED with the elements in order
    ~ 30                         30 ms pass; without it XPENDING tells of no idle time
    ! resp3                      from here on replies are RESP3
"""
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time

UNORDERED = ("keys", "smembers", "sinter", "sunion", "sdiff", "srandmember", "spop")  # also in transcript_test.cc


def read_reply(stream):
    line = stream.readline()
    kind, rest = line[:1], line[1:-2]
    if kind in b"$=" and rest != b"-1":
        return line + stream.read(int(rest) + 2)
    if kind in b"*~%>" and rest != b"-1":
        count = int(rest) * (2 if kind == b"%" else 1)
        return line + b"".join(read_reply(stream) for _ in range(count))
    return line


def read_in_order(stream):
    line = stream.readline()
    if line[:1] in b"$" and line[1:-2] != b"-1":
        return line + stream.read(int(line[1:-2]) + 2)
    if line[:1] not in b"*~":
        return line
    return line + b"".join(sorted(read_reply(stream) for _ in range(int(line[1:-2]))))


def without_idle_times(reply):
    return re.sub(rb"(\*4\r\n\$\d+\r\n[^\r]+\r\n\$\d+\r\n[^\r]+\r\n):\d+", rb"\1:0", reply)


def without_idempotence(reply):
    """XINFO STREAM without the fields about idempotent XADD, which Chainring lacks."""
    reply, fields = re.subn(rb"\$\d+\r\n(idmp|pids|iids)-\w+\r\n:\d+\r\n", b"", reply)
    if fields == 0:
        return reply
    head, rest = reply.split(b"\r\n", 1)
    return b"%s%d\r\n%s" % (head[:1], int(head[1:]) - fields * (1 if head[:1] == b"%" else 2), rest)


def escape(reply):
    names = {10: "\\n", 13: "\\r", 92: "\\\\"}
    return "".join(names.get(b, chr(b) if 32 <= b < 127 else f"\\x{b:02x}") for b in reply)


def record(path, port):
    connection = socket.create_connection(("127.0.0.1", port))
    stream = connection.makefile("rb")

    def ask(command):
        connection.sendall(command.encode() + b"\r\n")
        if command.lower().startswith("xpending "):
            return without_idle_times(read_reply(stream))
        if command.lower().startswith("xinfo stream "):
            return without_idempotence(read_reply(stream))
        return read_in_order(stream) if command.lower().split()[0] in UNORDERED else read_reply(stream)

    ask("flushall")
    lines = []
    for line in path.read_text().splitlines():
        if line.startswith("> "):
            lines += [line, escape(ask(line[2:]))]
        elif line.startswith("~ "):
            time.sleep(int(line[2:]) / 1000)
            lines.append(line)
        elif line.startswith(("#", "!")) or not line:
            if line == "! resp3":
                ask("hello 3")
            lines.append(line)
    path.write_text("\n".join(lines) + "\n")


def record_all(paths, program):
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    with tempfile.TemporaryDirectory() as directory:
        server = subprocess.Popen(
            ["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "", "--dir", directory],
            executable=program, stdout=subprocess.DEVNULL)
        try:
            for _ in range(100):
                try:
                    socket.create_connection(("127.0.0.1", port)).close()
                    break
                except OSError:
                    time.sleep(0.05)
            for path in paths:
                record(path, port)
        finally:
            server.terminate()
            server.wait()


def main():
    here = pathlib.Path(__file__).resolve().parent
    paths = [pathlib.Path(name) for name in sys.argv[1:]] or sorted(here.glob("*.txt"))
    newer = [path for path in paths if path.name.endswith("_newer.txt")]
    if older := [path for path in paths if path not in newer]:
        record_all(older, "/usr/bin/redis-check-rdb")  # redis-server itself, in the package redis-tools
    if newer:
        sys.path.append(str(here.parents[2] / "bench"))
        import peers
        record_all(newer, peers.current("redis") or sys.exit("The current Redis is installed by micromamba."))


if __name__ == "__main__":
    main()
