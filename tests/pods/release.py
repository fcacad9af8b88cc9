"""The release that the Helm chart makes, written by hand so that the suite needs no Helm.

containers/chart_pods_test.py checks that the two agree.
"""

import dataclasses
import pathlib

from description import (NAMESPACE, Claim, Deployment, EmptyDir, Field, Files, Probe, Release, Service, StatefulSet,
                         Template, Tool)

NAME = "chainring"
PASSWORD = "password of the clients"
SECRETS = {"auth": {"password": PASSWORD, "peer-secret": "secret of the peers"}}
PORTS = {"coordinator": 7301, "node": 7401, "router": 7379}
MEMORY_MIB = {"coordinator": 256, "node": 1024, "router": 256}
BACKUP = f"{NAME}-backup"
BACKUP_SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "packaging/chart/backup.sh"


@dataclasses.dataclass(frozen=True)
class Values:
    """The values of the chart that scenes change. The times allow for a busy machine."""
    image: str = "current"
    nodes: int = 3
    wanted_nodes: int | None = None
    workers: int = 1  # of each node
    grace_seconds: int = 60  # of nodes and coordinators
    pre_stop_seconds: int = 1
    lease_ms: int = 2000
    request_timeout_ms: int = 30000
    copy_rate: int = 0
    repair_after_ms: int = 60000
    routers_drain_ms: int = 25000
    on_delete: bool = False
    readmit: bool = False
    backups: int = 0  # how many are kept; 0 switches them off
    routers_save: bool = False
    appendonly: bool | None = False  # most scenes are about copying and saving, which a log would spare the nodes

    def settings(self, role):
        """Further settings. io_uring is off because the seccomp profile of real pods forbids it."""
        common = {"copy-rate": self.copy_rate, "repair-after-ms": self.repair_after_ms, "io-uring": "no"}
        return common | ({"drain-timeout-ms": self.routers_drain_ms} if role == "router" else {})


def describe(values):
    def stateful_set(role, replicas):
        return StatefulSet(f"{NAME}-{role}", replicas, _template(role, values), f"{NAME}-{role}", values.on_delete)

    script = {BACKUP: {"backup.sh": BACKUP_SCRIPT.read_text()}} if values.backups else {}
    return Release(
        coordinators=stateful_set("coordinator", 3),
        nodes=stateful_set("node", values.nodes),
        routers=Deployment(f"{NAME}-router", 2, _template("router", values), surge=2 if values.on_delete else 1),
        service=Service(NAME, PORTS["router"], PORTS["router"]),
        sources={**SECRETS, **script, f"{NAME}-size": {"nodes": str(values.wanted_nodes or values.nodes)}},
        tools=_backup_tools(values) if values.backups else {})


def _backup_tools(values):
    settings = _settings("router", values)
    login = {variable(name): settings[name] for name in ("coordinators", "peer-secret-file", "requirepass-file")}
    mounts = {"/backups": Claim(BACKUP), "/etc/chainring-backup": Files(BACKUP), "/etc/chainring-auth": Files("auth")}
    idle = Template(image=values.image, command=("sleep",), arguments=("infinity",), mounts=mounts,
                    environment=login | {"TMPDIR": "/backups"}, readiness=None, liveness=None, memory_bytes=1 << 30,
                    grace_seconds=1)
    job = dataclasses.replace(idle, command=("bash", "/etc/chainring-backup/backup.sh"),
                              arguments=(str(values.backups),))
    return {"backup": Tool(BACKUP, idle), "backup-job": Tool(BACKUP, job)}


def _template(role, values):
    is_router = role == "router"
    grace, pre_stop = (40, values.pre_stop_seconds) if is_router else (values.grace_seconds, 0)
    settings = {**_settings(role, values), "stop-within": grace - pre_stop, **values.settings(role)}
    mounts = {"/data": EmptyDir() if is_router else Claim(), "/etc/chainring-auth": Files("auth")}
    if role == "coordinator":
        mounts["/etc/chainring-size"] = Files(f"{NAME}-size")
    if is_router and values.routers_save:
        mounts["/backups"] = Claim(BACKUP)
    return Template(
        image=values.image,
        arguments=(role, "--port", str(PORTS[role])),
        environment={variable(name): value if isinstance(value, Field) else str(value)
                     for name, value in settings.items()},
        mounts=mounts,
        readiness=Probe("/readyz", PORTS[role] + 1000),
        liveness=Probe("/livez", PORTS[role] + 1000),
        memory_bytes=MEMORY_MIB[role] << 20,
        grace_seconds=grace,
        pre_stop_seconds=pre_stop)


def variable(setting):
    return "CHAINRING_" + setting.upper().replace("-", "_")


def _settings(role, values):
    names = (f"{NAME}-coordinator-{ordinal}" for ordinal in range(3))
    domain = f"{NAME}-coordinator.{NAMESPACE}.svc.cluster.local"
    common = {
        "name": Field("metadata.name"), "announce-host": Field("status.podIP"), "bind": "0.0.0.0",
        "port": PORTS[role], "http-port": PORTS[role] + 1000, "dir": "/data",
        "coordinators": ",".join(f"{name}={name}.{domain}:{PORTS['coordinator']}" for name in names),
        "requirepass-file": "/etc/chainring-auth/password", "peer-secret-file": "/etc/chainring-auth/peer-secret",
        "maxmemory": "auto", "maxmemory-policy": "noeviction", "tls-cluster": "no",
        "heartbeat-ms": 200, "election-ms": 500, "lease-ms": values.lease_ms,
        "request-timeout-ms": values.request_timeout_ms}
    if values.appendonly is not None:
        common["appendonly"] = "yes" if values.appendonly else "no"
    elif role == "coordinator":
        common["initial-appendonly"] = "yes"
    saving = {"dir": "/backups"} if values.routers_save else {"dbfilename": "none"}
    return common | {
        "coordinator": {"initial-nodes": 3, "copies": 3, "node-count-file": "/etc/chainring-size/nodes",
                        "readmit-coordinator": "yes" if values.readmit else "no"},
        "node": {"workers": values.workers, "join": "yes", "failure-host": Field("spec.nodeName")},
        "router": {"workers": 1, **saving, "failure-host": Field("spec.nodeName")}}[role]
