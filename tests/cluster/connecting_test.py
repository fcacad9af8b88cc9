"""How the program's own commands get in: as the built-in user, as a named user, and by TLS.

[built-in-user] [no-secret-logged]"""

import contextlib
import os
import pathlib
import select
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

import redis.sentinel

from certificates import Authority
from harness import BINARY, Cluster, RedisError, alive, wait_for

SMALL = ("--nodes", 1, "--coordinators", 1, "--copies", 1, "--lease-ms", 3000, "--request-timeout-ms", 10000)


def run(*words, program=BINARY, stdin="", cwd="/", **environment):
    return subprocess.run([program, *map(str, words)], input=stdin, capture_output=True, text=True, timeout=120,
                          check=False, cwd=cwd, env={**os.environ, **environment})


def secret_of(cluster):
    return cluster.peer_environment()["CHAINRING_PEER_SECRET"]


class Listener(threading.Thread):
    """Listens at `port`, and calls serve(connection) for one connection after the other."""

    def __init__(self, serve):
        super().__init__(daemon=True)
        self.serve, self.socket = serve, socket.create_server(("127.0.0.1", 0))
        self.port = self.socket.getsockname()[1]

    def run(self):
        with contextlib.suppress(OSError):
            while True:
                with self.socket.accept()[0] as connection, contextlib.suppress(ConnectionError):
                    self.serve(connection)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.socket.shutdown(socket.SHUT_RDWR)
        self.join(30)
        self.socket.close()


class Commands(unittest.TestCase):
    def output(self, done):
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)
        return done.stdout.strip()

    def fails(self, done, *parts):
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        for part in parts:
            self.assertIn(part, done.stderr)


class Plain(Commands):
    """The cluster has only a password, as one of an earlier release may."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(*SMALL, environment={"CHAINRING_REQUIREPASS": "the-password"},
                                                    stored_secret="of-the-peers"))
        cls.port = cls.cluster.port
        cls.cluster.command("ask", "ACL", "SETUSER", "reader", "on", ">pw", "~a:*", "+get",
                            "+acl|whoami").check_returncode()

    def ask(self, *words, **environment):
        """Without the cluster's directory."""
        return run("ask", "--port", self.port, *words, **environment)

    def test_the_secret_opens_every_role(self):
        for name, (_, port) in self.cluster.endpoints().items():
            with self.subTest(name=name):
                self.assertEqual(self.output(self.cluster.command("ask", "--port", port, "ACL", "WHOAMI")), "chainring")

    def test_a_given_user_counts_although_the_secret_is_there(self):
        as_reader = ("ask", "--user", "reader", "--password", "pw")
        self.assertEqual(self.output(self.cluster.command(*as_reader, "ACL", "WHOAMI")), "reader")
        for words, part in (((*as_reader, "GET", "b"), "(in GET)"), (("status", *as_reader[1:]), "'ring|status'")):
            refused = self.cluster.command(*words)
            self.fails(refused, "NOPERM", part, "leave out --user")
            self.assertNotIn("peer secret", refused.stderr)
        self.fails(self.cluster.command("ask", "--user", "reader", "PING"), "WRONGPASS", "No password was given",
                   "Check --user")
        self.assertEqual(self.output(self.ask("ACL", "WHOAMI", CHAINRING_USER="reader", REDISCLI_AUTH="pw")), "reader")

    def test_the_password_works_beside_a_stale_secret(self):
        self.assertEqual(self.output(self.ask("ACL", "WHOAMI", REDISCLI_AUTH="the-password",
                                              CHAINRING_PEER_SECRET="stale")), "default")
        self.fails(self.ask("PING", CHAINRING_PEER_SECRET="stale"), "NOAUTH", "the peer secret was tried first")
        self.fails(self.ask("--user", "chainring", "PING", REDISCLI_AUTH="the-password"), "CHAINRING_PEER_SECRET")
        self.assertEqual(self.output(run("ask", "--dir", self.cluster.directory, "ACL", "WHOAMI",
                                         CHAINRING_PEER_SECRET="stale")), "chainring")

    def test_a_wrong_present_password_changes_nothing_although_the_secret_is_there(self):
        self.fails(self.cluster.command("password", "--password", "wrong", stdin="new\n"), "WRONGPASS")
        self.cluster.client(password="the-password").close()

    def test_a_tunnel_sees_neither_a_proof_nor_a_command(self):
        connections = []

        def pass_on(near):
            connections.append(seen := bytearray())
            with socket.create_connection(("127.0.0.1", self.port)) as far:
                while data := (source := select.select([near, far], [], [])[0][0]).recv(65536):
                    seen.extend(data)
                    (far if source is near else near).sendall(data)

        with Listener(pass_on) as tunnel:
            done = run("ask", "--port", tunnel.port, "ACL", "WHOAMI", CHAINRING_PEER_SECRET=secret_of(self.cluster))
        self.assertEqual(self.output(done), "chainring")
        self.assertEqual(max(seen.count(b"PEER") for seen in connections), 1)  # the first request
        self.assertNotIn(b"WHOAMI", b"".join(connections))

    def test_a_server_that_does_not_prove_the_secret_gets_no_command(self):
        seen = bytearray()

        def agree(connection):
            while data := connection.recv(65536):
                seen.extend(data)
                connection.sendall(b"+PEER 00\r\n")

        with Listener(agree) as server:
            done = run("ask", "--port", server.port, "--user", "chainring", "PING", CHAINRING_PEER_SECRET="a-secret")
        self.fails(done, "has not accepted")
        self.assertEqual(seen.count(b"PEER"), 2)
        self.assertNotIn(b"PING", seen)
        self.assertNotIn(b"a-secret", seen)

    def test_tls_to_a_server_without_a_certificate_is_explained(self):
        self.fails(self.ask("--tls", "PING"), "cannot connect securely", "leave out --tls")

    def test_the_files_of_the_package_have_the_secret(self):
        with tempfile.TemporaryDirectory(prefix="chainring-test-") as prefix:
            folder = pathlib.Path(prefix, "etc", "chainring")
            folder.mkdir(parents=True)
            (folder / "router.toml").write_text(f"port = {self.port}\n")
            (folder / "secrets.env").write_text(f"CHAINRING_PEER_SECRET={secret_of(self.cluster)}\n")
            os.mkdir(f"{prefix}/bin")
            program = shutil.copy(BINARY, f"{prefix}/bin")
            for where in ((), ("--port", self.cluster.endpoints()["n1"][1])):
                self.assertEqual(self.output(run("ask", *where, "ACL", "WHOAMI", program=program)), "chainring")

    def test_ask_shows_no_argument(self):
        with self.cluster.client(password="the-password") as client, subprocess.Popen(
                [BINARY, "ask", "--port", str(self.port), "--password", "the-password", "BLPOP", "hidden", "0"],
                stdout=subprocess.PIPE, text=True) as process:
            try:
                wait_for("it to wait", lambda: b"cmd=blpop" in client.call("CLIENT", "LIST"))
                shown = pathlib.Path(f"/proc/{process.pid}/cmdline").read_text()
            finally:
                client.call("RPUSH", "hidden", "value")
            self.assertEqual(process.stdout.read(), "hidden\nvalue\n")
        self.assertNotIn("the-password", shown)
        self.assertNotIn("hidden", shown)


class LockedOut(Commands):
    def test_up_and_its_commands_work_while_default_is_off(self):
        with Cluster(*SMALL) as cluster:
            self.assertEqual(self.output(cluster.command("ask", "SET", "kept", "[a]")), "OK")
            self.assertEqual(self.output(cluster.command("ask", "ACL", "SETUSER", "default", "off", "-@all")), "OK")
            self.fails(run("status", "--port", cluster.port), "NOAUTH", "--user", "--dir")
            for words in (("status",), ("lock", "list"), ("rules", "list"), ("secret", "--generate")):
                self.output(cluster.command(*words))
            self.assertEqual(cluster.stop(), 0, cluster.lines)
            cluster.start()
            self.assertIn(f"redis-cli -p {cluster.port} --user USER --askpass set hello world", cluster.lines)
            self.assertEqual(self.output(cluster.command("ask", "ACL", "SETUSER", "default", "on", "+@all")), "OK")
            with cluster.client() as client:
                self.assertEqual(client.call("GET", "kept"), b"[a]")
            self.assertNotIn("requirepass has no effect", "\n".join(cluster.lines))
            self.assertEqual(cluster.stop(), 0, cluster.lines)
            cluster.options += ["--requirepass", "too-late"]
            cluster.start()
            self.assertIn("WARNING: requirepass has no effect", "\n".join(cluster.lines))
            self.assertEqual(cluster.command("password", "--yes", stdin="in-force\n").returncode, 0)
            self.fails(run("ask", "--port", cluster.port, "GET", "kept"), "NOAUTH")


class Workers(Commands):
    def test_no_process_shows_a_secret_and_a_restarted_worker_has_it(self):
        with Cluster(*SMALL, "--requirepass", "of-clients", "--peer-secret=of-peers") as cluster:
            port = cluster.port - 1
            with subprocess.Popen(
                    [BINARY, "router", "--name", "r2", "--port", str(port), "--http-port", "none", "--workers", "2",
                     "--dir", f"{cluster.directory}/r2", "--coordinators", f"127.0.0.1:{cluster.endpoints()['c1'][1]}",
                     "--requirepass", "of-clients", "--peer-secret=of-peers", *map(str, SMALL[6:]),
                     "--logfile", f"{cluster.directory}/r2.log"], stderr=subprocess.DEVNULL) as parent:
                try:
                    self.check_router(cluster, parent.pid, port)
                finally:
                    parent.terminate()

    def check_router(self, cluster, parent, port):
        def workers():
            pids = pathlib.Path(f"/proc/{parent}/task/{parent}/children").read_text().split()
            return {int(pid) for pid in pids if alive(pid)}

        def serves():
            return run("ask", "--port", port, "SET", "a", "b", REDISCLI_AUTH="of-clients").returncode == 0

        wait_for("the workers", lambda: serves() and len(workers()) == 2)
        first = workers()
        for pid in first:
            os.kill(pid, signal.SIGKILL)
        wait_for("new workers", lambda: len(workers() - first) == 2 and serves())
        for pid in (cluster.process.pid, *cluster.pids(), parent, *workers()):
            self.assertNotRegex(pathlib.Path(f"/proc/{pid}/cmdline").read_text(), "of-clients|of-peers")
        self.fails(run("ask", "--port", port, "PING", REDISCLI_AUTH="*" * len("of-clients")), "WRONGPASS")


class OnlyTls(Commands):
    """No port accepts plain TCP, and clients need certificates."""

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="chainring-test-"))
        cls.authority, cls.other = Authority(folder), Authority(folder, "other")
        cls.authority.issue("server", hosts=("127.0.0.1", "cache.example"))
        cls.client = cls.authority.issue("client")
        cls.cluster = Cluster(*SMALL, "--tls-cluster", "yes", "--tls-cert-file", "server.crt", "--tls-key-file",
                              "server.key", "--tls-ca-cert-file", "authority.crt", run_by=("env", "-C", folder))
        cls.port, cls.sentinel_port = cls.cluster.port, cls.cluster.port - 1
        cls.cluster.options += ["--tls-port", str(cls.port), "--sentinel-port", str(cls.sentinel_port)]
        cls.enterClassContext(cls.cluster)
        cls.cluster.command("ask", "ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all", "-@dangerous", "+sentinel",
                            "+role", "&+switch-master").check_returncode()
        cls.login = ("--cacert", cls.authority.cert, "--cert", cls.client.cert, "--key", cls.client.key)

    def ask(self, *words):
        return run("ask", "--port", self.port, *words)

    def test_up_says_what_clients_need(self):
        self.assertIn(f"redis-cli -p {self.port} --tls --cacert CA_FILE --cert CERT_FILE --key KEY_FILE "
                      "set hello world", self.cluster.lines)
        self.assertIn(f"dashboard: https://127.0.0.1:{self.port + 1000}/", self.cluster.lines)
        self.assertIn(os.path.realpath(self.authority.cert),
                      self.output(self.cluster.command("ask", "CONFIG", "GET", "tls-ca-cert-file")))

    def test_the_secret_needs_no_option(self):
        for _, port in self.cluster.endpoints().values():
            self.assertEqual(self.output(self.cluster.command("ask", "--port", port, "ACL", "WHOAMI")), "chainring")
        self.assertEqual(self.output(self.cluster.command("ask", "--user", "app", "--password", "pw", "ACL", "WHOAMI")),
                         "app")
        self.output(self.cluster.command("secret", "--generate"))
        self.output(self.cluster.command("status"))

    def test_certificates_are_enough(self):
        self.assertEqual(self.output(self.ask("--tls", *self.login, "ACL", "WHOAMI")), "default")
        self.assertEqual(self.output(self.ask(*self.login, "--sni", "cache.example", "PING")), "PONG")
        self.assertEqual(self.output(run("lock", "run", "lock:a", "--port", self.port, *self.login, "--user", "app",
                                         "--", "echo", "held", REDISCLI_AUTH="pw")), "held")

    def test_each_mistake_is_explained(self):
        self.fails(self.ask("PING"), "add --tls")
        self.fails(self.ask(*self.login[:2], "PING"), "cannot connect securely", "certificate", "--cert")
        self.fails(self.ask("--cacert", self.other.cert, *self.login[2:], "PING"), "certificate", "--cacert")
        self.fails(self.ask(*self.login, "--sni", "other.example", "PING"), "certificate", "--sni")
        self.fails(self.ask(*self.login[:4], "PING"), "--key is missing")
        self.fails(self.ask("--cacert", "/nowhere.crt", "PING"), "/nowhere.crt")

    def test_a_sentinel_client_is_sent_to_a_port_that_it_can_use(self):
        login = {"ssl": True, "ssl_ca_certs": self.authority.cert, "ssl_certfile": self.client.cert,
                 "ssl_keyfile": self.client.key, "username": "app", "password": "pw", "socket_timeout": 30}
        for port in (self.port, self.sentinel_port):
            sentinel = redis.sentinel.Sentinel([("127.0.0.1", port)], sentinel_kwargs=login)
            self.assertTrue(sentinel.master_for("mymaster", **login).set("by-sentinel", port))
        with self.cluster.client(tls=self.authority.context(self.client), user="app", password="pw") as client:
            self.assertEqual(client.call("SUBSCRIBE", "+switch-master")[0], b"subscribe")
            self.assertRaisesRegex(RedisError, "NOPERM", client.call, "SUBSCRIBE", "other")


if __name__ == "__main__":
    unittest.main()
