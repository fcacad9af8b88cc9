"""Runs the image that image.py has built, with runc, as confined as compose.yaml confines it.

It runs under tests/torture/in_namespaces.sh, and the containers share that network namespace.
"""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from harness import Client, RedisError, wait_for
from image import BUNDLE, CONFIGURATION

ADDRESS = "198.18.0.2"
PASSWORD = "a password"
PATIENT = {"CHAINRING_LEASE_MS": "3000", "CHAINRING_REQUEST_TIMEOUT_MS": "10000"}
MEMORY_BYTES = 1 << 30
IMAGE = json.loads(CONFIGURATION.read_text())


def setUpModule():
    for command in ("link set lo up", "link add eth0 type veth peer name other", f"address add {ADDRESS}/24 dev eth0",
                    "link set eth0 up", "link set other up"):
        subprocess.run(["ip", *command.split()], check=True)
    # In this mount namespace runc then cannot create cgroups, which would outlast a test that is killed.
    for mount in pathlib.Path("/proc/mounts").read_text().splitlines():
        _, path, kind = mount.split()[:3]
        if kind in ("cgroup", "cgroup2"):
            subprocess.run(["mount", "-o", "remount,bind,ro", path], check=True)


class Container:
    """One run of the image. Its memory limit is only a file where the program looks for that of its cgroup."""

    def __init__(self, test, volume, environment, arguments=None, user=None):
        self.folder = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        self.name = self.folder.name.replace("_", "-")
        self.runc = ["runc", "--rootless=true", "--root", self.folder / "state"]
        (self.folder / "cgroup").mkdir(mode=0o755)
        (self.folder / "cgroup" / "memory.max").write_text(f"{MEMORY_BYTES}\n")
        spec = json.loads((BUNDLE / "config.json").read_text())
        spec["root"] = {"path": str(BUNDLE / "rootfs"), "readonly": True}
        spec["hostname"] = self.name
        spec["process"].update(terminal=False, capabilities={}, noNewPrivileges=True)
        spec["process"]["env"] += [f"{name}={value}" for name, value in {**PATIENT, **environment}.items()]
        if arguments:
            spec["process"]["args"] = [*IMAGE["Entrypoint"], *arguments]
        if user:
            spec["process"]["user"] = user
        spec["linux"].pop("resources", None)
        spec["linux"]["namespaces"] = [{"type": kind} for kind in ("pid", "ipc", "uts", "mount")]
        own = {"/data": volume, "/sys/fs/cgroup": self.folder / "cgroup"}
        spec["mounts"] = [mount for mount in spec["mounts"] if mount["destination"] not in own]
        spec["mounts"] += [{"destination": path, "source": str(own[path]), "options": ["bind"]} for path in own]
        (self.folder / "config.json").write_text(json.dumps(spec))
        with open(self.folder / "output", "wb") as output:
            self.process = subprocess.Popen([*self.runc, "run", "--bundle", self.folder, self.name],
                                            stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        test.addCleanup(self.stop, "SIGKILL")

    def output(self):
        return (self.folder / "output").read_text()

    def execute(self, *command):
        return subprocess.run([*self.runc, "exec", self.name, *command], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=60, check=False)

    def is_healthy(self):
        if self.process.poll() is not None:
            raise AssertionError(f"the container has ended:\n{self.output()}")
        kind, *command = IMAGE["Healthcheck"]["Test"]
        assert kind == "CMD"
        return self.execute(*command).returncode == 0

    def await_health(self):
        wait_for("the health check to pass", self.is_healthy, 120, every=0.2)
        return self

    def stop(self, how=IMAGE["StopSignal"]):
        if self.process.poll() is None:
            subprocess.run([*self.runc, "kill", self.name, how], check=False)
        return self.process.wait(120)


class Image(unittest.TestCase):
    def volume(self):
        """A new volume gets the owner and the mode that the folder has in the image."""
        volume = self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-"))
        in_image = os.stat(BUNDLE / "rootfs" / "data")
        os.chown(volume, in_image.st_uid, in_image.st_gid)
        os.chmod(volume, in_image.st_mode)
        return volume

    def up(self, volume, **options):
        container = Container(self, volume, {"CHAINRING_REQUIREPASS": PASSWORD}, **options)
        return container.await_health()

    def test_it_declares_its_volume_and_its_ports(self):
        self.assertEqual(list(IMAGE["Volumes"]), ["/data"])
        self.assertEqual(sorted(IMAGE["ExposedPorts"]), ["7379/tcp", "8379/tcp"])

    def test_it_has_no_compiler_and_no_service_manager(self):
        path = os.pathsep.join(str(BUNDLE / "rootfs" / "usr" / folder) for folder in ("bin", "sbin"))
        self.assertTrue(shutil.which("chainring", path=path))
        for program in ("g++", "cmake", "python3", "systemctl"):
            self.assertIsNone(shutil.which(program, path=path))

    def test_without_a_password_it_says_what_to_do(self):
        container = Container(self, self.volume(), {})
        self.assertEqual(container.process.wait(60), 2)
        self.assertRegex(container.output(), r"\A[^\n]*Set CHAINRING_REQUIREPASS[^\n]*\n\Z")

    def test_it_keeps_the_keys_over_a_stop(self):
        volume = self.volume()
        container = self.up(volume)
        self.assertRegex(container.execute("cat", "/proc/1/status").stdout, r"Name:\tchainring\n(?s:.*)Uid:\t10001\t")
        self.assertIn("Read-only", container.execute("touch", "/tmp/file").stderr)
        status = container.execute("chainring", "status")
        self.assertEqual(status.returncode, 0, status)
        with Client(7379, host=ADDRESS) as client, self.assertRaisesRegex(RedisError, "NOAUTH"):
            client.call("GET", "key")
        with Client(7379, host=ADDRESS, password=PASSWORD) as client:
            client.call("SET", "key", "value")
        with Client(7401, password=PASSWORD) as node:
            maxmemory = int(node.call("INFO", "memory").split(b"\nmaxmemory:")[1].split()[0])
            self.assertTrue(0 < 3 * maxmemory < MEMORY_BYTES, maxmemory)
        self.assertEqual(container.stop(), 0, container.output())
        self.up(volume)
        with Client(7379, host=ADDRESS, password=PASSWORD) as client:
            self.assertEqual(client.call("GET", "key"), b"value")

    def test_an_unknown_user_in_group_0_runs_it_and_starts_it_again_after_a_kill(self):
        volume, user = self.volume(), {"uid": 1000680000, "gid": 0}
        container = self.up(volume, user=user)
        with Client(7379, host=ADDRESS, password=PASSWORD) as client:
            client.call("LOCK", "ACQUIRE", "lock:a", "me", "TTL", 600000)
        container.stop("SIGKILL")
        self.up(volume, user=user)
        with Client(7379, host=ADDRESS, password=PASSWORD) as client:
            self.assertEqual(client.call("GET", "lock:a"), b"me")

    def test_it_runs_each_role_alone(self):
        environment = {"CHAINRING_REQUIREPASS": PASSWORD, "CHAINRING_PEER_SECRET": "a secret for the peers",
                       "CHAINRING_BIND": "0.0.0.0", "CHAINRING_COORDINATORS": f"c1={ADDRESS}:7301",
                       "CHAINRING_INITIAL_NODES": "1"}
        roles = (["router", "--port", "7379"], ["node", "--port", "7401"],
                 ["coordinator", "--port", "7301", "--name", "c1"])
        containers = [Container(self, self.volume(), environment, arguments) for arguments in roles]
        containers[0].await_health()
        with Client(7379, host=ADDRESS, password=PASSWORD) as client:
            self.assertEqual(client.call("SET", "key", "value"), "OK")
        for container in containers:
            self.assertEqual(container.stop(), 0, container.output())


if __name__ == "__main__":
    unittest.main(verbosity=2)
