"""What the tests of users share. Each user's password is password_of(name)."""

import unittest

from harness import RedisError, SharedCluster

PATIENT = ("--lease-ms", "2000", "--request-timeout-ms", "30000")
REQUIREPASS = "the-first-password"
EVERYTHING = ("+@all", "~*", "&*")
EACH_KIND = ("r1", "r2", "n1", "c1")  # of processes


def password_of(user):
    return f"password-of-{user}"


def login(user):
    """The arguments with which a Client logs in."""
    return {"user": user, "password": password_of(user)}


def set_user(user, *rules):
    """The command that makes this user anew."""
    return "ACL", "SETUSER", user, "reset", "on", f">{password_of(user)}", *rules


class Checks(unittest.TestCase):
    def assert_refused(self, client, *words, error="^NOPERM"):
        with self.assertRaisesRegex(RedisError, error, msg=words):
            client.call(*words)

    def assert_closed(self, client):
        """The server closes the connection, and sends nothing before that."""
        with self.assertRaises(ConnectionError):
            self.fail(f"the connection is open, and has got {client.read()}")


class WithUsers(SharedCluster, Checks):
    """Each test begins with an empty cache, and with the users `default` and `operator`, who may do everything."""

    OPTIONS = (*PATIENT, "--routers", 2)
    ENVIRONMENT = {"CHAINRING_REQUIREPASS": REQUIREPASS}
    STORED_SECRET = "of-the-peers"

    def setUp(self):
        rights = " ".join(EVERYTHING)
        self.run_command("ask", "ACL", "REPLACE", f"user default on >{REQUIREPASS} {rights}",
                         f"user operator on >{password_of('operator')} {rights}")
        self.operator = self.connect("operator")
        self.operator.call("FLUSHALL")

    def run_command(self, *words, stdin="", status=0):
        """Returns what `chainring WORDS` prints."""
        run = self.cluster.command(*words, stdin=stdin)
        self.assertEqual(run.returncode, status, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def make_user(self, user, *rules):
        self.assertEqual(self.operator.call(*set_user(user, *rules)), "OK")

    def connect(self, user, process="r1", password=None):
        return self.enterContext(self.cluster.client(process, 60, user=user, password=password or password_of(user)))

    def who_accepts(self, user, password=None):
        """The names of the processes at which this login succeeds."""
        def accepts(process):
            with self.cluster.client(process, 60) as client:
                return client.pipeline([("AUTH", user, password or password_of(user))]) == ["OK"]
        return [process for process in self.cluster.endpoints() if accepts(process)]
