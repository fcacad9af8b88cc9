"""A request that crashes a process costs one process, once. CHAINRING_BINARY must be chainring_crashing, in which
commands on strings crash for certain keys (crashing_commands.cc).

[crash-once]
[router-crash-once]
[report-before-retry]
[early-failover]"""

import binascii
import itertools
import os
import re
import resource
import signal
import subprocess
import threading
import unittest

import assertions
from advice import following
from harness import BINARY, Cluster, RedisError, alive, wait_for
from metrics_test import HTTP_OFFSET, get, value

PATIENT = ("--lease-ms", 2000, "--request-timeout-ms", 30000)  # for a busy machine
UNKNOWN = r"^TIMEOUT the outcome of this command is unknown: .* crashed {role} \w+, .*command {command}, digest (\w+)"
KEYS = [f"key:{number}" for number in range(300)]


def slot_of(tag):
    return binascii.crc_hqx(tag.encode(), 0) % 16384


class CrashCase(unittest.TestCase):
    def start(self, *options):
        self.cluster = self.enterContext(Cluster(*PATIENT, *options))
        self.expected_crashes = 0
        self.assertEqual(self.ask("MSET", *(word for key in KEYS for word in (key, key))), "OK")

    def ask(self, *words, at=None):
        """The reply, or the error."""
        return self.ask_all([words], at)

    def ask_all(self, commands, at=None):
        """The last reply."""
        with self.cluster.client(at, timeout=60) as client:
            return client.pipeline(commands)[-1]

    def log(self, name):
        with open(os.path.join(self.cluster.directory, name, "log"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def crashes(self):
        """The log lines of all processes that have crashed."""
        return [line for name in self.cluster.endpoints() for line in self.log(name).splitlines()
                if ": crashed with " in line]

    def status(self):
        return wait_for("a status", self.cluster.status)

    def chain(self, tag):
        return next(one["chain"] for one in self.status()["ranges"] if one["first"] <= slot_of(tag) <= one["last"])

    def tag(self, fits):
        """A tag whose chain fits."""
        ranges = self.status()["ranges"]
        slots = next(range(one["first"], one["last"] + 1) for one in ranges if fits(one["chain"]))
        return next(f"t{number}" for number in itertools.count() if slot_of(f"t{number}") in slots)

    def quarantined(self, digest):
        return wait_for("the quarantine in the status",
                        lambda: next((one for one in self.status()["quarantine"] if one["digest"] == digest), None))

    def wait_until_repaired(self, crashed_incarnations):
        def repaired():
            status = self.status()
            holders = {member["incarnation"] for member in status["members"] if member["slots"]}
            return (not holders & crashed_incarnations and status["slots"]["served"] == 16384
                    and not status["slots"]["short"] and status["reshard"]["state"] == "idle"
                    and sum(member["state"] == "up" for member in status["members"]) == len(holders) == 3
                    and all(one["state"] != "unreachable" for one in status["coordinators"]))
        wait_for("all copies", repaired, 120, every=0.2)

    def assert_refused(self, reply, digest):
        self.assertIsInstance(reply, RedisError)
        self.assertRegex(str(reply), rf"^QUARANTINED an identical request crashed .* RING LIFT {digest}$")

    def assert_one_more_crash(self):
        self.expected_crashes += 1
        wait_for("the crash in the log", lambda: len(self.crashes()) >= self.expected_crashes)
        self.assertEqual(self.ask("MGET", *KEYS), [key.encode() for key in KEYS])
        self.assertEqual(len(self.crashes()), self.expected_crashes, self.crashes())

    def crash(self, commands, command, role="node", repair=True):
        """Sends the commands twice in a row. Returns the digest."""
        incarnations = {f"node {member['name']}": member["incarnation"]
                        for member in self.status()["members"] if member["slots"]}
        reply = self.ask_all(commands)
        told = re.search(UNKNOWN.format(role=role, command=command), str(reply))
        self.assertTrue(told, reply)
        digest = told.group(1)
        self.assert_refused(self.ask_all(commands), digest)
        self.assert_one_more_crash()
        crashed = self.quarantined(digest)["process"]
        self.assertIn(f"while executing a request (command {command}, digest {digest})", self.log(crashed.split()[1]))
        if repair:
            self.wait_until_repaired({incarnations.get(crashed)})
        return digest


class Nodes(CrashCase):
    def test_a_write_is_refused_everywhere_and_shown_until_it_is_lifted(self):
        self.start("--routers", 2)
        request = ("SET", "{secret}crash-segv", "hidden")
        digest = self.crash([request], "set")
        self.assert_refused(self.ask("set", *request[1:], at="r2"), digest)
        self.assert_refused(self.ask(*request, at=self.chain("secret")[0]), digest)  # it may have restarted
        self.assertEqual(self.ask("SET", "{secret}other", "hidden"), "OK")

        leader = self.status()["leader"]
        os.kill(self.cluster.pid(leader), signal.SIGKILL)
        term = wait_for("the next leader", lambda: (self.cluster.status() or {}).get("term"))
        self.assertGreater(term, 1)
        self.assertTrue(400_000 < self.quarantined(digest)["left_ms"] <= 600_000)
        status = self.status()
        metrics = get(self.cluster.endpoints()[status["leader"]][1] + HTTP_OFFSET, "/metrics")[2]
        left = value(metrics, "chainring_coordinator_quarantine_left_seconds", command="set", digest=digest)
        self.assertGreater(left, 400)
        text = subprocess.run([BINARY, "status", "--port", str(self.cluster.port)], capture_output=True, text=True,
                              check=True).stdout
        self.assertRegex(text, rf"PROBLEM: a request crashed node n\d \(command set, digest {digest}\)")
        for shown in (text, metrics, str(status), *map(self.log, self.cluster.endpoints())):
            self.assertNotRegex(shown, r"\{secret\}|crash-segv|hidden")

        with following("request_quarantined", self.status, f"RING LIFT {digest}"):
            self.assertEqual(self.ask("RING", "LIFT", digest), 1)
            self.assertEqual(self.status()["quarantine"], [])
        self.assertEqual(self.crash([request], "set", repair=False), digest)

    def test_two_copies_survive_reads_and_every_kind_of_crash(self):
        for io_uring, local_sockets, faults in (("yes", "yes", ("segv", "assert")), ("no", "no", ("stack", "bus")),
                                                ("yes", "no", ("terminate",)), ("no", "yes", ("fpe", "ill"))):
            with self.subTest(io_uring=io_uring, local_sockets=local_sockets):
                self.start("--copies", 2, "--io-uring", io_uring, "--local-sockets", local_sockets)
                for fault in faults:
                    self.crash([("GET", f"crash-{fault}")], "get", repair=fault != faults[-1])
                self.doCleanups()

    def test_a_node_that_never_comes_back_and_the_other_requests_on_its_link(self):
        self.start("--copies", 2, "--no-restart")
        pid = self.cluster.pid(self.chain("a")[0])
        innocent = [("INCR", "{a}counter")] * 50
        with self.cluster.client(timeout=60) as client:
            replies = client.pipeline([*innocent, ("SET", "{a}crash-assert", 1), *innocent, ("GET", "{a}counter")])
        self.assertRegex(str(replies.pop(50)), UNKNOWN.format(role="node", command="set"))
        self.assertEqual(replies, [*range(1, 101), b"100"])
        self.assert_one_more_crash()
        wait_for("the node to exit", lambda: not alive(pid))

    def test_scripts_and_transactions(self):
        self.start("--copies", 2)
        with self.subTest("a script that was suspended before it crashes, by its text and by its SHA1"):
            script = "for i = 1, 3e6 do end return redis.call('GET', KEYS[1])"
            digest = self.crash([("EVAL", script, 1, "crash-segv")], "eval")
            self.assert_refused(self.ask("EVALSHA", self.ask("SCRIPT", "LOAD", script), 1, "crash-segv"), digest)
            self.assertIsNone(self.ask("EVAL", script, 1, "harmless"))
        with self.subTest("a script that overwrites the heap"):
            self.crash([("EVAL", script, 1, "crash-heap")], "eval")
        with self.subTest("a transaction in one slot"):
            self.crash([("MULTI",), ("SET", "{a}1", 1), ("GET", "{a}crash-segv"), ("EXEC",)], "exec")
        for crashes in ("a participant", "the leader of the transaction"):
            with self.subTest("a transaction over several slots", crashes=crashes):
                home = self.chain("a")[0]
                tag = self.tag(lambda chain: (chain[0] == home) == (crashes != "a participant"))
                commands = [("SET", "{a}1", crashes), ("SET", f"{{{tag}}}crash-segv", 1)]
                digest = self.crash([("MULTI",), *commands, ("EXEC",)], "exec")
                self.assertEqual(self.quarantined(digest)["process"] == f"node {home}", crashes != "a participant")
                self.assertIsNone(self.ask("GET", "{a}1"))
        with self.subTest("a script that turns out to use another slot"):
            self.crash([("EVAL", "return redis.call('GET', '{b}crash-segv')", 1, "{a}1")], "eval", repair=False)

    def test_a_request_of_a_direct_client(self):
        self.start("--copies", 2)
        request = ("GET", "{a}crash-segv")
        head, tail = self.chain("a")
        with self.assertRaises(ConnectionError):
            self.ask(*request, at=head)
        digest = wait_for("the quarantine", lambda: self.status()["quarantine"])[0]["digest"]
        self.assert_refused(self.ask(*request), digest)
        wait_for("the next head", lambda: self.chain("a")[0] == tail and self.ask("GET", "{a}1", at=tail) is None)
        self.assert_refused(self.ask(*request, at=tail), digest)
        self.assert_one_more_crash()


class Routers(CrashCase):
    """A client whose connection breaks sends its request to the next router at once."""

    def crash_first_router(self, commands, command):
        with self.cluster.client("r1", timeout=60) as first, self.cluster.client("r2", timeout=60) as second:
            self.assertEqual(second.pipeline([("PING",)]), ["PONG"])
            with self.assertRaises(ConnectionError):
                first.pipeline(commands)
            replies = second.pipeline(commands)
        told = re.search(rf"QUARANTINED .*\(command {re.escape(command)}, digest (\w+)\)", str(replies))
        self.assertTrue(told, replies)
        with self.cluster.client("r3", timeout=60) as third:
            self.assertIn(f"RING LIFT {told.group(1)}", str(third.pipeline(commands)))
        self.assertEqual(self.ask("MGET", *KEYS, at="r3"), [key.encode() for key in KEYS])
        self.assertEqual(len(set(self.crashes())), 1, self.crashes())
        self.assertEqual(self.ask("RING", "LIFT", told.group(1), at="r2"), 1)

    def check(self, inside, cases):
        for command, commands in cases:
            with self.subTest(inside=inside, commands=commands):
                self.start("--routers", 3, "--router-inside", inside, "--no-restart")
                self.assertEqual(self.ask("SET", "value", "crash-answer"), "OK")
                for router in ("r1", "r2", "r3"):
                    self.assertEqual(self.ask("DBSIZE", at=router), len(KEYS) + 1)  # so it has all of its links
                self.crash_first_router(commands, command)
            self.doCleanups()

    def test_a_bug_in_the_router_costs_one_process(self):
        for inside in ("yes", "no"):
            self.check(inside, [("del", [("DEL", "a", "crash-router")]),
                                ("del", [("MULTI",), ("INCR", "b"), ("DEL", "a", "crash-router"), ("EXEC",)]),
                                ("command|getkeys", [("COMMAND", "GETKEYS", "GET", "crash-router")])])

    def test_a_bug_in_a_later_reply_costs_one_process(self):
        for inside in ("yes", "no"):
            self.check(inside, [("getex", [("GETEX", "value", "PERSIST")]),
                                ("mget", [("MGET", "a", "value", "lock:a")]),
                                ("exec", [("MULTI",), ("INCR", "a"), ("PING",), ("GET", "value"), ("EXEC",)])])

    def test_a_bug_in_the_engine_under_a_local_read_costs_one_process(self):
        self.check("yes", [("get", [("GET", "a"), ("GET", "crash-segv"), ("GET", "b")]),
                           ("mget", [("MGET", "a", "crash-assert", "b")]),
                           ("exec", [("MULTI",), ("GET", "a"), ("GET", "crash-stack"), ("EXEC",)])])


class LastWords(CrashCase):
    """`up` is suspended, so only the node itself can tell of its exit. Its lease is far longer than the tests wait."""

    def start_without_parent(self, *options, **more):
        times = ("--lease-ms", 290_000, "--request-timeout-ms", 300_000, "--repair-after-ms", 600_000)
        self.cluster = self.enterContext(Cluster("--copies", 2, "--no-restart", *times, *options, **more))
        os.kill(self.cluster.process.pid, signal.SIGSTOP)
        self.addCleanup(os.kill, self.cluster.process.pid, signal.SIGCONT)

    def test_a_node_that_blames_no_request_is_replaced_at_once(self):
        self.start_without_parent()
        head, _ = self.chain("a")
        self.assertEqual(self.ask("SET", "{a}1", "crash-replica"), "OK")
        self.assertEqual(self.chain("a"), [head])

    def test_they_are_encrypted_on_links_with_tls_even_if_the_heap_is_overwritten(self):
        self.start_without_parent("--tls-cluster", "yes", "--local-sockets", "no")
        _, tail = self.chain("a")
        metrics = get(self.cluster.port + HTTP_OFFSET, "/metrics")[2]
        self.assertEqual(value(metrics, "chainring_plain_peer_links"), 0)
        self.assertGreater(value(metrics, "chainring_tls_connections", by="peer_key"), 0)
        request = ("EVAL", "return redis.call('GET', KEYS[1])", 1, "{a}crash-heap")
        told = re.search(UNKNOWN.format(role="node", command="eval"), str(self.ask(*request)))
        self.assertTrue(told)
        self.assert_refused(self.ask(*request), told.group(1))
        self.assertEqual(self.ask("SET", "{a}1", 1), "OK")
        self.assertEqual(self.chain("a"), [tail])

    def test_a_node_that_ignores_the_signal_exits_all_the_same(self):
        self.start_without_parent(run_by=("sh", "-c", 'trap "" FPE; exec "$@"', "sh"))
        head, tail = self.chain("a")
        pid = self.cluster.pid(head)
        self.assertRegex(str(self.ask("SET", "{a}crash-fpe", 1)), UNKNOWN.format(role="node", command="set"))
        self.assertEqual(self.ask("SET", "{a}1", 1), "OK")
        self.assertEqual(self.chain("a"), [tail])
        wait_for("the node to exit", lambda: not alive(pid))
        self.assertEqual(len(self.crashes()), 1)


class Coordinators(CrashCase):
    SCRIPT = ("EVAL", "return redis.call('GET', KEYS[1])", 1, "lock:crash-segv")

    def test_one_of_three(self):
        self.start()
        self.assertEqual(self.ask("SET", "lock:held", "me"), "OK")
        digest = self.crash([self.SCRIPT], "eval", role="coordinator")
        self.assert_refused(self.ask(*self.SCRIPT, at="n1"), digest)
        self.assert_refused(self.ask(*self.SCRIPT, at=self.status()["leader"]), digest)
        self.crash([("GET", "lock:crash-assert")], "get", role="coordinator")
        self.crash([("MULTI",), ("SET", "{a}1", 1), ("GET", "lock:crash-segv"), ("EXEC",)], "exec", role="coordinator")
        self.crash([("SET", "lock:crash-segv", 1)], "set", role="coordinator")
        self.assertEqual(self.ask("GET", "lock:held"), b"me")
        self.assertEqual(self.ask("RING", "LIFT", "ALL"), 4)

    def test_the_only_one_hears_of_its_own_crash_after_its_restart(self):
        self.start("--coordinators", 1)
        digest = self.crash([self.SCRIPT], "eval", role="coordinator")
        self.assert_refused(self.ask(*self.SCRIPT, at="c1"), digest)


class NoRequestIsBlamed(CrashCase):
    def test_requests_are_retried_after_a_signal_from_outside(self):
        for how in (signal.SIGKILL, signal.SIGABRT):
            with self.subTest(signal=how.name):
                self.start("--copies", 2, "--no-restart")
                head = self.chain("a")[0]
                pid = self.cluster.pid(head)
                done = threading.Event()
                replies = []

                def count(done=done, replies=replies):
                    with self.cluster.client(timeout=60) as client:
                        while not done.is_set():
                            replies.extend(client.pipeline([("INCR", "{a}counter")] * 100))
                counter = threading.Thread(target=count)
                counter.start()
                try:
                    wait_for("replies", lambda: replies)
                    os.kill(pid, how)
                    wait_for("the node to exit", lambda: not alive(pid))
                    before = len(replies)
                    wait_for("more replies", lambda: len(replies) > before + 100, 60)
                finally:
                    done.set()
                    counter.join()
                self.assertEqual(replies, list(range(1, len(replies) + 1)))
                self.assertEqual(self.status()["quarantine"], [])
                if how == signal.SIGABRT:
                    self.assertIn(f"killed with SIGABRT by process {os.getpid()}; no request is blamed", self.log(head))
                self.doCleanups()

    def test_a_crash_while_applying_a_record_is_only_logged(self):
        self.start("--copies", 2, "--no-restart")
        tail = self.chain("a")[1]
        self.assertEqual(self.ask("SET", "{a}1", "crash-replica"), "OK")
        self.assertIn("crashed with SIGSEGV while applying a record; no request is blamed", self.log(tail))
        self.assertEqual(self.status()["quarantine"], [])

    def test_a_crash_while_applying_a_log_entry_is_only_logged(self):
        self.start("--coordinators", 1, "--no-restart")
        with self.cluster.client() as client:
            client.send(client.encode(("SET", "lock:a", "crash-replica")))
            wait_for("the crash", self.crashes)
        self.assertIn("crashed with SIGSEGV while applying a log entry; no request is blamed", self.log("c1"))


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    assertions.expect("a test has asked for it|crashed with SIG|killed by signal")  # Other assertions still fail.
    unittest.main(verbosity=2)
