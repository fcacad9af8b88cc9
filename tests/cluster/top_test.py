"""`chainring top`, HOTKEYS and the hit ratio at other sizes, with three copies.

[names-need-rights] [key-counts-once] [hit-curve] [rules-by-lost-time]"""

import contextlib
import http.client
import json
import os
import random
import shlex
import subprocess
import unittest

from advice import following
from caches import MB, cache, names, send_all, write
from harness import BINARY, Client, RedisError, wait_for

HOSTILE = b"secret\x1b[2J\n\xff\\:1"
HOSTILE_SHOWN = r"secret\x1b[2J\n\xff\\:1"


def top(cluster, *options, meanwhile=None):
    words = [BINARY, "top", "--dir", cluster.directory, "--seconds", "2", *options]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        while meanwhile and process.poll() is None:
            meanwhile()
        return process.communicate()[0]


def page(cluster, path):
    port = cluster.endpoints()[cluster.status()["leader"]][1] + 1000
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()


def hot_keys(client):
    (fields,) = client.call("HOTKEYS", "GET")
    return dict(zip(map(bytes.decode, fields[::2]), fields[1::2]))


class Top(unittest.TestCase):
    def test_it_shows_keys_prefixes_commands_and_locks_only_to_who_may_read_all_keys(self):
        with cache(0, "noeviction") as cluster, cluster.client() as client, cluster.client() as poller:
            write(client, names("app:user:", 3000), 100)
            send_all(client, [("SET", key, "v" * 100, "EX", 9999) for key in names("app:session:", 1000)])
            write(client, [HOSTILE], 200_000)
            client.call("SET", "lock:wanted", "me")

            def load():
                send_all(client, [("GET", "app:user:7")] * 30 + [("GET", "app:user:none")] * 10 + [("GET", HOSTILE)])
                poller.call("SET", "lock:wanted", "you", "NX", "PX", 9999)

            def complete():
                report = json.loads(top(cluster, "--json", meanwhile=load))
                return report["keys_sampled"] == 4001 and report["locks"] and report
            report = wait_for("a report from all nodes", complete, 60)
            self.assertEqual((report["estimated"], report["keys"]), (True, 4001))
            self.assertEqual([one["key"] for one in report["hottest_by_requests"]],
                             ["app:user:7", "app:user:none", HOSTILE_SHOWN])
            self.assertEqual(report["hottest_by_bytes"][0]["key"], HOSTILE_SHOWN)
            self.assertEqual(report["largest_keys"][0],
                             {"key": HOSTILE_SHOWN, "db": 0, "memory_bytes": client.call("MEMORY", "USAGE", HOSTILE)})
            app = report["prefixes"][0]
            self.assertEqual((app["prefix"], app["keys"], app["without_ttl_share"]), ("app:*", 4000, 0.75))
            self.assertAlmostEqual(app["hit_ratio"], 0.75, delta=0.1)
            self.assertEqual([(one["prefix"], one["keys"]) for one in app["parts"]],
                             [("app:user:*", 3000), ("app:session:*", 1000)])
            self.assertEqual([one["command"] for one in report["commands"]], ["get"])
            self.assertEqual(report["locks"], [{"key": "lock:wanted", "db": 0, "waiters": 1}])

            screen, terminal = os.openpty()
            with subprocess.Popen([BINARY, "top", "--dir", cluster.directory], stdout=terminal) as live:
                os.close(terminal)
                shown = b""
                while HOSTILE_SHOWN.encode() not in shown:
                    shown += os.read(screen, 1 << 16)
                live.kill()
            os.close(screen)
            self.assertNotIn(b"\x1b[2J", shown)

            self.assertEqual(cluster.status()["hit_curve"]["state"], "no_eviction")
            for public in (page(cluster, "/status.json"), page(cluster, "/metrics"), json.dumps(cluster.status())):
                self.assertNotRegex(public, "app:|lock:wanted")
            client.call("ACL", "SETUSER", "some", "on", ">password", "+@all", "~app:*", "%W~*")
            for name in ("r1", "n1"):
                with Client(cluster.endpoints()[name][1], user="some", password="password") as limited:
                    for words in ("HOTKEYS GET", "RING TOP KEYS", "RING TOP LOCKS"):
                        self.assertRaisesRegex(RedisError, "NOPERM", limited.call, *words.split())

            client.pipeline([("RING", "TOP", "KEYS"), ("FLUSHALL",)])
            report = json.loads(top(cluster, "--json"))
            self.assertLess(sum(one["requests_per_s"] for one in report["commands"] if one["command"] != "get"), 9)

    def test_its_command_ends_the_waits_of_which_the_status_warns(self):
        with cache(0, "noeviction") as cluster, cluster.client() as client:
            keys = ["secret_unacked", "secret_unacked_index"]

            def status_under_load():
                client.pipeline([("MULTI",), *[("INCR", key) for key in keys], ("EXEC",)] * 200)
                return cluster.status()
            with following("transactions_wait", status_under_load, "run chainring top"):
                self.assertEqual([one["rules"] for one in cluster.status()["suggestions"]], [[]])
                self.assertNotIn("unacked", page(cluster, "/status.json") + page(cluster, "/metrics"))
                report = json.loads(top(cluster, "--json"))
                self.assertEqual([one["key"] for one in report["awaited_keys"]], keys)
                (suggestion,) = report["suggestions"]
                self.assertIn("reshard --sharding no", suggestion["command"])
                subprocess.run([BINARY, *shlex.split(suggestion["command"])[1:]], check=True, capture_output=True)
            wait_for("the suggestion to end", lambda: not status_under_load()["suggestions"])

    def test_a_lock_does_not_count_as_a_slot_that_a_rule_could_join(self):
        with cache(0, "noeviction") as cluster, cluster.client() as client:
            client.call("LOCK", "ACQUIRE", "lock:shop", "ann", "TTL", 600000)
            client.call("CLIENT", "SETNAME", "guard/ann/lock:shop")

            def awaited_under_load():
                client.pipeline([("INCR", "alone"), ("INCR", "alone"), ("MSET", "one", 1, "other", 2)] * 200)
                return [one["key"] for one in json.loads(top(cluster, "--json"))["awaited_keys"]]
            self.assertCountEqual(wait_for("keys that have lost time", awaited_under_load, 120), ["one", "other"])

    def test_hotkeys_can_be_continued_at_another_router(self):
        with cache(0, "noeviction", "--routers", 2) as cluster, cluster.client() as one, cluster.client("r2") as other:
            self.assertEqual(one.pipeline([("HOTKEYS", word) for word in ("GET", "STOP", "RESET")]), [None, None, "OK"])
            with self.assertRaisesRegex(RedisError, "COUNT must be between 1 and 64"):
                one.call("HOTKEYS", "START", "METRICS", 1, "NET", "COUNT", 65)
            one.call("HOTKEYS", "START", "METRICS", 2, "CPU", "NET", "COUNT", 2)
            for reply in other.pipeline([("HOTKEYS", "START", "METRICS", 1, "NET"), ("HOTKEYS", "RESET")]):
                self.assertIn("in progress", str(reply))
            send_all(one, [("SET", "a", 1), *[("GET", "a")] * 10, ("GET", "b"), ("GET", "b"), ("GET", "c")], 1)
            self.assertEqual(other.call("HOTKEYS", "STOP"), "OK")
            one.call("GET", "a")
            found = hot_keys(other)
            self.assertEqual((found["tracking-active"], found["by-net-bytes"]), (0, [b"a", 32 + 10 * 27, b"b", 2 * 25]))
            self.assertEqual(len(found["by-cpu-time-us"]), 4)

            one.call("HOTKEYS", "START", "METRICS", 1, "NET", "DURATION", 1)
            wait_for("the end of the tracking", lambda: hot_keys(one)["tracking-active"] == 0)
            with cluster.client("n1") as node:
                self.assertEqual(hot_keys(node)["by-net-bytes"], [])
            self.assertEqual(one.pipeline([("HOTKEYS", "RESET"), ("HOTKEYS", "GET")]), ["OK", None])

    def test_the_hit_ratio_of_uniform_reads_is_predicted_to_follow_the_memory(self):
        with cache(8 * MB) as cluster, cluster.client() as client:
            wait_for("the reports", lambda: cluster.status()["hit_curve"]["state"] == "too_few_reads")
            self.assertEqual(cluster.status()["hit_curve"]["points"], [])
            keys = names("key:", 6000)

            def read_through():
                asked = random.sample(keys, 50)
                values = send_all(client, [("GET", key) for key in asked])
                write(client, [key for key, value in zip(asked, values) if value is None], 4000)
            for _ in range(2000):
                read_through()
            report = json.loads(top(cluster, "--json", meanwhile=read_through))
            self.assertGreater(report["prefixes"][0]["evictions_per_s"], 0)
            ratios = {one["memory_percent"]: one["hit_ratio"] for one in cluster.status()["hit_curve"]["points"]}
            held = client.call("DBSIZE") / len(keys)
            for percent in (25, 50, 100, 200):
                self.assertAlmostEqual(ratios[percent], held * percent / 100, delta=0.06, msg=ratios)
            self.assertIn('coordinator_estimated_hit_ratio{memory_percent="200"} 0.', page(cluster, "/metrics"))


if __name__ == "__main__":
    unittest.main()
