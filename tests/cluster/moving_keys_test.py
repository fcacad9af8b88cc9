"""`chainring rules add` and `rules remove` move keys that are in use."""

import concurrent.futures
import contextlib
import os
import signal
import subprocess
import threading
import unittest

from harness import BINARY, Client, Cluster, Process, Processes, SharedCluster, wait_for

RULE = "herd:(*):**"
FAR_MS = 4_000_000_000_000
JOBS = {f"herd:q:{number}".encode(): b"job %d" % number for number in range(2000)}


def fill(client):
    assert set(client.pipeline([("SET", key, value) for key, value in JOBS.items()])) == {"OK"}


def jobs_at(client):
    return dict(zip(JOBS, client.pipeline([("GET", key) for key in JOBS])))


def is_moving(client):
    return b"moving" in client.call("RING", "RULES", "STATUS")


class Moves(SharedCluster):
    def setUp(self):
        self.client = self.enterContext(self.cluster.client())
        self.client.call("FLUSHALL")
        self.addCleanup(self.move, "remove")
        self.addCleanup(self.client.call, "FLUSHALL")
        fill(self.client)

    def move(self, verb):
        run = self.cluster.command("rules", verb, RULE, "--move")
        self.assertEqual(run.returncode, 0, run.stderr)
        return run.stdout

    def has_rule(self):
        return RULE.encode() in self.client.call("RING", "RULES", "LIST")

    def add_at_terminal(self, answer, captures_output=False):
        """Returns the exit status, and what the terminal shows."""
        user, terminal = os.openpty()
        self.addCleanup(os.close, user)
        os.write(user, answer)
        with Process([BINARY, "rules", "add", RULE, "--port", str(self.port)], stdin=terminal, stderr=terminal,
                     stdout=subprocess.PIPE if captures_output else terminal) as process:
            os.close(terminal)
            shown = b""
            with contextlib.suppress(OSError):  # Linux reports the end as an error.
                while more := os.read(user, 4096):
                    shown += more
            return process.wait(), shown.decode()

    def test_keys_move_only_with_consent(self):
        """[move-needs-consent]"""
        run = self.cluster.command("rules", "add", RULE, stdin="yes\n")
        self.assertEqual(run.returncode, 1)
        self.assertRegex(run.stdout, r"^\d{4} keys with .*B would move.\nThe largest slot would then hold [1-9]")
        self.assertRegex(run.stderr, "the rules would move existing keys to other slots.*--move")
        self.assertEqual(self.add_at_terminal(b"y\n", captures_output=True)[0], 1)
        self.assertEqual(self.add_at_terminal(b"n\n")[0], 1)
        self.assertFalse(self.has_rule())
        status, shown = self.add_at_terminal(b"y\n")
        self.assertEqual(status, 0, shown)
        self.assertRegex(shown, r"(?s)would move.*Move the keys\? \[y/N\].*added")
        self.assertTrue(self.has_rule())
        self.assertEqual(self.move("add"), "nothing to do: this rule already exists\n")

    def test_values_move_whole_and_without_events(self):
        """[key-moves-once] [waiters-follow]"""
        for command in ("SELECT 3", f"SET herd:q:1 other PXAT {FAR_MS}", "RPUSH herd:q:list a b", "SADD herd:q:set a",
                        "ZADD herd:q:sorted 1 a", "HSET herd:q:hash f v", f"HPEXPIREAT herd:q:hash {FAR_MS} FIELDS 1 f",
                        "XADD herd:q:stream 1-1 f v", "XGROUP CREATE herd:q:stream g 0",
                        "XREADGROUP GROUP g c STREAMS herd:q:stream >"):
            self.client.call(*command.split())

        def contents():
            return [self.client.call(*command.split()) for command in (
                "SELECT 3", "DBSIZE", "GET herd:q:1", "PEXPIRETIME herd:q:1", "LRANGE herd:q:list 0 -1",
                "SMEMBERS herd:q:set", "ZSCORE herd:q:sorted a", "HPEXPIRETIME herd:q:hash FIELDS 1 f",
                "XPENDING herd:q:stream g", "SELECT 0", "DBSIZE")], jobs_at(self.client)
        before = contents()
        self.client.call("CONFIG", "SET", "notify-keyspace-events", "EA")
        self.addCleanup(self.client.call, "CONFIG", "SET", "notify-keyspace-events", "")
        for verb, outcome in (("add", "added"), ("remove", "removed")):
            with self.cluster.client() as listener, self.cluster.client() as waiter:
                listener.call("PSUBSCRIBE", "__keyevent@*")
                waiter.send(Client.encode(("BLPOP", "herd:q:empty", 0)))
                self.assertEqual(self.move(verb).splitlines()[-1], outcome)
                self.assertFalse(is_moving(self.client))
                self.assertEqual(contents(), before)
                self.client.call("RPUSH", "herd:q:empty", verb)
                self.assertEqual(waiter.read(), [b"herd:q:empty", verb.encode()])
                self.assertEqual(listener.read()[2:], [b"__keyevent@0__:rpush", b"herd:q:empty"])

    def test_busy_clients_notice_nothing(self):
        """[fetch-before-use] [rerouted-in-order] [walks-repeat]"""
        def pipeline(client, count):
            self.assertEqual(client.pipeline([("INCR", "herd:q:a"), ("GET", "herd:q:a")]), [count, b"%d" % count])

        def transaction(client, count):
            replies = client.pipeline([("MULTI",), ("INCR", "herd:q:b"), ("INCR", "herd:q:c"), ("EXEC",)])
            self.assertEqual(replies[-1], [count, count])

        def script(client, count):
            text = "return redis.call('INCR', KEYS[1]) + redis.call('INCR', 'herd:q:undeclared')"
            self.assertEqual(client.call("EVAL", text, 1, "herd:q:d"), 2 * count)

        def scan(client, _):
            cursor, missing = None, set(JOBS)
            while cursor != b"0":
                cursor, keys = client.call("SCAN", cursor or 0, "COUNT", 200)
                missing.difference_update(keys)
            self.assertEqual(missing, set())

        def repeat(work):
            with self.cluster.client() as client:
                count = 0
                while not stop.is_set():
                    count += 1
                    work(client, count)
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            clients = [pool.submit(repeat, work) for work in (pipeline, transaction, script, scan)]
            try:
                self.move("add")
                self.move("remove")
            finally:
                stop.set()
        for client in clients:
            client.result()
        self.assertEqual(self.client.call("DBSIZE"), len(JOBS) + 5)


class LoggedProcesses(Processes):
    options = ("--appendonly", "yes")


class Obstacles(unittest.TestCase):
    def test_keys_that_do_not_fit_stay(self):
        """[move-fits]"""
        with Cluster("--lease-ms", 2000, "--coordinators", 1, "--copies", 1, "--maxmemory", "32mb") as cluster:
            with cluster.client() as client:
                for key in JOBS:
                    client.call("SET", key, os.urandom(20_000))
                run = cluster.command("rules", "add", RULE, "--move")
                self.assertEqual(run.returncode, 1)
                self.assertIn("the keys do not fit", run.stderr)
                self.assertNotIn(RULE.encode(), client.call("RING", "RULES", "LIST"))
                self.assertEqual(client.call("DBSIZE"), len(JOBS))

    def test_a_move_outlives_the_command_and_all_processes(self):
        """[move-ends] The move is still running at the crash, because it waits for the logs [rules-after-logs]."""
        with LoggedProcesses() as cluster:
            wait_for("the cluster", cluster.is_whole)
            add = [BINARY, "rules", "add", "--port", str(cluster.ports["r1"])]
            command = [*add, RULE, "--move"]
            with Client(cluster.ports["r1"]) as client:
                fill(client)
            # Any change of the rules waits for the logs, so the crash cannot take these writes.
            subprocess.run([*add, "unused:(*)"], capture_output=True, timeout=60, check=True)
            with Process(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as first:
                self.assertTrue(any("to confirm" in line for line in first.stderr))
                self.assertEqual(first.stop(signal.SIGINT), 1)
                self.assertIn("the move continues", first.stderr.read())
            cluster.kill(*cluster.ports)
            for name in cluster.ports:
                cluster.start(BINARY, name)
            wait_for("the cluster", cluster.is_whole)
            subprocess.run(command, capture_output=True, timeout=60, check=True)
            with Client(cluster.ports["r1"]) as client:
                self.assertFalse(is_moving(client))
                self.assertEqual(jobs_at(client), JOBS)
                self.assertEqual(client.call("DBSIZE"), len(JOBS))


if __name__ == "__main__":
    unittest.main()
