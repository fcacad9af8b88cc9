"""What every scene has: a release that runs, keys in it, clients that keep writing, and the checks at the end."""

import contextlib
import dataclasses
import json
import pathlib
import subprocess
import tempfile
import unittest

import release
from harness import BINARY, RedisError
from load import LOCK_TTL_MS, Connector, Writer, in_batches
from orchestrator import Orchestrator

SLOTS = 16384
KEYS = 2000
VALUE_BYTES = 500
COPY_BYTES = KEYS * VALUE_BYTES + SLOTS * 50  # a little less than a node receives when it copies all slots
WRITERS = 2
HELD_LOCK = ("lock:held", "scene")


def incompatible_program(folder):
    """A copy of the program that cannot link to the original, like a release with another wire version.

    The wire version is compiled into the instructions, so this changes a word of the handshake's proofs instead.
    """
    path = pathlib.Path(folder, "chainring")
    path.write_bytes(pathlib.Path(BINARY).read_bytes().replace(b"dialler\0", b"diallex\0"))
    path.chmod(0o755)
    return path


class Scene(unittest.TestCase):
    """Each test has a cluster of its own. A subclass may describe the release in another way."""

    values = release.Values()
    tls = None  # the clients' ssl.SSLContext

    def describe(self, values):
        return release.describe(values)

    def run(self, result=None):
        """Prints the lives and the logs of the pods if the test fails."""
        result = result or self.defaultTestResult()
        before = len(result.failures) + len(result.errors)
        with Orchestrator({self.values.image: BINARY}) as self.cluster:
            super().run(result)
            if len(result.failures) + len(result.errors) > before:
                print(*self.cluster.report(), sep="\n", flush=True)
        return result

    # ---- what a user does

    def install(self, **values):
        """Installs the release, fills it with keys, and takes a lock that is held to the end."""
        self.writers = []
        self.connector = Connector(self.cluster, release.PASSWORD, self.tls)
        self.upgrade(**values)
        self.cluster.wait_for_rollout()
        self.filled = {f"key:{number}": str(number).encode().ljust(VALUE_BYTES) for number in range(KEYS)}
        with self.client() as client:
            self.assertEqual(set(in_batches(client, [("SET", *item) for item in self.filled.items()])), {"OK"})
            self.token, _ = client.call("LOCK", "ACQUIRE", *HELD_LOCK, "TTL", LOCK_TTL_MS)

    def upgrade(self, **changes):
        """Like `helm upgrade --reuse-values`. It does not wait."""
        self.values = dataclasses.replace(self.values, **changes)
        self.cluster.apply(self.describe(self.values))

    def add_incompatible_image(self, tag):
        self.cluster.images[tag] = incompatible_program(tempfile.mkdtemp(dir=self.cluster.folder))

    def command(self, *words, pod=None):
        """Runs `chainring WORDS` in that pod or in the first coordinator's, as the manual does. It must succeed."""
        done = (pod or self.coordinator(0)).execute("chainring", *words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def client(self, router=None):
        return self.connector.connect(router)[0]

    def status(self):
        def ask():
            with contextlib.suppress(OSError, RedisError), self.client() as client:
                return json.loads(client.call("RING", "STATUS", "JSON"))
            return None
        return self.cluster.wait("the status", ask)

    @property
    def nodes(self):
        return self.cluster.pods(self.cluster.release.nodes)

    @property
    def routers(self):
        return self.cluster.pods(self.cluster.release.routers)

    def node(self, ordinal):
        return self.cluster.pod(self.cluster.release.nodes, ordinal)

    def coordinator(self, ordinal):
        return self.cluster.pod(self.cluster.release.coordinators, ordinal)

    # ---- the writers

    def start_writers(self):
        self.writers = [Writer(f"writer{number}", self.connector) for number in range(WRITERS)]
        for writer in self.writers:
            self.addCleanup(writer.stop)
            self.cluster.spawn(writer.run)
        self.wait_for_writes()

    def wait_for_writes(self):
        for writer in self.writers:
            before = len(writer.written)
            self.cluster.wait("further writes", lambda: len(writer.written) > before + 10)

    def wait_until_the_keys_are_in_the_logs(self):
        """A crash loses the last second, so this waits until some later writes have reached each disk."""
        for marker in ("first marker", "second marker", "third marker"):
            self.command("ask", "SET", "marker", marker, pod=self.routers[0])
            for folder in (self.cluster.claim(node.name) for node in self.nodes):
                self.cluster.wait(marker, lambda: subprocess.call(["grep", "-rqs", marker, folder]) == 0)

    # ---- checks

    def assert_nothing_is_lost(self):
        """Stops the writers, and reads every write that was ever acknowledged."""
        self.cluster.wait("all slots to be served", lambda: self.has_settled(self.status()["slots"]))
        self.assertEqual(self.status()["slots"].get("lost", 0), 0, "slots have lost every copy")
        if self.writers:
            self.wait_for_writes()
        expected = dict(self.filled)
        for writer in self.writers:
            writer.stop()
            self.cluster.wait("the writer's last reply", lambda: writer.stopped)
            expected |= writer.written
        with self.client() as client:
            replies = in_batches(client, [("GET", key) for key in expected])
            lost = {key: reply for key, reply in zip(expected, replies) if reply != expected[key]}
            self.assertFalse(len(lost), f"of {len(expected)} keys are lost, such as {list(lost.items())[:3]}")
            self.assertEqual(client.call("LOCK", "TOKEN", *HELD_LOCK), self.token)
        self.assertEqual([reply for writer in self.writers for reply in writer.wrong_replies], [])

    @staticmethod
    def has_settled(slots):
        return slots.get("served") == SLOTS or slots.get("lost")

    def assert_nobody_has_noticed(self):
        self.assert_nothing_is_lost()
        self.assert_no_client_saw_an_error()
        self.assert_no_pod_crashed()

    def assert_no_client_saw_an_error(self):
        self.assertEqual([error for writer in self.writers for error in writer.errors], [])

    def assert_no_pod_crashed(self):
        self.assert_ended_in_time(pod for pod in self.cluster.history if pod.gone and not pod.was_killed)

    def assert_ended_in_time(self, pods):
        self.assertEqual([(pod.name, pod.exit_status) for pod in pods if pod.exit_status != 0], [])
