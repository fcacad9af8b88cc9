"""A cluster without sharding starts, restarts, switches both ways and grows.

[one-slot] [growth-spreads]"""

import json
import os
import signal
import unittest

from harness import Cluster, wait_for

KEYS = [f"key:{number}".encode() for number in range(2000)] + [b"{tag}key", b"long" * 200]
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
        self.command("reshard", "pause")
        self.command("reshard", "add", "--no-wait")
        self.assertNotIn("Warning", self.command("reshard", "plan"))
        with self.cluster.client() as client:
            client.call("SET", "large", os.urandom(2 << 20))
            self.assertRegex(self.command("reshard", "plan"), "the change would wait, because a key of 2.* MB")
            self.command("reshard", "resume")
            wait_for("the refusal", lambda: "does not fit a transaction" in self.command("reshard", "status"))
            client.call("DEL", "large")
        self.command("wait", "--nodes", 4, "--timeout", 100)
        self.check(sharding=True)

    def test_a_fourth_node_gets_its_share_although_the_leader_dies(self):
        self.start()
        self.command("reshard", "pause")
        self.command("reshard", "add", "--no-wait")
        wait_for("the count of the keys",
                 lambda: json.loads(self.command("reshard", "plan", "--json"))["spreading"]["keys"] >= len(KEYS))
        self.assertIn("switches sharding on", self.command("reshard", "plan"))
        self.check(sharding=False)
        leader = self.cluster.pid(self.cluster.status()["leader"])
        self.command("reshard", "resume")
        os.kill(leader, signal.SIGKILL)
        self.command("wait", "--nodes", 4, "--timeout", 100)
        self.check(sharding=True)
        wait_for("keys at all heads", lambda: all(one.get("keys") for one in self.cluster.status()["members"]))


if __name__ == "__main__":
    unittest.main()
