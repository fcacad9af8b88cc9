"""`chainring restart --rolling` and `chainring upgrade`, with a second program that only has another release number.
tests/releases/two_builds_test.py does the same with two wire versions.

[one-at-a-time] [installed-is-not-finished]"""

import os
import signal
import subprocess
import unittest

from harness import BINARY, wait_for
from upgrade_load import Load, logged_cluster


def version_of(program):
    """The lines of --version: the release, and the wire version."""
    told = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout
    release, wire = told.splitlines()
    return release.removeprefix("chainring "), wire


def next_release(directory):
    """A copy of the program in which the text of its version is another one."""
    release = version_of(BINARY)[0].encode()
    with open(BINARY, "rb") as file:
        program = file.read()
    path = os.path.join(directory, "chainring-next")
    with open(path, "wb") as file:
        file.write(program.replace(release, release[:-1] + (b"a" if release.endswith(b"9") else b"9")))
    os.chmod(path, 0o700)
    return path


class Upgrade(unittest.TestCase):
    def test_a_rolling_restart_replaces_each_process_once_and_clients_get_no_error(self):
        with logged_cluster(BINARY, workers=2) as cluster, Load(cluster) as load:
            program = next_release(cluster.directory)
            (old, wire), (new, wire_of_new) = version_of(BINARY), version_of(program)
            self.assertNotEqual(old, new)
            self.assertEqual(wire, wire_of_new)
            self.assertEqual(f"wire version {cluster.status()['wire_version']}", wire)
            self.assertIn(f"release: {old} at coordinator c1, ", cluster.run("upgrade").stdout)
            self.assertIn("nothing was done", cluster.run("restart", "--rolling", typed="no\n").stderr)
            # [installed-is-not-finished]
            early = subprocess.run([program, *cluster.command("upgrade", "finish")[1:]], capture_output=True, text=True,
                                   timeout=60, check=False, env=cluster.environment)
            self.assertEqual(early.returncode, 1, early.stdout)
            self.assertIn(f"release {new} is installed here, but the cluster still runs {old}", early.stderr)

            cluster.programs = dict.fromkeys(cluster.ports, program)
            run = cluster.run("restart", "--rolling", "--yes", at="r1")
            self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
            self.assertIn("[8/8] restarting coordinator", run.stdout)
            self.assertEqual(cluster.exits, {name: [0] for name in cluster.ports})
            self.assertEqual([one["release"] for one in cluster.status()["upgrade"]["releases"]], [new])
            self.assertIn("no upgrade to finish", cluster.run("upgrade", "finish").stdout)
            load.goes_on()

    def test_it_stops_at_the_first_process_that_does_not_come_back(self):
        with logged_cluster(BINARY) as cluster, Load(cluster) as load:
            first = next(name for name in cluster.coordinators if name != cluster.status()["leader"])
            cluster.left_down.add(first)
            run = cluster.run("restart", "--rolling", "--yes", "--timeout", 10, at="r1")
            self.assertEqual(run.returncode, 1, run.stdout)
            self.assertIn(f"coordinator {first} at {cluster.address(first)} has not come back", run.stderr)

            again = cluster.run("restart", "--rolling", "--yes", "--timeout", 1, at="r1")
            self.assertIn(f"coordinator {first} is unreachable", again.stderr)
            self.assertIn("no process was asked to exit", again.stderr)
            self.assertEqual([name for name, exits in cluster.exits.items() if exits], [first])
            load.goes_on()

    def test_the_leader_refuses_an_order_while_the_cluster_cannot_spare_a_process(self):
        with logged_cluster(BINARY) as cluster:
            def order(name):
                status = cluster.status()
                process = next(one for one in status["coordinators"] + status["routers"] if one["name"] == name)
                return "RING", "RESTART", process["incarnation"]

            def await_answer(text):
                wait_for(text, lambda: str(cluster.ask([("RING", "RESTART", "nobody")])[0]).startswith(text), 60)

            await_answer("0")
            cluster.ask([("RING", "PAUSE")])
            await_answer("TRYAGAIN resharding is paused")
            cluster.ask([("RING", "RESUME")])
            wait_for("both routers", lambda: len(cluster.status()["routers"]) == 2)
            cluster.running["r2"].send_signal(signal.SIGSTOP)
            await_answer("TRYAGAIN router r2 is not ready")
            self.assertEqual(cluster.status()["upgrade"]["unheard"], ["router r2"])
            cluster.running["r2"].send_signal(signal.SIGCONT)

            cluster.left_down.add("r2")
            wait_for("r2", lambda: [one.get("ready") for one in cluster.status()["routers"]] == [True, True])
            second, first = order("r2"), order("r1")
            wait_for("the order", lambda: cluster.ask([second]) == [1])
            self.assertIn("TRYAGAIN", str(cluster.ask([order("c2")])[0]))
            wait_for("the exit", lambda: cluster.exits["r2"])
            self.assertIn("router r2 was ordered to restart", str(cluster.ask([first])[0]))
            self.assertEqual(cluster.status()["upgrade"]["unheard"], ["router r2"])
            cluster.start("r2")
            await_answer("0")
            self.assertEqual([name for name, exits in cluster.exits.items() if exits], ["r2"])


if __name__ == "__main__":
    unittest.main()
