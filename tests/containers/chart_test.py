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

import promtool
import tools
from api_server import ApiServer, succeeded
from charts import CHART, later_chart
from harness import wait_for

SECRET = {"auth": {"existingSecret": "secrets"}}
RELEASED = "25af709"  # the commit of the oldest chart from which an upgrade must work
BACKUP = {"backup": {"enabled": True}}
SIDECAR = {"image": "other", "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}
EXTRAS = {"extraVolumes": [{"name": "extra", "emptyDir": {}}],
          "extraVolumeMounts": [{"name": "extra", "mountPath": "/extra"}],
          "extraContainers": [{"name": "beside", **SIDECAR}], "initContainers": [{"name": "before", **SIDECAR}]}
EVERYTHING = {
    "backup": {"enabled": True, "still": True, "mountInRouters": True, "accessMode": "ReadWriteMany", **EXTRAS},
    "serviceAccount": {"create": True, "annotations": {"role": "cache"}},
    "seccompProfile": {"type": "Localhost", "localhostProfile": "io-uring.json"},
    "networkPolicy": {"enabled": True, "extraIngress": [{"ports": [{"port": 9121}]}]},
    "image": {"tag": "other", "pullSecrets": ["registry"]}, "appendonly": True, "maxmemoryPolicy": "allkeys-lru",
    "coordinators": {"replicas": 5, "readmit": True, "storage": {"className": "fast"}, **EXTRAS},
    "nodes": {"replicas": 6, "wanted": 5, "workers": 3, "cpu": 3, "cpuLimit": 4, "zoneFromPodLabel": True,
              "settings": {"copy-rate": 50000000, "loglevel": "debug", "evict-only": ["db=1", "$(A):*"],
                           "memory-limit": "1Gi"}, "podLabels": {"team": "shop"},
              "podAnnotations": {"note": "a: b"}, "nodeSelector": {"pool": "memory"},
              "tolerations": [{"key": "cache", "operator": "Exists"}], **EXTRAS},
    "routers": {"replicas": 3, "workers": 2, "settings": {"lock-prefixes": "$(HOME):", "io-uring": False}, **EXTRAS},
    "service": {"type": "LoadBalancer", "port": 6379, "annotations": {"internal": "true"}},
    "spread": {"zones": "required"}, "tls": {"existingSecret": "certificate", "authClients": "yes"},
    "monitoring": {"podMonitor": True, "alerts": True, "labels": {"release": "prometheus"}},
    "settings": {"loglevel": "warning"}}
TRIAL = yaml.safe_load((CHART / "values-trial.yaml").read_text(encoding="utf-8"))
LEAST = {"copies": 1, "coordinators": {"replicas": 1}, "nodes": {"replicas": 1}, "disruptionBudgets": False,
         "routers": {"replicas": 0, "preStopSeconds": 0}, "spread": {"machines": "preferred"}, "userId": None,
         "updateStrategy": "OnDelete", "fullnameOverride": "x" * 36}
VARIANTS = {"defaults": {}, "everything": EVERYTHING, "least": LEAST, "trial": TRIAL | BACKUP}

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
    ({"nodes": {"settings": {"appendonly": True}}}, "sets appendonly itself"),
    ({"fullnameOverride": "x" * 37}, "at most 36"),
    ({**BACKUP, "routers": {"replicas": 0}}, "needs a router"),
    ({"backup": {"keep": 0}}, "keep"),
    ({"backup": {"mountInRouters": True}}, "needs backup.enabled"),
    ({"backup": {"enabled": True, "mountInRouters": True}}, "ReadWriteMany"),
    ({"seccompProfile": {"type": "Localhost"}}, "localhostProfile"),
]

server = ApiServer()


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
    return {one["metadata"]["labels"]["app.kubernetes.io/component"]:
            one["spec"].get("jobTemplate", one)["spec"]["template"]
            for one in objects if one["kind"] in ("StatefulSet", "Deployment", "CronJob")}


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
                ("node", "EVICT_ONLY", "db=1,$$(A):*"), ("node", "MEMORY_LIMIT", "1Gi"),
                ("node", "STOP_WITHIN", "120"), ("coordinator", "STOP_WITHIN", "120"), ("router", "STOP_WITHIN", "35"),
                ("coordinator", "READMIT_COORDINATOR", "yes"), ("node", "APPENDONLY", "yes"),
                ("node", "MAXMEMORY", "auto"), ("node", "TLS_PORT", "7401"), ("router", "TLS_CLUSTER", "yes")):
            self.assertEqual(found[role].get(f"CHAINRING_{setting}"), value, (role, setting))

    def test_only_a_new_cluster_is_told_to_keep_a_log(self):
        """[log-by-default]"""
        cache = {"maxmemoryPolicy": "allkeys-lru"}
        for values, own, initial in (
                ({}, None, "yes"), ({"maxmemoryPolicy": "volatile-lru"}, None, "yes"), (cache, None, "no"),
                ({**cache, "nodes": {"settings": {"evict-only": ["db=1"]}}}, None, "yes"),
                ({"settings": {"save-on-stop": False}}, None, "no"), ({"appendonly": False}, "no", None),
                ({**cache, "appendonly": True}, "yes", None)):
            found = {role: environment(one) for role, one in pod_templates(rendered(values).values()).items()}
            self.assertEqual((found["node"].get("CHAINRING_APPENDONLY"),
                              found["coordinator"].get("CHAINRING_INITIAL_APPENDONLY")), (own, initial), values)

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

    def test_the_alarm_for_backups_follows_the_cron_job(self):
        objects = rendered({"backup": {"enabled": True, "alertAfterHours": 1}, "monitoring": {"podMonitor": True}})
        name, = (name for kind, name in objects if kind == "CronJob")

        def case(minutes, fires, **times):
            series = {f'kube_cronjob_{metric}{{namespace="shop",cronjob="{name}"}}': f"{time}+0x400"
                      for metric, time in times.items()}
            firing = 'count by (cluster) (ALERTS{alertname="ChainringBackupTooOld",alertstate="firing"})'
            return promtool.case(series, minutes, {firing: ['{cluster="shop/cache-chainring"}'] if fires else []})

        with tempfile.NamedTemporaryFile("w") as rules:
            yaml.safe_dump(objects["PrometheusRule", "cache-chainring-size"]["spec"], rules)
            promtool.play([case(50, False, created=0), case(80, True, created=0), case(20, True),
                           case(80, False, created=0, status_last_successful_time=3000),
                           case(80, True, created=0, status_last_successful_time=60)],
                          [rules.name, str(CHART / "alarms.yml")], "2m")

    def test_every_pod_gets_the_extras(self):
        for role, template in pod_templates(rendered(EVERYTHING).values()).items():
            with self.subTest(role):
                pod = template["spec"]
                self.assertEqual(pod["containers"][1:], [] if role == "backup-job" else EXTRAS["extraContainers"])
                self.assertEqual(pod["initContainers"], EXTRAS["initContainers"])
                self.assertIn(*EXTRAS["extraVolumes"], pod["volumes"])
                self.assertIn(*EXTRAS["extraVolumeMounts"], pod["containers"][0]["volumeMounts"])
                self.assertEqual(pod["securityContext"]["seccompProfile"], EVERYTHING["seccompProfile"])
                self.assertEqual(pod["serviceAccountName"], "cache-chainring")
                self.assertFalse(pod["automountServiceAccountToken"])

    def test_the_network_policies_open_only_the_ports_that_others_need(self):
        def ports(**policy):
            objects = rendered({"networkPolicy": {"enabled": True, **policy}, "settings": {"sentinel-port": 26379},
                                "nodes": {"workers": 2, "settings": {"replica-port-offset": 2000}}})
            return [[port["port"] for rule in objects["NetworkPolicy", f"cache-chainring-{role}"]["spec"]["ingress"][1:]
                     for port in rule["ports"]] for role in ("coordinator", "node", "router")]

        self.assertEqual(ports(monitoring=[]), [[], [7401, 9401, 9402], [7379, 26379]])
        self.assertEqual(ports(clients=[]), [[8301], [8401, 8402], [8379]])


class Admission(unittest.TestCase):
    def test_the_objects_and_their_pods_are_admitted_as_restricted(self):
        for name, values in VARIANTS.items():
            with self.subTest(name):
                dry_run = ("apply", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "--namespace",
                           restricted_namespace(name))
                # The definitions of the Prometheus Operator's kinds are not installed.
                objects = [one for one in rendered(values, name).values() if "monitoring." not in one["apiVersion"]]
                pods = [self.pod_of(role, template) for role, template in pod_templates(objects).items()]
                self.assertEqual(len(pods), 5 if "backup" in values else 3)
                if accounts := [one for one in objects if one["kind"] == "ServiceAccount"]:
                    succeeded(kubectl("apply", objects=accounts))
                succeeded(kubectl(*dry_run, objects=objects + pods))

                pods[0]["spec"]["containers"][0]["securityContext"]["allowPrivilegeEscalation"] = True
                self.assertIn("violates PodSecurity", kubectl(*dry_run, objects=pods[:1]).stderr)

    @staticmethod
    def pod_of(role, template):
        """The pod that a controller would make."""
        pod = {"apiVersion": "v1", "kind": "Pod", **copy.deepcopy(template)}
        pod["metadata"]["name"] = role
        if role in ("coordinator", "node"):
            pod["spec"]["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": f"data-{role}"}})
        return pod


class Installed(unittest.TestCase):
    """Each test begins with a release that has the default values."""

    numbers = itertools.count()

    def setUp(self):
        self.namespace = ("--namespace", restricted_namespace(f"upgrades-{next(self.numbers)}"))
        succeeded(kubectl("create", "secret", "generic", "secrets", *self.namespace, "--from-literal=password=one",
                          "--from-literal=peer-secret=two"))
        succeeded(self.upgrade({}))

    def upgrade(self, values, chart=CHART, options=()):
        return helm("upgrade", "--install", "cache", chart, *self.namespace, *options, values=values)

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


class WithControllers(Installed):
    @classmethod
    def setUpClass(cls):
        cls.addClassCleanup(server.start_controllers("statefulset", "job").kill)

    def wait_for_pods(self, count, component):
        def pods():
            found = self.stored("pods", "--selector", f"app.kubernetes.io/component={component}")["items"]
            return found if len(found) == count else None
        return wait_for(f"{count} pods of {component}", pods, 120, 0.5)

    def test_pending_pods_return_with_the_new_values(self):
        self.wait_for_pods(3, "node")
        succeeded(self.upgrade(TRIAL))
        succeeded(kubectl("wait", "statefulset/cache-chainring-node", "--for=jsonpath={.status.observedGeneration}=2",
                          *self.namespace))
        succeeded(kubectl("delete", "pod", "cache-chainring-node-0", *self.namespace))
        container, = self.wait_for_pods(3, "node")[0]["spec"]["containers"]
        self.assertEqual(container["resources"]["requests"], TRIAL["nodes"])

    def test_a_rollback_replaces_the_pod_at_which_a_rollout_has_stopped(self):
        def images():
            return [pod["spec"]["containers"][0]["image"] for pod in self.wait_for_pods(3, "node")]
        old = images()
        succeeded(self.upgrade({"image": {"tag": "misfit"}}))
        wait_for("the last pod to be replaced", lambda: images() == [*old[:2], "chainring:misfit"], 120, 0.5)
        succeeded(server.run("helm", "rollback", "cache", *self.namespace))
        wait_for("the old image to return", lambda: images() == old, 120, 0.5)

    def test_a_backup_can_be_started_by_hand(self):
        succeeded(self.upgrade(BACKUP))
        succeeded(kubectl("create", "job", "now", "--from=cronjob/cache-chainring-backup", *self.namespace))
        self.wait_for_pods(1, "backup-job")


class Upgrades(Installed):
    def test_the_released_chart_can_be_upgraded_with_its_own_values(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "-C", tools.ROOT, "archive", "--output", folder / "old.tar", RELEASED, "packaging"],
                       check=True)
        shutil.unpack_archive(folder / "old.tar", folder)
        image = {"image": {"tag": "same"}}
        for apply in ("--server-side=true", "--server-side=false"):  # Helm 3 has only the second way
            with self.subTest(apply):
                succeeded(server.run("helm", "uninstall", "cache", *self.namespace))
                succeeded(self.upgrade(image, folder / "packaging/chart", [apply]))
                old = self.templates()
                self.assert_refused(self.upgrade({}, options=[apply]), "a rolling update would hang")
                for strategy in ("OnDelete", "RollingUpdate", "OnDelete"):
                    succeeded(self.upgrade({"updateStrategy": strategy}, options=[apply, "--reuse-values"]))
                succeeded(self.upgrade(image | BACKUP | {"appendonly": False}, options=[apply]))
                for role in ("coordinator", "node"):
                    self.assertEqual(self.templates()[role], old[role])

    def test_helm_takes_the_replicas_back_after_kubectl_scale(self):
        succeeded(kubectl("scale", "statefulset", "cache-chainring-node", "--replicas=2", *self.namespace))
        self.assert_refused(self.upgrade({}), "conflict")
        succeeded(self.upgrade({}, options=["--force-conflicts"]))
        self.assertEqual(self.sizes(), (3, "3"))
        succeeded(self.upgrade({"nodes": {"replicas": 4}}))

    def test_the_claim_of_the_backups_outlasts_the_release_and_the_claims_of_its_data(self):
        succeeded(self.upgrade(BACKUP))
        claim = self.stored("pvc", "cache-chainring-backup")
        succeeded(self.upgrade({}))
        succeeded(self.upgrade(BACKUP))
        succeeded(server.run("helm", "uninstall", "cache", *self.namespace))
        succeeded(kubectl("delete", "pvc", "--selector=app.kubernetes.io/instance=cache", *self.namespace))
        self.assertNotIn("WARNING", succeeded(self.upgrade(BACKUP)))
        after = self.stored("pvc", "cache-chainring-backup")["metadata"]
        self.assertEqual((after["uid"], after.get("deletionTimestamp")), (claim["metadata"]["uid"], None))
        self.assertIn("lower backup.keep", succeeded(self.upgrade({"backup": {"enabled": True, "keep": 30}})))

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

    def later_chart(self, steps):
        return later_chart(self.enterContext(tempfile.TemporaryDirectory()), steps)

    def test_the_wire_version_changes_by_one_at_a_time(self):
        second, third, first_templates = self.later_chart(1), self.later_chart(2), self.templates()
        strategies = [{"updateStrategy": name} for name in ("RollingUpdate", "OnDelete")]
        self.assert_refused(self.upgrade({}, third), "Upgrade one release at a time")
        for chart in (second, third):
            self.assertIn("-- chainring upgrade finish", succeeded(self.upgrade({}, chart)))
        for values in strategies:
            self.assert_refused(self.upgrade(values), "can go back by only one wire version")
        succeeded(server.run("helm", "rollback", "cache", *self.namespace))
        succeeded(self.upgrade({}))
        self.assertEqual(self.templates(), first_templates)

    def test_a_full_restart_may_skip_releases(self):
        self.assertIn("RING SHUTDOWN", succeeded(self.upgrade({"updateStrategy": "OnDelete"}, self.later_chart(2))))

    def test_the_way_back_from_on_delete_changes_no_pod(self):
        self.assertIn("RING SHUTDOWN", succeeded(self.upgrade({"updateStrategy": "OnDelete"})))
        self.assertEqual([one["spec"]["updateStrategy"] for one in self.stored("statefulsets")["items"]],
                         2 * [{"type": "OnDelete"}])
        templates = self.templates()
        succeeded(self.upgrade({}))
        self.assertEqual(self.templates(), templates)

    def test_a_grace_period_that_is_too_short_for_the_memory_is_reported(self):
        self.assertNotIn("WARNING", succeeded(self.upgrade({})))
        self.assertIn("A full node needs 154 s", succeeded(self.upgrade({"nodes": {"memory": "8Gi"}})))

    def test_volumes_that_are_too_small_for_a_log_are_reported_only_at_an_installation(self):
        """[log-fits]"""
        large = {"nodes": {"memory": "5Gi"}}
        self.assertNotIn("WARNING", succeeded(self.upgrade(large)))
        succeeded(server.run("helm", "uninstall", "cache", *self.namespace))
        self.assertIn("a full node needs 12880M", succeeded(self.upgrade(large)))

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
