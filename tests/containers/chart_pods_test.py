"""Plays the scenes of tests/pods with the chart's rendered manifests, and compares the suite's release with them."""

import dataclasses
import json
import pathlib
import re
import subprocess
import sys
import unittest

import yaml

import tools

sys.path += [str(tools.ROOT / "tests" / folder) for folder in ("pods", "cluster", "torture")]

import manifests  # noqa: E402
import release  # noqa: E402
import rollouts_test  # noqa: E402
import side_by_side  # noqa: E402
from certificates import Authority  # noqa: E402
from charts import CHART, chart_values  # noqa: E402
from description import NAMESPACE  # noqa: E402
from network import SUBNET  # noqa: E402
from scene import COPY_BYTES, Scene  # noqa: E402


def render(values, secrets, *options):
    command = [tools.path("helm"), "template", release.NAME, CHART, "--namespace", NAMESPACE]
    done = subprocess.run([*command, "--values=-", *options],
                          input=json.dumps(values), capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    return manifests.describe([one for one in yaml.safe_load_all(done.stdout) if one], secrets)


class Agreement(unittest.TestCase):
    maxDiff = None

    def test_the_suite_describes_the_release_as_the_chart_does(self):
        changed = release.Values(image="next", nodes=5, wanted_nodes=4, grace_seconds=17, pre_stop_seconds=2,
                                 lease_ms=2500, request_timeout_ms=20000, copy_rate=1000, repair_after_ms=5000,
                                 routers_drain_ms=500, on_delete=True, readmit=True, workers=2, backups=3,
                                 routers_save=True, appendonly=None)
        for values in (release.Values(), changed):
            with self.subTest(values):
                suite, chart = release.describe(values), render(chart_values(values), release.SECRETS)
                self.assertEqual(dataclasses.asdict(suite), dataclasses.asdict(chart))
                self.assertEqual(suite, chart)  # which also compares the kinds of the volumes


class FromTheChart:
    """Makes a scene use the chart, with the chart's own timing."""

    short_grace_seconds = 10  # the least that the chart allows
    options = ()  # of Helm

    def describe(self, values):
        return render({**chart_values(values), "timing": {}}, release.SECRETS, *self.options)


class WithTlsAndLogs:
    """Makes a scene use the chart with appendonly, and with TLS as the only way to connect."""

    def setUp(self):
        authority = Authority(self.cluster.folder / "certificates")
        # Clients of the model connect to the pod that the Service has chosen, so they expect its address.
        names = [f"{release.NAME}.{NAMESPACE}.svc", *(f"{SUBNET}{number}" for number in range(1, 254))]
        server = authority.issue("server", names)
        files = {"tls.crt": server.cert, "tls.key": server.key, "ca.crt": authority.cert}
        self.secrets = release.SECRETS | {"tls": {key: pathlib.Path(path).read_text() for key, path in files.items()}}
        self.tls = authority.context()

    def describe(self, values):
        return render({**chart_values(values), "timing": {}, "appendonly": True, "tls": {"existingSecret": "tls"}},
                      self.secrets, *self.options)

    def replace_disks_of_nodes(self, *ordinals):
        """For scenes that need a slow copy. A node that still has its log would fetch only what it has missed."""
        self.cluster.with_new_disks = {f"{release.NAME}-node-{ordinal}" for ordinal in ordinals}


class Restart(FromTheChart, rollouts_test.Restart):
    pass


class Scaling(FromTheChart, rollouts_test.Scaling):
    pass


class Reinstall(FromTheChart, rollouts_test.Reinstall):
    kill_delay_seconds = 0  # unlike in the suite, the node is killed on time


class DefaultLog(FromTheChart, rollouts_test.DefaultLog):
    pass


class Upgrade(FromTheChart, rollouts_test.Upgrade):
    def test_a_rolling_update_by_mistake_stops_and_can_be_completed(self):
        self.add_incompatible_image("next")
        self.install()
        self.start_writers()
        self.upgrade(image="next")

        def refused_pods():
            return [pod for pod in self.cluster.pods() if pod.template.image == "next" and len(pod.answers) > 25]
        self.cluster.wait("one new pod of each role", lambda: len(refused_pods()) == 3)
        self.assertFalse(any(pod.ready_at for pod in refused_pods()))
        self.wait_for_writes()
        self.assert_no_client_saw_an_error()

        self.upgrade(on_delete=True)
        self.replace_all_pods()


class Restore(FromTheChart, rollouts_test.Restore):
    options = ("--values", CHART / "values-trial.yaml")


class Recovery(FromTheChart, Scene):
    """The steps are those of docs/operations/kubernetes.md and docs/operations/recovery.md."""

    def test_after_kubectl_scale_has_taken_nodes_with_data_away(self):
        self.install(nodes=5, grace_seconds=self.short_grace_seconds)
        self.command("wait", "--nodes", 5, "--timeout", 120)
        self.set_copy_rate(COPY_BYTES // 600)  # the nodes cannot hand their slots over in time
        self.cluster.scale(self.cluster.release.nodes, 2)
        self.cluster.wait("the nodes to end", lambda: len(self.nodes) == 2)
        self.upgrade()
        self.set_copy_rate(0)
        self.command("wait", "--nodes", 5, "--timeout", 120)
        self.assert_nothing_is_lost()

    def set_copy_rate(self, rate):
        with self.client() as client:
            client.call("CONFIG", "SET", "copy-rate", rate)

    def test_a_node_and_a_coordinator_lose_their_volumes(self):
        self.install()
        lost = [self.node(1), self.coordinator(1)]
        self.cluster.lose(lost)
        self.cluster.delete_claims(lost)
        self.cluster.pending.clear()
        advice = self.cluster.wait("the advice of the status", lambda: re.search(
            r"RING COORDINATOR ADD \S+ \S+:\d+", self.coordinator(0).execute("chainring", "status").stdout))
        self.command("ask", *advice[0].split())
        self.cluster.wait_for_rollout()
        self.assert_nothing_is_lost()

    def test_all_coordinators_lose_their_volumes(self):
        self.install(workers=2, grace_seconds=self.short_grace_seconds)
        nodes = self.nodes
        self.recover()
        self.finish_recovery()
        self.assertEqual(self.nodes, nodes)

    def recover(self):
        self.options = ("--set", "coordinators.settings.founding=recover")
        self.upgrade(on_delete=True)
        coordinators = self.cluster.release.coordinators
        old = [pod for pod in self.cluster.history if pod.workload.name == coordinators.name]
        self.cluster.scale(coordinators, 0)
        self.cluster.delete_claims(old)
        self.cluster.pending.clear()
        self.cluster.scale(coordinators, 3)
        self.cluster.wait("all pods to run", lambda: sum(len(pod.answers) > 15 for pod in self.cluster.pods()) == 8)
        addresses = ",".join(f"{node.address}:{release.PORTS['node']}" for node in self.nodes)
        self.command("recover", "--yes", "--nodes", addresses,
                     "--coordinators", coordinators.template.environment["CHAINRING_COORDINATORS"])

    def finish_recovery(self):
        self.command("wait", "--timeout", 120)
        self.options = ()
        self.upgrade(on_delete=False)
        self.cluster.wait_for_rollout()
        self.token = None  # a recovery loses all locks
        self.assert_nothing_is_lost()


class RareChanges(FromTheChart, Scene):
    """The suite has no time for these."""

    def test_the_number_of_workers_goes_down_and_up_again(self):
        self.install(workers=2, copy_rate=COPY_BYTES // 4)
        self.start_writers()
        for workers in (1, 2):
            self.upgrade(workers=workers)
            self.cluster.wait_for_rollout()
            self.assertEqual(self.status()["slots"]["short"], 0)
        self.assert_nobody_has_noticed()

    def test_one_upgrade_scales_down_and_restarts_all_pods(self):
        self.install(nodes=5, grace_seconds=self.short_grace_seconds, copy_rate=COPY_BYTES // 12)
        self.start_writers()
        self.upgrade(wanted_nodes=3)
        self.cluster.restart()
        self.cluster.wait_for_rollout()
        self.command("wait", "--nodes", 3, "--timeout", 120)
        self.assert_nobody_has_noticed()


class RestartWithTlsAndLogs(WithTlsAndLogs, Restart):
    def test_copying_takes_longer_than_the_grace_period(self):
        self.replace_disks_of_nodes(0, 1, 2)
        super().test_copying_takes_longer_than_the_grace_period()


class ScalingWithTlsAndLogs(WithTlsAndLogs, Scaling):
    pass


class ReinstallWithTlsAndLogs(WithTlsAndLogs, Reinstall):
    def test_the_node_with_the_last_copy_saves_before_it_is_killed(self):
        self.replace_disks_of_nodes(1, 2)
        super().test_the_node_with_the_last_copy_saves_before_it_is_killed()


class UpgradeWithTlsAndLogs(WithTlsAndLogs, Upgrade):
    pass


class RestoreWithTlsAndLogs(WithTlsAndLogs, Restore):
    options = ("--set", "routers.workers=2,nodes.workers=2,backup.still=true,tls.authClients=optional")


class RecoveryWithTlsAndLogs(WithTlsAndLogs, Recovery):
    def test_the_nodes_have_restarted_too(self):
        self.install(grace_seconds=self.short_grace_seconds)
        self.wait_until_the_keys_are_in_the_logs()
        self.cluster.lose(self.cluster.pods(self.cluster.release.coordinators) + self.nodes)
        self.recover()
        self.cluster.wait("the logs to be offered",
                          lambda: "serve-older" in self.coordinator(0).execute("chainring", "status").stdout)
        self.command("serve-older", "--yes")
        self.finish_recovery()


if __name__ == "__main__":
    tools.path("helm")  # it may have to be installed, and the scenes have no network
    side_by_side.main(at_once=1)  # with TLS, the probes of one scene take much of a core
