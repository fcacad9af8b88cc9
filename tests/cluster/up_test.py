"""A cluster from one command: it comes up, goes away without a trace, and is the same one when it comes back."""

import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import tempfile
import unittest

from harness import BINARY, Client, Cluster, RedisError, alive, port_is_free, wait_for


class Up(unittest.TestCase):
    def test_prints_endpoints_a_line_to_try_and_ready(self):
        with Cluster() as cluster:
            roles = sorted(role for role, _ in cluster.endpoints().values())
            self.assertEqual(roles, ["coordinator"] * 3 + ["node"] * 3 + ["router"])
            self.assertTrue(any(line.strip().startswith("redis-cli ") for line in cluster.lines))
            self.assertEqual(cluster.endpoints()["r1"], ("router", cluster.port))
            with cluster.client() as client:
                self.assertEqual(client.call("SET", "hello", "world"), "OK")
                self.assertEqual(client.call("GET", "hello"), b"world")

    def test_leaves_no_process_and_no_port_behind(self):
        for how in (signal.SIGINT, signal.SIGTERM, signal.SIGKILL):
            with self.subTest(signal=how.name):
                cluster = Cluster()
                try:
                    cluster.start()
                    pids = cluster.pids()
                    ports = [port for _, port in cluster.endpoints().values()]
                    code = cluster.stop(how)
                    if how != signal.SIGKILL:
                        self.assertEqual(code, 0, cluster.lines)
                    wait_for("all processes to end", lambda: not any(alive(pid) for pid in pids), 10)
                    wait_for("all ports to be free", lambda: all(port_is_free(port) for port in ports), 10)
                finally:
                    cluster.stop()
                    shutil.rmtree(cluster.directory, ignore_errors=True)

    def test_comes_back_as_the_same_cluster_with_its_locks_and_its_data(self):
        directory = tempfile.mkdtemp(prefix="chainring-test-")
        try:
            cluster = Cluster(directory=directory)
            with cluster:
                before = cluster.status()
                with cluster.client() as client:
                    client.call("SET", "k", "v")
                    token, validity = client.call("LOCK", "ACQUIRE", "lock:a", "me", "TTL", 600000)
                    self.assertGreater(validity, 0)
            with Cluster(directory=directory, port=cluster.port) as again:
                after = again.status()
                self.assertEqual(after["cluster_id"], before["cluster_id"])
                self.assertGreater(after["ranges"][0]["epoch"], before["ranges"][0]["epoch"])
                with again.client() as client:
                    self.assertEqual(client.call("GET", "k"), b"v")
                    self.assertEqual(client.call("GET", "lock:a"), b"me")
                    self.assertEqual(client.call("LOCK", "TOKEN", "lock:a", "me"), token)
                    self.assertIsNone(client.call("LOCK", "ACQUIRE", "lock:a", "you", "TTL", 1000))
                    self.assertEqual(client.call("SET", "k", "w"), "OK")
        finally:
            shutil.rmtree(directory, ignore_errors=True)

    def test_two_cannot_share_a_directory(self):
        with Cluster() as cluster:
            second = Cluster(directory=cluster.directory)
            with self.assertRaisesRegex(AssertionError, "in use|another"):
                second.start()
            with cluster.client() as client:
                self.assertEqual(client.call("PING"), "PONG")


class InPlaceOfRedis(unittest.TestCase):
    SMALL = ("--nodes", 1, "--coordinators", 1, "--lease-ms", 2000)

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring test-")))

    def test_takes_its_settings_and_prints_the_command_that_imports_its_dump(self):
        (self.directory / "dump.rdb").write_bytes(b"REDIS0010\xfe\x00\x00\x01a\x01b\xff" + bytes(8))
        (self.directory / "redis.conf").write_text("slowlog-log-slower-than -1\nio-threads 4\n")
        with Cluster(*self.SMALL, "--config", self.directory / "redis.conf", "--save", 60, 1,
                     directory=str(self.directory), environment={"CHAINRING_NOTIFY_KEYSPACE_EVENTS": "Ex"}) as cluster:
            self.assertIn("redis.conf:2: io-threads: it has no effect", "\n".join(cluster.lines))
            with cluster.client("n1") as node:
                wanted = {"appendonly": b"yes", "slowlog-log-slower-than": b"-1", "notify-keyspace-events": b"xE"}
                self.assertEqual({name: node.call("CONFIG", "GET", name)[1] for name in wanted}, wanted)
            (advice,) = [line for line in cluster.lines if "dump.rdb" in line]
            subprocess.run([BINARY, *shlex.split(advice.split("`")[1])[1:]], check=True, capture_output=True)
            with cluster.client() as client:
                self.assertEqual(client.call("GET", "a"), b"b")

    def test_routers_serve_at_unix_sockets_also_after_a_crash(self):
        first, second = self.directory / "s", self.directory / "s.r2"

        def serving_pid():
            try:
                with Client(first, password="pw") as client:
                    return int(client.call("INFO", "server").split(b"process_id:")[1].split()[0])
            except OSError:
                return None

        for workers in (1, 2):
            with self.subTest(workers=workers):
                with Cluster(*self.SMALL, "--routers", 2, "--workers", workers, "--requirepass", "pw",
                             "--unixsocket", first, "--unixsocketperm", 660) as cluster:
                    self.assertEqual(first.stat().st_mode & 0o777, 0o660)
                    with Client(second) as client:
                        self.assertRaisesRegex(RedisError, "NOAUTH", client.call, "GET", "a")
                        client.call("AUTH", "pw")
                        client.call("SET", "a", "b")
                        description = client.call("CLIENT", "INFO").decode()
                        self.assertIn(f" addr={second}:0 laddr={second}:0 ", description)
                        self.assertIn(" flags=U ", description)
                    rival = Cluster(*self.SMALL, "--unixsocket", first, directory=str(self.directory / f"{workers}"))
                    self.addCleanup(rival.stop)
                    self.assertRaisesRegex(AssertionError, "in use by another process", rival.start)
                    before = set()
                    wait_for("every worker to accept", lambda: before.add(serving_pid()) or len(before) == workers)
                    os.kill(cluster.pid("r1"), signal.SIGKILL)
                    wait_for("a new router", lambda: serving_pid() not in {None, *before})
                    with Client(first, password="pw") as client:
                        self.assertEqual(client.call("GET", "a"), b"b")
                self.assertFalse(first.exists() or second.exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
