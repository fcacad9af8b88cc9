"""`chainring restart` and RING SHUTDOWN RESTART, under a service manager.

[restart-in-order]"""

import contextlib
import signal
import subprocess
import threading
import unittest

from harness import BINARY, Client, Cluster, RedisError, wait_for
from supervisor import Supervisor

WRITES = [("SET", f"key:{number}", number) for number in range(1000)] + [("SET", "lock:a", "me")]
READS = [("GET", key) for _, key, _ in WRITES]
VALUES = [str(value).encode() for _, _, value in WRITES]


class Writer(contextlib.AbstractContextManager):
    """Writes one new key after the other, and connects again when it has to."""

    def __init__(self, port):
        self.port = port
        self.acknowledged = []
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self._write, daemon=True)
        self.thread.start()

    def _write(self):
        number = 0
        while not self.ended.wait(0.01):
            with contextlib.suppress(OSError, RedisError), Client(self.port) as client:
                while not self.ended.is_set():
                    number += 1
                    client.call("SET", f"written:{number}", "v")
                    self.acknowledged.append(f"written:{number}")

    def goes_on(self):
        before = len(self.acknowledged)
        wait_for("further writes", lambda: len(self.acknowledged) > before + 10, 60)

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()


class Restart(unittest.TestCase):
    def assert_each_has_exited_once(self, cluster):
        cluster.settle()
        self.assertEqual(cluster.exits, {name: [0] for name in cluster.ports})

    def assert_has_all(self, cluster, writer):
        self.assertEqual(cluster.ask(READS), VALUES)
        self.assertEqual(cluster.ask([("EXISTS", *writer.acknowledged)]), [len(writer.acknowledged)])

    def assert_refused(self, cluster, why):
        run = cluster.run("restart", "--yes", at="r1")
        self.assertEqual(run.returncode, 1, run.stdout)
        self.assertIn(why, run.stderr)
        self.assertIn("no process was asked to exit", run.stderr)

    def test_nothing_exits_until_all_is_saved_and_then_everything_exits_once(self):
        with Supervisor() as cluster:
            cluster.settle()
            cluster.ask(WRITES)
            with Writer(cluster.ports["r1"]) as writer:
                self.assertIn("nothing was done", cluster.run("restart", typed="no\n").stderr)
                self.assertEqual(str(cluster.ask([("RING", "SHUTDOWN", "LATER")])[0]), "ERR syntax error")

                obstacle = cluster.directory / "n2" / "n2.unfinished"
                obstacle.mkdir()
                self.assert_refused(cluster, "n2 could not save")
                obstacle.rmdir()
                writer.goes_on()

                cluster.settle()
                cluster.ask([("CONFIG", "SET", "save-on-stop", "no")])
                self.assert_refused(cluster, "save-on-stop")
                cluster.ask([("CONFIG", "SET", "save-on-stop", "yes")])
                writer.goes_on()
                cluster.settle()
                self.assertFalse(any(cluster.exits.values()), cluster.exits)

                run = cluster.run("restart", at="r1", typed="yes\n")
                self.assertEqual(run.returncode, 0, run.stderr)
                self.assertIn("all processes have restarted", run.stdout)
                self.assertTrue(all(cluster.exits.values()), cluster.exits)
                writer.goes_on()
            self.assert_each_has_exited_once(cluster)
            self.assert_has_all(cluster, writer)

    def test_parents_of_workers_exit_too_and_the_command_waits_for_a_late_process(self):
        workers = ("--workers", 2)
        with Supervisor(node_options=(*workers, "--appendonly", "yes"), router_options=workers) as cluster:
            status = cluster.settle()
            cluster.ask(WRITES)
            late = next(name for name in ("c2", "c3") if name != status["leader"])
            with Writer(cluster.ports["r1"]) as writer:
                writer.goes_on()
                with subprocess.Popen(cluster.command("restart"), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                      text=True) as run:
                    self.assertIn(f"coordinator {late}", run.stdout.readline())
                    cluster.left_down.add(late)
                    print("yes", file=run.stdin, flush=True)
                    wait_for("all to exit", lambda: all(cluster.exits.values()), 120)
                    writer.goes_on()
                    self.assertIsNone(run.poll())
                    cluster.start(late)
                    self.assertEqual(run.wait(120), 0)
            self.assert_each_has_exited_once(cluster)
            self.assert_has_all(cluster, writer)

    def test_the_command_names_a_process_that_is_not_back(self):
        with Supervisor(coordinators=1) as cluster:
            cluster.settle()
            cluster.running["r1"].send_signal(signal.SIGSTOP)
            run = cluster.run("restart", "--yes", "--timeout", 1)
            self.assertEqual(run.returncode, 1, run.stdout)
            self.assertIn(f"router r1 at {cluster.address('r1')} has not come back", run.stderr)

    def test_the_command_leaves_a_cluster_of_up_alone(self):
        with Cluster("--nodes", 1, "--copies", 1, "--coordinators", 1, "--lease-ms", 2000) as cluster:
            run = subprocess.run([BINARY, "restart", "--yes", "--dir", cluster.directory], capture_output=True,
                                 text=True, timeout=60, check=False)
            self.assertEqual(run.returncode, 1)
            self.assertIn("Stop it with Ctrl-C", run.stderr)


if __name__ == "__main__":
    unittest.main()
