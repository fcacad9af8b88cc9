"""Spreads the small keys of a cluster without sharding, and gathers them again, while a client checks its writes.

The cluster has three copies, and the router runs inside a node. The run fails if a key or a write is lost.
"""

import argparse
import dataclasses
import random
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import servers
from generator import Load, fill, send
from servers import Server
from tables import markdown, number, with_legend

from harness import Client, RedisError, wait_for  # servers.py has put it on the path
from shipped import enter_private_network

PATIENCE_SECONDS = 3600
SET_SECONDS = 1
STEP_SECONDS, POLL_SECONDS = 0.01, 0.05
VALUE_BYTES = 64
CACHE_BYTES_PER_KEY, CACHE_MB_MIN = 128, 16
MEMORY_SCALE = 8
CASES = {"plain": "in memory", "full": "a full cache", "log": "with the log"}
HEADER = ["cluster", "direction", "keys before", "keys after", "seconds", "CPU time a key, us",
          "over that of a pipelined SET", "longest wait, ms", "errors"]


@dataclasses.dataclass
class Checker:
    """Overwrites random keys of the load, and reads keys that it has written."""

    client: Client
    keys: int
    evicts: bool
    written: dict[str, bytes] = dataclasses.field(default_factory=dict)
    longest_seconds: float = 0
    errors: int = 0

    def call(self, verb: str, key: str, *rest: object) -> bool:
        """Returns whether the request has succeeded. REQUIRES: its reply is the value that the key had."""
        began = time.monotonic()
        reply, = self.client.pipeline([(verb, key, *rest)])
        self.longest_seconds = max(self.longest_seconds, time.monotonic() - began)
        if isinstance(reply, RedisError):
            self.errors += 1
            return False
        if reply is None and not self.evicts:
            sys.exit(f"bench: {key} is lost")
        if reply is not None and reply != self.written.get(key, reply):
            sys.exit(f"bench: {key} has lost an acknowledged write")
        return True

    def step(self) -> None:
        key, value = f"key:{random.randrange(self.keys)}", random.randbytes(VALUE_BYTES)
        if self.call("SET", key, value, "GET"):
            self.written[key] = value
            self.call("GET", random.choice(list(self.written)))
        else:
            self.written.pop(key, None)  # The outcome is unknown.


def switch(server: Server, verb: str) -> tuple[float, float]:
    """Returns the seconds that the move took, and the CPU time of all processes in microseconds."""
    with Client(server.port, PATIENCE_SECONDS) as client:
        began, cpu = time.monotonic(), sum(server.cpu_microseconds().values())
        if (reply := client.pipeline([("RING", "RULES", verb, "**", "MOVE")])[0]) != 1:
            sys.exit(f"bench: the switch has not begun: {reply}")
        wait_for("the end of the move", lambda: b"moving" not in client.call("RING", "RULES", "STATUS"),
                 PATIENCE_SECONDS, every=POLL_SECONDS)
    return time.monotonic() - began, sum(server.cpu_microseconds().values()) - cpu


def measure(case: str, keys: int) -> Iterator[list[str]]:
    evicts = case == "full"
    settings: tuple[str, ...] = ("--appendonly", "yes") if case == "log" else ()
    if evicts:
        megabytes = max(CACHE_MB_MIN, keys * CACHE_BYTES_PER_KEY >> 20)
        settings, keys = servers.cache_settings(megabytes), (megabytes << 20) // VALUE_BYTES
    load = Load(keys=keys, value_bytes=VALUE_BYTES)
    side = servers.Chainring(3, *servers.HOST_LAYOUT, scale=MEMORY_SCALE)
    with ThreadPoolExecutor(1) as pool, side.start(*settings) as server:
        fill(server, load)
        cpu_of_set = send(server, load, SET_SECONDS)["cpu"]
        for direction, verb in ("spread", "REMOVE"), ("gather", "ADD"):
            with Client(server.port, PATIENCE_SECONDS) as client:
                checker, before = Checker(client, keys, evicts), server.keys()
                move = pool.submit(switch, server, verb)
                while not move.done():
                    checker.step()
                    time.sleep(STEP_SECONDS)
                seconds, cpu = move.result()
                for key in checker.written:
                    checker.call("GET", key)
            after = server.keys()
            if after != before and not evicts:
                sys.exit(f"bench: the cluster had {before:,} keys, and has {after:,}")
            figures = seconds, cpu / before, cpu / before / cpu_of_set, 1000 * checker.longest_seconds
            yield [CASES[case], direction, f"{before:,}", f"{after:,}", *map(number, figures), str(checker.errors)]


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench applications --move keys", description=__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"{', '.join(CASES)} (default: all)")
    parser.add_argument("--keys", type=servers.positive, default=1_000_000,
                        help="a full cache holds about as many (default: %(default)s)")
    options = parser.parse_intermixed_args()
    if unknown := [case for case in options.cases if case not in CASES]:
        parser.error(f"there is no case '{unknown[0]}'; the cases are {', '.join(CASES)}")
    enter_private_network()
    legend = (f"Values have {VALUE_BYTES} bytes. CPU time is that of all processes, and includes their heartbeats and "
              f"the requests of the checking client. The SET was measured before the keys were spread, in batches of "
              f"{Load.batch}. {servers.conditions([])}")
    print(markdown(HEADER, []), end="", flush=True)
    for case in options.cases or CASES:
        for row in measure(case, options.keys):
            print(f"| {' | '.join(row)} |", flush=True)
    print(with_legend("", legend), end="")


if __name__ == "__main__":
    main()
