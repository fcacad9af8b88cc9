"""The lock protocols of Redisson and python-redis-lock, which neither Debian nor npm has.

The scripts are this project's own. They use the libraries' key names, data types and messages, and do as much work for
each holder or waiter. An object stands for one thread of an application. Its methods named `..._command` only build a
command, so that a test can pipeline thousands.
"""

import time
import uuid

from locks.support import LONG_MS

LATCH_MS = 10_000
TURN_MS = 300_000  # how long each waiter of a fair lock may delay the next one


def script(text, keys, *arguments):
    return ("EVAL", text, len(keys), *keys, *arguments)


class RedissonLock:
    """A hash from owner to the depth of its re-entrance. Waiters subscribe to a channel and try again at each message.

    An attempt returns null for a grant, and otherwise a time to wait. A release records its result in a latch key, so
    that a retry does not release twice.
    """

    TRY = """
        local lock, owner, lease = KEYS[1], ARGV[1], ARGV[2]
        if redis.call('EXISTS', lock) == 1 and redis.call('HEXISTS', lock, owner) == 0 then
          return redis.call('PTTL', lock)
        end
        redis.call('HINCRBY', lock, owner, 1)
        redis.call('PEXPIRE', lock, lease)"""
    RENEW = "return redis.call('HEXISTS', KEYS[1], ARGV[1]) == 1 and redis.call('PEXPIRE', KEYS[1], ARGV[2]) or 0"
    RELEASE = """
        local lock, channel, latch, owner = KEYS[1], KEYS[2], KEYS[3], ARGV[1]
        local earlier = redis.call('GET', latch)
        if earlier then return tonumber(earlier) end
        if redis.call('HEXISTS', lock, owner) == 0 then return nil end
        local freed = redis.call('HINCRBY', lock, owner, -1) == 0 and 1 or 0
        if freed == 1 then
          redis.call('DEL', lock)
          redis.call('PUBLISH', channel, 0)
        end
        redis.call('SET', latch, freed, 'PX', ARGV[2])
        return freed"""

    def __init__(self, name, client=None, listener=None):
        self.name, self.client, self.listener = name, client, listener
        self.owner = f"{uuid.uuid4()}:1"
        self.channel = self.key("redisson_lock__channel")

    def key(self, prefix):
        return f"{prefix}:{{{self.name}}}"

    def latch(self):
        return f"{self.key('redisson_unlock_latch')}:{uuid.uuid4().hex}"

    def try_command(self):
        return script(self.TRY, [self.name], self.owner, LONG_MS)

    def renew_command(self):
        return script(self.RENEW, [self.name], self.owner, LONG_MS)

    def release_command(self):
        return script(self.RELEASE, [self.name, self.channel, self.latch()], self.owner, LATCH_MS)

    def try_acquire(self):
        return self.client.call(*self.try_command()) is None

    def acquire(self):
        """Only a message ends a wait here. A lost message therefore fails the test, by the socket's time-out."""
        if self.try_acquire():
            return
        self.listener.call("SUBSCRIBE", self.channel)
        while not self.try_acquire():
            self.listener.read()
        reply = self.listener.call("UNSUBSCRIBE")
        while reply[0] != b"unsubscribe":
            reply = self.listener.read()

    def renew(self):
        return self.client.call(*self.renew_command()) == 1

    def release(self):
        return self.client.call(*self.release_command()) == 1


class RedissonReadLock(RedissonLock):
    """The hash has a field `mode` and one field for each reader. Each reader has a key of its own for its lease.

    A release reads every other reader's field and lease, to give the hash the longest lease that is left.
    """

    TRY = """
        local lock, lease_key, owner, lease = KEYS[1], KEYS[2], ARGV[1], tonumber(ARGV[2])
        local mode = redis.call('HGET', lock, 'mode')
        if mode == 'write' then return redis.call('PTTL', lock) end
        if not mode then redis.call('HSET', lock, 'mode', 'read') end
        lease_key = lease_key .. ':' .. redis.call('HINCRBY', lock, owner, 1)
        redis.call('SET', lease_key, 1)
        redis.call('PEXPIRE', lease_key, lease)
        redis.call('PEXPIRE', lock, math.max(lease, redis.call('PTTL', lock)))"""
    RELEASE = """
        local lock, channel, tag, latch, owner = KEYS[1], KEYS[2], KEYS[3], KEYS[4], ARGV[1]
        local function lease_key(reader, depth) return tag .. ':' .. reader .. ':rwlock_timeout:' .. depth end
        local earlier = redis.call('GET', latch)
        if earlier then return tonumber(earlier) end
        if redis.call('HEXISTS', lock, owner) == 0 then return nil end
        local depth = redis.call('HINCRBY', lock, owner, -1)
        if depth == 0 then redis.call('HDEL', lock, owner) end
        redis.call('DEL', lease_key(owner, depth + 1))
        local longest = 0
        for _, reader in ipairs(redis.call('HKEYS', lock)) do
          for level = 1, tonumber(redis.call('HGET', lock, reader)) or 0 do
            longest = math.max(longest, redis.call('PTTL', lease_key(reader, level)))
          end
        end
        if longest > 0 then
          redis.call('PEXPIRE', lock, longest)
        else
          redis.call('DEL', lock)
          redis.call('PUBLISH', channel, 0)
        end
        local freed = longest > 0 and 0 or 1
        redis.call('SET', latch, freed, 'PX', ARGV[2])
        return freed"""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.channel = self.key("redisson_rwlock")
        self.lease_key = f"{{{self.name}}}:{self.owner}:rwlock_timeout"

    def try_command(self):
        return script(self.TRY, [self.name, self.lease_key], self.owner, LONG_MS)

    def release_command(self):
        return script(self.RELEASE, [self.name, self.channel, f"{{{self.name}}}", self.latch()], self.owner, LATCH_MS)


class RedissonFairLock(RedissonLock):
    """Waiters stand in a list, and a sorted set has the time at which each is given up. Each has its own channel.

    A grant moves the time of every other waiter forward.
    """

    TRY = """
        local lock, queue, limits = KEYS[1], KEYS[2], KEYS[3]
        local owner, lease, turn, now = ARGV[1], ARGV[2], tonumber(ARGV[3]), tonumber(ARGV[4])
        local first = redis.call('LINDEX', queue, 0)
        while first and tonumber(redis.call('ZSCORE', limits, first)) <= now do
          redis.call('ZREM', limits, redis.call('LPOP', queue))
          first = redis.call('LINDEX', queue, 0)
        end
        if redis.call('EXISTS', lock) == 0 and (not first or first == owner) then
          redis.call('LPOP', queue)
          redis.call('ZREM', limits, owner)
          for _, waiter in ipairs(redis.call('ZRANGE', limits, 0, -1)) do
            redis.call('ZINCRBY', limits, -turn, waiter)
          end
          redis.call('HSET', lock, owner, 1)
          redis.call('PEXPIRE', lock, lease)
          return nil
        end
        local limit = redis.call('ZSCORE', limits, owner)
        if not limit then
          local last = redis.call('LINDEX', queue, -1)
          limit = turn + (last and redis.call('ZSCORE', limits, last) or now + redis.call('PTTL', lock))
          redis.call('ZADD', limits, limit, owner)
          redis.call('RPUSH', queue, owner)
        end
        return limit - turn - now"""
    RELEASE = """
        local lock, queue, channels = KEYS[1], KEYS[2], KEYS[3]
        if redis.call('HEXISTS', lock, ARGV[1]) == 0 then return nil end
        redis.call('DEL', lock)
        local first = redis.call('LINDEX', queue, 0)
        if first then redis.call('PUBLISH', channels .. ':' .. first, 0) end
        return 1"""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.channels, self.channel = self.channel, f"{self.channel}:{self.owner}"
        self.queue = self.key("redisson_lock_queue")

    def try_command(self):
        return script(self.TRY, [self.name, self.queue, self.key("redisson_lock_timeout")], self.owner, LONG_MS,
                      TURN_MS, int(time.time() * 1000))

    def release_command(self):
        return script(self.RELEASE, [self.name, self.queue, self.channels], self.owner)


class PythonRedisLock:
    """SET NX on `lock:NAME`. Waiters block on the list `lock-signal:NAME`, to which a release pushes an element."""

    RENEW = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PEXPIRE', KEYS[1], ARGV[2]) or 0"
    RELEASE = """
        local lock, signal = KEYS[1], KEYS[2]
        if redis.call('GET', lock) ~= ARGV[1] then return 0 end
        redis.call('DEL', signal)
        redis.call('LPUSH', signal, 1)
        redis.call('PEXPIRE', signal, ARGV[2])
        return redis.call('DEL', lock)"""

    def __init__(self, name, client, _listener=None):
        self.name, self.signal, self.client = f"lock:{name}", f"lock-signal:{name}", client
        self.owner = uuid.uuid4().hex

    def try_acquire(self):
        return self.client.call("SET", self.name, self.owner, "NX", "PX", LONG_MS) == "OK"

    def acquire(self):
        while not self.try_acquire():
            self.client.call("BLPOP", self.signal, 0)

    def renew(self):
        return self.client.call(*script(self.RENEW, [self.name], self.owner, LONG_MS)) == 1

    def release(self):
        return self.client.call(*script(self.RELEASE, [self.name, self.signal], self.owner, LONG_MS)) == 1
