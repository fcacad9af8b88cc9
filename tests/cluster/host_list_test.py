"""The list of hosts decides which nodes and coordinators a cluster of `chainring host` has.

[hosts-follow] [list-is-applied] [vacancy-filled] [host-loss-shown] [survivor-recovers] [old-hosts-yield]"""

import subprocess
import unittest

from advice import following
from harness import BINARY, wait_for
from host_test import KEYS, PORT, THREE, Hosts, address, named


class ListedHosts(Hosts):
    def setUp(self):
        super().setUp()
        self.asked = 1

    def command(self, *words, **options):
        return super().command(*words, "--host", address(self.asked), **options)

    def run_command(self, *words, typed=""):
        return subprocess.run([BINARY, *map(str, words)], input=typed, capture_output=True, text=True, timeout=120,
                              env=self.environment)

    def refused(self, *words, typed=""):
        run = self.run_command(*words, typed=typed)
        self.assertEqual(run.returncode, 1, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def apply_list(self, *options):
        return self.command("reshard", "hosts", "--config", self.folder(self.asked) / "host.toml", *options)

    def move(self, old, new):
        self.stop(old)
        self.folder(old).rename(self.directory / str(new))


class Changes(ListedHosts):
    def test_a_host_exits_if_it_cannot_read_its_certificate(self):
        missing = self.directory / "missing.pem"
        self.assertIn(str(missing), self.refused("host", "--hosts", address(1), "--port", PORT, "--dir", self.folder(1),
                                                 "--tls-cert-file", missing, "--tls-key-file", missing))

    def test_one_host_grows_to_three_and_outlives_the_first(self):
        self.start(1, listed=[1])
        self.start(2, listed=[1, 2])
        self.await_log(1, "so it waits for a third")
        self.command("wait", "--nodes", "2")
        self.fill()
        with following("host_essential", self.status, "list at least three hosts") as advice:
            self.assertIn(f"the loss of {address(1)} would stop the cluster", advice.what)
            self.start(3)
            self.settle()
        self.lose(1)
        self.check_keys(2)

    def test_a_host_is_replaced_and_removed_only_by_the_command(self):
        self.begin()
        self.lose(3)
        self.edit(1, 2, listed=(1, 2, 4))
        self.start(4, listed=(1, 2, 4))
        self.await_log(1, "the list of hosts is now")
        file = self.folder(1) / "host.toml"
        self.assertIn("remove the node n-127.0.0.3", self.refused("reshard", "hosts", "--config", file, typed="no\n"))
        self.assertEqual({one["name"] for one in self.status()["coordinators"]}, named("c", *THREE))
        self.apply_list("--yes")
        self.settle(named("n", 1, 2, 4), named("c", 1, 2, 4))
        self.assertEqual(self.apply_list(), "the cluster matches the list 127.0.0.1, 127.0.0.2, 127.0.0.4\n")

        self.start(5, listed=(1, 2, 4, 5))
        self.settle(named("n", 1, 2, 4, 5), named("c", 1, 2, 4))
        self.edit(1, 2, 4, 5, listed=(2, 4, 5))
        self.asked = 2
        self.apply_list("--yes")
        self.settle(named("n", 2, 4, 5), named("c", 2, 4, 5))
        self.stop(1)
        self.check_keys(5)

    def test_a_host_moves_and_another_takes_its_address(self):
        self.begin()
        self.move(3, 9)
        self.edit(1, 2, listed=(1, 2, 9))
        self.start(9, listed=(1, 2, 9))
        self.settle()
        self.start(3, listed=(1, 2, 9, 3))
        nodes = named("n", *THREE) | {f"n-{address(3)}_2"}
        self.settle(nodes)
        self.stop(9)
        self.start(9, listed=(1, 2, 9, 3))
        self.settle(nodes)
        self.check_keys(3)

    def test_all_hosts_move_at_once(self):
        self.begin()
        self.stop(*THREE)
        for host in THREE:
            self.move(host, host + 3)
        self.start(4, 5, 6, listed=(4, 5, 6))
        self.asked = 4
        self.settle()
        self.check_keys(6)


class Survivors(ListedHosts):
    def recover(self, *options):
        """The node may still be starting, or have a lease."""
        def attempt():
            run = self.run_command("recover", "--yes", "--dir", self.folder(self.asked), *options)
            if run.returncode != 0:
                self.assertRegex(run.stderr, "holds a lease|no `chainring host` answers|none of these nodes answers")
            return run.returncode == 0 and run.stdout
        return wait_for("the recovery", attempt, 60, 0.5)

    def test_a_lone_survivor_serves_its_keys_and_new_hosts_join(self):
        self.begin()
        with self.client() as client:
            token = client.call("LOCK", "ACQUIRE", "lock:a", "owner", "TTL", 600_000)[0]
        self.lose(3)
        self.assertIn(f"because {address(2)} answered", self.refused("recover", "--yes", "--dir", self.folder(1)))
        self.lose(2)
        wait_for("the question", lambda: "STALE: " in self.refused("recover", "--dir", self.folder(1), typed="no\n"))
        self.assertEqual(list(self.folder(1).glob("*/*.replaced")), [])
        self.recover()
        (identity,) = self.folder(1).rglob("identity.toml")
        self.assertIn('generation = "2"', identity.read_text())
        self.check_keys()
        with self.client() as client:
            self.assertGreater(client.call("LOCK", "ACQUIRE", "lock:a", "other", "TTL", 1000)[0], token)
        self.edit(1, listed=(1, 4, 5))
        self.start(4, 5, listed=(1, 4, 5))
        self.apply_list("--yes")
        self.settle(named("n", 1, 4, 5), named("c", 1, 4, 5))
        self.assertEqual(list(self.directory.glob("[45]/*/*.replaced")), [])
        self.lose(1)
        self.check_keys(4)

    def test_a_host_saves_its_identity_when_its_disk_allows_that_again(self):
        self.begin()
        (identity,) = self.folder(1).rglob("identity.toml")
        obstacle = identity.with_name("identity.toml.new")
        obstacle.mkdir()
        self.lose(3)
        self.edit(1, 2, listed=(1, 2, 4))
        self.start(4, listed=(1, 2, 4))
        self.apply_list("--yes")
        self.await_log(1, "identity.toml.new")
        (other,) = self.folder(2).rglob("identity.toml")
        wait_for("the new group", lambda: address(4) in other.read_text() and address(3) not in other.read_text(), 60)
        obstacle.rmdir()
        wait_for("the saved identity", lambda: address(4) in identity.read_text(), 60)

    def test_old_hosts_return_to_a_survivor_that_has_restarted_too(self):
        self.options = ["--appendfsync", "always"]
        self.begin()
        self.stop(1)  # so it has certainly written a cluster map with slots
        self.start(1)
        self.settle()
        self.kill(*THREE)
        self.start(1, listed=[1])
        self.assertIn("has only what is on its disk", self.recover())
        self.check_keys()
        with self.client() as client:
            client.call("SET", "later", "generation")
        self.start(2, 3)
        self.settle()
        for host in (2, 3):
            self.assertIn("another group replaces", self.log(host))
            self.assertNotRegex(self.log(host).partition("another group replaces")[0], r"c-\S+ term \d+")
        self.lose(1)
        self.check_keys(2)
        with self.client(3) as client:
            self.assertEqual(client.call("GET", "later"), b"generation")

    def test_a_survivor_that_had_left_its_chains_serves_its_log(self):
        self.begin()
        self.stop(1)
        self.lose(2, 3)
        self.start(1)
        self.assertIn("STALE: ", self.recover())
        self.check_keys()

    def test_a_survivor_without_a_coordinator_says_which_keys_it_lacks(self):
        self.options = ["--sharding", "yes"]
        self.start(1, 2, 3, 4, listed=(1, 2, 3, 4))
        self.settle(named("n", 1, 2, 3, 4))
        self.fill()
        self.lose(*THREE)
        self.asked = 4
        self.assertRegex(self.recover(), r"MISSING: about 2\d % of the keys")

        def read():
            with self.client(4) as client:
                values = client.pipeline([("GET", key) for key in KEYS])
            return all(value in (None, key.encode()) for key, value in zip(KEYS, values)) and values
        self.assertGreater(sum(map(bool, wait_for("the router to serve", read, 60, 0.2))), len(KEYS) * 0.6)

    def test_two_survivors_recover_together(self):
        self.start(1, 2, 3, 4, listed=(1, 2, 3, 4))
        self.settle(named("n", 1, 2, 3, 4))
        self.fill()
        self.lose(2, 3)
        self.asked = 4
        words = self.refused("recover", "--dir", self.folder(4)).splitlines()[-1].split()[1:]
        self.assertEqual(words, ["recover", "--nodes", f"{address(4)}:{PORT + 22},{address(1)}:{PORT + 22}"])
        self.recover(*words[1:], "--accept-loss")
        self.await_log(1, "another group replaces")
        self.check_keys(1)
        self.check_keys(4)


if __name__ == "__main__":
    unittest.main(failfast=True)
