#!/usr/bin/env python3
"""Lets a server run commands.txt and save its RDB file: record.py SERVER RDB-VERSION FILE [SERVER'S OPTION...]

Each line of commands.txt begins with the RDB version that it needs. The files here are named after the servers that
wrote them: 6.2 with `--maxmemory-policy allkeys-lru`, 7.0 with `allkeys-lfu`, 7.2 with `--rdbchecksum no`, 7.4 and
Valkey 8.0 with `--cluster-enabled yes`, so that all opcodes occur.
"""
import pathlib
import shutil
import subprocess
import sys
import tempfile

LIBRARY = "#!lua name=library\nredis.register_function('one', function() return 1 end)"


def record(program, version, file, *options):
    lines = [line.split() for line in pathlib.Path(__file__).with_name("commands.txt").read_text().splitlines()]
    commands = [words[1:] for words in lines if int(words[0]) <= int(version)]
    if int(version) >= 10:
        commands.append(["function", "load", LIBRARY])
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
            [program, "--bind", "127.0.0.1", "--port", "0", "--unixsocket", folder + "/s", "--dir", folder,
             "--list-max-ziplist-size", "3", *options], stdout=subprocess.PIPE, text=True) as server:
        def run(*words):
            subprocess.run(["redis-cli", "-e", "-s", folder + "/s", *words], check=True, stdout=subprocess.DEVNULL)

        def await_line(text):
            assert any(text in line.lower() for line in server.stdout), text

        try:
            await_line("ready to accept")
            if "--cluster-enabled" in options:
                run("cluster", "addslotsrange", "0", "16383")
                await_line("state changed: ok")
            for command in commands:
                run(*command)
            run("save")
            shutil.copy(folder + "/dump.rdb", file)
        finally:
            server.kill()


record(*sys.argv[1:])
