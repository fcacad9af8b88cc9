"""Turns the objects that `helm template` prints into a description of the release.

It fails on whatever the model would play differently from Kubernetes, so that no such change of the chart goes unseen.
"""

import math

from description import (Claim, Deployment, EmptyDir, Field, Files, Key, Probe, Release, Service, StatefulSet, Template,
                         Tool)

MEMORY_UNITS = {"Mi": 1 << 20, "Gi": 1 << 30}
USER = 10001


def require(holds, what):
    if not holds:
        raise AssertionError(f"the model of Kubernetes requires that {what}")


def describe(objects, secrets):
    """`secrets` has the keys and values of each Secret that the user has made, by its name."""
    def of_kind(kind):
        return [one for one in objects if one["kind"] == kind]

    sources = secrets | {one["metadata"]["name"]: one["data"] for one in of_kind("ConfigMap")}
    services = {one["metadata"]["name"]: one["spec"] for one in of_kind("Service")}
    jobs = [one | one["spec"]["jobTemplate"] for one in of_kind("CronJob")]
    by_role = {one["metadata"]["labels"]["app.kubernetes.io/component"]: one
               for one in of_kind("StatefulSet") + of_kind("Deployment") + jobs}
    routers = by_role["router"]
    (name, service), = ((name, spec) for name, spec in services.items() if selects(spec, routers))
    port, = service["ports"]
    return Release(coordinators=stateful_set(by_role["coordinator"], services, sources),
                   nodes=stateful_set(by_role["node"], services, sources),
                   routers=deployment(routers, sources),
                   service=Service(name, port["port"], port_number(port["targetPort"], container_of(routers))),
                   sources=sources,
                   tools={role: Tool(one["metadata"]["name"], template(one, sources))
                          for role, one in by_role.items() if "ports" not in container_of(one)})


def container_of(workload):
    pod = workload["spec"]["template"]["spec"]
    require(len(pod["containers"]) == 1 and "initContainers" not in pod, "a pod has one container")
    return pod["containers"][0]


def selects(service, workload):
    return service["selector"].items() <= workload["spec"]["template"]["metadata"]["labels"].items()


def port_number(port, container):
    return {one["name"]: one["containerPort"] for one in container["ports"]}[port] if isinstance(port, str) else port


def stateful_set(workload, services, sources):
    spec = workload["spec"]
    service = services[spec["serviceName"]]
    require(spec.get("podManagementPolicy") == "Parallel", "the pods of a StatefulSet start in parallel")
    require(spec["updateStrategy"]["type"] == "OnDelete"
            or spec["updateStrategy"].get("rollingUpdate") == {"partition": 0},
            "a StatefulSet replaces all its pods, one at a time, and makes every pod from the newest template")
    require(set(spec.get("persistentVolumeClaimRetentionPolicy", {}).values()) <= {"Retain"}, "claims are retained")
    require(service.get("clusterIP") == "None" and service.get("publishNotReadyAddresses")
            and selects(service, workload), "a headless Service names the pods of a StatefulSet, ready or not")
    return StatefulSet(workload["metadata"]["name"], spec["replicas"], template(workload, sources), spec["serviceName"],
                       on_delete=spec["updateStrategy"]["type"] == "OnDelete")


def deployment(workload, sources):
    replicas, limits = workload["spec"]["replicas"], workload["spec"]["strategy"]["rollingUpdate"]

    def pods(limit, rounded):
        return rounded(replicas * int(limit.removesuffix("%")) / 100) if isinstance(limit, str) else limit

    return Deployment(workload["metadata"]["name"], replicas, template(workload, sources),
                      surge=pods(limits["maxSurge"], math.ceil), unavailable=pods(limits["maxUnavailable"], math.floor))


def template(workload, sources):
    pod, container = workload["spec"]["template"]["spec"], container_of(workload)
    require(not workload["spec"].get("minReadySeconds"), "only the readiness probe gates a rollout")
    require("envFrom" not in container, "a container has no envFrom")
    require(pod["securityContext"]["runAsUser"] == USER and container["securityContext"]["readOnlyRootFilesystem"],
            f"a container has the user {USER} and a read-only root")
    liveness = probe(container, "livenessProbe")
    require(probe(container, "startupProbe") == liveness, "the startup probe asks what the liveness probe asks")
    memory = container["resources"]["limits"]["memory"]
    return Template(
        image=container["image"].rpartition(":")[2],
        command=tuple(container.get("command", Template.command)),
        arguments=tuple(container["args"]),
        environment={one["name"]: value_of(one) for one in container["env"]},
        mounts={one["mountPath"]: volume_of(one, workload, sources) for one in container["volumeMounts"]},
        readiness=probe(container, "readinessProbe"),
        liveness=liveness,
        memory_bytes=int(memory[:-2]) * MEMORY_UNITS[memory[-2:]],
        grace_seconds=pod["terminationGracePeriodSeconds"],
        pre_stop_seconds=container["lifecycle"]["preStop"]["sleep"]["seconds"] if "lifecycle" in container else 0,
        annotations=workload["spec"]["template"]["metadata"].get("annotations", {}))


def probe(container, kind):
    if kind not in container:
        return None
    request = container[kind]["httpGet"]
    return Probe(request["path"], port_number(request["port"], container), tls=request.get("scheme") == "HTTPS")


def value_of(variable):
    match variable:
        case {"value": str(text)}:
            return text
        case {"valueFrom": {"fieldRef": {"fieldPath": path}}}:
            return Field(path)
        case {"valueFrom": {"secretKeyRef": source} | {"configMapKeyRef": source}}:
            return Key(source["name"], source["key"])
    raise AssertionError(f"the model of Kubernetes cannot resolve {variable}")


def volume_of(mount, workload, sources):
    require("subPath" not in mount, "volumes are mounted whole")
    spec = workload["spec"]
    if any(claim["metadata"]["name"] == mount["name"] for claim in spec.get("volumeClaimTemplates", [])):
        return Claim()
    volume, = (one for one in spec["template"]["spec"]["volumes"] if one["name"] == mount["name"])
    match volume:
        case {"persistentVolumeClaim": {"claimName": name}}:
            return Claim(name)
        case {"emptyDir": _}:
            return EmptyDir()
        case {"secret": {"secretName": name} as files} | {"configMap": {"name": name} as files}:
            items = {item["path"]: item["key"] for item in files.get("items", [])}
            require(items in ({}, {key: key for key in sources[name]}), "each key becomes a file of the same name")
            return Files(name)
    raise AssertionError(f"the model of Kubernetes cannot mount {volume}")
