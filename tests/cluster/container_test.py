"""`chainring up` as the first process of a container. It runs under tests/torture/in_namespaces.sh.

[only-routers-are-open] [one-log]"""

import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

from harness import BINARY, Client, wait_for

PASSWORD = "a password"
PORT = 7379
NAMES = {"up", "c1", "n1", "n2", "r1"}
SMALL = ("--nodes", 2, "--copies", 2, "--coordinators", 1, "--lease-ms", 3000, "--request-timeout-ms", 10000)
TEXT_ENTRY = re.compile(r"\d{4}-\d\d-\d\dT\S+ (?:info|warning|error) (\S+): .+")
NAME_HOST = 'import os, socket, sys; socket.sethostname(sys.argv[1]); os.execv(sys.argv[2], sys.argv[2:])'


def ip(command):
    subprocess.run(["ip", *command.split()], check=True)


def setUpModule():
    for command in ("link set lo up", "link add eth0 type veth peer name other", "link set eth0 up",
                    "link set other up"):
        ip(command)


def set_address(address):
    ip("address flush dev eth0")
    if address:
        ip(f"address add {address}/24 dev eth0")


def open_ports():
    """The ports at which something listens on an address other than 127.0.0.1."""
    listeners = subprocess.run(["ss", "-Hltn"], capture_output=True, text=True, check=True).stdout.splitlines()
    addresses = [line.split()[3].rpartition(":") for line in listeners]
    return {int(port) for host, _, port in addresses if host != "127.0.0.1"}


def children_of(pid):
    """Those that have exited count until they are reaped."""
    lists = pathlib.Path(f"/proc/{pid}/task").glob("*/children")
    return {int(child) for file in lists for child in file.read_text().split()}


class Container:
    """It has the environment of the image, its own process ids and its own host name."""

    def __init__(self, test, *options, host="box", **environment):
        self.folder = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        self.environment = {"PATH": os.environ["PATH"], "CHAINRING_CONTAINER": "yes", "CHAINRING_DIR": test.data,
                            "CHAINRING_MAXMEMORY": "auto", **environment,
                            "MUTATION": os.environ.get("MUTATION", "0")}  # for ./dev mutate
        command = ["unshare", "--pid", "--uts", "--fork", "--kill-child", "--mount-proc", sys.executable, "-c",
                   NAME_HOST, host, BINARY, "up", *map(str, [*SMALL, *options])]
        with open(self.folder / "out", "wb") as out, open(self.folder / "errors", "wb") as errors:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=errors, cwd="/",
                                            env=self.environment)
        test.addCleanup(self.stop, signal.SIGKILL)

    def output(self):
        return (self.folder / "out").read_text()

    def errors(self):
        return (self.folder / "errors").read_text()

    def await_output(self, pattern):
        def is_there():
            has_ended = self.process.poll() is not None
            return re.search(pattern, self.output(), re.MULTILINE) or has_ended
        wait_for(pattern, is_there, 120)
        assert re.search(pattern, self.output(), re.MULTILINE), self.output() + self.errors()
        return self

    def await_ready(self):
        return self.await_output(r'up: ready$|"ready"')

    def first_process(self):
        (pid,) = children_of(self.process.pid)
        return pid

    def child(self, name):
        return next(pid for pid in children_of(self.first_process())
                    if f"/{name}/config.toml" in pathlib.Path(f"/proc/{pid}/cmdline").read_text())

    def execute(self, *words):
        return subprocess.run([BINARY, *words], env=self.environment, cwd="/", capture_output=True, text=True,
                              timeout=60, check=False)

    def stop(self, how=signal.SIGTERM):
        if self.process.poll() is None:
            for pid in children_of(self.process.pid):  # none, if it has just exited
                os.kill(pid, how)
        return self.process.wait(120)


class UpInAContainer(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        self.data = self.folder / "data"
        set_address("198.18.0.2")

    def test_without_a_password_it_says_what_to_do(self):
        container = Container(self)
        self.assertEqual(container.process.wait(60), 2)
        self.assertRegex(container.output(),
                         r"\A\S+ error up: a password is required.*CHAINRING_REQUIREPASS_FILE.*\n\Z")
        self.assertFalse(self.data.exists())

    def test_it_needs_only_a_password_and_comes_back_at_any_address(self):
        (self.folder / "password").write_text(PASSWORD + "\n")
        # The other variables are not for `up`, and would break its children.
        environment = {"CHAINRING_REQUIREPASS_FILE": self.folder / "password", "CHAINRING_NAME": "same",
                       "CHAINRING_LOGFILE": self.data / "log", "CHAINRING_PORT": "tcp://198.18.0.9:6379"}
        container = Container(self, **environment).await_ready()
        self.assertEqual(open_ports(), {PORT, PORT + 1000})
        secret = (self.data / "peer-secret").read_text()
        with Client(PORT, host="198.18.0.2", password=PASSWORD) as client:
            client.call("SET", "key", "value")
            client.call("LOCK", "ACQUIRE", "lock:a", "me", "TTL", 3600000)
            self.assertEqual(client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "any"), [b"198.18.0.2", b"7379"])
        for command in ("status", "health"):
            wait_for(f"`chainring {command}` to succeed", lambda: container.execute(command).returncode == 0)
        self.assertEqual(container.stop(), 0, container.output())
        entries = [TEXT_ENTRY.fullmatch(line) for line in container.output().splitlines()]
        self.assertTrue(all(entries), container.output())
        self.assertEqual({entry[1] for entry in entries}, NAMES)
        self.assertEqual(container.output().count("graceful shutdown complete"), 4)
        self.assertEqual(container.errors(), "")
        self.assertEqual([*self.data.glob("log"), *self.data.glob("*/log"), *self.data.glob("*/output")], [])

        set_address("198.18.0.3")
        container = Container(self, host="another-box", **environment).await_ready()
        with Client(PORT, host="198.18.0.3", password=PASSWORD) as client:
            self.assertEqual(client.call("GET", "key"), b"value")
        container.stop(signal.SIGKILL)

        set_address(None)
        self.assertTrue((self.data / "n1" / "pid").exists())
        Container(self, host="a-third-box", **environment).await_ready()
        with Client(PORT, password=PASSWORD) as client:
            self.assertEqual(client.call("GET", "key"), b"value")  # [log-by-default]
            self.assertEqual(client.call("GET", "lock:a"), b"me")
        self.assertEqual((self.data / "peer-secret").read_text(), secret)

    def test_it_works_behind_a_port_mapping_and_logs_only_json_when_processes_die(self):
        container = Container(self, "--workers", 2, "--no-restart", CHAINRING_REQUIREPASS=PASSWORD,
                              CHAINRING_LOG_FORMAT="json", CHAINRING_ANNOUNCE_HOST="198.18.9.9",
                              CHAINRING_ANNOUNCE_PORT="6379").await_ready()
        with Client(PORT, host="198.18.0.2", password=PASSWORD) as client:
            self.assertEqual(client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "any"), [b"198.18.9.9", b"6379"])
        changed = container.execute("secret", "--generate")
        self.assertEqual(changed.returncode, 0, changed.stderr)

        parent = container.child("r1")
        orphans = children_of(parent)
        self.assertEqual(len(orphans), 2)
        os.kill(parent, signal.SIGKILL)
        container.await_output("router r1 .* was killed by signal 9")
        wait_for("the orphans to be reaped", lambda: not any(os.path.exists(f"/proc/{pid}") for pid in orphans), 60)
        health = container.execute("health", "serving")
        self.assertEqual(health.returncode, 1, "a container without its router is not healthy: " + health.stdout)

        with open(f"/proc/{container.child('c1')}/fd/2", "w", encoding="ascii") as errors:
            errors.write('a "library" complains\n')
        container.await_output("complains")
        self.assertEqual(container.stop(), 0, container.output())
        entries = [json.loads(line) for line in container.output().splitlines()]
        self.assertLessEqual(NAMES, {entry["name"] for entry in entries})
        self.assertIn(("c1", 'a "library" complains'), [(entry["name"], entry["message"]) for entry in entries])
        self.assertEqual(container.errors(), "")

    def test_a_child_that_cannot_start_is_heard(self):
        container = Container(self, "--tls-cert-file", self.folder / "missing.pem", "--tls-key-file",
                              self.folder / "missing.pem", "--tls-auth-clients", "no", CHAINRING_REQUIREPASS=PASSWORD)
        self.assertEqual(container.process.wait(120), 1)
        self.assertRegex(container.output(), r"(?s) error (\w+): [^\n]*missing\.pem.* error up: \1 could not start")


if __name__ == "__main__":
    unittest.main(verbosity=2)
