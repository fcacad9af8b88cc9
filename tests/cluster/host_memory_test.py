"""Three hosts with a full cache, whose clients fill the coordinators with one kind of state after the other.

[state-fits] [auto-fits]"""

import itertools
import json
import os
import random
import signal
import unittest

import host_test
from advice import following
from harness import RedisError, wait_for
from host_test import THREE, address

MB = 1 << 20
LARGE = 60_000
TTL = 600_000


def peak_of(pid):
    """The most memory that the process has had, without the files that it shares with the others."""
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        figures = {line.split(":")[0]: int(line.split()[1]) << 10 for line in status if line.endswith("kB\n")}
    return figures["VmHWM"] - figures["RssFile"]


def library(number):
    return (f"#!lua name=lib{number}\nfor i = 1, 100 do "
            f"redis.register_function('f{number}_' .. i, function() return 1 end) end")


def is_refused(reply):
    return isinstance(reply, RedisError) and "OOM" in str(reply)


class FullHosts(host_test.Hosts):
    LIMIT = 256 * MB

    def report(self):
        return json.loads(self.command("status", "--json", check=False) or "{}") or None

    def fill_with(self, client, command_of, at_once):
        """Returns how many commands were accepted before the first refusal."""
        for first in itertools.count(0, at_once):
            replies = client.pipeline([command_of(first + i) for i in range(at_once)])
            errors = [one for one in replies if isinstance(one, RedisError)]
            self.assertTrue(all(map(is_refused, errors)), errors[:3])
            if errors:
                return first + replies.index(errors[0])
            self.check_memory()

    def check_memory(self):
        for host in THREE:
            self.assertLess(sum(map(peak_of, self.running[host].pids())), self.LIMIT)
            self.assertLess(peak_of(self.pid("c", host)), self.LIMIT // 20 + 24 * MB)  # with its parent's part

    def restart_leader(self, client, renewals):
        """It misses so many entries that it needs a snapshot."""
        self.check_memory()
        leader = self.report()["leader"]
        host = next(one for one in THREE if leader == f"c-{address(one)}")
        pid, old = self.pid("c", host), set(self.running[host].pids())
        os.kill(pid, signal.SIGSTOP)
        self.assertEqual(set(client.pipeline(renewals)), {"OK"})
        os.kill(pid, signal.SIGKILL)
        wait_for("the new process", lambda: len(set(self.running[host].pids()) - old) == 1, 60)
        self.settle()
        self.assertEqual(set(client.pipeline(renewals)), {"OK"})
        self.check_memory()

    def fill_locks(self, client):
        owner = "o" * LARGE
        self.assertGreater(self.fill_with(client, lambda i: ("SET", f"lock:{i}", owner, "NX", "PX", TTL), 8), 20)
        renewals = [("SET", f"lock:{i % 20}", owner, "XX", "PX", TTL) for i in range(500)]
        self.restart_leader(client, renewals)
        with following("coordinator_memory_low", self.report, "release locks"):
            client.call("LOCK", "FLUSH")
        self.fill_with(client, lambda i: ("HSET", f"lock:{i // 10}", i, "x"), 2000)
        client.call("LOCK", "FLUSH")
        self.assertGreater(self.fill_with(client, lambda i: ("SET", f"lock:{i}", "me", "PX", TTL), 2000), 8000)
        self.restart_leader(client, [("SET", f"lock:{i % 8000}", "me", "XX", "PX", TTL) for i in range(16000)])
        client.call("LOCK", "FLUSH")

    def fill_scripts(self, client):
        for padding, at_once in (("", 1000), ("-" * LARGE, 4)):
            self.fill_with(client, lambda i, end=padding: ("SCRIPT", "LOAD", f"return {i} {end}"), at_once)
            for number in range(500):
                key = f"lock:{number}" if number % 2 else "key0"
                self.assertEqual(client.call("EVAL", f"return {number} --{'x' * LARGE}", 1, key), number)
            client.call("SCRIPT", "FLUSH")
        self.fill_with(client, lambda i: ("FUNCTION", "LOAD", library(i)), 4)
        client.call("FUNCTION", "FLUSH")

    def fill_users(self, client):
        patterns = [f"~{number}" for number in range(500)]
        self.fill_with(client, lambda i: ("ACL", "SETUSER", f"user{i}", "on", "+@all", *patterns), 1)
        self.assertEqual(client.call("ACL", "SETUSER", "user0", "off", "-get"), "OK")
        self.assertEqual(client.call("ACL", "DELUSER", "user1"), 1)

    def test_the_processes_of_each_host_stay_below_its_limit(self):
        self.options = ["--memory-limit", self.LIMIT]
        self.begin()
        with self.client() as client:
            self.fill_with(client, lambda i: ("SET", f"cached{i}", random.randbytes(LARGE)), 16)
            self.fill_locks(client)
            self.fill_scripts(client)
            self.fill_users(client)
        self.check_memory()


if __name__ == "__main__":
    unittest.main()
