"""Subscribers get every acknowledged message once and in order while nodes fail, leave and join. [messages-arrive]"""

import os
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, wait_for

# Patient on a busy machine: nothing here is timed.
OPTIONS = ("--nodes", 4, "--copies", 3, "--lease-ms", 5000, "--request-timeout-ms", 60000)
CHANNELS = [f"result:{index}" for index in range(16)]
SCRIPT = "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', ARGV[1], ARGV[2])"


def commands_for(channel, number):
    """Publishes the number, in one of four ways. Two of them set the key that has the channel's name."""
    return [[("MULTI",), ("SET", channel, 1), ("PUBLISH", channel, number), ("EXEC",)],
            [("PUBLISH", channel, number)],
            [("EVAL", SCRIPT, 1, channel, channel, number)],
            [("EVAL", SCRIPT, 1, "lock:a", channel, number)]][number % 4]


class Messages(unittest.TestCase):
    def publish(self, cluster, channel, stop):
        count = 0
        with cluster.client(timeout=120) as client:
            while not stop.is_set():
                for _ in range(4):
                    self.assertNotIsInstance(client.pipeline(commands_for(channel, count))[-1], Exception)
                    count += 1
        return count

    @staticmethod
    def listen(subscriber):
        heard = {}
        while (message := subscriber.read())[-1] != b"end":
            heard.setdefault(message[-2].decode(), []).append(message[-1].decode())
        return heard

    @staticmethod
    def replace(cluster, name, how):
        def holders(status):
            return {member["name"]: member["incarnation"] for member in status["members"] if member["slots"]}

        def is_replaced():
            status = cluster.status()
            return (status and holders(status).get(name, before) != before and not status["slots"]["short"]
                    and status["reshard"]["state"] == "idle")
        before = holders(wait_for("a status", cluster.status))[name]
        os.kill(cluster.pid(name), how)
        wait_for(f"the next process of {name}", is_replaced, 240, every=0.2)

    def test_subscribers_of_a_router_and_of_a_node_miss_nothing(self):
        stop = threading.Event()
        with (ThreadPoolExecutor(len(CHANNELS) + 2) as pool, Cluster(*OPTIONS) as cluster, cluster.client() as client,
              cluster.client(timeout=120) as at_router, cluster.client("n4", timeout=120) as at_node):
            client.call("CONFIG", "SET", "notify-keyspace-events", "K$")
            for subscriber in (at_router, at_node):
                subscriber.call("PSUBSCRIBE", "*result:*")
            listeners = [pool.submit(self.listen, subscriber) for subscriber in (at_router, at_node)]
            counts = {channel: pool.submit(self.publish, cluster, channel, stop) for channel in CHANNELS}
            try:
                for name, how in (("n1", signal.SIGKILL), ("n2", signal.SIGTERM), ("n3", signal.SIGKILL)):
                    self.replace(cluster, name, how)
            finally:
                stop.set()
            expected = {}
            for channel, count in counts.items():
                expected[channel] = [str(number) for number in range(count.result())]
                expected[f"__keyspace@0__:{channel}"] = ["set"] * (count.result() // 2)
            client.call("PUBLISH", CHANNELS[0], "end")
            for listener in listeners:
                for channel, messages in expected.items():
                    self.assertTrue(listener.result()[channel] == messages, f"the messages of {channel} differ")


if __name__ == "__main__":
    unittest.main()
