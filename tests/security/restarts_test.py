"""A restart gives nobody a right. The processes' files still have a `requirepass` that `default` has lost since.

[users-before-service] [shared-users]"""

import contextlib
import os
import signal
import unittest

from harness import Client, Cluster, RedisError, wait_for
from support import EVERYTHING, PATIENT, REQUIREPASS, Checks, login, set_user

# The first two are answered at once. So their replies show that the process has read the others.
WITH_THE_LOST_PASSWORD = [("AUTH", REQUIREPASS), ("PING",), ("CONFIG", "GET", "maxclients"), ("GET", "secret"),
                          ("SET", "secret", "overwritten"), ("ACL", "SETUSER", "intruder")]


def begin_with_the_lost_password(port):
    """Returns the client once the process has its requests, or None while the process does not listen."""
    with contextlib.suppress(ConnectionError):  # `up` listens at each port for a moment, to see that it is free
        client = Client(port, 60)
        client.send(b"".join(map(Client.encode, WITH_THE_LOST_PASSWORD)))
        client.read()
        client.read()
        return client
    return None


class Restarts(Checks):
    def assert_nothing_runs(self, client):
        with client, contextlib.suppress(ConnectionError):
            for request in WITH_THE_LOST_PASSWORD[2:]:
                reply = client.read()
                self.assertIsInstance(reply, RedisError, request)
                self.assertRegex(str(reply), "^NOAUTH", request)

    def assert_the_rights_are_as_before(self, cluster, users):
        for process in cluster.endpoints():
            with cluster.client(process, 60, **login("app")) as app:
                self.assert_refused(app, "GET", "secret")
            with cluster.client(process, 60, **login("operator")) as operator:
                self.assertEqual(operator.call("ACL", "LIST"), users, process)
        with cluster.client(timeout=60, **login("operator")) as operator:
            self.assertEqual(operator.call("GET", "secret"), b"kept")

    def restart_one_of_each_kind(self, cluster):
        """The other coordinators are frozen, so no leader can tell the new processes anything."""
        frozen = [cluster.pid(name) for name in ("c2", "c3")]
        pids = {name: cluster.pid(name) for name in ("c1", "n1", "r1")}
        try:
            for pid in frozen:
                os.kill(pid, signal.SIGSTOP)
            for pid in pids.values():
                os.kill(pid, signal.SIGKILL)
            for name, pid in pids.items():
                cluster.new_pid(name, pid)
            ports = [cluster.endpoints()[name][1] for name in pids]
            clients = [wait_for(port, lambda port=port: begin_with_the_lost_password(port)) for port in ports]
            app = self.enterContext(cluster.client(timeout=60))
            app.send(Client.encode(("AUTH", *login("app").values())) + Client.encode(("SET", "app:1", "early")))
        finally:
            for pid in frozen:
                os.kill(pid, signal.SIGCONT)
        for client in clients:
            self.assert_nothing_runs(client)
        self.assertEqual([app.read(), app.read()], ["OK", "OK"], "a rightful client only waits")

    def restart_all(self, cluster):
        ports = [port for _, port in cluster.endpoints().values()]
        self.assertEqual(cluster.stop(within=60), 0)
        cluster.launch()
        clients = {}

        def all_are_asked():
            clients.update({port: clients.get(port) or begin_with_the_lost_password(port) for port in ports})
            return all(clients.values())
        wait_for("all processes to listen", all_are_asked, 60, every=0.002)
        for client in clients.values():
            self.assert_nothing_runs(client)
        wait_for("ready", lambda: "ready" in cluster.lines, 60)

    def test_neither_one_process_nor_all_of_them(self):
        with Cluster(*PATIENT, environment={"CHAINRING_REQUIREPASS": REQUIREPASS}, stored_secret="peers") as cluster:
            with cluster.client(timeout=60, password=REQUIREPASS) as first:
                first.call("SET", "secret", "kept")
                first.call(*set_user("operator", *EVERYTHING))
                first.call(*set_user("app", "+@all", "~app:*"))
            with cluster.client(timeout=60, **login("operator")) as operator:
                operator.call(*set_user("default", "+ping"))
                users = operator.call("ACL", "LIST")
            self.restart_one_of_each_kind(cluster)
            self.assert_the_rights_are_as_before(cluster, users)
            self.restart_all(cluster)
            self.assert_the_rights_are_as_before(cluster, users)


if __name__ == "__main__":
    unittest.main()
