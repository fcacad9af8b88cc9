"""One pod, and what a kubelet does for it: it mounts the volumes, starts the container, probes it, and stops it."""

import contextlib
import dataclasses
import http.client
import itertools
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import threading
import time

from description import NAMESPACE, Claim, EmptyDir, Field, Files, Key
from network import GATEWAY, Host, run

CONTAINER = pathlib.Path(__file__).with_name("container.sh")
# A kubelet probes every few seconds. Probing more often is the harder test, because a rollout goes on at once.
PROBE_EVERY_SECONDS = 0.2
PROBE_TIMEOUT_SECONDS = 10
PROBE_FAILURES_MAX = 3  # in a row
# What the Containerfile sets.
IMAGE_ENVIRONMENT = {"PATH": "/image:/usr/sbin:/usr/bin", "CHAINRING_CONTAINER": "yes", "CHAINRING_DIR": "/data",
                     "CHAINRING_MAXMEMORY": "auto", "CHAINRING_INITIAL_APPENDONLY": "auto"}

_host_numbers = itertools.cycle(range(1, 254))


def expand(text, variables):
    """Replaces $(NAME) as a kubelet does: an unknown name stays as it is, and $$ stands for $."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda found: variables.get(found[1], found[0]) if found[1] else "$", text)


def any_certificate():
    """A kubelet does not verify the certificate of a pod."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def replace_file(path, text):
    new = path.with_name(path.name + ".new")
    new.write_text(text)
    new.replace(path)


class ProjectedVolume:
    """The files of a ConfigMap or a Secret. Each is a link through `..data`, which a change replaces in one step."""

    def __init__(self, folder):
        self.folder, self._files, self._versions = folder, None, itertools.count()
        folder.mkdir()

    def update(self, files):
        if files == self._files:
            return
        self._files = files
        current, version = self.folder / "..data", self.folder / f"..{next(self._versions)}"
        version.mkdir()
        for name, text in files.items():
            (version / name).write_text(text)
        before = current.resolve() if current.exists() else None
        (self.folder / "..data_tmp").symlink_to(version.name)
        (self.folder / "..data_tmp").replace(current)
        for name in files:
            if not (self.folder / name).is_symlink():
                (self.folder / name).symlink_to(f"..data/{name}")
        if before:
            shutil.rmtree(before)


class Pod:
    """Its own thread runs it from start() until it is `gone`. Other threads may read its fields and call its methods.

    `cluster` is the Orchestrator. `workload` is the StatefulSet, Deployment or Tool as it was when the pod was made.
    """

    def __init__(self, cluster, workload, name):
        self.cluster, self.workload, self.template, self.name = cluster, workload, workload.template, name
        self.address = None
        self.ready = False  # the verdict of the readiness probe
        self.answers = []  # to that probe, until the pod was deleted: (time, status, text)
        self.gone = False
        self.started_at = self.ready_at = self.deleted_at = self.ended_at = None
        self.exit_status = None
        self.was_killed = False
        self._number = next(_host_numbers)
        self._folder = cluster.folder / f"{name}.{self._number}"
        self._root = self._folder / "root"
        self._deleted = threading.Event()
        self._projected = {}  # source -> ProjectedVolume
        self._names = None
        self._host = self._process = self._environment = None
        self._folder.mkdir()
        (self._folder / "log").touch()

    @property
    def terminating(self):
        return self._deleted.is_set()

    @property
    def available(self):
        return self.ready and not self.terminating

    def start(self):
        self.cluster.spawn(self._live)

    def delete(self):
        if not self.terminating:
            self.deleted_at = time.monotonic()
            self._deleted.set()

    def kill(self):
        self.was_killed = True
        self._signal(signal.SIGKILL)

    def log(self):
        return (self._folder / "log").read_text(errors="replace")

    def state(self):
        return self.ask(self.template.readiness.path)

    def ask(self, path):
        """Returns the HTTP status and the text of the answer. The status is None if there is no answer."""
        return self._probe(dataclasses.replace(self.template.readiness, path=path))

    def _probe(self, probe):
        target = {"host": self.address, "port": probe.port, "timeout": PROBE_TIMEOUT_SECONDS}
        connection = (http.client.HTTPSConnection(**target, context=any_certificate()) if probe.tls
                      else http.client.HTTPConnection(**target))
        try:
            connection.request("GET", probe.path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode().strip()
        except (OSError, http.client.HTTPException) as error:
            return None, repr(error)
        finally:
            connection.close()

    def execute(self, *words, timeout=180):
        """Runs a command in the container, as `kubectl exec` does."""
        enter = [shutil.which("nsenter"), f"--target={self._pid()}", "--user", "--preserve-credentials", "--mount",
                 "--net", "--uts", "--pid", "--root", "--wd"]
        return subprocess.run([*enter, *map(str, words)], env=self._environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=timeout, check=False)

    @contextlib.contextmanager
    def cut_off_from(self, *others):
        """No packet passes between this pod and the others."""
        def change_rules(action):
            addresses = ",".join(other.address for other in others)
            for chain, side in (("INPUT", "--source"), ("OUTPUT", "--destination")):
                run(*self._host.inside("iptables", action, chain, side, addresses, "--jump", "DROP"))
        change_rules("--append")
        yield
        change_rules("--delete")

    def _pid(self):
        outside = self._process.pid
        return int(pathlib.Path(f"/proc/{outside}/task/{outside}/children").read_text().split()[0])

    def _signal(self, number):
        """Sends a signal to the container's first process, if that runs."""
        with contextlib.suppress(OSError, IndexError):
            if self._process and self._process.poll() is None:
                os.kill(self._pid(), number)

    # ---- the pod's thread

    def _live(self):
        self._host = Host(self._number)
        try:
            run(*self._host.inside("ip", "route", "add", "default", "via", GATEWAY))  # which forwards nothing
            self.address = self._host.address
            self._start_container(self._make_root())
            self._supervise()
            self._stop_container()
        finally:
            self.ended_at = time.monotonic()
            self._host.remove()
            self.gone = True

    def _supervise(self):
        self._await_start()
        self._watch_container()
        if self.template.image in self.cluster.failing_images:
            self.exit_status = self._process.poll()
            self._deleted.wait()
        if not self.terminating and not self.was_killed:  # a kubelet would start it again, and hide the fault
            raise AssertionError(f"{self.name} has ended by itself, with the status {self._process.returncode}")

    def _make_root(self):
        """Returns the mounts, as container.sh takes them."""
        for folder in ("etc", "proc", "sys/fs/cgroup"):
            (self._root / folder).mkdir(parents=True)
        for link in ("bin", "lib", "lib64"):
            (self._root / link).symlink_to(f"usr/{link}")
        (self._root / "etc/nsswitch.conf").write_text("hosts: files\n")
        (self._root / "sys/fs/cgroup/memory.max").write_text(f"{self.template.memory_bytes}\n")
        mounts = [("ro", "/usr", "/usr"), ("ro", self.cluster.images[self.template.image], "/image/chainring"),
                  ("rw", "/dev/null", "/dev/null"), ("rw", "/dev/urandom", "/dev/urandom")]
        for number, (path, volume) in enumerate(sorted(self.template.mounts.items())):
            folder = self._folder / f"volume{number}"
            match volume:
                case Claim(name):
                    folder = self.cluster.claim(name or self.name)
                case EmptyDir():
                    folder.mkdir()
                case Files(source):
                    folder = self._projected.setdefault(source, ProjectedVolume(folder)).folder
            mounts.append(("ro" if isinstance(volume, Files) else "rw", folder, path))
        for _, source, path in mounts:
            point = self._root / path.lstrip("/")
            point.parent.mkdir(parents=True, exist_ok=True)
            if os.path.isdir(source):
                point.mkdir()
            else:
                point.touch()
        return [str(word) for mount in mounts for word in mount]

    def _variables(self):
        """The variables that Kubernetes gives the container, beside those of the image."""
        fields = {"metadata.name": self.name, "metadata.namespace": NAMESPACE, "status.podIP": self.address,
                  "spec.nodeName": f"machine-of-{self.name}"}
        variables = self.cluster.service_links()
        for name, value in self.template.environment.items():
            match value:
                case Field(path):
                    variables[name] = fields[path]
                case Key(source, key):
                    variables[name] = self.cluster.sources.latest[source][key]
                case _:
                    variables[name] = expand(value, variables)
        return variables

    def _start_container(self, mounts):
        self._update_volumes()
        self._update_names()
        variables = self._variables()
        self._environment = {**IMAGE_ENVIRONMENT, "HOSTNAME": self.name, **variables,
                             "MUTATION": os.environ.get("MUTATION", "0")}  # for ./dev mutate
        words = self.template.command + self.template.arguments
        namespaces = ["unshare", "--cgroup", "--mount", "--uts", "--pid", "--fork", "--kill-child"]
        command = self._host.inside(*namespaces, CONTAINER, self._root, self.name, *mounts, "--",
                                    *(expand(word, variables) for word in words))
        self.started_at = time.monotonic()
        with open(self._folder / "log", "ab") as log:
            self._process = subprocess.Popen(command, env=self._environment, stdin=subprocess.DEVNULL, stdout=log,
                                             stderr=log)

    def _update_files(self):
        if self.cluster.sources.has_arrived():
            self._update_volumes()
        self._update_names()

    def _update_volumes(self):
        for source, volume in self._projected.items():
            volume.update(self.cluster.sources.latest[source])

    def _update_names(self):
        """The names are in /etc/hosts. A pod knows its own names at once, and those of the others late."""
        names = {**self.cluster.names.late(), "localhost": "127.0.0.1", self.name: self.address,
                 **dict.fromkeys(self.cluster.names_of(self)[-1:], self.address)}
        if names != self._names:
            self._names = names
            replace_file(self._root / "etc/hosts", "".join(f"{address} {name}\n" for name, address in names.items()))

    def _await_start(self):
        """The startup probe. A deletion waits for it, because PID 1 ignores SIGTERM until it has a handler."""
        while self._process.poll() is None and not self.was_killed and self._probe(self.template.liveness)[0] != 200:
            self._run_until(time.monotonic() + PROBE_EVERY_SECONDS)

    def _watch_container(self):
        """Returns when the container has ended, or the pod is deleted."""
        failures = 0
        while not self.terminating and self._process.poll() is None:
            self._update_files()
            status, text = self._probe(self.template.readiness)
            self.answers.append((time.monotonic(), status, text))
            failures = 0 if status == 200 else failures + 1
            if failures == 0:
                self.ready_at = self.ready_at or time.monotonic()
                self.ready = True
            elif failures == PROBE_FAILURES_MAX:
                self.ready = False
            self._deleted.wait(PROBE_EVERY_SECONDS)
        self.ready = False

    def _stop_container(self):
        """The grace period includes the preStop hook."""
        began = time.monotonic()
        self._run_until(began + self.template.pre_stop_seconds)
        self._signal(signal.SIGTERM)
        self._run_until(began + self.template.grace_seconds + self.cluster.kill_delay_seconds)
        while self._process.poll() is None:
            self.kill()
            self._run_until(time.monotonic() + PROBE_EVERY_SECONDS)
        self.exit_status = self._process.returncode

    def _run_until(self, deadline):
        while self._process.poll() is None and (left := deadline - time.monotonic()) > 0:
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._process.wait(min(left, PROBE_EVERY_SECONDS))
            self._update_files()


class ToolPod(Pod):
    """It is ready as soon as its command runs, and that command may exit."""

    def state(self):
        return "running"

    def _supervise(self):
        while not self.terminating and self._process.poll() is None:
            with contextlib.suppress(OSError, IndexError):
                program = pathlib.Path(f"/proc/{self._pid()}/comm").read_text().strip()
                self.ready = program == self.template.command[0]
            self._run_until(time.monotonic() + PROBE_EVERY_SECONDS)
