"""The archives of the release in $CHAINRING_RELEASE: the program on bare systems, and the chart with Helm.

It runs under tests/torture/in_namespaces.sh, so that nothing stays mounted.
"""

import os
import pathlib
import re
import signal
import subprocess
import tempfile
import unittest

import tools
from certificates import Authority
from harness import Cluster
from image import base_archive, output_of

RELEASE = pathlib.Path(os.environ["CHAINRING_RELEASE"])
PATIENT = {"CHAINRING_LEASE_MS": "3000", "CHAINRING_REQUEST_TIMEOUT_MS": "10000"}


def setUpModule():
    output_of("ip", "link", "set", "lo", "up")


def installation_commands():
    """The manual's commands, without the last ones, which need systemd."""
    manual = (tools.ROOT / "docs/operations/install.md").read_text()
    return re.search(r"^tar [^\n]* /usr/local.*?(?=^systemd)", manual, re.MULTILINE | re.DOTALL).group()


class OnBareSystem:
    """One cluster in a root that has only a minimal Debian and the archive."""

    @classmethod
    def setUpClass(cls):
        cls.root = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        cls.chroot = ["env", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "chroot", cls.root]
        output_of("tar", "-xf", base_archive(cls.CODENAME), "-C", cls.root)
        output_of("mount", "-t", "proc", "proc", cls.root / "proc")
        cls.addClassCleanup(output_of, "umount", cls.root / "proc")
        (cls.root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        output_of("cp", *RELEASE.glob("*.tar.gz"), cls.root)
        output_of(*cls.chroot, "sh", "-ec", installation_commands())

        # The link makes a path of this root valid inside it, too.
        inside = cls.root / cls.root.relative_to("/")
        inside.parent.mkdir(parents=True, exist_ok=True)
        inside.symlink_to("/")
        cls.authority = Authority(cls.root)
        cls.cluster = Cluster(*cls.authority.issue("server").options(), directory=cls.root / "chainring-data",
                              environment=PATIENT, run_by=cls.chroot)
        cls.cluster.program = "chainring"
        cls.enterClassContext(cls.cluster)

    def execute(self, *command):
        return subprocess.run([*self.chroot, *command], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=120, check=False)

    def test_the_example_of_the_readme(self):
        with self.cluster.client() as client:
            self.assertEqual(client.call("SET", "greeting", "hello", "EX", 1000), "OK")
            token, valid_ms = client.call("LOCK", "ACQUIRE", "lock:report", "worker-7", "TTL", 30000)
            self.assertTrue(token > 0 and 0 < valid_ms <= 30000)
            self.assertIsNone(client.call("SET", "lock:report", "worker-8", "NX", "PX", 30000))
            added = self.execute("chainring", "reshard", "add", "--dir", "chainring-data")
            self.assertIn("n4 is in the ring", added.stdout, added)
            killed = self.cluster.pid("n1")
            os.kill(killed, signal.SIGKILL)
            self.cluster.new_pid("n1", killed)
            self.assertEqual(client.call("GET", "greeting"), b"hello")
        self.assertEqual(self.execute("chainring", "wait", "--dir", "chainring-data").returncode, 0)

    def test_a_script_catches_an_error(self):
        """Lua's errors are exceptions, which the static C++ runtime has to unwind."""
        with self.cluster.client() as client:
            self.assertEqual(client.call("EVAL", "return {pcall(error), bit.bor(1, 2)}", 0), [None, 3])

    def test_a_command_resolves_a_name_and_trusts_the_authorities_in_ssl_cert_file(self):
        # Beside the cluster's directory, the command would use the peer secret and need no certificate.
        status = f"env --chdir=/usr chainring status --tls --host localhost --port {self.cluster.port}".split()
        self.assertIn("certificate", self.execute(*status).stderr)
        trusting = self.execute("env", f"SSL_CERT_FILE={self.authority.cert}", *status)
        self.assertEqual(trusting.returncode, 0, trusting)

    def test_the_files_that_a_unit_names_exist(self):
        unit = (self.root / "usr/local/lib/systemd/system/chainring-router.service").read_text()
        paths = re.findall(r"/(usr/local/\S+)", unit)
        self.assertIn("usr/local/etc/chainring/router.toml", paths)
        self.assertEqual([path for path in paths if not (self.root / path).exists()], [])


class Debian12(OnBareSystem, unittest.TestCase):
    CODENAME = "bookworm"


class Debian13(OnBareSystem, unittest.TestCase):
    CODENAME = "trixie"


class Chart(unittest.TestCase):
    def test_helm_renders_the_archive_as_it_renders_the_sources(self):
        archive, = RELEASE.glob("*.tgz")
        render = [tools.path("helm"), "template", "cache", "--set", "auth.existingSecret=s,monitoring.alerts=true"]
        self.assertEqual(output_of(*render, archive), output_of(*render, tools.ROOT / "packaging/chart"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
