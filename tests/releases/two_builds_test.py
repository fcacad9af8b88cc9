"""Upgrades between real programs: from this one to the made-up next release, and from earlier releases to this one.
`./dev test upgrades` builds the programs and runs this. It prints the longest waits of clients without a verdict.

[cluster-version] [new-behaviour-waits] [finish-when-all] [misfit-refuses] [digest-without-texts]"""

import os
import shutil
import signal
import subprocess
import time
import unittest

from applications_load import CacheWithQueues
from compressed_cache import BUDGET, CompressedCache
from following import Command, answer
from harness import BINARY as OLD, Client, Process, RedisError, wait_for
from supervisor import NODES, Supervisor
from upgrade_load import LOGIN, Load, logged_cluster

# A test that is run by itself needs only the programs that it uses.
NEW, RELEASED, PREVIOUS = (os.environ.get(name, f"{name} is not set") for name in (
    "CHAINRING_NEXT_BINARY", "CHAINRING_RELEASED_BINARY", "CHAINRING_PREVIOUS_BINARY"))
POWER_CUT_LOSES_SECONDS = 5
DIGEST_EVERY = 1024  # entries
NEW_REQUESTS = [("BYTELEN", "k"), ("EVAL", "return redis.call('bytelen', KEYS[1])", 1, "k"),
                ("EVAL", "return redis.call('bytelen', KEYS[1])", 1, "lock:k"),
                ("EVAL", "redis.call('get', KEYS[2]) return redis.call('bytelen', KEYS[1])", 2, "k", "other"),
                ("ACL", "SETUSER", "reader", "+bytelen")]


def files_of(directory):
    """The lock of a directory is left out, because it has the pid of its last holder."""
    return {path: hash(path.read_bytes()) for path in directory.iterdir() if path.name != ".lock"}


class TwoBuilds(unittest.TestCase):
    old, new = OLD, NEW

    def begin(self, program, **options):
        self.cluster = self.enterContext(logged_cluster(program, default_times=True, **options))
        self.load = self.enterContext(Load(self.cluster))
        return self.cluster

    def succeed(self, *words):
        run = self.cluster.run(*words)
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        return run.stdout

    def install(self, new_at):
        self.cluster.programs = {name: self.new if name in new_at else self.old for name in self.cluster.ports}

    def roll(self, new_at, state):
        self.install(new_at)
        self.load.take_longest_waits()
        self.succeed("restart", "--rolling", "--yes")
        self.load.goes_on()
        print(f"rolled to the state '{state}'; longest waits in ms: {self.load.take_longest_waits()}", flush=True)
        status = self.cluster.status()
        self.assertEqual(status["upgrade"]["state"], state)
        self.assertEqual("upgrade_unfinished" in [one["kind"] for one in status["warnings"]], state != "none")

    def stop(self, name):
        self.cluster.left_down.add(name)
        self.cluster.running[name].send_signal(signal.SIGTERM)
        wait_for(f"{name} to exit", lambda: name not in self.cluster.running, 60)

    def start(self, *names):
        self.cluster.left_down -= set(names)
        self.cluster.start(*names)
        self.cluster.settle()

    def lead_with(self, program):
        """Stops the leader until one with this program is elected."""
        def is_elected():
            leader = self.cluster.settle()["leader"]
            if self.cluster.programs[leader] == program:
                return leader
            self.stop(leader)
            self.start(leader)
            return None
        return wait_for("the other release to lead", is_elected, 120)

    def cut_power(self):
        """The processes stay down. What was acknowledged long enough before has to survive."""
        safe, until = [one.steps for one in self.load.steppers], time.monotonic() + POWER_CUT_LOSES_SECONDS
        while time.monotonic() < until:
            self.load.goes_on()
        self.cluster.kill(*self.cluster.ports)
        self.load.abandon()
        for one, steps in zip(self.load.steppers, safe):
            one.steps = steps

    def resume(self):
        self.load.verify()
        self.load.start()

    def assert_old_program_refuses(self, name):
        cluster = self.cluster
        before, logged = files_of(cluster.directory / name), len(cluster.log(name))
        cluster.left_down.add(name)
        cluster.programs[name] = OLD
        cluster.start(name)
        wait_for(f"the old {name} to exit", lambda: name not in cluster.running)
        self.assertEqual(cluster.exits[name].pop(), 1)
        self.assertIn("A finished upgrade cannot be rolled back", cluster.log(name)[logged:])
        self.assertEqual(files_of(cluster.directory / name), before)
        cluster.programs[name] = NEW

    def assert_none_has_failed(self):
        self.assertEqual({name: exits for name, exits in self.cluster.exits.items() if any(exits)}, {})

    def test_old_mixed_new_old_new_and_finish(self):
        cluster = self.begin(OLD)
        version = cluster.status()["wire_version"]
        self.roll(("c1", "n1", "r1"), "mixed")
        refused = cluster.run("upgrade", "finish")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("coordinator c2, coordinator c3, node n2, node n3, router r2", refused.stderr)
        self.roll(cluster.ports, "ready")
        for reply in cluster.ask(NEW_REQUESTS):
            self.assertIn("chainring upgrade finish", str(reply))
        self.roll((), "none")
        self.roll(cluster.ports, "ready")
        self.assertEqual(cluster.status()["wire_version"], version)
        self.assertFalse([name for name in cluster.ports if "greeting" in cluster.log(name)])

        self.succeed("upgrade", "finish")
        self.load.goes_on(100)
        print(f"finished; longest waits in ms: {self.load.take_longest_waits()}", flush=True)
        self.assertEqual(cluster.status()["wire_version"], version + 1)
        self.assertEqual(cluster.ask(NEW_REQUESTS), [0, 0, 0, 0, "OK"])
        wait_for("the new entry and message", lambda: all("greeting" in cluster.log(name) for name in NODES))
        self.stop("r2")
        self.assert_old_program_refuses("r2")
        self.start("r2")
        self.cut_power()
        for name in (*cluster.coordinators, *NODES):
            self.assert_old_program_refuses(name)
        self.start(*cluster.ports)
        self.resume()
        self.assert_none_has_failed()

    def test_each_build_has_each_part_while_nodes_die_and_the_power_is_cut(self):
        cluster = self.begin(OLD)
        self.roll(("c1", "n1", "r1"), "mixed")
        for program, node in ((NEW, "n2"), (OLD, "n1")):
            self.lead_with(program)
            follower = next(name for name in cluster.coordinators if cluster.programs[name] != program)
            # The two builds word this refusal differently, and then compare their digests.
            self.assertIsInstance(cluster.ask([("RING", "ADD", "nobody")])[0], RedisError)
            self.load.goes_on(DIGEST_EVERY // 2)
            self.stop(follower)
            cluster.kill(node)
            self.load.goes_on(DIGEST_EVERY // 2)  # the follower then needs a snapshot
            self.start(follower, node)  # the node is a learner
            chains = [one["chain"] for one in cluster.settle()["ranges"]]
            for place in (0, -1):
                self.assertEqual({cluster.programs[chain[place]] for chain in chains}, {OLD, NEW})
        self.cut_power()
        self.install(("c2", "c3", "n2", "n3", "r2"))  # each build opens the files of the other
        self.start(*cluster.ports)
        self.resume()
        self.assert_none_has_failed()

    def test_the_old_program_opens_all_files_of_the_new_one_before_finish(self):
        cluster = self.begin(OLD, workers=2)
        self.roll(cluster.ports, "ready")
        self.cut_power()
        self.install(())
        self.start(*cluster.ports)
        self.resume()

        self.load.stop()
        self.assertEqual(cluster.ask([("CONFIG", "SET", "appendonly", "no")]), ["OK"])  # so that nodes save their slots
        for new_at in (cluster.ports, ()):
            self.install(new_at)
            self.succeed("restart", "--yes")
            cluster.settle()
        self.resume()
        self.assert_none_has_failed()

    def test_a_recovery_by_new_coordinators_does_not_finish_the_upgrade(self):
        cluster = self.begin(OLD)
        version = cluster.status()["wire_version"]
        self.roll((*cluster.coordinators, "n1"), "mixed")
        self.load.stop()
        cluster.kill(*cluster.coordinators)
        for name in cluster.coordinators:
            shutil.rmtree(cluster.directory / name)
        cluster.options["c"] += ["--founding", "recover"]
        cluster.start(*cluster.coordinators)
        recover = [NEW, "recover", "--yes", "--nodes", ",".join(map(cluster.address, NODES)), "--coordinators",
                   cluster.coordinator_list()]
        wait_for("the leases to end", lambda: subprocess.call(recover, env=cluster.environment) == 0, 60, 0.5)
        self.assertEqual(cluster.settle()["wire_version"], version)
        self.resume()
        self.assert_none_has_failed()

    def test_the_previous_release_rolls_to_this_one_and_back(self):
        self.roll_from_previous_release(sharding="yes")

    def test_the_previous_release_rolls_to_this_one_and_back_without_sharding(self):
        self.roll_from_previous_release(sharding="no")

    def roll_from_previous_release(self, sharding):
        self.old, self.new = PREVIOUS, OLD
        cluster = self.begin(PREVIOUS, sharding=sharding)
        self.load.add_contenders()
        version, rules = cluster.status()["wire_version"], cluster.ask([("RING", "RULES", "LIST")])
        ruled = ("unacked_index", "dramatiq:default")
        self.assertEqual(cluster.ask([("SET", key, "kept") for key in ruled]), ["OK", "OK"])
        for new_at, state in ((("c1", "n1", "r1"), "mixed"), (cluster.ports, "ready"),
                              (("c2", "c3", "n2", "n3", "r1"), "mixed")):
            self.roll(new_at, state)
            self.assertEqual(cluster.status()["wire_version"], version)
            self.assertEqual(cluster.ask([("CONFIG", "SET", "maxmemory-samples", len(new_at))]), ["OK"])
        self.roll((), "none")
        self.roll(cluster.ports, "ready")
        refused = cluster.run("demote", at="r1")
        self.assertIn("upgrade finish", refused.stderr)
        self.assertNotIn("REFUSE WRITES", refused.stderr)
        self.assertEqual(cluster.run("export", cluster.directory / "backup.rdb", at="r1").returncode, 0)
        wait_for("the end of the backup", lambda: "is running" not in self.succeed("status"), 10, 0.5)
        self.succeed("upgrade", "finish")
        self.load.goes_on(100)
        self.assertEqual(cluster.status()["wire_version"], version + 1)
        self.roll(cluster.ports, "none")
        self.assertEqual(cluster.ask([("RING", "RULES", "LIST")]), rules)
        self.assertEqual(cluster.status()["sharding"], sharding == "yes")
        self.assertEqual(cluster.ask([("GET", key) for key in ruled]), [b"kept", b"kept"])
        self.assertEqual([name for name in cluster.ports if "malformed" in cluster.log(name)], [])
        self.assert_none_has_failed()

    def test_a_coordinator_of_the_previous_release_takes_part_in_a_bootstrap(self):
        """[founders-choose]"""
        cluster = self.cluster = Supervisor()
        cluster.programs = {"c3": PREVIOUS}
        with cluster:
            self.assertEqual(cluster.settle()["upgrade"]["state"], "mixed")
            self.assert_none_has_failed()

    def test_a_full_compressed_cache_rolls_from_the_previous_release_and_back(self):
        """[loads-compressed]. Tokens are 1 % of the bytes, or 1 % of the keys."""
        for documents_per_token in (1, 100):
            with self.subTest(documents_per_token), CompressedCache(program=PREVIOUS) as cluster:
                for program in (OLD, PREVIOUS):
                    before = cluster.fill(documents_per_token)
                    cluster.install(program)
                    cluster.restart("--rolling")
                    after, peak = cluster.documents(), cluster.peak_bytes()
                    print(f"{program} has kept {after} of {before} documents, in at most {peak >> 20} MiB", flush=True)
                    self.assertGreater(after, 0.98 * before)
                    if program == OLD:
                        self.assertLess(peak, BUDGET)

    def roll_under_applications(self):
        """The workers treat a closed connection as a failure. So the roll waits at each router while they change over.
        They use r2 while the followers, the nodes and r1 restart, and r1 while the leader restarts."""
        cluster = self.cluster
        cluster.left_down = {"r1", "r2"}
        with cluster.working("r2") as work_until:
            restart = Process(cluster.command("restart", "--rolling", "--yes"))
            self.addCleanup(restart.end)
            work_until("r1 to exit", lambda: "r1" not in cluster.running or restart.poll() is not None)
        self.assertIsNone(restart.poll())
        cluster.start("r1")
        wait_for("r2 to exit", lambda: "r2" not in cluster.running, 120)
        with cluster.working("r1") as work_until:
            cluster.start("r2")
            work_until("the end of the roll", lambda: restart.poll() is not None)
        self.assertEqual(restart.returncode, 0)

    def test_job_queues_in_a_full_cache_roll_from_the_previous_release_and_back(self):
        self.roll_job_queues(sharding="yes")

    def test_job_queues_in_a_full_cache_roll_from_the_previous_release_and_back_without_sharding(self):
        self.roll_job_queues(sharding="no")

    def roll_job_queues(self, sharding):
        self.old, self.new = PREVIOUS, OLD
        cluster = self.cluster = self.enterContext(CacheWithQueues(PREVIOUS, sharding))
        cluster.settle()
        for new_at, state in ((cluster.ports, "ready"), ((), "none")):
            cluster.fill()
            before, began = cluster.pages(), time.monotonic()
            self.install(new_at)
            self.roll_under_applications()
            self.assertEqual(cluster.settle()["upgrade"]["state"], state)
            after = cluster.pages()
            print(f"rolled to the state '{state}' in {time.monotonic() - began:.0f} s; the cache has {len(after)} "
                  f"pages, with {len(before & after)} of the earlier {len(before)}", flush=True)
            self.assertGreater(len(before & after), len(before) / 2)  # Finished jobs and new pages displace some.
        self.assert_none_has_failed()

    def test_a_standby_needs_one_full_copy_through_the_upgrades_of_both_sites(self):
        """[resume-by-cut]: The source begins with the previous release, which has no stream."""
        standby, source = self.enterContext(logged_cluster(OLD)), self.begin(PREVIOUS)
        routers = ",".join(map(source.address, source.routers))
        self.assertEqual(standby.ask([("CONFIG", "SET", "standby-of", f"redis://{routers}")]), ["OK"])
        words = ("standby", "follow", standby.directory / "spool", "--host", "127.0.0.1", "--port", standby.ports["r1"])
        follower = Command(standby.directory / "follower.log", words, standby.environment)
        self.addCleanup(follower.process.end)
        follower.await_output("stuck: ")
        print(follower.output())
        standby.client = lambda: Client(standby.ports["r1"], **LOGIN)

        def catch_up(mark):
            self.assertEqual(source.ask([("SET", "mark", mark)]), ["OK"])
            wait_for("the standby to catch up", lambda: answer(standby, "GET", "mark") == mark, 60, 0.1)

        for mark, self.cluster, self.new in ((b"this", source, OLD), (b"next", source, NEW), (b"both", standby, NEW)):
            self.roll(self.cluster.ports, "ready")
            self.succeed("upgrade", "finish")
            self.assertEqual(source.ask([("CONFIG", "SET", "stream-backlog", "256mb")]), ["OK"])
            catch_up(mark)
        self.load.stop()
        promoted = standby.run("promote", at="r1")
        self.assertEqual(promoted.returncode, 0, promoted.stderr)
        self.load.cluster = standby  # the load verifies its keys there at its end
        self.assertEqual(follower.output().count("taking a full copy"), 1, follower.output())

    def test_release_0_2_0_needs_one_last_full_restart(self):
        cluster = self.begin(RELEASED)
        self.assertIn("run `chainring restart`", cluster.run("upgrade").stderr)
        self.assertIn("nothing was done", cluster.run("restart", "--rolling", "--yes").stderr)
        self.assertIsInstance(cluster.ask([("RING", "ADD", "nobody")])[0], RedisError)
        self.load.goes_on(DIGEST_EVERY // 2)
        self.load.stop()
        self.assertEqual(cluster.ask([("SET", "lock:held", "me")]), ["OK"])
        self.install(())
        self.succeed("restart", "--yes")
        cluster.settle()
        self.resume()
        self.load.goes_on(DIGEST_EVERY // 2)
        self.assertEqual(cluster.ask([("GET", "lock:held")]), [b"me"])
        with self.assertRaisesRegex(RedisError, "WRONGPASS"):
            Client(cluster.ports["r1"], user="app", password="wrong")
        self.succeed("upgrade", "finish")
        self.roll(cluster.ports, "ready")
        self.assert_none_has_failed()


if __name__ == "__main__":
    unittest.main()
