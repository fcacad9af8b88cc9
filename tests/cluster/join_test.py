"""Who may join a cluster whose operator has set no secret: `up` has drawn one."""

import os
import stat
import subprocess
import tempfile
import unittest

from harness import BINARY, Client, RedisError, RedisServer, SharedCluster, free_base_port, wait_for


class OneMore:
    """A process beside those of `up`, started by hand. Its own address is known before it runs."""

    def __init__(self, role, coordinators, environment, port=None):
        self.port = port or free_base_port()
        self.directory = tempfile.TemporaryDirectory(prefix="chainring-test-")
        self.log = os.path.join(self.directory.name, "log")
        self.process = subprocess.Popen(
            [BINARY, role, "--name", "extra", "--port", str(self.port), "--http-port", "none", "--logfile",
             self.log, "--dir", self.directory.name, "--coordinators", coordinators], env=environment)

    def told(self):
        try:
            with open(self.log, encoding="utf-8") as file:
                return file.read()
        except FileNotFoundError:  # it has only just been started
            return ""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(20)
        self.directory.cleanup()


class OneMoreRouter(OneMore):
    def __init__(self, cluster, environment):
        coordinators = ",".join(f"127.0.0.1:{port}" for role, port in cluster.endpoints().values()
                                if role == "coordinator")
        super().__init__("router", coordinators, environment)


class Strangers(unittest.TestCase):
    def test_a_redis_in_the_list_of_coordinators_is_named_once(self):
        with RedisServer() as redis:
            port = free_base_port()
            line = f"no coordinator is at 127.0.0.1:{redis.port} (logged once): what answers there is a Redis server"
            with OneMore("router", f"127.0.0.1:{redis.port}", None) as router, \
                    OneMore("coordinator", f"extra=127.0.0.1:{port},c2=127.0.0.1:{redis.port}", None, port) as other:
                wait_for("the router to miss a leader", lambda: "no leading coordinator has answered" in router.told())
                for process in (router, other):
                    self.assertEqual(process.told().count("logged once"), 1, process.told())
                    self.assertIn(line, process.told())


class Join(SharedCluster):
    def test_a_router_joins_only_with_the_secret(self):
        secret = os.path.join(self.cluster.directory, "peer-secret")
        self.assertEqual(stat.S_IMODE(os.stat(secret).st_mode), 0o600)
        with self.cluster.client() as client:
            client.call("SET", "private", "data")
        with OneMoreRouter(self.cluster, self.cluster.environment) as stranger:
            wait_for("all coordinators to refuse it", lambda: stranger.told().count("refuses this process") == 3)
            with Client(stranger.port) as client, self.assertRaises(RedisError):
                client.call("GET", "private")
        with OneMoreRouter(self.cluster, self.cluster.peer_environment()) as router:
            def reads():
                try:
                    with Client(router.port) as client:
                        return client.call("GET", "private") == b"data"
                except (OSError, RedisError):
                    return False
            wait_for("the router to serve", reads)


if __name__ == "__main__":
    unittest.main()
