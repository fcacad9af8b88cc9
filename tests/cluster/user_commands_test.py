"""The operator's commands for users, and that no page, log or file shows what users must keep to themselves.

[no-aclfile] [page-is-public] [no-secret-logged] [default-taken-over]"""

import hashlib
import json
import pathlib
import stat
import subprocess
import tempfile
import unittest
import urllib.request

from harness import BINARY, Cluster, RedisError, SharedCluster, wait_for

PASSWORD = "marker-requirepass"
OPTIONS = ("--lease-ms", 3000, "--request-timeout-ms", 20000)
HTTP_OFFSET = 1000


def sha256(password):
    return hashlib.sha256(password.encode()).hexdigest()


class Operator(unittest.TestCase):
    cluster = None

    def done(self, *words, stdin=""):
        def attempt():
            run = self.cluster.command(*words, stdin=stdin)
            return None if "TRYAGAIN the first user" in run.stderr else run
        run = wait_for("all processes to be reachable", attempt, 60, 0.1)
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        return run.stdout

    def failed(self, *words, stdin=""):
        run = self.cluster.command(*words, stdin=stdin)
        self.assertEqual(run.returncode, 1, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def accepts(self, user, password):
        answers = set()
        for name in ("r1", "n2", "c3"):
            with self.cluster.client(name) as client:
                answers.add(client.pipeline([("AUTH", user, password)]) == ["OK"])
        self.assertEqual(len(answers), 1, "the processes disagree")
        return answers.pop()

    def status(self):
        return json.loads(self.done("status", "--json"))

    def file(self, contents=None):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        path = pathlib.Path(directory.name) / "users.acl"
        if contents is not None:
            path.write_bytes(contents)
        return path


class WithRequirepass(SharedCluster, Operator):
    """No test here changes the user `default`."""
    OPTIONS = OPTIONS
    ENVIRONMENT = {"CHAINRING_REQUIREPASS": PASSWORD}
    STORED_SECRET = "of-the-peers"

    def setUp(self):
        self.done("ask", "ACL", "REPLACE")

    def test_save_and_load(self):
        self.done("ask", "ACL", "SETUSER", "app", "on", ">one", "~app:*", "+@read", "(\"~it's\" +set)")
        self.done("ask", "ACL", "SETUSER", "old", "on", ">two", "~\"old\"")
        before = self.done("ask", "ACL", "LIST")
        saved = self.file(b"")
        for path in (saved, saved.with_suffix(".acl.new")):
            path.touch()
            path.chmod(0o644)
        self.assertIn("no line for default", self.done("users", "save", saved))
        self.assertEqual(stat.S_IMODE(saved.stat().st_mode), 0o600)
        self.assertEqual([line.split()[1] for line in saved.read_text().splitlines()], ["app", "old"])
        self.assertIn("nothing to do", self.done("users", "load", saved))

        other = self.file("# edited\r\nuser app off >one\r\nuser new on >three +ping\r\n".encode("utf-16"))
        shown = self.failed("users", "load", other, stdin="n\n")
        self.assertRegex(shown, r"app +changed: switched off, other rights\nnew +new\nold +gone\n")
        self.assertEqual(self.done("ask", "ACL", "LIST"), before)
        self.assertIn("loaded 2 users", self.done("users", "load", other, stdin="y\n"))
        logins = (("app", "one"), ("old", "two"), ("new", "three"), ("default", PASSWORD))
        self.assertEqual([self.accepts(*login) for login in logins], [False, False, True, True])
        self.done("users", "load", saved, "--yes")
        self.assertEqual(self.done("ask", "ACL", "LIST"), before)

    def test_a_bad_file_changes_nothing(self):
        self.done("ask", "ACL", "SETUSER", "app", "on", ">one")
        before = self.done("ask", "ACL", "LIST")
        error = self.failed("users", "load", self.file(b"user a on >good\n\nuser b on hunter2\n"), "--yes")
        self.assertIn("users.acl:3: word 4 is not valid", error)
        self.assertNotIn("hunter2", error)
        self.assertIn("has no `user` line", self.failed("users", "load", self.file(b""), "--yes"))
        self.assertIn("cannot open", self.failed("users", "load", self.file(), "--yes"))
        self.assertIn("is not a regular file", self.failed("users", "save", self.file().parent))
        self.assertEqual(self.done("ask", "ACL", "LIST"), before)

    def test_the_password_of_a_user_changes_in_two_steps_that_can_be_repeated(self):
        self.done("ask", "ACL", "SETUSER", "app", "on", ">old", "+@all")
        self.assertIn("there is no user ap;", self.failed("password", "ap", stdin="new\n"))
        self.assertRegex(self.failed("password", "ap", "--generate", "--yes"), r"\A[^\n]*there is no user ap;")
        for _ in range(2):
            self.assertIn("The old password is still accepted", self.done("password", "app", stdin="new\n"))
        with self.cluster.client(user="app", password="old") as old, \
                self.cluster.client(user="app", password="new") as new:
            # The user runs the command, without the peer secret. The second time, the old password is gone.
            words = [BINARY, "password", "app", "--yes", "--port", str(self.port), "--user", "app", "--password", "old"]
            for _ in range(2):
                run = subprocess.run(words, input="new\n", capture_output=True, text=True, timeout=120, check=False)
                self.assertIn("done: no process accepts the old password", run.stdout, run.stderr)
            self.assertEqual(new.call("PING"), "PONG")
            with self.assertRaises(OSError):
                old.call("PING")
        self.assertEqual([self.accepts("app", one) for one in ("old", "new")], [False, True])

    def test_nothing_public_names_a_user_a_key_or_a_channel(self):
        passwords = ("marker-password", "marker-loaded", "marker-changed", "marker-wrong")
        self.done("users", "load", self.file(b"user marker-other on >marker-loaded"), "--yes")
        self.done("password", "marker-other", "--yes", stdin="marker-changed\n")
        with self.cluster.client(password=PASSWORD) as client:
            client.call("ACL", "SETUSER", "marker-user", "on", ">marker-password", "+@all", "~marker-key*",
                        "~lock:marker*", "&marker-channel")
        login = {"user": "marker-user", "password": "marker-password"}
        with self.cluster.client(**login) as client, self.cluster.client(**login) as listener:
            listener.call("SUBSCRIBE", "marker-channel")
            allowed = [("CLIENT", "SETNAME", "marker-client"), ("PUBLISH", "marker-channel", "marker-message"),
                       ("LOCK", "ACQUIRE", "lock:marker", "marker-owner", "TTL", 600_000),
                       ("MSET", "marker-key1", "marker-value", "marker-key2", "marker-value"),
                       *[("INCR", "marker-key-hot")] * 2000]
            self.assertEqual([reply for reply in client.pipeline(allowed) if isinstance(reply, RedisError)], [])
            refused = [("GET", "marker-forbidden"), ("PUBLISH", "marker-forbidden", "x"),
                       ("EVAL", "return redis.call('GET', 'marker-forbidden')", 1, "marker-key1"),
                       ("EVAL", "return redis.error_reply('marker-error')", 1, "marker-key1")]
            for reply in client.pipeline(refused):
                self.assertIsInstance(reply, RedisError)
            self.assertFalse(self.accepts("marker-nobody", "marker-wrong"))
            wait_for("the nodes to report their keys",
                     lambda: sum(member.get("keys", 0) for member in self.status()["members"]) == 3)
            shown = self.public_texts()
        wait_for("the page to count the users", lambda: json.loads(self.fetch("r1", "/status.json")).get("users") == 3)
        self.assertIn("\nchainring_coordinator_users 3\n", shown["c1 /metrics"])
        self.assertIn("\nusers: 3\n", shown["status"])
        for place, text in shown.items():
            for secret in ("marker-", "lock:marker", *map(sha256, (PASSWORD, *passwords))):
                self.assertNotIn(secret, text, place)
        directory = pathlib.Path(self.cluster.directory)
        stored = b"".join(path.read_bytes() for path in directory.glob("c?/data/*") if path.is_file())
        self.assertIn(sha256("marker-password").encode(), stored)
        self.assertEqual([password for password in (PASSWORD, *passwords) if password.encode() in stored], [])

    def fetch(self, name, path):
        url = f"http://127.0.0.1:{self.cluster.endpoints()[name][1] + HTTP_OFFSET}{path}"
        with urllib.request.urlopen(url, timeout=30) as response:
            return response.read().decode()

    def public_texts(self):
        texts = {"status": self.done("status"), "status --json": self.done("status", "--json"),
                 "up": "\n".join(self.cluster.lines)}
        for name in self.cluster.endpoints():
            for path in ("/", "/status.json", "/status.json?compact", "/history.json", "/metrics"):
                texts[f"{name} {path}"] = self.fetch(name, path)
            with self.cluster.client(name, password=PASSWORD) as client:
                texts[f"{name} INFO"] = client.call("INFO", "everything").decode()
            texts[f"{name} log"] = pathlib.Path(self.cluster.directory, name, "log").read_text(encoding="utf-8")
        return texts


class TakingDefaultOver(Operator):
    def test_password_and_secret_work_before_and_after_and_with_default_off(self):
        self.cluster = Cluster(*OPTIONS, environment={"CHAINRING_REQUIREPASS": "first"}, stored_secret="of-the-peers")
        with self.cluster:
            self.done("ask", "ACL", "SETUSER", "app", "on", ">app", "+@all", "~*")
            as_app = ("--user", "app", "--password", "app")
            self.assertIn("still accepted", self.done("password", "default", *as_app, stdin="second\n"))
            self.assertEqual([self.accepts("default", one) for one in ("first", "second", "app")], [True, True, False])
            self.done("password", "--yes", stdin="second\n")
            with self.cluster.client("n1", password="second") as client:
                client.call("CONFIG", "SET", "requirepass-previous", "odd")

            def kinds():
                return [problem["kind"] for problem in self.status()["problems"]]
            wait_for("the status to compare the passwords", lambda: "passwords_differ" in kinds())
            self.done("ask", "ACL", "SETUSER", "default", "-flushall")
            self.assertNotIn("passwords_differ", kinds())
            self.assertIn("password of default", self.done("password", "--yes", stdin="third\n"))
            self.assertEqual([self.accepts("default", one) for one in ("second", "odd", "third")], [False, False, True])
            self.assertIn(f"user default on sanitize-payload #{sha256('third')} ", self.done("users", "save", "-"))

            shown = self.done("users", "load", self.file(b"user default off\nuser app on >app +get +set ~*"), "--yes")
            self.assertIn("WARNING: no user could change the users", shown)
            self.assertIn("done: no process accepts the old peer secret", self.done("secret", "--yes", stdin="next\n"))
            self.assertEqual(pathlib.Path(self.cluster.directory, "peer-secret").read_text().strip(), "next")
            wait_for("equal secrets", lambda: "peer_secrets_differ" not in kinds())
            with self.cluster.client(user="app", password="app") as client:
                self.assertEqual(client.call("SET", "key", "value"), "OK")


if __name__ == "__main__":
    unittest.main()
