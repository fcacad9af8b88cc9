"""Where `chainring host` listens on a machine with two networks. It runs under tests/torture/in_namespaces.sh.

[listens-as-listed]"""

import subprocess
import unittest

from harness import wait_for
from host_test import PORT, Hosts

PRIVATE, OTHER = "198.18.0.1", "198.19.0.1"


def output_of(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout


def setUpModule():
    for command in ("link set lo up", f"address add {PRIVATE}/32 dev lo", f"address add {OTHER}/32 dev lo"):
        output_of("ip", *command.split())


class OwnName(Hosts):
    def start_as(self, *addresses):
        """Starts a single host whose name has these lines in /etc/hosts."""
        (self.directory / "hosts").write_text("".join(f"{one} cache1\n" for one in addresses))
        (self.directory / "host.conf").write_text("multi on\n")
        self.environment |= {"CHAINRING_REQUIREPASS": "word", "RESOLV_HOST_CONF": str(self.directory / "host.conf")}
        output_of("mount", "--bind", self.directory / "hosts", "/etc/hosts")
        self.addCleanup(output_of, "umount", "/etc/hosts")
        self.launch(1, "host", "--hosts", "cache1", "--copies", 1, "--port", PORT, "--dir", self.folder(1))

    def test_debians_line_for_the_own_name_opens_no_other_network(self):
        self.start_as("127.0.1.1", PRIVATE)
        self.await_log(1, "all processes of this host are serving")
        self.assertIn(f"so this host listens on {PRIVATE}", self.log(1))
        listeners = [line.split()[3].rpartition(":")[0] for line in output_of("ss", "-Hltn").splitlines()]
        self.assertEqual(listeners, [PRIVATE] * 6)
        wait_for("a command to find the host by its name",
                 lambda: "16384 of 16384 served" in self.command("status", "--host", "cache1", check=False))

    def test_a_new_host_does_not_guess_between_two_networks(self):
        self.start_as("127.0.1.1")
        self.assertEqual(self.running[1].wait(30), 2)
        self.assertIn("bind: is missing", self.log(1))


if __name__ == "__main__":
    unittest.main(verbosity=2, buffer=True)
