"""The loads that applications commonly send to a cache. `./dev bench`, its counts and the training all use them.

Each of 50 connections has one request in flight. A request is what an application sends before it waits, so it may
consist of several commands.
"""

import dataclasses
from collections.abc import Sequence

from generator import Load, digest

SET = "SET k:__rand_int__ __value__"
RELEASE = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end return redis.call('DEL', KEYS[1])"
LIMIT = """local calls = redis.call('INCR', KEYS[1])
local ttl = redis.call('PTTL', KEYS[1])
if ttl < 0 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return {calls, ttl}"""
# The script takes a job through a queue. No placement rule matches its keys, and it does not declare the job's key.
QUEUE = """local counter, waiting, active = unpack(KEYS)
local number = redis.call('INCR', counter)
redis.call('HSET', ARGV[1], 'data', ARGV[2], 'id', number)
redis.call('LPUSH', waiting, number)
local taken = redis.call('RPOPLPUSH', waiting, active)
redis.call('LREM', active, -1, taken)
return taken"""
SMALL_KEYS_MAX, SMALL_BYTES_MAX = 5000, 20_000_000


def reading(request: str, value_bytes: int = 64, keys: int = 100_000) -> Load:
    return Load(0, batch=1, keys=keys, value_bytes=value_bytes, read=request.split(), write=SET.split())


def writing(request: str, value_bytes: int = 64, keys: int = 100_000, first: str = SET, scripts: Sequence[str] = (),
            may_miss: bool = False) -> Load:
    return Load(100, batch=1, keys=keys, value_bytes=value_bytes, write=request.split(), first=first.split(),
                scripts=scripts, may_miss=may_miss)


def multi(*commands: str) -> str:
    return " ; ".join(["MULTI", *commands, "EXEC"])


GET, SET_WITH_TTL = "GET k:__rand_int__", SET + " EX 600"
# The title and the load, by the name on the command line.
EVERYDAY = {
    "get": ("GET of 64 B", reading(GET)),
    "set": ("SET of 64 B with a TTL", writing(SET_WITH_TTL)),
    "get-4kb": ("GET of 4 kB", reading(GET, 4000, keys=20_000)),
    "set-4kb": ("SET of 4 kB with a TTL", writing(SET_WITH_TTL, 4000, keys=20_000)),
    "get-100kb": ("GET of 100 kB", reading(GET, 100_000, keys=1000)),
    "set-100kb": ("SET of 100 kB with a TTL", writing(SET_WITH_TTL, 100_000, keys=1000)),
    "mget": ("MGET of 20 keys", reading("MGET" + 20 * " k:__rand_int__")),
    "mset": ("MSET of 20 keys", writing("MSET" + 20 * " k:__rand_int__ __value__")),
    "pipeline": ("a pipeline of 14 GETs and 2 SETs", writing(" ; ".join(2 * [*3 * [GET], SET, *4 * [GET]]))),
    "multi-get": ("MULTI of 10 GETs", reading(multi(*10 * [GET]))),
    "multi-set": ("MULTI of 10 SETs", writing(multi(*10 * [SET_WITH_TTL]))),
    "session": ("a session: HGETALL and EXPIRE",
                writing("HGETALL s:__rand_int__ ; EXPIRE s:__same_int__ 600", 32,
                        first="HSET s:__rand_int__ a __value__ b __value__ c __value__ d __value__")),
    "counter": ("a counter: MULTI of INCR and EXPIRE",
                writing(multi("INCR c:__rand_int__", "EXPIRE c:__same_int__ 60"), first="SET c:__rand_int__ 1")),
    "limiter": ("a rate limiter's script",
                writing(f"EVALSHA {digest(LIMIT)} 1 c:__rand_int__ 60000", first="SET c:__rand_int__ 1",
                        scripts=[LIMIT])),
    "lock": ("a lock: SET NX and the script that releases it",
             writing(f"SET m:__rand_int__ __value__ NX PX 5000 ; EVALSHA {digest(RELEASE)} 1 m:__same_int__ __value__",
                     16, first="", scripts=[RELEASE], may_miss=True)),
    "enqueue": ("MULTI that adds a job to a shared queue",
                writing(multi("SADD queues mail", "LPUSH queue:mail __value__"), 200, first="")),
    "tagged": ("MULTI that adds an entry to a shared tag",
               writing(multi(SET_WITH_TTL, "SADD tag:posts k:__same_int__"), 200, first="")),
    "queue-script": ("a queue's script, without a placement rule",
                     writing(f"EVALSHA {digest(QUEUE)} 3 q:mail:id q:mail:wait q:mail:active q:mail:__rand_int__ "
                             "__value__", 200, first="", scripts=[QUEUE])),
}


def with_few_keys(load: Load) -> Load:
    """The same requests on less data, for programs that a tool slows down."""
    return dataclasses.replace(load, keys=min(load.keys, SMALL_KEYS_MAX, SMALL_BYTES_MAX // load.value_bytes))
