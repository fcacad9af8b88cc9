"""A real kube-apiserver with its etcd, on loopback. It validates, admits and stores objects. Nothing runs any pod.

It takes three free ports, or those from API_SERVER_PORT on if that variable is set.
"""

import contextlib
import json
import os
import pathlib
import secrets
import socket
import subprocess
import tempfile
import threading
import time

import tools

START_SECONDS_MAX = 300


def three_ports():
    if first := os.environ.get("API_SERVER_PORT"):
        return range(int(first), int(first) + 3)
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(3)]


def succeeded(run):
    if run.returncode != 0:
        raise AssertionError(run.stdout + run.stderr)
    return run.stdout


class ApiServer(contextlib.ExitStack):
    """Use it as a context manager."""

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.home = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="chainring-api-")))
            self._start()
            on_failure.pop_all()
        return self

    def _launch(self, program, *options):
        with open(self.home / f"{program}.log", "w", encoding="utf-8") as log:
            process = subprocess.Popen([tools.path(program), *options], stdout=log, stderr=log, cwd=self.home)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def _start(self):
        port, etcd_port, etcd_peer_port = three_ports()
        etcd, etcd_peer = f"http://127.0.0.1:{etcd_port}", f"http://127.0.0.1:{etcd_peer_port}"
        token = secrets.token_hex(16)
        (self.home / "tokens.csv").write_text(f"{token},tester,1,system:masters\n", encoding="ascii")
        subprocess.run(["openssl", "genrsa", "-out", self.home / "accounts.key", "2048"], check=True,
                       capture_output=True)
        (self.home / "kubeconfig").touch(0o600)
        (self.home / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{port}",
                                                      "certificate-authority": "certs/apiserver.crt"}}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}), encoding="ascii")
        processes = [
            self._launch("etcd", "--data-dir=etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
                         f"--listen-peer-urls={etcd_peer}", f"--initial-advertise-peer-urls={etcd_peer}",
                         f"--initial-cluster=default={etcd_peer}"),
            self._launch("kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1",
                         "--advertise-address=127.0.0.1", f"--secure-port={port}", "--endpoint-reconciler-type=none",
                         "--cert-dir=certs", "--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
                         "--service-cluster-ip-range=10.96.0.0/16", "--service-account-issuer=test",
                         "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key")]
        deadline = time.monotonic() + START_SECONDS_MAX
        while self.run("kubectl", "get", "--raw=/readyz").returncode != 0:
            if time.monotonic() > deadline or any(process.poll() is not None for process in processes):
                logs = (log.read_text(encoding="utf-8")[-3000:] for log in self.home.glob("*.log"))
                raise AssertionError("kube-apiserver has not started:\n" + "\n".join(logs))
            threading.Event().wait(0.5)

    def start_controllers(self, *names):
        """Returns their process. The pods that they make stay pending."""
        return self._launch("kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0",
                            "--leader-elect=false", f"--controllers={','.join(names)}")

    def run(self, program, *words, stdin=""):
        """Runs helm or kubectl against this server. Neither sees the configuration of the user."""
        command = [tools.path(program), "--kubeconfig", self.home / "kubeconfig", *words]
        return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=300, check=False,
                              env={"PATH": os.environ["PATH"], "HOME": str(self.home)})
