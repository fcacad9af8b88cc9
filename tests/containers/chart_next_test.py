"""Helm takes a cluster to the next release and back, under writing clients.

Helm works against a real kube-apiserver, and simulated pods run what that server has stored. run.sh makes the
namespaces, and names the program of the next release in CHAINRING_NEXT_BINARY.
"""

import json
import os
import unittest

import manifests
import release
from api_server import ApiServer, succeeded
from charts import CHART, about, chart_values, later_chart, wire_version
from description import NAMESPACE
from scene import Scene


def number_of(chart):
    return about(chart)["appVersion"]


class NextRelease(Scene):
    """The steps are those of docs/operations/kubernetes.md."""

    values = release.Values(image=number_of(CHART))
    chart = CHART

    def setUp(self):
        self.server = self.enterContext(ApiServer())
        self.next_chart = later_chart(self.cluster.folder, 1)
        self.cluster.images[number_of(self.next_chart)] = os.environ["CHAINRING_NEXT_BINARY"]

    def tool(self, *words, stdin=""):
        return succeeded(self.server.run(*words, "--namespace", NAMESPACE, stdin=stdin))

    def stored_release(self):
        found = self.tool("kubectl", "get", "statefulsets,deployments,services,configmaps", "--output=json",
                          f"--selector=app.kubernetes.io/instance={release.NAME}")
        return manifests.describe(json.loads(found)["items"], release.SECRETS)

    def describe(self, values):
        """Each chart chooses its own image and timing."""
        self.tool("helm", "upgrade", "--install", "--create-namespace", release.NAME, self.chart, "--values=-",
                  stdin=json.dumps({**chart_values(values), "image": {}, "timing": {}, "appendonly": True}))
        return self.stored_release()

    def roll_back(self):
        self.tool("helm", "rollback", release.NAME)
        self.cluster.apply(self.stored_release())

    def assert_settles(self, state, runs, speaks):
        """All pods run the release of one chart, and the cluster has the wire version of the other."""
        self.cluster.wait_for_rollout()
        self.command("wait", "--timeout", 120)
        self.wait_for_writes()
        self.assert_no_client_saw_an_error()
        upgrade = self.status()["upgrade"]
        self.assertEqual((upgrade["state"], [one["release"] for one in upgrade["releases"]], upgrade["wire_version"]),
                         (state, [number_of(runs)], wire_version(speaks)), upgrade)

    def roll_back_too_late(self):
        """Returns the pods that have refused to run."""
        def refusing():
            return [pod for pod in self.cluster.pods() if pod.exit_status is not None and not pod.terminating]
        self.cluster.failing_images.add(number_of(CHART))
        self.roll_back()
        self.cluster.wait("one pod of each role to exit", lambda: len(refusing()) == 3)
        for pod in refusing():
            self.assertEqual((pod.exit_status, pod.ready_at), (1, None), pod.name)
            self.assertIn("A finished upgrade cannot be rolled back", pod.log().splitlines()[-1])
        self.wait_for_writes()
        return refusing()

    def test_upgrade_rollback_upgrade_finish_and_a_rollback_that_comes_too_late(self):
        old, new = CHART, self.next_chart
        self.install()
        self.start_writers()

        self.chart = new
        self.upgrade()
        self.assert_settles("ready", runs=new, speaks=old)
        self.roll_back()
        self.assert_settles("none", runs=old, speaks=old)
        self.upgrade()
        self.assert_settles("ready", runs=new, speaks=old)
        self.command("upgrade", "finish")
        self.assert_settles("none", runs=new, speaks=new)

        refused = self.roll_back_too_late()
        self.roll_back()
        self.assert_settles("none", runs=new, speaks=new)
        self.assert_nothing_is_lost()
        self.assert_no_client_saw_an_error()
        self.assert_ended_in_time(pod for pod in self.cluster.history if pod.gone and pod not in refused)


if __name__ == "__main__":
    unittest.main(verbosity=2)
