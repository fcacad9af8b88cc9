"""The coordinators change while clients lock and write: locks stay held, tokens grow, the cluster serves on.

[majority-stays] [readmit-one] [any-coordinator]"""

import os
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest

from harness import BINARY, Client, Cluster, Process, Processes, RedisError, clean_up, print_logs, wait_for

HELD = [f"lock:held:{i}" for i in range(20)]
TTL_MS = 600_000


class Locker(threading.Thread):
    """Takes and gives back locks, and notes every token."""

    def __init__(self, port, owner):
        super().__init__(daemon=True)
        self.port, self.owner = port, owner
        self.tokens, self.errors = [], []
        self.stopping = threading.Event()

    def run(self):
        with Client(self.port) as client:
            number = 0
            while not self.stopping.is_set():
                number += 1
                lock = f"lock:{self.owner}:{number % 7}"
                try:
                    granted = client.call("LOCK", "ACQUIRE", lock, self.owner, "TTL", TTL_MS)
                    self.tokens.append(granted[0])
                    client.call("LOCK", "RELEASE", lock, self.owner)
                    client.call("SET", f"key:{self.owner}", number)
                except RedisError as error:
                    self.errors.append(str(error))

    def stop(self):
        self.stopping.set()
        self.join(30)


class OneMore:
    """A coordinator beside those of `up`, configured with them and itself."""

    def __init__(self, cluster, name, port):
        self.name, self.port = name, port
        self.directory = tempfile.mkdtemp(prefix="chainring-test-")
        known = {name: at for name, (role, at) in cluster.endpoints().items() if role == "coordinator"} | {name: port}
        self.command = [BINARY, "coordinator", "--name", name, "--port", str(port), "--dir", self.directory + "/data",
                        "--logfile", self.directory + "/log", "--coordinators",
                        ",".join(f"{one}=127.0.0.1:{at}" for one, at in known.items())]
        self.environment = cluster.peer_environment()
        self.process = None

    def start(self):
        self.process = Process(self.command, env=self.environment)
        wait_for(f"{self.name} to listen", self.listens, 20)

    def listens(self):
        try:
            Client(self.port).close()
            return True
        except OSError:
            return False

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print_logs(self.directory, "log")
        clean_up([self.process], self.directory)


class Readmitting(Processes):
    def start(self, program, name):
        self.options = ("--readmit-coordinator", "yes") if name.startswith("c") else ()
        super().start(program, name)


def change_group(cluster, *words):
    """Until it is done: what takes longer than a client's patience goes on, and is asked for again."""
    def done():
        try:
            with cluster.client() as client:
                return client.call("RING", "COORDINATOR", *words) == "OK"
        except RedisError as error:
            if str(error).split()[0] in ("TIMEOUT", "CLUSTERDOWN", "TRYAGAIN"):
                return False
            raise
    wait_for(" ".join(map(str, words)), done, 60)


def voters(cluster):
    status = cluster.status()
    if not status or not all(c["voter"] and c["state"] in ("leader", "follower") for c in status["coordinators"]):
        return None
    return sorted(c["name"] for c in status["coordinators"])


class ChangeTheGroup(unittest.TestCase):
    def lose_directory(self, cluster, name):
        victim = cluster.pid(name)
        os.kill(victim, signal.SIGSTOP)  # it writes nothing more
        data = os.path.join(cluster.directory, name, "data")
        for file in os.listdir(data):
            os.remove(os.path.join(data, file))
        os.kill(victim, signal.SIGKILL)
        cluster.new_pid(name, victim)

    def check_held(self, cluster, tokens):
        with cluster.client() as client:
            self.assertEqual([client.call("LOCK", "TOKEN", lock, "me") for lock in HELD], tokens)
            self.assertIsNone(client.call("LOCK", "ACQUIRE", HELD[0], "you", "TTL", 1000))

    def check_commands_reach_leader(self, cluster, port):
        def output(*words):
            run = subprocess.run([BINARY, *words], env=cluster.peer_environment(), capture_output=True, text=True,
                                 timeout=60, check=False)
            self.assertNotIn("recover", run.stderr)
            return run.stdout
        at = f"--port={port}"
        wait_for("the status", lambda: '"leader"' in output("status", at, "--json"), 20)
        wait_for("the rules", lambda: "bull:" in output("rules", "list", at), 20)
        wait_for("a new user", lambda: "OK" in output("ask", at, "ACL", "SETUSER", f"user{port}"), 20)
        wait_for("the users", lambda: f"user{port}" in output("ask", at, "ACL", "USERS"), 20)

    def test_a_lost_directory_is_readmitted_without_an_operator(self):
        with Readmitting() as cluster:
            wait_for("the cluster to serve", cluster.is_whole, 60)
            with Client(cluster.ports["r1"]) as client:
                token = client.call("LOCK", "ACQUIRE", HELD[0], "me", "TTL", TTL_MS)[0]
            cluster.stop("c2")
            shutil.rmtree(os.path.join(cluster.directory, "c2"))
            os.mkdir(os.path.join(cluster.directory, "c2"))
            cluster.start(BINARY, "c2")
            wait_for("its vote", lambda: "has a vote in the group" in cluster.logged("c2"), 60)
            self.assertIn("it waits until the leader readmits it", cluster.logged("c2"))
            self.assertNotIn("was removed from the group", cluster.logged("c2"))
            wait_for("three voters", lambda: voters(cluster) == ["c1", "c2", "c3"], 60)
            cluster.stop("c1")
            wait_for("a leader", lambda: (cluster.status() or {}).get("leader") in ("c2", "c3"), 60)
            with Client(cluster.ports["r1"]) as client:
                self.assertEqual(client.call("LOCK", "TOKEN", HELD[0], "me"), token)

    def test_add_remove_the_leader_replace_a_lost_directory_restart(self):
        with Cluster() as cluster, OneMore(cluster, "c4", cluster.port - 75) as fourth:
            with cluster.client() as client:
                tokens = [client.call("LOCK", "ACQUIRE", lock, "me", "TTL", TTL_MS)[0] for lock in HELD]
            lockers = [Locker(cluster.port, f"owner{i}") for i in range(2)]
            for locker in lockers:
                locker.start()

            change_group(cluster, "ADD", "c4", f"127.0.0.1:{fourth.port}")
            wait_for("four voters", lambda: voters(cluster) == ["c1", "c2", "c3", "c4"], 20)
            self.check_held(cluster, tokens)

            removed = cluster.status()["leader"]
            change_group(cluster, "REMOVE", removed)
            rest = [name for name in ("c1", "c2", "c3", "c4") if name != removed]
            wait_for("three voters", lambda: voters(cluster) == rest, 20)
            self.assertNotEqual(cluster.status()["leader"], removed)
            port = fourth.port if removed == "c4" else cluster.endpoints()[removed][1]
            self.check_commands_reach_leader(cluster, port)
            self.check_held(cluster, tokens)

            lost = [name for name in rest if name not in ("c4", cluster.status()["leader"])][0]
            self.lose_directory(cluster, lost)
            self.check_commands_reach_leader(cluster, cluster.endpoints()[lost][1])
            change_group(cluster, "ADD", lost, f"127.0.0.1:{cluster.endpoints()[lost][1]}")
            wait_for("three voters again", lambda: voters(cluster) == rest, 20)
            self.check_held(cluster, tokens)

            # Each grant waits for an fsync, so a slow disk may have allowed only a few so far.
            wait_for("many grants", lambda: all(locker.errors or len(locker.tokens) > 50 for locker in lockers), 120)
            for locker in lockers:
                locker.stop()
                self.assertEqual(locker.errors, [])
                self.assertGreater(len(locker.tokens), 50)
                self.assertEqual(locker.tokens, sorted(set(locker.tokens)))

            # All coordinators end at once and come back with the configurations that they began with.
            before = {name: cluster.pid(name) for name in ("c1", "c2", "c3")}
            for pid in before.values():
                os.kill(pid, signal.SIGKILL)
            fourth.process.end()
            fourth.start()
            for name, pid in before.items():
                cluster.new_pid(name, pid)
            wait_for("three voters after the restart", lambda: voters(cluster) == rest, 30)
            self.check_held(cluster, tokens)
            with cluster.client() as client:
                self.assertEqual(client.call("SET", "after", "1"), "OK")


if __name__ == "__main__":
    unittest.main(verbosity=2)
