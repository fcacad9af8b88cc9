"""`chainring restart --rolling` and `chainring upgrade`, with a second program that only has another release number.
tests/releases/two_builds_test.py does the same with two wire versions.

[one-at-a-time]"""

import os
import subprocess
import unittest

from harness import BINARY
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
        file.write(program.replace(release, release[:-1] + (b"8" if release.endswith(b"9") else b"9")))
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


if __name__ == "__main__":
    unittest.main()
