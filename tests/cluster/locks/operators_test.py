"""What operators and cron use: LOCK INFO, BREAK and HELP, the status, and `chainring lock`."""

import contextlib
import itertools
import os
import pathlib
import select
import signal
import socket
import subprocess

from harness import BINARY, alive, wait_for
from locks.support import LONG_MS, PATIENCE_SECONDS, LockTest, warnings


class Commands(LockTest):
    def test_info_describes_the_holder_and_counts_the_waiters(self):
        self.assertIsNone(self.info("lock:a"))
        for place in ("r2", "n1"):
            name, ann = f"lock:{place}", self.connect(place)
            token = ann.call("LOCK", "ACQUIRE", name, "ann", "TTL", LONG_MS)[0]
            self.enqueue(name, "bob")
            info = self.info(name)
            self.assertTrue(0 < info.pop("ttl_ms") <= LONG_MS)
            self.assertGreaterEqual(info.pop("held_ms"), 0)
            self.assertEqual(info, {"owner": b"ann", "token": token, "client": ann.call("CLIENT", "ID"), "waiters": 1,
                                    "address": b"127.0.0.1:%d" % ann.socket.getsockname()[1], "holders": 1})

    def test_break_frees_a_lock_and_is_logged(self):
        self.hold("lock:stuck", "ann")
        self.assertEqual(self.client.pipeline([("LOCK", "BREAK", "lock:stuck")] * 2), [1, 0])
        self.assertIsNone(self.client.call("LOCK", "RENEW", "lock:stuck", "ann", "TTL", LONG_MS))

        def logged():
            logs = pathlib.Path(self.cluster.directory).glob("c*/log")
            return [line for log in logs for line in log.read_text().splitlines()
                    if "lock:stuck" in line and "was broken" in line]
        self.assertEqual(len(wait_for("the warning", logged)), 1)

    def test_help_names_every_subcommand(self):
        for place in ("r1", "n1"):
            words = {word for line in self.connect(place).call("LOCK", "HELP") for word in line.split()}
            self.assertLessEqual({"ACQUIRE", "RENEW", "RELEASE", "TOKEN", "GUARD", "INFO", "LIST", "BREAK", "FLUSH"},
                                 words)

    def test_list_is_in_order_of_creation(self):
        names = [b"lock:m", b"lock:z", b"lock:a"]
        for name in names:
            self.hold(name, "ann")
        self.assertEqual(self.client.call("LOCK", "LIST"), names)


class Status(LockTest):
    def test_it_counts_waiters_and_locks_without_a_ttl(self):
        self.hold("lock:a", "ann")
        self.client.call("SET", "lock:for-ever", "ann")
        for owner in ("bob", "cat", "dan"):
            self.enqueue("lock:a", owner)

        def figures():
            locks = self.status()["locks"]
            return locks["count"], locks["without_ttl"], locks["waiters"]
        # Clients that were refused in earlier tests count as waiters for up to three seconds.
        wait_for("the figures", lambda: figures() == (2, 1, 3), every=0.1)

    def test_it_notices_redlock_over_several_addresses(self):
        routers = [self.connect("r1"), self.connect("r2")]
        self.assertEqual(warnings(self.cluster, "Redlock"), [])
        attempts = itertools.count()

        # A leader counts only what happens after its first sample, so the client keeps trying.
        def try_to_acquire():
            value = f"{next(attempts):032}"
            replies = [router.call("SET", "lock:a", value, "NX", "PX", LONG_MS) for router in routers]
            self.assertEqual(replies, ["OK", None])
            self.client.call("DEL", "lock:a")
            return warnings(self.cluster, "Redlock")
        wait_for("the warning", try_to_acquire)


class CommandLine(LockTest):
    def test_list(self):
        token = self.hold("lock:report", "ann")
        self.hold("lock:other", "cat")
        self.enqueue("lock:report", "bob")
        self.assertEqual(len(self.cli("list").stdout.splitlines()), 3)
        heading, row = [line.split() for line in self.cli("list", "lock:r*").stdout.splitlines()]
        self.assertEqual(heading, ["NAME", "OWNER", "TOKEN", "TTL", "HELD", "CLIENT", "WAITERS"])
        self.assertEqual((row[:3], row[-1]), (["lock:report", "ann", str(token)], "1"))

    def test_info_and_break(self):
        token = self.hold("lock:report", "ann")
        info = self.cli("info", "lock:report")
        self.assertEqual(info.returncode, 0, info.stderr)
        self.assertRegex(info.stdout, rf"(?ms)^owner: +ann$.*^token: +{token}$")
        self.assertEqual(self.cli("break", "lock:report").stdout, "broken\n")
        self.assertRegex(self.cli("break", "lock:report").stdout, "^nothing to do")
        self.assertEqual(self.cli("info", "lock:report").returncode, 1)


class Run(LockTest):
    # This command has a child in another session, prints the child's pid, and runs until its input is closed.
    WITH_A_CHILD = "exec 3<&0; setsid cat <&3 & echo $!; wait"

    def start(self, script, *options, port=None, **popen):
        command = [BINARY, "lock", "run", "lock:job", "--port", str(port or self.port), *options, "--",
                   "sh", "-c", script]
        process = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                                     **popen))
        self.addCleanup(process.kill)
        return process

    def finish(self, process):
        output = process.communicate(timeout=PATIENCE_SECONDS)[0]
        return process.returncode, output

    def both_routers(self):
        return "--host", f"127.0.0.1:{self.cluster.endpoints()['r2'][1]},127.0.0.1"

    @contextlib.contextmanager
    def frozen(self, pid):
        os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(pid, signal.SIGCONT)

    def wait_for_renewal(self):
        def expiry():
            info = self.info("lock:job")
            return info["held_ms"] + info["ttl_ms"]
        before = expiry()
        wait_for("a renewal", lambda: expiry() > before + 500)

    def test_the_command_holds_the_lock_and_its_status_is_passed_on(self):
        process = self.start("echo $CHAINRING_LOCK $CHAINRING_LOCK_OWNER $CHAINRING_LOCK_TOKEN; cat; exit 3")
        name, owner, token = process.stdout.readline().split()
        self.assertEqual((name, self.client.call("LOCK", "TOKEN", name, owner)), ("lock:job", int(token)))
        self.assertEqual(self.finish(process), (3, ""))
        self.assertIsNone(self.info("lock:job"))

    def test_a_taken_lock_gives_75_or_is_waited_for(self):
        self.hold("lock:job", "ann")
        self.assertEqual(self.finish(self.start("echo ran")), (75, ""))
        process = self.start("echo ran", "--wait")
        self.wait_for_waiters("lock:job", 1)
        self.release("lock:job", "ann")
        self.assertEqual(self.finish(process), (0, "ran\n"))

    def test_at_least_keeps_the_lock_after_a_short_command(self):
        self.assertEqual(self.finish(self.start("true", "--at-least", "600s")), (0, ""))
        self.assertTrue(60_000 < self.client.call("PTTL", "lock:job") <= 600_000)
        self.assertEqual(self.finish(self.start("echo ran")), (75, ""))

    def test_it_renews_and_a_broken_lock_gives_76(self):
        process = self.start(self.WITH_A_CHILD, "--ttl", "3s")
        child = int(process.stdout.readline())
        self.wait_for_renewal()
        self.client.call("LOCK", "BREAK", "lock:job")
        self.assertEqual(process.wait(PATIENCE_SECONDS), 76)
        self.assertFalse(alive(child))

    def test_the_command_is_dead_before_the_next_holder_gets_the_lock(self):
        process = self.start(self.WITH_A_CHILD, "--ttl", "3s", port=self.cluster.endpoints()["r2"][1])
        child = int(process.stdout.readline())
        successor = self.enqueue("lock:job", "bob")
        with self.frozen(self.cluster.pid("r2")):
            successor.token()
            self.assertFalse(alive(child))
        self.assertEqual(process.wait(PATIENCE_SECONDS), 76)

    def test_a_frozen_process_group_leaves_no_survivor(self):
        process = self.start(f"trap '' TERM; {self.WITH_A_CHILD}", "--ttl", "3s", start_new_session=True)
        child = int(process.stdout.readline())
        successor = self.enqueue("lock:job", "bob")
        os.killpg(process.pid, signal.SIGSTOP)
        successor.token()
        self.assertFalse(alive(child))
        self.assertEqual(process.wait(PATIENCE_SECONDS), 76)

    def test_a_holder_and_a_waiter_move_on_from_a_frozen_router(self):
        holder = self.start("echo; cat", "--ttl", "6s", *self.both_routers())
        holder.stdout.readline()
        waiter = self.start("echo ran", "--wait", *self.both_routers())
        self.wait_for_waiters("lock:job", 1)
        with self.frozen(self.cluster.pid("r2")):
            self.assertEqual(self.cli("info", "lock:job", *self.both_routers()).returncode, 0)
            self.wait_for_renewal()
            self.assertEqual(self.finish(holder), (0, ""))
            self.assertEqual(self.finish(waiter), (0, "ran\n"))

    def test_a_limited_wait_gives_75_and_can_be_quiet(self):
        self.hold("lock:job", "ann")
        process = self.start("echo ran", "--timeout", "50ms", "--quiet", stderr=subprocess.STDOUT)
        self.assertEqual(self.finish(process), (75, ""))

    def test_job_control_and_ctrl_c_work_on_a_terminal(self):
        keyboard, terminal = os.openpty()
        shell = subprocess.Popen(["setsid", "--ctty", "bash", "--norc", "--noediting", "+o", "history", "-ib"],
                                 stdin=terminal, stdout=terminal, stderr=terminal,
                                 preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        os.close(terminal)
        self.addCleanup(shell.wait, PATIENCE_SECONDS)
        self.addCleanup(os.close, keyboard)

        def press(keys, expected):
            os.write(keyboard, keys.encode())
            screen = ""
            while expected not in screen:
                self.assertTrue(select.select([keyboard], [], [], PATIENCE_SECONDS)[0], screen)
                screen += os.read(keyboard, 4096).decode()

        press("PS1=status=\\$?.\n", "status=0.")
        press(f"'{BINARY}' lock run lock:job --port {self.port} --ttl 3s -- tr a-z A-Z &\n", "Stopped")
        press("fg\none\n", "ONE")
        press("\x1a", "Stopped")
        self.wait_for_renewal()
        press("bg\n", "Stopped")  # it reads from the terminal again
        press("fg\ntwo\n", "TWO")
        press("\x03", "status=130.")
        self.assertIsNone(self.info("lock:job"))

    def test_no_cluster_gives_69(self):
        with socket.socket() as deaf:  # it owns a port and does not listen
            deaf.bind(("127.0.0.1", 0))
            self.assertEqual(self.finish(self.start("echo ran", port=deaf.getsockname()[1])), (69, ""))
