#!/usr/bin/env python3
"""Records what a server writes for values of all types and encodings: record.py SERVER NAME [SERVER'S OPTION...]

NAME.rdb is the server's file. NAME.tsv has a line for each key: its name, its DUMP payload in hexadecimal, and what
describe.lua returns for it. The last line has the payload of FUNCTION DUMP. NAME begins with `redis` or `valkey`.

The files here were written by Redis 8.8.0 (https://redis.io) and Valkey 9.1.0 (https://valkey.io), as conda-forge
builds them. Redis ran with `--maxmemory-policy allkeys-lfu`, and Valkey with `--maxmemory-policy allkeys-lru`. Both ran
with `--cluster-enabled yes`, so that they wrote the sizes of slots. The files contain only the data below.
"""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

LIBRARY = "#!lua name=library\nredis.register_function('one', function() return 1 end)"
LONG = "long" * 20  # too long for a listpack, and worth compressing

COMMANDS = f"""
set word text pxat 4000000000000
set small -7
set middle 30000
set large 2000000000
set compressed {LONG}
rpush list a 1 -70000
rpush nodes a 1 -70000 {LONG} b c 12345678901 {LONG}{LONG} d
sadd integers 1 -5 70000
sadd few a b
sadd many a {LONG}
zadd scores 1.5 a -inf b 3 7
zadd ranks 0.25 a inf {LONG}
hset fields f 1 g word
hset table f {LONG} g 2
hset timed-fields f 1 g word h 3
hpexpireat timed-fields 4000000000001 fields 1 f
hpexpireat timed-fields 4000000000002 fields 1 h
pexpireat timed-fields 4000000000003
hset timed-table f {LONG} g 2 h 3
hpexpireat timed-table 4000000000005 fields 1 f
hpexpireat timed-table 4000000000004 fields 1 g
xgroup create empty group 0 mkstream
xadd stream 1-1 f a
xadd stream 2-0 f b
xadd stream 3-0 g c h d
xadd stream 4-0 f e
xadd stream 5-0 f g
xgroup create stream group 0
xgroup create stream other $
xgroup createconsumer stream group idle
xreadgroup group group reader count 2 streams stream >
xdel stream 2-0
xreadgroup group other late streams stream >
xreadgroup group group reader streams stream 4-0
"""

REDIS_COMMANDS = f"""
xadd released 1-0 f a
xadd released 2-0 f b
xadd released 3-0 f c
xadd released 4-0 f d
xgroup create released group 0
xreadgroup group group reader streams released >
xnack released group fail ids 2 3-0 1-0
xnack released group fatal ids 1 2-0
xadd producers idmp first one * f a
xadd producers idmp first 2 * f b
xadd producers idmpauto second * f c
arset array 0 short 1 3.5 {LONG}
arset array 100000 far
arinsert array inserted
vadd vectors values 2 1 2 one setattr {{}}
vadd vectors values 2 3 1 two
"""


def record(program, name, *options):
    here = pathlib.Path(__file__).parent
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
            [program, "--bind", "127.0.0.1", "--port", "0", "--unixsocket", folder + "/s", "--dir", folder,
             "--list-max-listpack-size", "3", "--stream-node-max-entries", "3", "--enable-debug-command", "yes",
             *options], stdout=subprocess.PIPE, text=True) as server:
        def run(*words):
            return subprocess.run(["redis-cli", "-e", "--raw", "-s", folder + "/s", *words], check=True,
                                  stdout=subprocess.PIPE).stdout[:-1]

        def await_line(text):
            assert any(text in line.lower() for line in server.stdout), text

        try:
            await_line("ready to accept")
            if "--cluster-enabled" in options:
                run("cluster", "addslotsrange", "0", "16383")
                await_line("state changed: ok")
            run("debug", "quicklist-packed-threshold", "100")  # a longer element gets a node of its own
            for line in (COMMANDS + (REDIS_COMMANDS if name.startswith("redis") else "")).splitlines():
                if line:
                    run(*line.split())
                    time.sleep(0.002)  # so that the times of consumers differ
            run("function", "load", LIBRARY)
            script = (here / "describe.lua").read_text()
            lines = [f"{key}\t{run('dump', key).hex()}\t{run('eval', script, '1', key).decode()}\n"
                     for key in sorted(run("keys", "*").decode().split())]
            (here / f"{name}.tsv").write_text("".join(lines) + f"library\t{run('function', 'dump').hex()}\tfunctions\n")
            run("save")
            shutil.copy(folder + "/dump.rdb", here / f"{name}.rdb")
        finally:
            server.kill()


record(*sys.argv[1:])
