"""A cluster without sharding starts, restarts, switches both ways and grows.

[one-slot] [growth-spreads] [spread-again] [cluster-clients-spread]"""

import os
import signal
import unittest

from harness import Client, Cluster, wait_for

KEYS = [f"key:{number}".encode() for number in range(2000)] + [b"{tag}key", b"long" * 200]
CACHE = [f"cache:{number}" for number in range(4000)]
UNSHARDED = ("--sharding", "no", "--lease-ms", 2000)


class Unsharded(unittest.TestCase):
    def start(self, *options):
        self.cluster = self.enterContext(Cluster(*UNSHARDED, *options))
        with self.cluster.client() as client:
            client.pipeline([("SET", key, key) for key in KEYS])

    def command(self, *words):
        run = self.cluster.command(*words)
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        return run.stdout

    def fill_cache(self):
        with self.cluster.client() as client:
            client.pipeline([("SET", key, key.ljust(2000)) for key in CACHE])
        wait_for("the size of the home", lambda: self.cluster.status()["home"]["bytes"] > 2000 * len(CACHE))

    def check_cache_is_spread(self):
        self.assertEqual(self.cluster.status()["home"]["spread_kinds"], ["cache:#"])
        with self.cluster.client() as client:
            self.assertEqual(client.call("MGET", *KEYS, *CACHE), KEYS + [key.ljust(2000).encode() for key in CACHE])
            self.assertEqual({client.call("EXPLAIN", key)[1] for key in KEYS[-10:]}, {0})
        wait_for("keys at all heads", lambda: all(one.get("keys") for one in self.cluster.status()["members"]))

    def check(self, sharding):
        status = wait_for("the status", self.cluster.status)
        self.assertEqual((status["sharding"], status["keys_moving"]), (sharding, False))
        with self.cluster.client() as client:
            self.assertEqual(client.call("MGET", *KEYS), KEYS)
            slots = {client.call("EXPLAIN", key)[1] for key in KEYS[-10:]}
        self.assertEqual(slots != {0}, sharding)

    def test_only_the_command_switches_sharding(self):
        self.start("--coordinators", 1)
        backup = os.path.join(self.cluster.directory, "unsharded.rdb")
        self.command("export", backup)
        self.assertIn("sharding: no", self.command("status"))
        self.assertIn("nothing to do", self.command("reshard", "--sharding", "no"))
        self.assertIn("keys will be spread", self.command("reshard", "plan", "--sharding", "yes"))
        self.check(sharding=False)
        self.command("reshard", "--sharding", "yes")
        self.check(sharding=True)
        self.cluster.stop()
        self.cluster.start()
        self.command("import", backup, "--flush")
        self.check(sharding=True)
        self.assertIn("one node executes all writes", self.command("reshard", "--sharding", "no"))
        self.command("import", backup, "--flush")
        self.check(sharding=False)

    def test_the_other_commands_see_a_switch_that_is_in_progress(self):
        self.start("--coordinators", 1)
        with self.cluster.client() as client:
            client.call("CLIENT", "PAUSE", 100_000, "WRITE")  # the keys stay where they are until it ends
            self.command("reshard", "--sharding", "yes", "--no-wait")
            status = self.cluster.command("reshard", "status")
            self.assertEqual(status.stdout, "idle\n")  # scripts compare this line
            self.assertIn("keys are moving to other slots", status.stderr)
            self.assertIn("cannot be cancelled", self.cluster.command("reshard", "cancel").stderr)
            self.assertIn("keys are moving", self.cluster.command("wait", "--timeout", 1).stderr)
            client.call("CLIENT", "UNPAUSE")
        self.command("reshard", "status", "--watch")
        self.check(sharding=True)

    def test_commands_on_the_whole_keyspace_cover_a_slot_of_several_pages(self):
        self.start("--coordinators", 1)
        with self.cluster.client() as client:
            client.call("EVAL", "for i = 1, 150000 do redis.call('set', 'page:' .. i, i) end", 0)
            self.assertEqual(len(client.call("KEYS", "page:*77")), 1500)
            self.assertEqual(client.call("EVAL", "return #redis.call('keys', 'page:*77')", 0), 1500)
            client.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
            client.call("FLUSHALL")
            self.assertEqual(client.call("DBSIZE"), 0)

    def test_the_plan_of_a_growth_names_a_key_that_cannot_move(self):
        self.start("--coordinators", 1, "--maxmemory-transactions", "4mb")
        self.fill_cache()
        self.command("reshard", "pause")
        self.command("reshard", "add", "--no-wait")
        self.assertNotIn("Warning", self.command("reshard", "plan"))
        with self.cluster.client() as client:
            client.call("SET", "cache:9999", os.urandom(2 << 20))
            self.assertRegex(self.command("reshard", "plan"), "the change would wait, because a key of 2.* MB")
            self.command("reshard", "resume")
            wait_for("the refusal", lambda: "does not fit a transaction" in self.command("reshard", "status"))
            client.call("DEL", "cache:9999")
        self.command("wait", "--nodes", 4, "--timeout", 100)
        self.check_cache_is_spread()

    def test_a_fourth_node_gets_its_share_although_the_leader_dies(self):
        self.start()
        self.fill_cache()
        self.assertRegex(self.command("reshard", "plan", "add"), r"(?s)holds about 1\d\d %.*cache:#")
        self.command("reshard", "pause")
        self.command("reshard", "add", "--no-wait")
        self.check(sharding=False)
        leader = self.cluster.pid(self.cluster.status()["leader"])
        self.command("reshard", "resume")
        os.kill(leader, signal.SIGKILL)
        self.command("wait", "--nodes", 4, "--timeout", 100)
        self.check_cache_is_spread()

    def test_a_cache_that_comes_after_the_growth_is_spread_too(self):
        self.start("--coordinators", 1)
        self.command("reshard", "add")
        self.check(sharding=False)
        self.fill_cache()
        wait_for("the announcement", lambda: self.cluster.status()["home"]["has_outgrown"])
        self.assertIn("in 1 kind of keys: cache:#", self.command("wait", "--timeout", 100))
        self.check_cache_is_spread()

    def test_cluster_clients_get_all_keys_spread(self):
        self.start("--coordinators", 1)
        head = self.cluster.endpoints()[self.cluster.status()["home"]["nodes"][0]][1]
        with Client(head) as client:
            client.call("CLUSTER", "SLOTS")
            client.call("GET", KEYS[0])
        wait_for("the plan", lambda: "because cluster clients" in self.command("reshard", "plan", "add"))
        self.command("reshard", "add")
        self.assertNotIn("home", self.cluster.status())
        self.check(sharding=True)

    def test_one_command_brings_the_small_kinds_of_a_sharded_cluster_home(self):
        self.start("--coordinators", 1)
        self.fill_cache()
        self.command("reshard", "--sharding", "yes")
        self.command("reshard", "add")
        self.assertNotIn("home", self.cluster.status())
        self.command("reshard", "--sharding", "no")
        self.check_cache_is_spread()


if __name__ == "__main__":
    unittest.main()
