"""Client libraries log in with and without a user name, plain and by TLS: at a router, at the nodes, and at the router
that a Sentinel names. Both users have the rules that the manual recommends for an application, and Sentinels
are asked as the recommended user `discovery`.

[one-port]"""

import subprocess
import tempfile
import unittest

from certificates import Authority
from harness import Cluster
from pages import recommended_users
from programs import PROGRAM_SECONDS, Program

PASSWORDS = {"default": "password-of-default", "app": "password-of-app", "discovery": "password-of-discovery"}


class Logins(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.authority = Authority(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        cls.certificate = cls.authority.issue("client")
        options = cls.authority.issue("server").options(cls.authority)
        cls.cluster = cls.enterClassContext(Cluster("--lease-ms", 3000, "--request-timeout-ms", 20000, *options))
        rules = recommended_users()
        for user, password in PASSWORDS.items():
            made = cls.cluster.command("ask", "ACL", "SETUSER", user, "reset", "on", f">{password}",
                                       *rules.get(user, rules["app"]))
            if made.returncode != 0:
                raise AssertionError(made.stderr)
        cls.node_port = cls.cluster.endpoints()["n1"][1]

    def tearDown(self):
        """Libraries hide some refusals, such as that of a subscription at a Sentinel."""
        refused = set()
        for _, port in self.cluster.endpoints().values():
            log = self.cluster.command("ask", "--port", port, "ACL", "LOG", 128).stdout.splitlines()
            refused |= {value for field, value in zip(log, log[1:]) if field == "object"}
        self.assertEqual(refused, {"other"})

    def play(self, *program):
        with Program(*program, ROUTER_PORT=str(self.cluster.port), NODE_PORT=str(self.node_port),
                     CA=self.authority.cert, CERT=self.certificate.cert, KEY=self.certificate.key,
                     **{f"{user.upper()}_PASSWORD": password for user, password in PASSWORDS.items()}) as running:
            running.finish()

    def test_redis_py(self):
        self.play("logins_redis_py.py")

    def test_ioredis(self):
        self.play("logins_node.js", "ioredis")

    def test_node_redis(self):
        self.play("logins_node.js", "node-redis2")
        self.play("logins_node.js", "node-redis3")

    def test_redis_cli(self):
        tls = ["--tls", "--cacert", self.authority.cert, "--cert", self.certificate.cert, "--key", self.certificate.key]
        keys = [f"app:{number}" for number in range(8)]  # at all nodes
        commands = "ACL WHOAMI\n" + "".join(f"SET {key} x\n" for key in keys) + "GET other\n"
        for user in ("default", "app"):
            for way in ([], tls):
                for place in (["-p", str(self.cluster.port)], ["-c", "-p", str(self.node_port)]):
                    name = [] if user == "default" else ["--user", user]
                    run = subprocess.run(["redis-cli", "--no-auth-warning", *name, "-a", PASSWORDS[user], *way, *place],
                                         input=commands, capture_output=True, text=True, timeout=PROGRAM_SECONDS,
                                         check=False)
                    replies = [line.split()[0] for line in run.stdout.splitlines() if line and line[:2] != "->"]
                    self.assertEqual(replies, [user, *["OK"] * len(keys), "NOPERM"], (run.args, run.stderr))


if __name__ == "__main__":
    unittest.main()
