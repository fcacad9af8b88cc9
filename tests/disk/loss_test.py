"""What real processes do when a shutdown is disturbed, and what they say and keep after a loss.

[one-shutdown] [loss-is-reported] [backup-kept] [dir-is-binding]"""

import glob
import json
import os
import pathlib
import pty
import signal
import subprocess
import tempfile
import unittest

from harness import BINARY, Cluster, Process, Processes, alive, wait_for
from stop_test import ask, files_in

KEYS = 2000
PATIENT = ("--lease-ms", 1500)


def fill(port, value="v"):
    ask(port, [("SET", f"key:{i}", value) for i in range(KEYS)])


def size(port):
    return ask(port, [("DBSIZE",)])[0]


def ring_status(cluster):
    return json.loads(ask(cluster.port, [("RING", "STATUS", "JSON")])[0])


def chainring(*words):
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=60, check=False)


def said(cluster, text):
    return [line for line in list(cluster.lines) if text in line]


def finish(cluster):
    """Waits for `up` to exit. Returns its status and its last line."""
    status = cluster.process.wait(60)
    wait_for("the last line", lambda: cluster.lines[-1].startswith("stopped"))
    return status, cluster.lines[-1]


def kill_all(pids):
    for how in (signal.SIGSTOP, signal.SIGKILL):  # so that none notices the death of another
        for pid in pids:
            os.kill(pid, how)
    wait_for("all to exit", lambda: not any(alive(pid) for pid in pids))


def cut_power(cluster):
    kill_all([*cluster.pids(), cluster.process.pid])
    cluster.process.wait()


class Shutdown(unittest.TestCase):
    def assert_all_kept(self, cluster):
        cluster.start()
        self.assertEqual(size(cluster.port), KEYS)
        self.assertEqual(said(cluster, "gone"), [])

    def test_the_files_of_a_stop_stay_after_a_loss(self):
        """[old-logs-stay]"""
        with Cluster(*PATIENT, "--no-restart") as cluster:
            fill(cluster.port)
            ask(cluster.port, [("RING", "PAUSE")])  # so that the next start makes no further copies
            kill_all([cluster.pid(name) for name in ("c1", "c2", "c3")])
            self.assertEqual(cluster.stop(within=60), 0)
            cluster.options.remove("--no-restart")
            self.assert_all_kept(cluster)
            self.assertTrue(said(cluster, "only one copy"))

            saved = set(files_in(cluster.directory))
            self.assertTrue(saved)
            holder = ring_status(cluster)["ranges"][0]["chain"]
            self.assertEqual(len(holder), 1)
            kill_all([cluster.pid(holder[0])])
            wait_for("the loss", lambda: said(cluster, "all keys are gone"), 60)
            cluster.stop(within=60)
            self.assertLessEqual(saved, set(files_in(cluster.directory)))

    def test_the_keys_survive_when_up_alone_is_killed(self):
        with Cluster(*PATIENT) as cluster:
            fill(cluster.port)
            cluster.stop(signal.SIGKILL)
            self.assert_all_kept(cluster)

            router = cluster.pid("r1")
            cluster.process.send_signal(signal.SIGINT)
            wait_for("the shutdown to begin", lambda: not alive(router), every=0.001)
            cluster.stop(signal.SIGKILL)
            self.assert_all_kept(cluster)

    def test_the_keys_survive_when_a_service_manager_signals_every_process(self):
        with Cluster(*PATIENT) as cluster:
            fill(cluster.port)
            for pid in (cluster.process.pid, *cluster.pids()):
                os.kill(pid, signal.SIGTERM)
            self.assertEqual(finish(cluster), (0, "stopped"))
            self.assert_all_kept(cluster)

    def test_the_keys_survive_when_the_terminal_is_closed(self):
        with Cluster(*PATIENT) as cluster:
            fill(cluster.port)
            cluster.stop()
            terminal, inside = pty.openpty()
            cluster.process = Process(
                ["setsid", "--ctty", BINARY, "up", "--dir", cluster.directory, *cluster.options],
                stdin=inside, stdout=inside, stderr=inside)
            os.close(inside)
            with open(terminal, encoding="utf-8") as screen:
                self.assertIn("ready\n", screen)
            wait_for("the shutdown to begin", lambda: not cluster.pid("r1"), every=0.001)
            self.assertEqual(cluster.stop(signal.SIGHUP), 0)  # the shell sends one too
            self.assert_all_kept(cluster)

    def test_a_second_ctrl_c_during_the_save_is_a_reported_loss(self):
        with Cluster("--nodes", 1, "--copies", 1, "--coordinators", 1, "--lease-ms", 5000,
                     "--request-timeout-ms", 10000) as cluster:
            fill(cluster.port)
            os.kill(cluster.pid("n1"), signal.SIGSTOP)  # so that the save takes long
            cluster.process.send_signal(signal.SIGINT)
            wait_for("the warning", lambda: said(cluster, "a second Ctrl-C would"))
            cluster.process.send_signal(signal.SIGINT)
            status, line = finish(cluster)
            self.assertEqual(status, 1)
            self.assertIn("16384 slots were not saved and are LOST", line)

    def test_a_dead_node_is_a_loss_only_if_it_had_the_last_copy(self):
        for copies in (1, 2):
            with self.subTest(copies=copies), Cluster("--nodes", 2, "--copies", copies, *PATIENT) as cluster:
                fill(cluster.port)
                node = cluster.pid("n2")
                os.kill(node, signal.SIGSTOP)
                cluster.process.send_signal(signal.SIGTERM)
                wait_for("the shutdown to begin", lambda: said(cluster, "stopping"))
                os.kill(node, signal.SIGKILL)
                status, line = finish(cluster)
                self.assertEqual((status, "LOST" in line), (1, True) if copies == 1 else (0, False), cluster.lines)


class AfterALoss(unittest.TestCase):
    def test_each_loss_is_reported_once_and_keeps_its_backup(self):
        with Cluster(*PATIENT) as cluster:
            backups = pathlib.Path(cluster.directory, "r1", "data")
            export = pathlib.Path(cluster.directory, "export.rdb")
            self.assertEqual(said(cluster, "gone"), [])
            fill(cluster.port, "first")
            for _ in range(2):
                ask(cluster.port, [("SAVE",)])
                self.assertNotIn("kept", chainring("export", export, "--dir", cluster.directory).stderr)
            first, exported = (backups / "dump.rdb").read_bytes(), export.read_bytes()
            cut_power(cluster)
            cluster.start()
            self.assertTrue(said(cluster, "all keys are gone"))
            self.assertTrue(said(cluster, f"the last backup is {backups}/dump.rdb"))

            self.assertEqual(cluster.stop(), 0)  # no process that has seen the loss is left
            cluster.start()
            self.assertEqual(said(cluster, "gone"), [])
            fill(cluster.port, "second")
            ask(cluster.port, [("SAVE",), ("SAVE",)])
            second = (backups / "dump.rdb").read_bytes()
            self.assertIn("it was kept as", chainring("export", export, "--dir", cluster.directory).stderr)
            self.assertEqual([path.read_bytes() for path in export.parent.glob("export.kept-*")], [exported])

            kill_all([cluster.pid(name) for name in ("n1", "n2", "n3")])
            wait_for("the notice", lambda: said(cluster, "all keys are gone"), 60)
            ask(cluster.port, [("BGSAVE",)])
            wait_for("the save", lambda: len(list(backups.glob("*.rdb"))) == 3)
            self.assertEqual([path.read_bytes() for path in sorted(backups.glob("dump.kept-*"))], [first, second])
            imported = chainring("import", backups / "dump.kept-1-r1.rdb", "--dir", cluster.directory)
            self.assertEqual(imported.returncode, 0, imported.stderr)
            self.assertEqual(ask(cluster.port, [("DBSIZE",), ("GET", "key:7")]), [KEYS, b"first"])

    def test_serve_empty_finds_a_cluster_that_is_not_ready_and_the_partial_loss_keeps_the_backup(self):
        with Cluster("--nodes", 2, "--copies", 1, "--coordinators", 1, *PATIENT) as cluster:
            fill(cluster.port)
            ask(cluster.port, [("SAVE",)])
            cluster.stop()
            os.remove(files_in(os.path.join(cluster.directory, "n1"))[0])
            cluster.launch()
            wait_for("the reason", lambda: said(cluster, "`chainring serve-empty` accepts the loss"))
            # A command that fell back would otherwise give up slots of whatever listens at the default port.
            self.assertTrue(os.path.exists(os.path.join(cluster.directory, "up.sock")))
            words = ("serve-empty", "--yes", "--dir", cluster.directory)
            wait_for("serve-empty", lambda: chainring(*words).returncode == 0)
            wait_for("ready", lambda: "ready" in cluster.lines)
            self.assertTrue(said(cluster, "of 16384 slots are gone"))
            ask(cluster.port, [("SAVE",)])
            self.assertEqual(len(files_in(os.path.join(cluster.directory, "r1"))), 2)

    def test_a_router_that_was_started_by_hand_keeps_the_backup(self):
        with Processes() as cluster:
            wait_for("the cluster to serve", cluster.is_whole, 60)
            fill(cluster.ports["r1"])
            ask(cluster.ports["r1"], [("SAVE",)])
            (backup,) = files_in(cluster.directory)
            before = pathlib.Path(backup).read_bytes()
            kill_all([process.pid for process in cluster.running.values()])
            for name in cluster.ports:
                cluster.running[name].wait()
                cluster.start(BINARY, name)
            wait_for("the cluster to start empty", lambda: cluster.is_whole() and "last_loss" in chainring(
                "status", "--json", "--port", cluster.ports["r1"]).stdout, 60)
            ask(cluster.ports["r1"], [("SAVE",)])
            (kept,) = glob.glob(os.path.join(os.path.dirname(backup), "dump.kept-*"))
            self.assertEqual(pathlib.Path(kept).read_bytes(), before)


class StoppedCluster(unittest.TestCase):
    def test_no_command_goes_to_the_default_port_instead(self):
        with tempfile.TemporaryDirectory() as folder:
            data = pathlib.Path(folder, "chainring-data")
            data.mkdir()
            (data / "cluster.toml").touch()
            for options in ((), ("--dir", data)):
                # In a network of its own, where a command that falls back reaches nobody.
                run = subprocess.run(["unshare", "--map-root-user", "--net", BINARY, "serve-empty", *options],
                                     cwd=folder, capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual(run.returncode, 1)
                self.assertIn("chainring serve-empty: ", run.stderr)
                self.assertNotIn("(the default)", run.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
