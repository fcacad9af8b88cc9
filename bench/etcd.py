"""Three members of etcd on this machine, with the default settings, as a peer of bench/locks.py."""

import contextlib
import os
import re
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "cluster"))
from harness import wait_for  # noqa: E402

MEMBERS = 3


class Etcd:
    """It listens on the six ports that end with `port`."""

    def __init__(self, program: str, port: int) -> None:
        """Raises ValueError unless the program reports its version as etcd does."""
        try:
            printed = subprocess.run([program, "--version"], capture_output=True, text=True, timeout=10,
                                     check=False).stdout
        except (OSError, subprocess.TimeoutExpired) as error:
            raise ValueError(f"cannot run {program}: {error}") from error
        found = re.match(r"etcd Version: (\S+)", printed)
        if not found:
            raise ValueError(f"{program} does not report its version as etcd does")
        self.name = f"etcd {found[1]}"
        self.program = program
        self.ports = [port - number for number in range(MEMBERS)]

    @contextlib.contextmanager
    def start(self) -> Iterator[list[int]]:
        """Starts the members, and stops them when the context ends. Yields their pids."""
        peer_urls = {port: f"http://127.0.0.1:{port - MEMBERS}" for port in self.ports}
        members = ",".join(f"m{port}={url}" for port, url in peer_urls.items())
        with tempfile.TemporaryDirectory(prefix="chainring-etcd-") as directory, contextlib.ExitStack() as stack:
            pids = []
            for port, peer_url in peer_urls.items():
                url = f"http://127.0.0.1:{port}"
                process = stack.enter_context(subprocess.Popen(
                    [self.program, "--name", f"m{port}", "--data-dir", f"{directory}/{port}",
                     "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer_url,
                     "--initial-advertise-peer-urls", peer_url, "--initial-cluster", members,
                     "--logger", "zap", "--log-level", "fatal"], stdout=subprocess.DEVNULL))
                stack.callback(process.kill)
                pids.append(process.pid)
            self.leader_port()
            yield pids

    def leader_port(self) -> int:
        """Clients connect to the leader, which spares their requests a hop."""
        return wait_for("a leader of etcd", lambda: next(filter(leads, self.ports), None), every=0.1)


def leads(port: int) -> bool:
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with without_proxy.open(f"http://127.0.0.1:{port}/metrics", timeout=2) as reply:
            return b"\netcd_server_is_leader 1" in reply.read()
    except OSError:
        return False
