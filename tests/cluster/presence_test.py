"""The leader's metrics about missing processes have the values that tests/package/pod_stories.py assumes.

[missing-reported]
"""

import contextlib
import os
import subprocess
import tempfile
import unittest

from harness import BINARY, Client, free_base_port, wait_for
from metrics_test import HTTP_OFFSET, get, parse

PREFIX = "chainring_coordinator_"
COORDINATORS = ("c0", "c1", "c2")
ALL_VOTERS = dict.fromkeys(COORDINATORS, 1)


class Presence(unittest.TestCase):
    def setUp(self):
        self.home = self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-"))
        base = free_base_port()
        self.ports = {"r0": base, **{f"c{i}": base - 78 + i for i in range(3)},
                      **{f"n{i}": base + 22 + i for i in range(4)}}
        self.processes = {}

    def start(self, name):
        options = {"c": ["coordinator", "--initial-nodes", 3, "--node-count-file", f"{self.home}/count",
                         "--repair-after-ms", 3000],
                   "n": ["node", "--join", "yes"], "r": ["router"]}[name[0]]
        options += ["--name", name, "--port", self.ports[name], "--dir", f"{self.home}/{name}", "--lease-ms", 3000,
                    "--request-timeout-ms", 30000, "--loglevel", "warning",
                    "--coordinators", ",".join(f"{one}=127.0.0.1:{self.ports[one]}" for one in COORDINATORS)]
        self.processes[name] = subprocess.Popen([BINARY, *map(str, options)])
        self.addCleanup(self.processes[name].wait)
        self.addCleanup(self.processes[name].kill)

    def want(self, count):
        with open(f"{self.home}/next", "w", encoding="ascii") as file:
            file.write(str(count))
        os.replace(f"{self.home}/next", f"{self.home}/count")

    def of_leader(self):
        """{metric: its value, or {its label's value: value}}; empty if no coordinator leads."""
        for name in COORDINATORS:
            with contextlib.suppress(OSError):
                said = {"node_missing": {}}
                for metric, labels, value in parse(get(self.ports[name] + HTTP_OFFSET, "/metrics")[2])[1]:
                    if labels:
                        said.setdefault(metric.removeprefix(PREFIX), {})[next(iter(labels.values()))] = value
                    else:
                        said[metric.removeprefix(PREFIX)] = value
                if "nodes" in said:
                    return {**said, "name": name}
        return {}

    def expect(self, **values):
        wait_for(f"the leader to say {values}", lambda: values.items() <= self.of_leader().items(), 60, 0.05)

    def test_the_leader_reports_what_is_missing_and_not_what_was_removed(self):
        self.want(4)
        for name in (*COORDINATORS, "n0", "n1", "n2", "r0"):
            self.start(name)
        self.expect(nodes=3, nodes_wanted=4, node_missing={}, voter_up=ALL_VOTERS, routers=1)
        self.start("n3")
        self.expect(nodes=4, nodes_wanted=4)
        subprocess.run([BINARY, "wait", "--port", str(self.ports["r0"]), "--timeout", "120"], check=True)
        with Client(self.ports["r0"], 60) as client:
            client.call("RING", "REMOVE", "n1")
        self.expect(nodes=3, nodes_wanted=3, node_missing={})

        # The node stays missing when it is gone, and when another coordinator leads.
        self.processes["n2"].terminate()
        self.expect(nodes=2, nodes_wanted=3, node_missing={"n2": 1})
        leader = wait_for("a leader", self.of_leader)["name"]
        self.processes[leader].kill()
        self.processes[leader].wait()
        self.processes["r0"].kill()
        self.expect(voter_up={**ALL_VOTERS, leader: 0}, node_missing={"n2": 1}, routers=0)

        self.start("n2")
        self.expect(nodes=3, node_missing={})


if __name__ == "__main__":
    unittest.main()
