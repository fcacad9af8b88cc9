"""Requests on all types of values, sent by redis-benchmark. The benchmarks and the training use them."""

import csv
import io
import subprocess
import sys

KEYS = 100_000  # redis-benchmark replaces __rand_int__ by a random number below this
DELETE_IF_MINE = "if redis.call('GET',KEYS[1])==ARGV[1] then return redis.call('DEL',KEYS[1]) else return 0 end"
RATE_LIMITER = ("local n = redis.call('INCR', KEYS[1]) "
                "if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n")
# The requests of `redis-benchmark -t NAME`. In this order a pop finds what was pushed before it.
COMMANDS = {
    "set": "SET key:__rand_int__ xxx", "get": "GET key:__rand_int__",
    "lpush": "LPUSH mylist xxx", "rpush": "RPUSH mylist xxx", "lpop": "LPOP mylist", "rpop": "RPOP mylist",
    "sadd": "SADD myset element:__rand_int__", "hset": "HSET myhash element:__rand_int__ xxx", "spop": "SPOP myset",
    "zadd": "ZADD myzset __rand_int__ element:__rand_int__", "zpopmin": "ZPOPMIN myzset",
    "lrange_100": "LRANGE hundreds 0 99", "xadd": "XADD mystream * field xxx", "eval": None,
}


def words_of(name):
    if name == "eval":
        return ["EVAL", DELETE_IF_MINE, "1", "key:__rand_int__", "xxx"]
    return COMMANDS[name].split()


def benchmark(port, words, requests, pipeline):
    """Sends the request from 50 connections, and returns the requests per second. An error reply ends the program."""
    run = subprocess.run(["redis-benchmark", "-p", str(port), "-n", str(requests), "-P", str(pipeline), "-r", str(KEYS),
                          "--csv", *words], capture_output=True, text=True, timeout=600, check=False)
    if run.returncode != 0 or "rror" in run.stdout + run.stderr:
        sys.exit(f"bench: redis-benchmark {' '.join(words)[:60]}: {(run.stdout + run.stderr)[-300:]}")
    return float(next(csv.DictReader(io.StringIO(run.stdout)))["rps"])
