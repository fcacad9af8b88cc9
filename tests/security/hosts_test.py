"""Users on a cluster of four hosts, which are network namespaces. The test itself is on a fifth machine.

[ok-means-everywhere] [requests-state-revision] [admin-needs-contact] [safe-defaults] [built-in-user]"""

import contextlib
import os
import subprocess
import tempfile
import unittest

from harness import BINARY, Client, RedisError, wait_for
from network import Network, Wire, run
from processes import PASSWORD, PORTS, SECRETS, Cluster
from support import EVERYTHING, PATIENT, Checks, login, set_user

SECRET = SECRETS["CHAINRING_PEER_SECRET"]


class Hosts(Checks):
    """The router r2 is alone on the fourth host."""

    @classmethod
    def setUpClass(cls):
        cls.network = Network(4)
        hosts = cls.network.hosts
        directory = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="chainring-test-"))
        cls.cluster = Cluster(hosts, directory, routers=(hosts[0], hosts[3]), settings=PATIENT)
        cls.addClassCleanup(cls.cluster.end)
        cls.cluster.start(name for name in cls.cluster.members if name != "n4")
        wait_for("the first user", lambda: cls.cluster.ask(*set_user("operator", *EVERYTHING)) == "OK", 120)

    def connect(self, process, **how):
        member = self.cluster.members[process]
        return self.enterContext(Client(member.port, 60, member.host.address, **how))

    def ask_by_the_secret(self, process, secret, *words):
        member = self.cluster.members[process]
        return subprocess.run([BINARY, "ask", "--host", member.host.address, "--port", str(member.port), *words],
                              env={**os.environ, "CHAINRING_PEER_SECRET": secret}, capture_output=True, text=True,
                              timeout=120, check=False)

    def make_users(self, *users):
        """Returns the operator's client, once r2 knows the users. ACL LIST waits until r2 has contact again."""
        operator = self.connect("r1", **login("operator"))
        for user in users:
            operator.call(*set_user(user, *EVERYTHING))
        at_r2 = self.connect("r2", **login("operator"))
        self.assertEqual(at_r2.call("ACL", "LIST"), operator.call("ACL", "LIST"))
        at_r2.call("FLUSHALL")
        return operator

    @contextlib.contextmanager
    def r2_without_coordinators(self):
        host = self.cluster.members["r2"].host
        for chain, port in (("INPUT", "--sport"), ("OUTPUT", "--dport")):
            run(*host.inside("iptables", "-A", chain, "-p", "tcp", port, str(PORTS["coordinator"]), "-j", "DROP"))
        try:
            yield
        finally:
            run(*host.inside("iptables", "-F"))

    def test_users_change_while_a_router_is_cut_off_from_the_coordinators(self):
        operator = self.make_users("ann", "bob")
        ann, listener, bob = (self.connect("r2", **login(user)) for user in ("ann", "ann", "bob"))
        listener.call("SUBSCRIBE", "news")
        with self.r2_without_coordinators():
            self.assertEqual(operator.call("ACL", "SETUSER", "ann", "resetkeys", "~ann:*", "resetchannels"), "OK")
            operator.call("PUBLISH", "news", "not for ann")
            self.assert_closed(listener)
            self.assert_refused(ann, "SET", "key", "by ann")
            self.assertEqual([ann.call("SET", "ann:key", 1), bob.call("SET", "key", "by bob", "NX")], ["OK", "OK"])

    def test_users_change_while_a_router_is_cut_off_from_everybody(self):
        operator = self.make_users("ann", "bob")
        writer, administrator, bob = (self.connect("r2", **login(user)) for user in ("ann", "ann", "bob"))
        self.network.around(self.cluster.members["r2"].host, Wire(cut=True))
        try:
            writer.send(Client.encode(("SET", "parked", "by ann")))
            bob.send(Client.encode(("SET", "other", "by bob")))
            self.assertEqual(operator.call("ACL", "SETUSER", "ann", "-set", "-@admin"), "OK")
            # The PONG shows that the router has read the command behind it.
            administrator.send(Client.encode(("PING",)) + Client.encode(("ACL", "LIST")))
            self.assertEqual(administrator.read(), "PONG")
        finally:
            self.network.heal()
        self.assertRegex(str(administrator.read()), "^NOPERM")
        self.assertRegex(str(writer.read()), "^(NOPERM|TIMEOUT)")
        self.assertEqual(bob.read(), "OK")
        self.assertEqual(operator.call("MGET", "parked", "other"), [None, b"by bob"])

    def test_without_a_password_only_the_built_in_user_is_served_from_another_machine(self):
        operator = self.make_users()
        self.addCleanup(operator.call, "ACL", "SETUSER", "default", f">{PASSWORD}")
        operator.call("ACL", "SETUSER", "default", "nopass")
        for process in ("r2", "n2", "c2"):
            member = self.cluster.members[process]
            self.assert_refused(self.connect(process), "PING", error="^DENIED")
            on_its_host = member.host.inside("redis-cli", "-h", member.host.address, "-p", str(member.port), "PING")
            self.assertRegex(run(*on_its_host), "^DENIED", "as in Redis, only loopback addresses count as local")
            self.assertEqual(self.ask_by_the_secret(process, SECRET, "ACL", "WHOAMI").stdout, "chainring\n")
        self.addCleanup(operator.call, "CONFIG", "SET", "protected-mode", "yes")
        operator.call("CONFIG", "SET", "protected-mode", "no")
        stranger = self.connect("r2")
        self.assertEqual(stranger.call("PING"), "PONG")
        operator.call("CONFIG", "SET", "protected-mode", "yes")
        with self.assertRaises(ConnectionError):
            stranger.call("PING")
        self.assertEqual(operator.call("PING"), "PONG")

    def test_the_built_in_user_needs_the_peer_secret(self):
        operator = self.make_users("ann")
        for wrong in ("another secret", PASSWORD):
            self.assertEqual(self.ask_by_the_secret("r2", wrong, "ACL", "DELUSER", "ann").returncode, 1)
        self.assertIn(b"ann", operator.call("ACL", "USERS"))
        self.assertEqual(self.ask_by_the_secret("r2", SECRET, "ACL", "DELUSER", "ann").stdout, "1\n")
        with self.assertRaisesRegex(RedisError, "^WRONGPASS"):
            self.connect("n3", **login("ann"))


if __name__ == "__main__":
    unittest.main()
