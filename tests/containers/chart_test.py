"""The Helm chart against Helm and a real kube-apiserver. chart_pods_test.py runs the pods that it describes."""

import copy
import itertools
import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import yaml

import tools
from api_server import ApiServer

CHART = tools.ROOT / "packaging/chart"
SECRET = {"auth": {"existingSecret": "secrets"}}
EVERYTHING = {
    "image": {"tag": "other", "pullSecrets": ["registry"]}, "appendonly": True, "maxmemoryPolicy": "allkeys-lru",
    "coordinators": {"replicas": 5, "readmit": True, "storage": {"className": "fast"}},
    "nodes": {"replicas": 6, "wanted": 5, "workers": 3, "cpu": 3, "cpuLimit": 4, "zoneFromPodLabel": True,
              "settings": {"copy-rate": 50000000, "loglevel": "debug"}, "podLabels": {"team": "shop"},
              "podAnnotations": {"note": "a: b"}, "nodeSelector": {"pool": "memory"},
              "tolerations": [{"key": "cache", "operator": "Exists"}]},
    "routers": {"replicas": 3, "workers": 2, "settings": {"lock-prefixes": "$(HOME):", "io-uring": False}},
    "service": {"type": "LoadBalancer", "port": 6379, "annotations": {"internal": "true"}},
    "spread": {"zones": "required"}, "tls": {"existingSecret": "certificate", "authClients": "yes"},
    "monitoring": {"podMonitor": True, "alerts": True, "labels": {"release": "prometheus"}},
    "settings": {"loglevel": "warning"}}
TRIAL = {"copies": 1, "coordinators": {"replicas": 1}, "nodes": {"replicas": 1}, "disruptionBudgets": False,
         "routers": {"replicas": 0, "preStopSeconds": 0}, "spread": {"machines": "preferred"}, "userId": None,
         "updateStrategy": "OnDelete", "fullnameOverride": "x" * 36}
VARIANTS = {"defaults": {}, "everything": EVERYTHING, "trial": TRIAL}

# (values, a part of the error)
REFUSED = [
    ({"auth": {"existingSecret": ""}}, "kubectl create secret generic"),
    ({"auth": {"existingSecret": "s", "passwordKey": "peer-secret"}}, "must differ"),
    ({"replicas": 3}, "replicas"),
    ({"nodes": {"replica": 3}}, "replica"),
    ({"nodes": {"workers": "auto"}}, "workers"),
    ({"nodes": {"memory": "1gb"}}, "memory"),
    ({"nodes": {"memory": "64Mi"}}, "memory"),
    ({"coordinators": {"replicas": 2}}, "replicas"),
    ({"maxmemoryPolicy": "lru"}, "maxmemoryPolicy"),
    ({"settings": {"log-level": "debug"}}, "log-level"),
    ({"nodes": {"replicas": 2}}, "2 nodes cannot hold 3 copies"),
    ({"nodes": {"replicas": 1}}, "1 node cannot hold 3 copies. Raise nodes.replicas or nodes.wanted, or lower copies."),
    ({"nodes": {"wanted": 2}}, "2 nodes cannot hold 3 copies"),
    ({"nodes": {"wanted": 4}}, "must not be more than nodes.replicas"),
    ({"nodes": {"memory": "17Gi"}}, "storage.size must be at least 10951M"),
    ({"nodes": {"memory": "4.5Gi"}, "appendonly": True}, "storage.size must be at least 11592M"),
    ({"routers": {"preStopSeconds": 38}}, "so that a router can drain"),
    ({"timing": {"leaseMs": 1220}}, "leaseMs must be more than 1220"),
    ({"timing": {"requestTimeoutMs": 3020}}, "requestTimeoutMs must be more than 3020"),
    ({"tls": {"authClients": "yes"}}, "needs tls.existingSecret"),
    ({"settings": {"requirepass": "open"}}, "is a secret"),
    ({"nodes": {"settings": {"announce-host": "elsewhere"}}}, "sets announce-host itself"),
    ({"fullnameOverride": "x" * 37}, "at most 36"),
]

server = ApiServer()


def succeeded(run):
    if run.returncode != 0:
        raise AssertionError(run.stdout + run.stderr)
    return run.stdout


def helm(*words, values):
    return server.run("helm", *words, "--values", "-", stdin=json.dumps({**SECRET, **values}))


def kubectl(*words, objects=()):
    files = ("--filename", "-") if objects else ()
    return server.run("kubectl", *words, *files, stdin=yaml.safe_dump_all(objects))


def rendered(values, namespace="shop"):
    """{(kind, name): object}"""
    text = succeeded(helm("template", "cache", CHART, "--namespace", namespace, values=values))
    return {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(text) if one}


def pod_templates(objects):
    """{role: template}"""
    return {one["metadata"]["labels"]["app.kubernetes.io/component"]: one["spec"]["template"]
            for one in objects if one["kind"] in ("StatefulSet", "Deployment")}


def environment(template):
    return {one["name"]: one.get("value") or one["valueFrom"]["fieldRef"]["fieldPath"]
            for one in template["spec"]["containers"][0]["env"]}


def restricted_namespace(name):
    """No controller runs that would make the service account."""
    succeeded(kubectl("create", objects=[
        {"apiVersion": "v1", "kind": "Namespace",
         "metadata": {"name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}},
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default", "namespace": name}}]))
    return name


def setUpModule():
    unittest.enterModuleContext(server)


class Rendering(unittest.TestCase):
    def test_lint_finds_nothing(self):
        for name, values in VARIANTS.items():
            with self.subTest(name):
                succeeded(helm("lint", "--strict", CHART, values=values))

    def test_values_that_cannot_work_are_refused(self):
        for values, reason in REFUSED:
            with self.subTest(values):
                run = helm("template", "cache", CHART, values=values)
                self.assertNotEqual(run.returncode, 0)
                self.assertIn(reason, run.stderr)

    def test_nothing_is_generated(self):
        objects = rendered(EVERYTHING)
        self.assertEqual(objects, rendered(EVERYTHING))
        self.assertNotIn("Secret", [kind for kind, _ in objects])

    def test_settings_reach_their_roles_as_the_program_reads_them(self):
        found = {role: environment(template) for role, template in pod_templates(rendered(EVERYTHING).values()).items()}
        for role, setting, value in (
                ("node", "COPY_RATE", "50000000"), ("router", "COPY_RATE", None), ("router", "IO_URING", "no"),
                ("node", "LOGLEVEL", "debug"), ("router", "LOGLEVEL", "warning"),
                ("router", "LOCK_PREFIXES", "$$(HOME):"), ("node", "FAILURE_HOST", "spec.nodeName"),
                ("node", "STOP_WITHIN", "120"), ("coordinator", "STOP_WITHIN", "120"), ("router", "STOP_WITHIN", "35"),
                ("coordinator", "READMIT_COORDINATOR", "yes"), ("node", "APPENDONLY", "yes"),
                ("node", "MAXMEMORY", "auto"), ("node", "TLS_PORT", "7401"), ("router", "TLS_CLUSTER", "yes")):
            self.assertEqual(found[role].get(f"CHAINRING_{setting}"), value, (role, setting))

    def test_probes_and_scrapes_use_tls_when_plain_connections_are_refused(self):
        for allows_plain, scheme in ((False, "https"), (True, "http")):
            objects = rendered({"tls": {"existingSecret": "certificate", "allowPlain": allows_plain},
                                "monitoring": {"podMonitor": True}})
            for template in pod_templates(objects.values()).values():
                self.assertEqual("CHAINRING_TLS_PORT" not in environment(template), allows_plain)
                for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
                    self.assertEqual(template["spec"]["containers"][0][probe]["httpGet"]["scheme"], scheme.upper())
            endpoint, = objects["PodMonitor", "cache-chainring"]["spec"]["podMetricsEndpoints"]
            self.assertEqual(endpoint.get("scheme", "http"), scheme)

    def test_a_packaged_chart_has_the_alarms(self):
        with tempfile.TemporaryDirectory() as folder:
            succeeded(server.run("helm", "package", CHART, "--destination", folder))
            package, = pathlib.Path(folder).iterdir()
            text = succeeded(helm("template", "cache", package, values={"monitoring": {"alerts": True}}))
        rule, = [one for one in yaml.safe_load_all(text) if one and one["kind"] == "PrometheusRule"]
        self.assertEqual(rule["spec"], yaml.safe_load((CHART.parent / "alarms.yml").read_text(encoding="utf-8")))

    def test_prometheus_gets_the_labels_and_the_number_that_the_alarms_expect(self):
        objects = rendered(EVERYTHING)
        endpoints = objects["PodMonitor", "cache-chainring"]["spec"]["podMetricsEndpoints"]
        ports = pod_templates(objects.values())["node"]["spec"]["containers"][0]["ports"]
        self.assertEqual([one["port"] for one in endpoints], [one["name"] for one in ports if one["name"] != "redis"])
        renamed = {"sourceLabels": "source_labels", "targetLabel": "target_label"}
        discovered = {"__meta_kubernetes_pod_label_app_kubernetes_io_component": "node",
                      "__meta_kubernetes_pod_name": "cache-chainring-node-1",
                      "__meta_kubernetes_pod_container_port_number": "8402"}
        job = {"job_name": "pods", "static_configs": [{"targets": ["127.0.0.1:8402"], "labels": discovered}],
               "relabel_configs": [{renamed.get(key, key): value for key, value in step.items()}
                                   for step in endpoints[1]["relabelings"]]}
        # This command only applies the steps to the target. It does not connect.
        target, = json.loads(succeeded(subprocess.run(
            ["promtool", "check", "service-discovery", "--timeout=5s", "/dev/stdin", "pods"],
            input=json.dumps({"scrape_configs": [job]}), capture_output=True, text=True, timeout=120, check=False)))
        self.assertEqual([target["labels"][name] for name in ("job", "instance", "cluster")],
                         ["chainring-node", "cache-chainring-node-1:8402", "shop/cache-chainring"])
        self.assertEqual(objects["PrometheusRule", "cache-chainring-size"]["spec"]["groups"][0]["rules"], [
            {"record": "cluster:routers_wanted", "expr": "vector(6)", "labels": {"cluster": "shop/cache-chainring"}}])


class Admission(unittest.TestCase):
    def test_the_objects_and_their_pods_are_admitted_as_restricted(self):
        for name, values in VARIANTS.items():
            with self.subTest(name):
                dry_run = ("apply", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "--namespace",
                           restricted_namespace(name))
                # The definitions of the Prometheus Operator's kinds are not installed.
                objects = [one for one in rendered(values, name).values() if "monitoring." not in one["apiVersion"]]
                pods = [self.pod_of(role, template) for role, template in pod_templates(objects).items()]
                self.assertEqual(len(pods), 3)
                succeeded(kubectl(*dry_run, objects=objects + pods))

                pods[0]["spec"]["containers"][0]["securityContext"]["allowPrivilegeEscalation"] = True
                self.assertIn("violates PodSecurity", kubectl(*dry_run, objects=pods[:1]).stderr)

    @staticmethod
    def pod_of(role, template):
        """The pod that a controller would make."""
        pod = {"apiVersion": "v1", "kind": "Pod", **copy.deepcopy(template)}
        pod["metadata"]["name"] = role
        if role != "router":
            pod["spec"]["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": f"data-{role}"}})
        return pod


class Upgrades(unittest.TestCase):
    numbers = itertools.count()

    def setUp(self):
        self.namespace = ("--namespace", restricted_namespace(f"upgrades-{next(self.numbers)}"))
        succeeded(kubectl("create", "secret", "generic", "secrets", *self.namespace, "--from-literal=password=one",
                          "--from-literal=peer-secret=two"))
        succeeded(self.upgrade({}))

    def upgrade(self, values, chart=CHART):
        return helm("upgrade", "--install", "cache", chart, *self.namespace, values=values)

    def stored(self, *what):
        return json.loads(succeeded(kubectl("get", *what, *self.namespace, "--output=json")))

    def templates(self):
        return pod_templates(self.stored("statefulsets,deployments")["items"])

    def sizes(self):
        return (self.stored("statefulset", "cache-chainring-node")["spec"]["replicas"],
                self.stored("configmap", "cache-chainring-size")["data"]["nodes"])

    def assert_refused(self, run, reason):
        self.assertNotEqual(run.returncode, 0)
        self.assertIn(reason, run.stderr)

    def test_scaling_changes_no_pod_and_goes_down_only_in_two_steps(self):
        templates = self.templates()
        self.assertEqual(len(templates), 3)
        succeeded(self.upgrade({"nodes": {"replicas": 5}, "routers": {"replicas": 4}}))
        self.assertEqual((self.sizes(), self.templates()), ((5, "5"), templates))
        self.assert_refused(self.upgrade({"nodes": {"replicas": 3, "wanted": 3}}), "First upgrade with nodes.wanted=3")
        self.assertIn("is scaling down", succeeded(self.upgrade({"nodes": {"replicas": 5, "wanted": 3}})))
        self.assertEqual((self.sizes(), self.templates()), ((5, "3"), templates))
        succeeded(self.upgrade({"nodes": {"replicas": 3, "wanted": None}}))
        self.assertEqual((self.sizes(), self.templates()), ((3, "3"), templates))

    def test_the_secret_outlasts_an_upgrade_and_a_reinstallation(self):
        secret, templates = self.stored("secret", "secrets"), self.templates()
        succeeded(self.upgrade({"image": {"tag": "next"}}))
        self.assertNotEqual(self.templates(), templates)
        succeeded(server.run("helm", "uninstall", "cache", *self.namespace))
        self.assertEqual(self.templates(), {})
        succeeded(self.upgrade({}))
        self.assertEqual((self.stored("secret", "secrets"), self.templates()), (secret, templates))

    def test_another_wire_version_needs_on_delete(self):
        with tempfile.TemporaryDirectory() as folder:
            chart = shutil.copytree(CHART, pathlib.Path(folder) / "chart")
            about = yaml.safe_load((chart / "Chart.yaml").read_text(encoding="utf-8"))
            about.update(version="99.0.0", appVersion="99.0.0", annotations={"chainring/wire-version": "999"})
            (chart / "Chart.yaml").write_text(yaml.safe_dump(about), encoding="utf-8")
            self.assert_refused(self.upgrade({}, chart), "a rolling update would hang")
            self.assertIn("RING SHUTDOWN", succeeded(self.upgrade({"updateStrategy": "OnDelete"}, chart)))
            self.assertEqual([one["spec"]["updateStrategy"] for one in self.stored("statefulsets")["items"]],
                             2 * [{"type": "OnDelete"}])
            templates = self.templates()
            succeeded(self.upgrade({}, chart))
            self.assertEqual(self.templates(), templates)

    def test_a_grace_period_that_is_too_short_for_the_memory_is_reported(self):
        self.assertNotIn("WARNING", succeeded(self.upgrade({})))
        self.assertIn("A full node needs 154 s", succeeded(self.upgrade({"nodes": {"memory": "8Gi"}})))

    def test_larger_volumes_need_a_new_stateful_set(self):
        larger, templates = {"nodes": {"storage": {"size": "20Gi"}}}, self.templates()
        self.assert_refused(self.upgrade(larger), "Forbidden")
        # No garbage collector runs that would release the orphans, so this is a plain deletion.
        succeeded(kubectl("delete", "statefulset", "cache-chainring-node", *self.namespace))
        succeeded(self.upgrade(larger))
        self.assertEqual(self.templates(), templates)

    def test_what_is_fixed_at_the_installation_cannot_be_changed(self):
        self.assert_refused(self.upgrade({"copies": 2}), "copies cannot be changed")
        self.assert_refused(self.upgrade({"coordinators": {"replicas": 5}}), "coordinators.replicas cannot be changed")


if __name__ == "__main__":
    unittest.main(verbosity=2)
