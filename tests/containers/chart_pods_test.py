"""Plays the scenes of tests/pods with the chart's rendered manifests, and compares the suite's release with them."""

import dataclasses
import json
import pathlib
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
from description import NAMESPACE  # noqa: E402
from network import SUBNET  # noqa: E402
from scene import COPY_BYTES, Scene  # noqa: E402

CHART = tools.ROOT / "packaging" / "chart"


def chart_values(values):
    def role(name, **own):
        return {"settings": values.settings(name), **own}

    return {"image": {"tag": values.image},
            "auth": {"existingSecret": "auth"},
            "updateStrategy": "OnDelete" if values.on_delete else "RollingUpdate",
            "timing": {"leaseMs": values.lease_ms, "requestTimeoutMs": values.request_timeout_ms},
            "coordinators": role("coordinator", readmit=values.readmit),
            "nodes": role("node", replicas=values.nodes, wanted=values.wanted_nodes, workers=values.workers,
                          terminationGracePeriodSeconds=values.grace_seconds),
            "routers": role("router", preStopSeconds=values.pre_stop_seconds)}


def render(values, secrets):
    done = subprocess.run([tools.path("helm"), "template", release.NAME, CHART, "--namespace", NAMESPACE, "--values=-"],
                          input=json.dumps(values), capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    return manifests.describe([one for one in yaml.safe_load_all(done.stdout) if one], secrets)


class Agreement(unittest.TestCase):
    maxDiff = None

    def test_the_suite_describes_the_release_as_the_chart_does(self):
        changed = release.Values(image="next", nodes=5, wanted_nodes=4, grace_seconds=17, pre_stop_seconds=2,
                                 lease_ms=2500, request_timeout_ms=20000, copy_rate=1000, repair_after_ms=5000,
                                 routers_drain_ms=500, on_delete=True, readmit=True, workers=2)
        for values in (release.Values(), changed):
            with self.subTest(values):
                suite, chart = release.describe(values), render(chart_values(values), release.SECRETS)
                self.assertEqual(dataclasses.asdict(suite), dataclasses.asdict(chart))
                self.assertEqual(suite, chart)  # which also compares the kinds of the volumes


class FromTheChart:
    """Makes a scene use the chart, with the chart's own timing."""

    short_grace_seconds = 10  # the least that the chart allows

    def describe(self, values):
        return render({**chart_values(values), "timing": {}}, release.SECRETS)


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
                      self.secrets)


class Restart(FromTheChart, rollouts_test.Restart):
    pass


class Scaling(FromTheChart, rollouts_test.Scaling):
    pass


class Reinstall(FromTheChart, rollouts_test.Reinstall):
    kill_delay_seconds = 0  # unlike in the suite, the node is killed on time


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
    pass


class ScalingWithTlsAndLogs(WithTlsAndLogs, Scaling):
    pass


class ReinstallWithTlsAndLogs(WithTlsAndLogs, Reinstall):
    pass


class UpgradeWithTlsAndLogs(WithTlsAndLogs, Upgrade):
    pass


if __name__ == "__main__":
    tools.path("helm")  # it may have to be installed, and the scenes have no network
    side_by_side.main(at_once=1)  # with TLS, the probes of one scene take much of a core
