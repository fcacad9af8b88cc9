"""Single long elements and messages on real processes: they arrive whole at every copy, at a node that gets a copy of
their slot, and after a stop and a start. [long-elements]"""

import json
import random
import tempfile
import unittest

from harness import Cluster, wait_for

# Patient on a busy machine: nothing here is timed.
OPTIONS = ("--nodes", 4, "--copies", 3, "--lease-ms", 5000, "--request-timeout-ms", 60000)
LONG = random.Random(1).randbytes(12_000_000)

# For each key, a command that makes it and one that reads it, with the reply.
VALUES = {
    "{a}value": (("HSET", "f", LONG), ("HGETALL",), [b"f", LONG]),
    "{a}name": (("HSET", LONG, "v"), ("HGETALL",), [LONG, b"v"]),
    "{a}list": (("RPUSH", "a", LONG, "b"), ("LRANGE", 0, -1), [b"a", LONG, b"b"]),
    "{a}set": (("SADD", LONG), ("SMEMBERS",), [LONG]),
    "{a}sorted": (("ZADD", 1, LONG, 2, "b"), ("ZRANGE", 0, -1), [LONG, b"b"]),
    "{a}stream": (("XADD", "1-1", "f", LONG), ("XRANGE", "-", "+"), [[b"1-1", [b"f", LONG]]]),
}


def chain_of(client, key):
    explained = client.call("EXPLAIN", key)
    return [name.decode() for name in explained[explained.index(b"chain") + 1]]


def is_settled(client):
    status = json.loads(client.call("RING", "STATUS", "JSON"))
    return status["reshard"]["state"] == "idle" and status["slots"]["short"] == 0


class LongElements(unittest.TestCase):
    def check(self, client, name, key=None):
        _, (command, *words), reply = VALUES[name]
        self.assertTrue(client.call(command, key or name, *words) == reply, f"{key or name} differs")

    def check_every_copy(self, cluster, client):
        for member in chain_of(client, "{a}"):
            with cluster.client(member, timeout=60) as direct:
                direct.call("READONLY")
                for name in VALUES:
                    self.check(direct, name)

    def check_messages(self, cluster, client):
        for at in (None, "n1", "n2"):
            with cluster.client(at, timeout=60) as listener:
                listener.call("SUBSCRIBE", "news")
                self.assertEqual(client.pipeline([("PUBLISH", "news", LONG), ("PUBLISH", "news", "next")]), [1, 1])
                self.assertTrue(listener.read() == [b"message", b"news", LONG], f"the message at {at} differs")
                self.assertEqual(listener.read(), [b"message", b"news", b"next"])
                listener.call("UNSUBSCRIBE")
            wait_for("the listener to be gone", lambda: client.call("PUBLISH", "news", "") == 0)

    def test_strings_that_a_record_shares_with_their_request_reach_every_copy(self):
        values = {f"{{a}}{index}": LONG[index:index + 60_000 + 7_000 * index] for index in range(30)}
        options = 10 * [(), ("EX", 600), ("NX", "EX", 600)]
        for log in ("no", "yes"):
            with Cluster(*OPTIONS, "--appendonly", log) as cluster, cluster.client(timeout=60) as client:
                client.pipeline([("SET", *pair, *more) for pair, more in zip(values.items(), options)])
                for member in chain_of(client, "{a}"):
                    with cluster.client(member, timeout=60) as direct:
                        direct.call("READONLY")
                        self.assertTrue(direct.call("MGET", *values) == list(values.values()), f"{member} differs")

    def test_they_arrive_whole(self):
        with tempfile.TemporaryDirectory(prefix="chainring-test-") as directory:
            with Cluster(*OPTIONS, directory=directory) as cluster, cluster.client(timeout=60) as client:
                client.call("CONFIG", "SET", "client-output-buffer-limit", "pubsub 0 0 0")
                for name, ((command, *words), _, _) in VALUES.items():
                    client.call(command, name, *words)
                    client.call("RESTORE", "{b}restored", 0, client.call("DUMP", name), "REPLACE")
                    client.call("RENAME", "{b}restored", "{c}renamed")
                    self.check(client, name, "{c}renamed")
                self.check_every_copy(cluster, client)
                self.check_messages(cluster, client)

                head = chain_of(client, "{a}")[0]
                client.call("RING", "REMOVE", head)
                wait_for("the slot to move", lambda: head not in chain_of(client, "{a}") and is_settled(client), 120)
                self.check_every_copy(cluster, client)
                self.assertEqual(cluster.stop(within=120), 0)
            with Cluster(*OPTIONS, directory=directory, port=cluster.port) as cluster:
                with cluster.client(timeout=60) as client:
                    for name in VALUES:
                        self.check(client, name)


if __name__ == "__main__":
    unittest.main()
