"""Routers that run inside the processes of their nodes (docs/design/router-inside.md).

[inside-counts-once] [inside-has-budget] [inside-one-tls] [local-read] [node-turns-first] [router-drains-first]"""

import contextlib
import http.client
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import unittest

from harness import BINARY, Client, Cluster, Push, RedisError, SharedCluster, port_is_free, wait_for

ROUTERS = ("r1", "r2", "r3")
PATIENT = ("--lease-ms", 2000, "--request-timeout-ms", 20000, "--coordinators", 1)
SINGLE = ("--nodes", 1, "--routers", 1, "--copies", 1)
MB = 1 << 20


def pairs(*options, **more):
    return Cluster(*PATIENT, *options, router_inside=True, **more)


def page(cluster, name, path):
    port = cluster.endpoints()[name][1] + 1000
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def local_reads(cluster, name="r1"):
    return int(re.search(r"^chainring_router_local_reads_total (\d+)", page(cluster, name, "/metrics")[1], re.M)[1])


def read_locally(cluster, client, *commands):
    """Repeats the commands until r1 reads by a call, and returns the last reply. A new key is not committed at once."""
    def attempt():
        before = local_reads(cluster)
        replies = client.pipeline(commands)
        return local_reads(cluster) > before and replies
    return wait_for("a local read", attempt)[-1]


def file_of(cluster, name, file):
    return pathlib.Path(cluster.directory, name, file).read_text(encoding="utf-8")


def has_on_disk(cluster, name, text):
    with contextlib.suppress(FileNotFoundError):
        files = pathlib.Path(cluster.directory, name, "data").rglob("*")
        return any(file.is_file() and text in file.read_bytes() for file in files)
    return False


def info(client, section, field):
    return int(re.search(rf"^{field}:(\d+)", client.call("INFO", section).decode(), re.M)[1])


def setting(client, name):
    return client.call("CONFIG", "GET", name)[1].decode()


def rewrite(client):
    wait_for("the disk", lambda: client.pipeline([("CONFIG", "REWRITE")]) == ["OK"])


def await_value(cluster, name, key):
    def read():
        with contextlib.suppress(OSError, RedisError), cluster.client(name) as client:
            return client.call("GET", key)
    return wait_for(f"{name} to serve", read, 60, 0.1)


class Reads(SharedCluster):
    """[local-read]"""

    OPTIONS = (*PATIENT, "--router-inside", "yes", "--routers", 3)

    def connect(self, name="r1", **login):
        client = self.cluster.client(name, **login)
        self.addCleanup(client.close)
        return client

    def test_plain_reads_and_transactions_are_calls(self):
        client = self.connect()
        client.call("MSET", "a", 1, "b", 2)
        self.assertEqual(read_locally(self.cluster, client, ("GET", "a")), b"1")
        self.assertEqual(read_locally(self.cluster, client, ("MGET", "a", "none", "b")), [b"1", None, b"2"])
        self.assertEqual(read_locally(self.cluster, client, ("MULTI",), ("GET", "a"), ("STRLEN", "b"), ("EXEC",)),
                         [b"1", 1])

    def test_each_host_reads_what_another_has_written(self):
        """[local-order]"""
        clients = [self.connect(name) for name in ROUTERS]
        for number in range(150):
            key, value = f"count{number % 7}", b"%d" % number
            clients[number % 3].call("SET", key, value)
            self.assertEqual([client.call("GET", key) for client in clients], [value] * 3)
            self.assertEqual(clients[1].pipeline([("GET", key), ("INCR", key), ("GET", key)]),
                             [value, number + 1, b"%d" % (number + 1)])
        self.assertTrue(all(local_reads(self.cluster, name) for name in ROUTERS))

    def test_long_values_arrive_whole_although_they_are_overwritten(self):
        client = self.connect()
        for size in (20_000, 100_000, 3 * MB):
            value = os.urandom(size)
            client.call("SET", "long", value)
            client.call("SET", "short", 1)
            read_locally(self.cluster, client, ("GET", "short"))
            replies = client.pipeline([("GET", "long")] * 10 + [("SETRANGE", "long", size - 5, "other")])
            self.assertTrue(replies == [value] * 10 + [size])

    def test_users_lose_their_rights_at_once(self):
        admin = self.connect("r2")
        admin.call("MSET", "open:1", "yes", "closed:1", "no")
        admin.call("ACL", "SETUSER", "reader", "on", ">word", "~open:*", "+@read")
        reader = self.connect(user="reader", password="word")
        self.assertEqual(read_locally(self.cluster, reader, ("GET", "open:1")), b"yes")
        self.assertRaisesRegex(RedisError, "NOPERM", reader.call, "MGET", "open:1", "closed:1")
        admin.call("ACL", "SETUSER", "reader", "resetkeys", "~closed:*")
        self.assertRaisesRegex(RedisError, "NOPERM", reader.call, "GET", "open:1")
        self.assertEqual(read_locally(self.cluster, reader, ("GET", "closed:1")), b"no")

    def test_a_tracking_client_gets_its_invalidation(self):
        client = self.connect()
        client.call("SET", "tracked", 1)
        read_locally(self.cluster, client, ("GET", "tracked"))
        client.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("GET", "tracked")])
        self.connect("r2").call("SET", "tracked", 2)
        self.assertEqual(client.read(), Push([b"invalidate", [b"tracked"]]))

    def test_monitor_and_slowlog_show_them(self):
        client, monitor = self.connect(), self.connect()
        client.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        self.addCleanup(client.call, "CONFIG", "SET", "slowlog-log-slower-than", 10000)
        read_locally(self.cluster, client, ("GET", "logged"))
        self.assertIn([b"GET", b"logged"], [entry[3] for entry in client.call("SLOWLOG", "GET")])
        monitor.call("MONITOR")
        read_locally(self.cluster, client, ("GET", "watched"))
        self.assertIn('"GET" "watched"', monitor.read())

    def test_hits_and_misses_count_once(self):
        client = self.connect()
        client.call("SET", "hit", 1)
        read_locally(self.cluster, client, ("GET", "hit"))

        def counts():
            return [info(client, "stats", field) for field in ("keyspace_hits", "keyspace_misses")]
        hits, misses = counts()
        client.pipeline([("GET", "hit")] * 30 + [("MGET", "hit", "miss")] * 10)
        self.assertEqual(counts(), [hits + 40, misses + 10])

    def test_each_role_has_its_own_settings_log_and_pages(self):
        """[inside-counts-once]"""
        self.assertEqual(self.cluster.pid("r1"), self.cluster.pid("n1"))
        client = self.connect()
        client.call("CONFIG", "SET", "maxclients", 123)
        rewrite(client)
        for name in ("r1", "n1"):
            self.assertEqual(setting(self.connect(name), "maxclients") == "123", name == "r1")
            self.assertEqual("maxclients" in file_of(self.cluster, name, "config.toml"), name == "r1")
            wait_for("the log", lambda: f"{name}: serving" in file_of(self.cluster, name, "log"))
            metrics = page(self.cluster, name, "/metrics")[1]
            self.assertIn(f'name="{name}"', metrics)
            self.assertEqual("chainring_process_cpu_seconds_total{" in metrics, name == "n1")
            wait_for("the status", lambda: '"n3"' in page(self.cluster, name, "/status.json")[1])


class Usage(unittest.TestCase):
    def test_keys_that_are_read_locally_show_in_top_and_survive_eviction(self):
        with pairs("--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru") as cluster, cluster.client() as client:
            used = [f"used:{number}" for number in range(100)]
            client.pipeline([("SET", key, os.urandom(2000)) for key in used])

            def top():
                with subprocess.Popen([BINARY, "top", "--dir", cluster.directory, "--seconds", "2"],
                                      stdout=subprocess.PIPE, text=True) as process:
                    while process.poll() is None:
                        read_locally(cluster, client, *[("GET", "absent:7")] * 200)
                    return process.communicate()[0]
            wait_for("the hot key", lambda: "absent:7" in top(), 60)
            for batch in range(300):
                client.pipeline([("SET", f"idle:{batch}:{number}", os.urandom(2000)) for number in range(50)])
                read_locally(cluster, client, *[("STRLEN", key) for key in used])
            self.assertGreater(info(client, "stats", "evicted_keys"), 10000)
            self.assertGreaterEqual(client.call("EXISTS", *used), 90)


class Faults(unittest.TestCase):
    def test_a_node_that_was_frozen_past_its_lease_returns_no_stale_value(self):
        """[node-turns-first]"""
        keys = [f"key{number}" for number in range(30)]
        with pairs() as cluster, cluster.client("r1", 60) as frozen, cluster.client("r2", 60) as other:
            other.pipeline([("SET", key, "old") for key in keys])
            read_locally(cluster, frozen, ("MGET", *keys))
            os.kill(cluster.pid("n1"), signal.SIGSTOP)
            self.assertEqual(other.pipeline([("SET", key, "new") for key in keys]), ["OK"] * len(keys))
            frozen.send(b"".join(frozen.encode(("GET", key)) for key in keys))
            os.kill(cluster.pid("n1"), signal.SIGCONT)
            self.assertEqual([frozen.read() for _ in keys], [b"new"] * len(keys))

    def test_a_kill_closes_only_the_own_router_and_the_log_outlives_all_nodes(self):
        with pairs("--appendonly", "yes") as cluster, cluster.client("r1") as own, cluster.client("r2") as other:
            own.call("SET", "count", 1)
            before = cluster.pid("n1")
            os.kill(before, signal.SIGKILL)
            self.assertRaises(OSError, own.read)
            self.assertEqual(other.call("INCR", "count"), 2)
            self.assertEqual(cluster.new_pid("r1", before), cluster.pid("n1"))
            self.assertEqual(await_value(cluster, "r1", "count"), b"2")
            wait_for("all copies", lambda: (cluster.status() or {}).get("slots", {}).get("short") == 0, 60, 0.3)
            other.call("INCR", "count")
            for mark in (b"the first mark", b"the second mark"):  # the second one follows the commit of the first
                other.call("SET", "{count}mark", mark)
                wait_for("the logs", lambda: all(has_on_disk(cluster, name, mark) for name in ("n1", "n2", "n3")))
            pids = [cluster.pid(name) for name in ROUTERS]
            for number in (signal.SIGSTOP, signal.SIGKILL):
                for pid in pids:
                    os.kill(pid, number)
            self.assertEqual(await_value(cluster, "r3", "count"), b"3")

    def test_sigterm_drains_the_router_while_the_node_serves(self):
        """[router-drains-first]"""
        with pairs(*SINGLE) as cluster:
            before = cluster.pid("n1")
            # A node serves before the leader has told it that it is ready.
            wait_for("the node to be ready", lambda: page(cluster, "n1", "/readyz")[0] == 200)
            with cluster.client() as slow, cluster.client("n1") as direct:
                slow.call("SET", "long", b"v" * 20 * MB)
                slow.send(slow.encode(("GET", "long")))
                slow.file.peek(1)
                os.kill(before, signal.SIGTERM)
                wait_for("the router to drain", lambda: page(cluster, "r1", "/readyz")[0] == 503)
                self.assertEqual(page(cluster, "n1", "/readyz")[0], 200)
                direct.call("SET", "late", 1)
                self.assertEqual(len(slow.read()), 20 * MB)
            wait_for("the exit", lambda: any("exited with status 0" in line for line in cluster.lines), 60)
            self.assertEqual(await_value(cluster, "r1", "late"), b"1")


class Limits(unittest.TestCase):
    """[inside-has-budget]"""

    def test_clients_cannot_take_the_memory_of_the_node(self):
        with pairs(*SINGLE, "--memory-limit", "256mb", "--maxmemory", "64mb") as cluster, \
                contextlib.ExitStack() as stack:
            pid = cluster.pid("n1")
            client, *others = [stack.enter_context(cluster.client(timeout=60)) for _ in range(17)]
            client.call("SET", "value", os.urandom(10_000))
            read_locally(cluster, client, ("GET", "value"))
            for other in others:
                other.send(other.encode(("MGET", *["value"] * 10)) * 400)
            with cluster.client(timeout=60) as greedy, self.assertRaises((RedisError, OSError)):
                greedy.call("SET", "huge", bytes(200 * MB))
            with cluster.client(timeout=60) as greedy, self.assertRaises((RedisError, OSError)):
                greedy.call("MGET", *["value"] * 30_000)
            self.assertEqual(client.call("STRLEN", "value"), 10_000)
            status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii")
            if "libasan" not in pathlib.Path(f"/proc/{pid}/maps").read_text(encoding="utf-8"):
                self.assertLess(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024, 128 * MB)

    def test_clients_of_the_router_leave_descriptors_to_the_node(self):
        with pairs(*SINGLE, run_by=("prlimit", "--nofile=200")) as cluster, contextlib.ExitStack() as stack:
            silent = [stack.enter_context(cluster.client()) for _ in range(250)]
            self.assertIn("max number of clients", str(silent[-1].read()))
            self.assertEqual(setting(silent[0], "maxclients"), "75")
            for _ in range(15):
                self.assertEqual(stack.enter_context(cluster.client("n1")).call("PING"), "PONG")


class Ports(unittest.TestCase):
    def test_tls_and_the_further_ports_of_the_router(self):
        """[inside-one-tls]"""
        from certificates import Authority  # the main cases do without its library
        with tempfile.TemporaryDirectory() as folder:
            authority, path = Authority(folder), pathlib.Path(folder, "socket")
            first, second, tls = authority.issue("first"), authority.issue("second"), authority.context()
            cluster = pairs(*first.options(), "--tls-cluster", "yes", "--local-sockets", "no", "--unixsocket", path)
            tls_port, sentinel_port = cluster.port + 25, cluster.port + 28
            cluster.options += ["--tls-port", str(tls_port), "--sentinel-port", str(sentinel_port)]
            with cluster, Client(tls_port, tls=tls) as client, Client(path) as local, Client(sentinel_port) as sentinel:
                local.call("SET", "key", 1)
                self.assertEqual(read_locally(cluster, client, ("GET", "key")), b"1")
                self.assertEqual(sentinel.call("ROLE")[0], b"sentinel")
                with cluster.client("n1") as node:
                    node.call("CONFIG", "SET", "tls-cert-file", second.cert, "tls-key-file", second.key)
                    rewrite(node)
                client.call("CONFIG", "SET", "maxclients", 99)
                for name in ("r1", "n1"):
                    with cluster.client(name, tls=tls) as new:
                        self.assertEqual(new.socket.getpeercert(True), second.der)
                    self.assertIn(second.cert, file_of(cluster, name, "config.toml"))
                changed = cluster.command("secret", "--yes", stdin="the second secret\n")
                self.assertEqual(changed.returncode, 0, changed.stderr)
                os.kill(cluster.pid("n2"), signal.SIGKILL)
                self.assertEqual(await_value(cluster, "r2", "key"), b"1")


class UnderUp(unittest.TestCase):
    def test_it_refuses_what_does_not_fit(self):
        for options, error in ((("--workers", 2), "requires one worker"), (("--routers", 4), "a node of its own")):
            with tempfile.TemporaryDirectory() as directory:
                cluster = pairs(*options, directory=directory)
                self.assertRaisesRegex(AssertionError, error, cluster.start)
                self.assertEqual(cluster.process.wait(), 2)

    def test_a_router_outlives_the_removal_of_its_node_and_all_drain_before_the_save(self):
        with pairs("--copies", 2) as cluster:
            with cluster.client() as client:
                client.call("SET", "key", 1)
            before = cluster.pid("r1")
            removal = cluster.command("reshard", "remove", "n1")
            self.assertEqual(removal.returncode, 0, removal.stderr)
            self.assertNotIn("each slot has only", removal.stderr)
            cluster.new_pid("r1", before)
            self.assertEqual(await_value(cluster, "r1", "key"), b"1")
            with cluster.client("r2") as blocked, cluster.client("r2") as client:
                blocked.send(blocked.encode(("BLPOP", "queue", 0)))
                wait_for("the client to block", lambda: info(client, "clients", "blocked_clients"))
                self.assertEqual(cluster.stop(within=60), 0)
                self.assertIsNone(blocked.read())
            self.assertNotIn("killing", "".join(cluster.lines))
            cluster.start()
            self.assertEqual([await_value(cluster, name, "key") for name in ROUTERS], [b"1"] * 3)

    def test_a_stopped_router_frees_its_ports_while_its_node_runs_on(self):
        with pairs(*SINGLE) as cluster, cluster.client("n1") as direct:
            os.kill(cluster.pid("n1"), signal.SIGUSR1)
            wait_for("free ports", lambda: port_is_free(cluster.port) and port_is_free(cluster.port + 1000))
            self.assertEqual(direct.call("SET", "key", 1), "OK")
            wait_for("a ready node", lambda: page(cluster, "n1", "/readyz")[0] == 200)  # it needs the leader's verdict


if __name__ == "__main__":
    unittest.main(verbosity=2)
