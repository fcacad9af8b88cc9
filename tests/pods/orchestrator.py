"""A small model of Kubernetes' control plane: the controllers of StatefulSets and Deployments, DNS, and a Service.

It runs in the namespaces of torture/in_namespaces.sh. All its files are in their private /run, so nothing is left
however the test ends.
"""

import collections
import functools
import itertools
import pathlib
import shutil
import signal
import tempfile
import threading
import time
from dataclasses import replace

from description import NAMESPACE, Deployment, StatefulSet
from harness import wait_for
from network import make_private
from pod import Pod, ToolPod

RECONCILE_EVERY_SECONDS = 0.05
NAMES_LATE_SECONDS = 1.0
FILES_LATE_SECONDS = 0.5
ENDPOINTS_LATE_SECONDS = 0.3
PATIENCE_SECONDS = 120
SERVICE_ADDRESS = "10.96.0.10"  # only for the variables of the service links; nothing answers there


@functools.cache
def prepare_namespaces():
    make_private()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # the first process of a namespace would ignore it


class Late:
    """A value whose changes reach their readers some seconds late. Thread-safe."""

    def __init__(self, seconds, value):
        self._seconds, self._lock = seconds, threading.Lock()
        self._history = collections.deque([(0.0, value)])
        self.latest = value

    def set(self, value):
        with self._lock:
            if value != self.latest:
                self._history.append((time.monotonic() + self._seconds, value))
                self.latest = value

    def late(self):
        with self._lock:
            while len(self._history) > 1 and self._history[1][0] <= time.monotonic():
                self._history.popleft()
            return self._history[0][1]

    def has_arrived(self):
        return self.late() is self.latest


class Orchestrator:
    """Makes the pods match the release that was applied last. Use it as a context manager.

    `images` maps each tag to a program. `history` has every pod that was ever made, in the order of their creation.
    """

    def __init__(self, images):
        prepare_namespaces()
        self.folder = pathlib.Path(tempfile.mkdtemp(dir="/run"))
        self.images = images
        self.history = []
        self.release = None
        self.pending = set()  # the names of pods that find no machine, and so are not started
        self.with_new_disks = set()  # the names of pods that find their claims empty whenever they are created
        self.failing_images = set()  # their containers may exit, and the pods then stay until they are deleted
        self.kill_delay_seconds = 0  # how long after the end of a grace period the kubelets send SIGKILL
        self.sources = Late(FILES_LATE_SECONDS, {})
        self.names = Late(NAMES_LATE_SECONDS, {})
        self._endpoints = Late(ENDPOINTS_LATE_SECONDS, [])
        self._connections = itertools.count()
        self._installed = False
        self._lock = threading.RLock()
        self._ending = threading.Event()
        self._threads, self._faults = [], []

    def __enter__(self):
        self.spawn(self._control)
        return self

    def __exit__(self, *_):
        with self._lock:
            self._ending.set()
        self.delete(self.history)

        def has_ended():
            for pod in self.pods():
                pod.kill()  # again and again, because a container may be just starting
            return not any(thread.is_alive() for thread in self._threads)
        wait_for("the pods and the clients to end", has_ended, 2 * PATIENCE_SECONDS)
        shutil.rmtree(self.folder)

    # ---- what a user does

    def apply(self, release):
        """Does what `helm upgrade --install` does, and does not wait."""
        with self._lock:
            self.release, self._installed = release, True
            self.sources.set(release.sources)

    def uninstall(self):
        """Deletes all pods at once, and does not wait. Their claims stay."""
        with self._lock:
            self._installed = False
            self.delete(self.pods())

    def delete(self, pods):
        """Deletes these pods at once, and does not wait."""
        with self._lock:
            for pod in pods:
                pod.delete()

    def lose(self, pods):
        """Kills these pods of a StatefulSet, as when their machines fail. They stay pending. It does not wait."""
        with self._lock:
            for pod in pods:
                self.pending.add(pod.name)
                pod.kill()
                pod.delete()

    def restart(self):
        """Does what `kubectl rollout restart` does, for all workloads at once. It does not wait."""
        def restarted(workload):
            annotations = {**workload.template.annotations, "restartedAt": str(time.monotonic())}
            return replace(workload, template=replace(workload.template, annotations=annotations))
        self.apply(self.release.with_workloads(restarted))

    def start_tool(self, component):
        """Returns the new pod, and does not wait."""
        with self._lock:
            tool = self.release.tools[component]
            pod = ToolPod(self, tool, f"{tool.name}-x{len(self.history)}")
            self.history.append(pod)
            pod.start()
            return pod

    def scale(self, workload, replicas):
        """Does what `kubectl scale` does. It does not wait."""
        self.apply(self.release.with_workloads(
            lambda one: replace(one, replicas=replicas) if one.name == workload.name else one))

    def delete_claims(self, pods):
        """Waits until these deleted pods are gone, and then deletes the claims that belong to their names."""
        self.wait("the pods to end", lambda: all(pod.gone for pod in pods))
        for pod in pods:
            shutil.rmtree(self.claim(pod.name))

    def pods(self, workload=None):
        """The pods that exist, also those that are terminating."""
        return [pod for pod in list(self.history)
                if not pod.gone and (workload is None or pod.workload.name == workload.name)]

    def pod(self, workload, ordinal):
        """The pod of a StatefulSet, or None."""
        return next((pod for pod in self.pods(workload) if pod.name == f"{workload.name}-{ordinal}"), None)

    def is_rolled_out(self):
        """Whether exactly the wanted pods exist, and all are ready."""
        with self._lock:
            if not self._installed:
                return not self.pods()
            return self._endpoints.late() == self.pods(self.release.routers) and all(
                len(pods := self.pods(workload)) == workload.replicas
                and all(pod.available and pod.template == workload.template for pod in pods)
                for workload in self.release.workloads)

    def wait(self, what, condition):
        def holds():
            if self._faults:
                raise self._faults[0]
            return condition()
        return wait_for(what, holds, PATIENCE_SECONDS, RECONCILE_EVERY_SECONDS)

    def wait_for_rollout(self):
        self.wait("the rollout", self.is_rolled_out)

    def endpoint(self):
        """The router to which the Service sends the next connection, or None."""
        routers = self._endpoints.late()
        return routers[next(self._connections) % len(routers)] if routers else None

    def report(self, lines=25):
        """The life of each pod and the end of its log, for a test that has failed."""
        started = [pod for pod in self.history if pod.started_at]
        began = min((pod.started_at for pod in started), default=0)
        for pod in started:
            moments = {"started": pod.started_at, "ready": pod.ready_at, "deleted": pod.deleted_at,
                       "ended": pod.ended_at}
            life = ", ".join(f"{event} at {moment - began:.1f} s" for event, moment in moments.items() if moment)
            state = f"exit status {pod.exit_status}" if pod.ended_at else pod.state()
            yield f"---- {pod.name} at {pod.address}: {life}; {state}"
            yield from pod.log().splitlines()[-lines:]

    # ---- what pods need

    def spawn(self, function):
        """Runs a function in a thread. If it raises an exception, wait() raises it too."""
        def run():
            try:
                function()
            except Exception as fault:
                self._faults.append(fault)
        self._threads.append(threading.Thread(target=run, daemon=True))
        self._threads[-1].start()

    def claim(self, name):
        folder = self.folder / f"claim-{name}"
        folder.mkdir(exist_ok=True)
        return folder

    def names_of(self, pod):
        """The DNS names of a pod. The last one is the full name."""
        if not isinstance(pod.workload, StatefulSet):
            return []
        labels = [pod.name, pod.workload.service, NAMESPACE, "svc", "cluster.local"]
        return [".".join(labels[:count]) for count in range(2, len(labels) + 1)]

    def service_links(self):
        """The variables that a kubelet sets for each Service of the namespace, such as CHAINRING_PORT=tcp://..."""
        service = self.release.service
        prefix, url = service.name.upper().replace("-", "_"), f"tcp://{SERVICE_ADDRESS}:{service.port}"
        link = f"{prefix}_PORT_{service.port}_TCP"
        return {f"{prefix}_SERVICE_HOST": SERVICE_ADDRESS, f"{prefix}_SERVICE_PORT": str(service.port),
                f"{prefix}_PORT": url, link: url, f"{link}_PROTO": "tcp", f"{link}_PORT": str(service.port),
                f"{link}_ADDR": SERVICE_ADDRESS}

    # ---- the controllers

    def _control(self):
        while not self._ending.wait(RECONCILE_EVERY_SECONDS):
            with self._lock:
                if self._installed and not self._ending.is_set() and not self._faults:
                    self._reconcile_stateful_set(self.release.coordinators)
                    self._reconcile_stateful_set(self.release.nodes)
                    self._reconcile_deployment(self.release.routers)
                self.names.set({name: pod.address for pod in self.pods() if pod.address for name in self.names_of(pod)})
                self._endpoints.set([pod for pod in self.pods()
                                     if isinstance(pod.workload, Deployment) and pod.available])

    def _create(self, workload, suffix):
        name = f"{workload.name}-{suffix}"
        if name in self.with_new_disks:
            shutil.rmtree(self.claim(name))
        self.history.append(Pod(self, workload, name))
        self.history[-1].start()

    def _reconcile_stateful_set(self, workload):
        wanted = [self.pod(workload, ordinal) for ordinal in range(workload.replicas)]
        for pod in self.pods(workload):
            if pod not in wanted:
                pod.delete()
        for ordinal, pod in enumerate(wanted):
            if pod is None and f"{workload.name}-{ordinal}" not in self.pending:
                self._create(workload, ordinal)
        if workload.on_delete:
            return
        # Like Kubernetes, this looks only at the pods that it has replaced already, from the highest ordinal down.
        for pod in reversed(wanted):
            if pod and pod.template != workload.template:
                pod.delete()
            if not (pod and pod.available):
                return

    def _reconcile_deployment(self, workload):
        pods = [pod for pod in self.pods(workload) if not pod.terminating]
        new = [pod for pod in pods if pod.template == workload.template]
        old = [pod for pod in pods if pod not in new]
        for pod in new[workload.replicas:]:
            pod.delete()
        for _ in range(min(workload.replicas - len(new), workload.replicas + workload.surge - len(pods))):
            self._create(workload, f"x{len(self.history)}")
        for pod in old:
            if sum(other.available for other in pods if other is not pod) >= workload.replicas - workload.unavailable:
                pod.delete()
