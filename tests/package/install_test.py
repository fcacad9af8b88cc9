"""What users of an installation do, on a bare Debian in a folder (run.sh has installed both there): install_test.py
FOLDER PREFIX. Runs in namespaces of its own, so the usual ports are free."""

import os
import pathlib
import re
import shlex
import signal
import socket
import subprocess
import sys
import unittest

os.environ.setdefault("CHAINRING_BINARY", "chainring")
from harness import Client, Process, RedisError, wait_for  # noqa: E402  (it wants to know the program)

DEBIAN, PREFIX = sys.argv[1:]
ROUTER_PORT = 7379
READY = "READY=1\nSTATUS=serves\n"
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
UNITS = ("chainring-coordinator.service", "chainring-node@n1.service", "chainring-router.service")


def inside(*command, **options):
    """Runs a command on the bare Debian; returns what it prints."""
    return subprocess.run(["chroot", DEBIAN, *command], check=True, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, **options).stdout


def in_debian(path):
    return os.path.join(DEBIAN, path.lstrip("/"))


def serves():
    """A key can be written and read through the router."""
    try:
        with Client(ROUTER_PORT) as client:
            return client.call("SET", "hello", "world") == "OK" and client.call("GET", "hello") == b"world"
    except (OSError, RedisError):
        return False


def unit_settings(unit):
    """{setting: value} of a unit's [Service], with what systemd puts in for %i."""
    template = re.sub("@.*[.]", "@.", unit)
    with open(in_debian(f"/usr/lib/systemd/system/{template}"), encoding="utf-8") as file:
        text = file.read().replace("%i", (re.findall("@(.*)[.]", unit) or [""])[0])
    return dict(re.findall(r"^(\w+)=(.*)$", text, re.MULTILINE))


class ServiceManager:
    """The socket at which systemd is told that a process serves."""

    def __init__(self, name):
        self.path = f"/run/{name}.notify"
        self.told = ""
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(in_debian(self.path))
        os.chmod(in_debian(self.path), 0o777)

    def knows_that_it_serves(self):
        try:
            while True:
                self.told += self.socket.recv(4096, socket.MSG_DONTWAIT).decode()
        except BlockingIOError:
            return READY in self.told

    def close(self):
        self.socket.close()
        os.remove(in_debian(self.path))


class Service:
    """What a unit starts, started as systemd would."""

    def __init__(self, unit, machine=None):
        settings = unit_settings(unit)
        self.manager = ServiceManager(machine.address if machine else unit)
        enter = machine.enter if machine else []
        folder = f"/var/lib/{settings['StateDirectory']}"
        owner = ["-o", settings["User"], "-g", settings["Group"]]
        subprocess.run([*enter, "chroot", DEBIAN, "install", "-d", *owner, folder], check=True)
        assert settings["Type"] == "notify"
        with open(in_debian(settings["EnvironmentFile"]), encoding="utf-8") as file:
            environment = dict(re.findall(r"^(\w+)=(.*)$", file.read(), re.MULTILINE))
        environment.update({"PATH": PATH, "NOTIFY_SOCKET": self.manager.path})
        user = f"--userspec={settings['User']}:{settings['Group']}"
        self.process = Process([*enter, "chroot", user, DEBIAN, *shlex.split(settings["ExecStart"])], env=environment)

    def stop(self):
        self.manager.close()
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(60)


class Machine:
    """A host on the bridge, with a network and an empty /var/lib of its own."""

    def __init__(self, address):
        self.address = address
        self.holder = Process(["unshare", "--net", "--mount", "sh", "-c", "echo && exec cat"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        pid = self.holder.pid
        self.enter = ["nsenter", f"--target={pid}", "--net", "--mount"]
        shell(f"ip link add host{pid} type veth peer name eth0 netns {pid}; ip link set host{pid} master hosts up")
        shell(f"ip link set lo up; ip address add {address}/24 dev eth0; ip link set eth0 up;"
              f"mount -t tmpfs tmpfs {shlex.quote(in_debian('/var/lib'))}", *self.enter)

    def run(self, script):
        return shell(script, *self.enter, "chroot", DEBIAN, "env", f"PATH={PATH}")

    def unplug(self):
        shell(f"ip link delete host{self.holder.pid}")
        self.holder.communicate()


def shell(script, *before):
    return subprocess.run([*before, "sh", "-ec", script], check=True, text=True, stdout=subprocess.PIPE,
                          timeout=120).stdout


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        subprocess.run(["mount", "-t", "proc", "proc", in_debian("/proc")], check=True)

    def serves_a_cluster(self, program):
        """`chainring up`, typed by somebody who has just installed it."""
        manager = ServiceManager("up")
        self.addCleanup(manager.close)
        command = ["chroot", DEBIAN, "sh", "-c", f"cd && exec {program} up"]
        environment = {"HOME": "/root", "PATH": PATH, "NOTIFY_SOCKET": manager.path}
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment) as up:
            try:
                lines = []
                while not lines or lines[-1] not in ("ready", ""):
                    lines.append(up.stdout.readline().rstrip("\n"))
                self.assertEqual(lines[-1], "ready", lines)
                self.assertTrue(serves())
                wait_for("the service manager to know", manager.knows_that_it_serves)
                self.assertEqual(manager.told, READY)  # by `up` alone: none of its processes speaks for all
                self.assertIn("16384 of 16384 served", inside(program, "status"))
            finally:
                up.send_signal(signal.SIGINT)
            self.assertEqual(up.wait(60), 0)

    def test_1_the_package_serves(self):
        self.serves_a_cluster("chainring")

    def test_2_its_settings_are_there_and_its_secrets_are_for_root(self):
        self.assertEqual(os.stat(in_debian("/etc/chainring/secrets.env")).st_mode & 0o777, 0o600)
        listed = inside("dpkg-query", "-W", "-f=${Conffiles}", "chainring")
        files = [f"/etc/chainring/{name}" for name in sorted(os.listdir(in_debian("/etc/chainring")))]
        self.assertEqual(sorted(re.findall(r"^ (\S+) ", listed, re.MULTILINE)), files)
        self.assertGreater(len(files), 3)

    def test_2_the_alarms_and_the_dashboard_are_installed_both_ways(self):
        for prefix in ("/usr", PREFIX):
            for name in ("alarms.yml", "dashboard.json"):
                self.assertGreater(os.path.getsize(in_debian(f"{prefix}/share/chainring/{name}")), 0)

    def test_3_systemd_finds_nothing_wrong_with_the_units(self):
        self.assertEqual(inside("systemd-analyze", "verify", "--man=no", "chainring-host.service", *UNITS), "")

    def test_3_routers_stop_before_nodes_and_nodes_before_coordinators(self):
        told = inside("env", "SYSTEMD_LOG_LEVEL=debug", "systemd-analyze", "verify", "--man=no", *UNITS)
        units = re.split("(?:->|→) Unit ", told)[1:]  # newer versions of systemd print a real arrow
        after = {unit.split(":")[0]: set(re.findall(r"After: (\S+)", unit)) for unit in units}
        for place, unit in enumerate(UNITS):
            self.assertLessEqual({"time-sync.target", *UNITS[:place]}, after[unit], unit)

    def test_4_the_units_start_a_cluster_and_are_told_when_it_serves(self):
        services = []
        try:
            for unit in UNITS:
                services.append(Service(unit))
                # Each at once, before the next is there: a start waits for nothing that an operator has yet to start.
                wait_for(f"{unit} to be ready", services[-1].manager.knows_that_it_serves)
            self.assertTrue(serves())
            with Client(ROUTER_PORT) as client:
                client.call("RING", "SHUTDOWN")  # so that the node hands nothing over
        finally:
            ends = [service.stop() for service in reversed(services)]
        self.assertEqual(ends, [0, 0, 0])

    def test_4_three_hosts_follow_the_manual_and_lose_one(self):
        page = (pathlib.Path(__file__).parents[2] / "docs/operations/install.md").read_text(encoding="utf-8")
        files = dict(re.findall(r"^Write \w+ to `(/etc/\S+)`.*?```\w+\n(.*?)```", page, re.MULTILINE | re.DOTALL))
        for path, text in files.items():
            pathlib.Path(in_debian(path)).write_text(text, encoding="utf-8")
        unit = re.search(r"^systemctl enable --now (\S+)$", page, re.MULTILINE)[1] + ".service"
        checks = "\n".join(re.findall(r"^chainring .*$", page, re.MULTILINE))
        whole = re.search(r"`(slots: .*?)`", page)[1]
        password = re.search(r"REDISCLI_AUTH=(\S+)", page)[1]
        shell("ip link add hosts type bridge; ip address add 10.0.0.254/24 dev hosts; ip link set hosts up")
        machines = [Machine(address) for address in re.findall(r'"([\d.]+)"', files["/etc/chainring/host.toml"])]
        services = [Service(unit, machine) for machine in machines]
        for service in services:
            self.addCleanup(service.process.end)
            wait_for("the host to be ready", service.manager.knows_that_it_serves)
        self.assertIn(whole, machines[0].run(checks))
        with Client(ROUTER_PORT, host=machines[0].address, password=password) as client:
            client.call("SET", "hello", "world")

        machines[0].unplug()
        services[0].process.end()
        services[0].manager.close()
        with Client(ROUTER_PORT, host=machines[1].address, password=password) as client:
            self.assertEqual(client.call("APPEND", "hello", "!"), 6)

        machines[0] = Machine(machines[0].address)
        services[0] = Service(unit, machines[0])
        self.addCleanup(services[0].process.end)
        wait_for("the new host to be ready", services[0].manager.knows_that_it_serves)
        self.assertIn(whole, machines[0].run(checks))
        self.assertIn("world!", machines[0].run("chainring ask GET hello; chainring ask RING SHUTDOWN"))
        self.assertEqual([service.stop() for service in services], [0, 0, 0])
        for machine in machines:
            machine.unplug()

    def test_5_a_purge_leaves_nothing_but_the_user(self):
        inside("dpkg", "--purge", "chainring")
        for path in ("/etc/chainring", "/var/lib/chainring", "/usr/bin/chainring", "/usr/share/chainring"):
            self.assertFalse(os.path.exists(in_debian(path)), path)

    def test_6_a_clone_that_was_built_and_installed_to_a_prefix_serves(self):
        self.serves_a_cluster(f"{PREFIX}/bin/chainring")
        with open(in_debian(f"{PREFIX}/lib/systemd/system/chainring-router.service"), encoding="utf-8") as file:
            self.assertIn(f"ExecStart={PREFIX}/bin/chainring router --config {PREFIX}/etc/chainring/router.toml",
                          file.read())
        self.assertTrue(os.path.exists(in_debian(f"{PREFIX}/etc/chainring/router.toml")))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
