"""What a Helm release asks of Kubernetes, as plain values. Only what changes the life of a pod is described."""

import dataclasses

NAMESPACE = "cache"


@dataclasses.dataclass(frozen=True)
class Field:
    """A variable whose value comes from the downward API, such as `status.podIP`."""
    path: str


@dataclasses.dataclass(frozen=True)
class Key:
    """A variable whose value is one key of a ConfigMap or a Secret."""
    source: str
    key: str


@dataclasses.dataclass(frozen=True)
class Claim:
    """A volume that outlives the pod and the release. Without a name of its own, it belongs to the pod's name."""
    name: str | None = None


@dataclasses.dataclass(frozen=True)
class EmptyDir:
    """A volume that ends with its pod."""


@dataclasses.dataclass(frozen=True)
class Files:
    """A read-only volume with one file for each key of a ConfigMap or a Secret. The files follow its changes."""
    source: str


@dataclasses.dataclass(frozen=True)
class Probe:
    """An HTTP request, which must get status 200."""
    path: str
    port: int
    tls: bool = False


@dataclasses.dataclass(frozen=True)
class Template:
    """A pod with one container. Any change of it starts a rollout."""
    image: str  # the tag
    arguments: tuple[str, ...]
    environment: dict[str, str | Field | Key]  # a text may refer to an earlier variable as $(NAME)
    mounts: dict[str, Claim | EmptyDir | Files]  # by their paths
    readiness: Probe | None  # only a Tool has no probes
    liveness: Probe | None
    memory_bytes: int  # the program can read this limit, but the model does not enforce it
    grace_seconds: int
    pre_stop_seconds: int = 0
    annotations: dict[str, str] = dataclasses.field(default_factory=dict)
    command: tuple[str, ...] = ("chainring",)


@dataclasses.dataclass(frozen=True)
class StatefulSet:
    """It starts and stops its pods in parallel. Its headless Service also names pods that are not ready."""
    name: str
    replicas: int
    template: Template
    service: str
    on_delete: bool = False  # the update strategy, instead of RollingUpdate


@dataclasses.dataclass(frozen=True)
class Deployment:
    name: str
    replicas: int
    template: Template
    surge: int = 1
    unavailable: int = 0


@dataclasses.dataclass(frozen=True)
class Tool:
    """A pod that serves nothing, such as that of a CronJob. A scene starts it when it needs it."""
    name: str
    template: Template


@dataclasses.dataclass(frozen=True)
class Service:
    """It sends each new connection to one of the ready routers."""
    name: str
    port: int
    target_port: int


@dataclasses.dataclass(frozen=True)
class Release:
    coordinators: StatefulSet
    nodes: StatefulSet
    routers: Deployment
    service: Service
    sources: dict[str, dict[str, str]]  # the ConfigMaps and Secrets, by their names
    tools: dict[str, Tool]  # by their components

    @property
    def workloads(self):
        return self.coordinators, self.nodes, self.routers

    def with_workloads(self, change):
        """A copy in which the function `change` has been applied to each workload."""
        return Release(*map(change, self.workloads), self.service, self.sources, self.tools)
