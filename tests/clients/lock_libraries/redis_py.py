"""The Lock class of redis-py against routers. The argument is the name of the lock."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

import redis

from checks import Checks

NAME = sys.argv[1]
PORTS = [int(port) for port in os.environ["ROUTER_PORTS"].split(",")]
TTL_SECONDS = 600
ROUNDS = 10


def connect(port=PORTS[0]):
    return redis.Redis("127.0.0.1", port, socket_timeout=60)


def holding(checks, client):
    mine, other = client.lock(NAME, timeout=TTL_SECONDS), client.lock(NAME, timeout=TTL_SECONDS, sleep=0.005)
    checks.equal("acquire", mine.acquire(blocking=False), True)
    checks.equal("acquire when held", other.acquire(blocking_timeout=0.02), False)
    checks.equal("locked and owned", (other.locked(), other.owned(), mine.owned()), (True, False, True))
    mine.extend(TTL_SECONDS)
    checks.between("TTL after extend", client.ttl(NAME), TTL_SECONDS + 1, 2 * TTL_SECONDS)
    mine.reacquire()
    checks.between("TTL after reacquire", client.ttl(NAME), 1, TTL_SECONDS)
    mine.release()
    checks.equal("locked after release", other.locked(), False)


def expiring(checks, client):
    late, waiter = client.lock(NAME, timeout=0.05), client.lock(NAME, timeout=TTL_SECONDS, sleep=0.005)
    checks.equal("acquire", late.acquire(blocking=False), True)
    checks.equal("acquire after the expiry", waiter.acquire(blocking_timeout=60), True)
    checks.refused("a late extend", lambda: late.extend(1), "Cannot extend a lock that's no longer owned")
    checks.refused("a late release", late.release, "Cannot release a lock that's no longer owned")
    waiter.release()


def contending(checks, client):
    """Each holder reads a counter and writes it back, so two holders at once would lose an increment."""
    def contend(port):
        with connect(port) as own:
            for _ in range(ROUNDS):
                with own.lock(NAME, timeout=TTL_SECONDS, sleep=0.002, blocking_timeout=60):
                    own.set("count", int(own.get("count")) + 1)
    client.set("count", 0)
    with ThreadPoolExecutor(len(PORTS)) as pool:
        list(pool.map(contend, PORTS))
    checks.equal("the counter", int(client.get("count")), len(PORTS) * ROUNDS)


def main(checks):
    with connect() as client:
        checks.step("acquire, extend and release", holding, checks, client)
        checks.step("a waiter follows an expired holder", expiring, checks, client)
        checks.step("contending clients", contending, checks, client)


Checks(f"redis-py on {NAME}").run(main)
