"""The password and the peers' secret: what they keep out, and that nothing shows them.

[peers-only]"""

import json
import os
import signal
import subprocess
import tempfile
import threading
import unittest
import urllib.request

from advice import following
from harness import BINARY, RedisError, SharedCluster, wait_for

PASSWORD = "the-password-itself"
SECRET = "the-peers-own-secret"


class Load(threading.Thread):
    """A client that writes and reads, and connects anew for each round with the password of the moment."""

    def __init__(self, cluster, password):
        super().__init__(daemon=True)
        self.cluster, self.password = cluster, password
        self.stopping = threading.Event()
        self.rounds, self.errors = 0, []

    def run(self):
        while not self.stopping.is_set():
            try:
                with self.cluster.client() as client:
                    client.call("AUTH", self.password)
                    for number in range(20):
                        client.call("SET", f"load:{number}", self.rounds)
                        if client.call("GET", f"load:{number}") != str(self.rounds).encode():
                            self.errors.append("an old value was read")
                self.rounds += 1
            except (OSError, RedisError) as error:
                self.errors.append(repr(error))

    def await_rounds(self, rounds):
        goal = self.rounds + rounds
        wait_for("the load to go on", lambda: self.rounds >= goal)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join(30)


def read(path):
    with open(path, "rb") as file:
        return file.read().decode(errors="replace")


class Secrets(SharedCluster):
    # A request to a frozen node waits for its whole lease, and then for the failover. One node is frozen so often that
    # it would count as flapping.
    OPTIONS = (*SharedCluster.OPTIONS, "--request-timeout-ms", 15000, "--slow-host-ms", 0)
    ENVIRONMENT = {"CHAINRING_REQUIREPASS": PASSWORD, "CHAINRING_PEER_SECRET": SECRET}

    def refused(self, client, *words):
        with self.assertRaises(RedisError) as caught:
            client.call(*words)
        return str(caught.exception)

    def test_clients_need_the_password_at_every_role(self):
        for name in ("r1", "n1", "c1"):
            with self.subTest(name=name), self.cluster.client(name) as client:
                self.assertEqual(self.refused(client, "PING"), "NOAUTH Authentication required.")
                self.assertTrue(self.refused(client, "HELLO", "3").startswith("NOAUTH HELLO must be called"))
                for wrong in (["AUTH", "guess"], ["AUTH", "other", PASSWORD], ["HELLO", "3", "AUTH", "default", ""]):
                    self.assertEqual(self.refused(client, *wrong),
                                     "WRONGPASS invalid username-password pair or user is disabled.")
                self.assertEqual(client.call("AUTH", "default", PASSWORD), "OK")
                self.assertEqual(client.call("PING"), "PONG")
        with self.cluster.client() as client:
            self.assertEqual(client.call("AUTH", PASSWORD), "OK")
            self.assertEqual(client.call("SET", "key", "value"), "OK")
        with self.cluster.client() as client:
            self.assertEqual(client.call("HELLO", "3", "AUTH", "default", PASSWORD)["proto"], 3)

    def test_a_new_password_is_for_new_connections(self):
        with self.cluster.client() as old, self.cluster.client() as stranger:
            old.call("AUTH", PASSWORD)
            self.assertEqual(old.call("CONFIG", "SET", "requirepass", "another"), "OK")
            try:
                self.assertEqual(old.call("GET", "nothing"), None)  # stays authenticated, as with Redis
                self.assertTrue(self.refused(stranger, "AUTH", PASSWORD).startswith("WRONGPASS"))
                self.assertEqual(stranger.call("AUTH", "another"), "OK")
            finally:
                old.call("CONFIG", "SET", "requirepass", PASSWORD)

    def everywhere(self, password, *settings):
        """CONFIG SET at every process, one after the other."""
        for name in self.cluster.endpoints():
            with self.cluster.client(name) as client:
                client.call("AUTH", password)
                self.assertEqual(client.call("CONFIG", "SET", *settings), "OK")

    def relink(self, password, name="n1"):
        """Freezes a node for longer than its lease, so that all its links are made anew."""
        pid = self.cluster.pid(name)
        os.kill(pid, signal.SIGSTOP)
        try:
            wait_for(f"{name} to be missed", lambda: not self.is_up(password, name))
        finally:
            os.kill(pid, signal.SIGCONT)
        wait_for(f"{name} to be back", lambda: self.is_up(password, name))

    def is_up(self, password, name):
        with self.cluster.client() as client:
            client.call("AUTH", password)
            members = json.loads(client.call("RING", "STATUS", "JSON"))["members"]
        return [member["state"] for member in members if member["name"] == name] == ["up"]

    def test_both_secrets_are_changed_under_load(self):
        for before, after in (((PASSWORD, SECRET), ("next-password", "next-secret")),
                              (("next-password", "next-secret"), (PASSWORD, SECRET))):
            with self.subTest(after=after), Load(self.cluster, before[0]) as load:
                load.await_rounds(5)
                self.everywhere(before[0], "requirepass", after[0], "requirepass-previous", before[0],
                                "peer-secret", after[1], "peer-secret-previous", before[1])
                self.relink(before[0])
                load.await_rounds(5)
                load.password = after[0]
                load.await_rounds(2)  # the last round with the old password is over
                self.everywhere(after[0], "requirepass-previous", "", "peer-secret-previous", "",
                                "peer-secret", after[1])
                self.relink(after[0])
                load.await_rounds(5)
                self.assertEqual(load.errors, [])
            with self.cluster.client() as client:
                self.assertTrue(self.refused(client, "AUTH", before[0]).startswith("WRONGPASS"))

    def chainring(self, *words, typed="", password=PASSWORD):
        """One of the program's commands, which finds `up` by its folder."""
        where = ("--dir", self.cluster.directory, "--port", str(self.port))
        return subprocess.run([BINARY, *words, *where], input=typed, capture_output=True,
                              text=True, timeout=60, check=False, env={**os.environ, "REDISCLI_AUTH": password})

    def status(self, password=PASSWORD):
        run = self.chainring("status", "--json", password=password)
        return json.loads(run.stdout) if run.returncode == 0 else None

    def problems(self, password=PASSWORD):
        """Their kinds; None while nobody answers."""
        status = self.status(password)
        return status and [problem["kind"] for problem in status["problems"]]

    def test_two_commands_change_both_secrets_under_load(self):
        with Load(self.cluster, PASSWORD) as load:
            load.await_rounds(5)
            run = self.chainring("password", typed="by-command\n")
            self.assertIn("processes accept the new password", run.stdout, run.stderr)
            load.await_rounds(5)  # with the old one
            wait_for("the same secrets everywhere", lambda: self.problems() == [])
            load.password = "by-command"
            load.await_rounds(2)
            run = self.chainring("password", "--yes", typed="by-command\n")  # knows the old one only
            self.assertEqual((run.returncode, run.stderr), (0, ""))
            run = self.chainring("secret", typed="secret-by-command\n", password="by-command")
            self.assertEqual((run.returncode, run.stderr), (0, ""))
            self.assertIn("no process accepts the old peer secret any more", run.stdout)
            self.relink("by-command")
            load.await_rounds(5)
            self.assertEqual(load.errors, [])
        pid = self.cluster.pid("r1")
        os.kill(pid, signal.SIGKILL)
        self.cluster.new_pid("r1", pid)  # its next life reads what was written for it
        wait_for("the same secrets everywhere", lambda: self.problems("by-command") == [])
        with self.cluster.client() as client:
            self.assertTrue(self.refused(client, "AUTH", PASSWORD).startswith("WRONGPASS"))
        for command, before, now in (("password", "by-command", PASSWORD), ("secret", PASSWORD, SECRET)):
            run = self.chainring(command, "--yes", typed=f"{now}\n", password=before)
            self.assertEqual((run.returncode, run.stderr), (0, ""))

    def test_a_change_that_broke_off_is_a_problem_and_is_done_by_doing_it_again(self):
        with self.cluster.client("c1") as client:
            client.call("AUTH", PASSWORD)
            client.call("CONFIG", "SET", "requirepass", "half-way", "requirepass-previous", PASSWORD)
            client.call("CONFIG", "SET", "peer-secret", "half-way", "peer-secret-previous", SECRET)
        with following("peer_secrets_differ", self.status, "run chainring secret") as advice:
            self.assertEqual(self.chainring(*advice.command("chainring secret"), typed=f"{SECRET}\n").returncode, 0)
        with following("passwords_differ", self.status, "run chainring password") as advice:
            run = self.chainring(*advice.command("chainring password"), "--yes", typed=f"{PASSWORD}\n")
            self.assertEqual(run.returncode, 0)
        wait_for("no problem", lambda: self.problems() == [])

    def test_who_does_not_answer_is_named_and_the_old_secret_stays(self):
        pid = self.cluster.pid("n1")
        os.kill(pid, signal.SIGSTOP)
        try:
            run = self.chainring("secret", "--yes", typed="not-everywhere\n")
        finally:
            os.kill(pid, signal.SIGCONT)
        self.assertEqual(run.returncode, 1)
        self.assertIn("n1 at 127.0.0.1:", run.stderr)
        self.assertIn("run this command again", run.stderr)
        wait_for("n1 to be back", lambda: self.is_up(PASSWORD, "n1"))
        self.assertEqual(self.chainring("secret", typed=f"{SECRET}\n").returncode, 0)
        wait_for("no problem", lambda: self.problems() == [])

    def test_nothing_shows_them(self):
        with self.cluster.client() as client:
            client.call("AUTH", PASSWORD)
            shown = [repr(client.call("INFO", "everything")), repr(client.call("CLIENT", "LIST")),
                     repr(client.call("CONFIG", "GET", "peer*"))]
            self.refused(client, "CONFIG", "SET", "peer-secret", "x")
        for name, (_, port) in self.cluster.endpoints().items():
            shown.append(read(f"/proc/{self.cluster.pid(name)}/cmdline"))
            shown.append(read(os.path.join(self.cluster.directory, name, "log")))
            shown.append(urllib.request.urlopen(f"http://127.0.0.1:{port + 1000}/metrics", timeout=20).read().decode())
            config = os.path.join(self.cluster.directory, name, "config.toml")
            self.assertIn(SECRET, read(config))
            self.assertEqual(os.stat(config).st_mode & 0o077, 0)  # for its owner alone
        for text in shown:
            self.assertNotIn(PASSWORD, text)
            self.assertNotIn(SECRET, text)

    def test_a_process_with_another_secret_is_kept_out_and_both_sides_say_so_once(self):
        coordinators = ",".join(f"{name}=127.0.0.1:{port}" for name, (role, port) in self.cluster.endpoints().items()
                                if role == "coordinator")
        with tempfile.TemporaryDirectory(prefix="chainring-test-") as directory:
            log = os.path.join(directory, "log")
            process = subprocess.Popen(
                [BINARY, "node", "--name", "stranger", "--port", "0", "--dir", directory, "--logfile", log,
                 "--coordinators", coordinators],
                env={**os.environ, "CHAINRING_PEER_SECRET": "wrong"}, stderr=subprocess.DEVNULL)
            try:
                logs = [os.path.join(self.cluster.directory, name, "log") for name in ("c1", "c2", "c3")]
                refusal = "refused node stranger at"
                wait_for("every coordinator to refuse it", lambda: all(refusal in read(path) for path in logs))
                wait_for("it to say so", lambda: read(log).count("refuses this process") == 3)
                self.assertIn("peer-secret must be the same everywhere", read(log))
                self.assertTrue(all(read(path).count(refusal) == 1 for path in logs))
                self.assertNotIn("wrong\n", read(log))
            finally:
                process.terminate()
                process.wait(20)


if __name__ == "__main__":
    unittest.main()
