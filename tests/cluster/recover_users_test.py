"""A cluster with users loses its coordinator. Nobody gains a right, and its operator gets in again.

[users-recovered] [users-missed] [shared-recovered]"""

import contextlib
import os
import shutil
import signal
import struct
import subprocess
import unittest

from advice import following
from harness import BINARY, Client, RedisError, wait_for
from recover_from_logs_test import refused_nodes
from supervisor import NODES, Supervisor

PASSWORD = "the-password-of-default"
os.environ.update(CHAINRING_REQUIREPASS=PASSWORD, CHAINRING_PEER_SECRET="the-secret-of-the-peers")
ONLY_PASSWORD = {**{name: value for name, value in os.environ.items() if not name.startswith("CHAINRING_")},
                 "REDISCLI_AUTH": PASSWORD}
LOGINS = {"app": "app-password", "dismissed": "dismissed-password", "default": PASSWORD}


class ClusterWithUsers(Supervisor):
    def __init__(self, *node_options, coordinators=1):
        super().__init__(coordinators=coordinators, node_options=node_options)

    def client(self, user, at="r1"):
        return Client(self.ports[at], 60, user=user, password=LOGINS[user])

    def ask(self, commands):
        try:
            with self.client("default") as client:
                return client.pipeline(commands)
        except RedisError as error:
            return [error]

    def operate(self, *words, at="c1"):
        """Sends a command as the built-in user."""
        def attempt():
            run = subprocess.run([BINARY, "ask", "--host", "127.0.0.1", "--port", str(self.ports[at]), *words],
                                 capture_output=True, text=True, timeout=120, check=False)
            return None if "TRYAGAIN the first user" in run.stderr else run
        run = wait_for("all processes to be reachable", attempt, 60, 0.1)
        assert run.returncode == 0, run.stdout + run.stderr
        return run.stdout

    def add_users(self):
        self.settle()
        for name in ("app", "dismissed"):
            self.operate("ACL", "SETUSER", name, "on", f">{LOGINS[name]}", "~*", "+@all")
        self.operate("ACL", "SETUSER", "default", "-@read", "-@write", "-config")
        with self.client("app") as client:
            assert client.call("SET", "key", "the-value") == "OK"

    def send_signal(self, number, *names):
        for name in names:
            os.kill(self.running[name].pid, number)

    def has_note(self, name, changes):
        """Whether the node's map file has the revision of the users after so many changes."""
        note = struct.pack("<Q?", (1 << 40) + changes, True)
        return any(note in path.read_bytes() for path in (self.directory / name).glob("*.map"))

    def dismiss_unheard_by(self, *names):
        """The coordinator restarts, so that the change cannot wait on a link to these nodes."""
        self.send_signal(signal.SIGSTOP, *names)
        self.kill("c1")
        self.start("c1")
        wait_for("the coordinator", self.status, 60, 0.1)
        self.operate("ACL", "DELUSER", "dismissed")

    def dismiss_while_n3_hears_nothing(self):
        self.dismiss_unheard_by("n3")

        def failover():
            status = self.status()
            return status and status["slots"]["served"] == status["slots"]["short"] == 16384
        wait_for("the chains to go on without n3", failover, 60, 0.1)

    def replace_coordinator(self):
        if "c1" in self.running:
            self.kill("c1")
        shutil.rmtree(self.directory / "c1")
        self.options["c"] = ["--founding", "recover"]
        self.start("c1")

    def recover(self, environment=None):
        words = [BINARY, "recover", "--yes", "--nodes", ",".join(map(self.address, reversed(NODES))), "--coordinators",
                 self.coordinator_list()]

        def attempt():
            run = subprocess.run(words, capture_output=True, text=True, timeout=120, check=False, env=environment)
            return None if "holds a lease" in run.stderr else run
        return wait_for("the leases to end", attempt, 60, 0.1)

    def statements(self):
        """What the nodes tell a client who has only the password."""
        replies = []
        for name in NODES:
            with self.client("default", name) as client:
                replies += client.pipeline([("RING", "TABLE")])
        return replies

    def send_recover(self, verb, statements):
        def attempt():
            with contextlib.suppress(OSError), self.client("default", "c1") as client:
                reply = client.pipeline([("RING", "RECOVER", verb, *statements)])[0]
                return None if str(reply).startswith("NOTLEADER") else reply
            return None
        return wait_for("the coordinator to lead", attempt, 60, 0.1)

    def read_key(self, user):
        """The value, or the error."""
        try:
            with self.client(user) as client:
                return client.call("GET", "key")
        except (RedisError, OSError) as error:
            return str(error)

    def await_value(self, user):
        wait_for(f"{user} to read the key", lambda: self.read_key(user) == b"the-value", 120, 0.1)


class RecoverUsers(unittest.TestCase):
    def assert_done(self, run, text):
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        self.assertIn(text, run.stdout)

    def assert_statements_refused(self, cluster):
        self.assertEqual([str(reply)[:6] for reply in cluster.statements()], ["NOPERM"] * len(NODES))

    def test_the_newest_users_come_back_although_only_the_router_knows_of_a_revocation(self):
        with ClusterWithUsers() as cluster:
            cluster.add_users()
            cluster.dismiss_unheard_by(*NODES)
            cluster.operate("CONFIG", "SET", "acllog-max-len", "71", at="r1")
            cluster.replace_coordinator()
            cluster.send_signal(signal.SIGCONT, *NODES)

            self.assert_statements_refused(cluster)
            refused = cluster.recover(ONLY_PASSWORD)
            self.assertEqual(refused.returncode, 1)
            self.assertIn("CHAINRING_PEER_SECRET", refused.stdout + refused.stderr)

            # The new coordinator cannot know that `default` has lost rights, so it runs no @admin command yet.
            self.assertIn("truncated", str(cluster.send_recover("PLAN", ["nothing"])))
            with cluster.client("default", "c1") as early:
                early.send(early.encode(("CONFIG", "SET", "slowlog-max-len", 77)))
                self.assert_done(cluster.recover(), "users come back")
                self.assertRegex(str(early.read()), "^(NOPERM|CLUSTERDOWN)")
            cluster.await_value("app")
            self.assertRegex(cluster.read_key("default"), "^NOPERM")
            self.assertRegex(cluster.read_key("dismissed"), "^WRONGPASS")
            self.assertIn("71", cluster.operate("CONFIG", "GET", "acllog-max-len"))

            # The users are in the log of the new coordinator, and a revocation reaches the processes as before.
            cluster.kill("c1")
            cluster.start("c1")
            self.assertEqual(wait_for("the coordinator", cluster.status, 60, 0.1)["users"], 2)
            cluster.operate("ACL", "SETUSER", "app", "-get")
            wait_for("the router to refuse app", lambda: str(cluster.read_key("app")).startswith("NOPERM"), 60, 0.1)

    def test_an_older_list_is_not_used_when_the_nodes_with_the_newest_one_have_crashed(self):
        with ClusterWithUsers() as cluster:
            cluster.add_users()
            cluster.dismiss_while_n3_hears_nothing()
            saved = cluster.directory / "users.acl"
            self.assert_done(cluster.run("users", "save", saved), "saved 2 users")

            wait_for("the nodes' files", lambda: all(cluster.has_note(name, 4) for name in ("n1", "n2")), 60)
            cluster.kill("c1", "r1", "n1", "n2")
            cluster.start("r1", "n1", "n2")
            os.kill(cluster.running["n3"].pid, signal.SIGCONT)
            cluster.replace_coordinator()

            def know_of_users():
                with contextlib.suppress(OSError):
                    return all(str(reply).startswith("NOPERM") for reply in cluster.statements())
                return False
            wait_for("the nodes to read their files", know_of_users, 60, 0.1)
            self.assert_done(cluster.recover(), "LOST: all users")
            for user in LOGINS:
                wait_for(f"{user} to be refused", lambda user=user: "WRONGPASS" in str(cluster.read_key(user)), 60, 0.1)
            self.assertRegex(cluster.operate("ACL", "LIST"), r"\A[^\n]*user default off [^#\n]*-@all\W*\Z")
            with following("all_users_off", cluster.status, "chainring users load FILE"):
                self.assert_done(cluster.run("users", "load", saved, "--yes"), "loaded 2 users")
            cluster.await_value("app")
            self.assertRegex(cluster.read_key("dismissed"), "^WRONGPASS")

    def test_a_new_cluster_on_the_nodes_directories_lets_only_the_operator_in(self):
        with ClusterWithUsers() as cluster:
            cluster.add_users()
            wait_for("the nodes' files", lambda: all(cluster.has_note(name, 3) for name in NODES), 60)
            cluster.kill(*cluster.ports)
            shutil.rmtree(cluster.directory / "c1")
            cluster.start("c1", "r1")
            wait_for("the coordinator", cluster.status, 60, 0.1)
            cluster.operate("ACL", "SETUSER", "app", "on", f">{LOGINS['app']}", "~*", "+@all")
            cluster.start(*NODES)
            wait_for("the slots", lambda: (cluster.status() or {}).get("slots", {}).get("served") == 16384, 60, 0.1)
            cluster.operate("SET", "key", "the-value", at="r1")
            for user in LOGINS:
                self.assertRegex(str(cluster.read_key(user)), "^WRONGPASS")
            cluster.operate("ACL", "SETUSER", "app", "on")
            cluster.await_value("app")

    def test_coordinators_from_before_a_revocation_get_no_node(self):
        with ClusterWithUsers("--appendonly", "yes") as cluster:
            cluster.add_users()
            shutil.copytree(cluster.directory / "c1", cluster.directory / "backup")
            cluster.operate("ACL", "DELUSER", "dismissed")
            wait_for("the nodes' files", lambda: all(cluster.has_note(name, 4) for name in NODES), 60)
            cluster.kill(*cluster.ports)
            shutil.rmtree(cluster.directory / "c1")
            (cluster.directory / "backup").rename(cluster.directory / "c1")
            cluster.start(*cluster.ports)
            wait_for("all nodes to be refused", lambda: refused_nodes(cluster) == list(NODES), 60, 0.1)

    def test_the_password_recovers_a_cluster_without_users_from_signed_statements(self):
        with ClusterWithUsers() as cluster:
            cluster.settle()
            self.assertEqual(cluster.ask([("SET", "key", "the-value")]), ["OK"])
            cluster.replace_coordinator()
            changed = [statement.replace(b"n1", b"n7") for statement in cluster.statements()]
            self.assertRegex(str(cluster.send_recover("FOUND", changed)), "^NOPERM .* was not signed")
            self.assert_done(cluster.recover(ONLY_PASSWORD), "generation 2 is bootstrapped")
            cluster.await_value("default")


if __name__ == "__main__":
    unittest.main()
