"""A cluster under load is upgraded, one process after the other, to a program with another version text and the same
wire version. No acknowledged write is missing afterwards."""

import json
import os
import shutil
import subprocess
import tempfile
import threading
import unittest

from harness import BINARY, Client, RedisError, free_base_port, wait_for

SLOTS = 16384


def version_of(program):
    """The lines of --version: the release, and the wire version."""
    told = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout
    release, wire = told.splitlines()
    return release.removeprefix("chainring "), wire


def next_release(directory):
    """A copy of the program in which the text of its version is another one."""
    release = version_of(BINARY)[0].encode()
    with open(BINARY, "rb") as file:
        program = file.read()
    path = os.path.join(directory, "chainring-next")
    with open(path, "wb") as file:
        file.write(program.replace(release, release[:-1] + (b"8" if release.endswith(b"9") else b"9")))
    os.chmod(path, 0o700)
    return path


class Processes:
    """Three coordinators, three nodes and two routers, each started by itself, as a service manager does."""

    options = ()  # further ones, for all processes

    def __init__(self):
        self.directory = tempfile.mkdtemp(prefix="chainring-test-")
        base = free_base_port()
        self.ports = {f"c{i}": base - 78 + i for i in (1, 2, 3)} | {f"n{i}": base + 22 + i for i in (1, 2, 3)}
        self.ports |= {"r1": base, "r2": base - 1}
        self.coordinators = ",".join(f"{name}=127.0.0.1:{self.ports[name]}" for name in ("c1", "c2", "c3"))
        self.running = {}

    def start(self, program, name):
        role = {"c": "coordinator", "n": "node", "r": "router"}[name[0]]
        options = ["--initial-nodes", "3"] if role == "coordinator" else []
        self.running[name] = subprocess.Popen(
            [program, role, "--name", name, "--port", str(self.ports[name]), "--http-port", "none", "--lease-ms",
             "2000", "--dir", os.path.join(self.directory, name), "--logfile", self.log(name), "--coordinators",
             self.coordinators, *options, *self.options],
            env={**os.environ, "CHAINRING_PEER_SECRET": "rolled"})

    def log(self, name):
        return os.path.join(self.directory, name + ".log")

    def stop(self, name):
        self.running[name].terminate()
        assert self.running[name].wait(60) == 0, name

    def status(self):
        try:
            with Client(self.ports["r1"]) as client:
                return json.loads(client.call("RING", "STATUS", "JSON"))
        except (OSError, RedisError):
            return None

    def is_whole(self):
        """Whether all slots are served with all their copies, and every process takes part."""
        status = self.status()
        return (status and status["slots"]["served"] == SLOTS and status["slots"]["short"] == 0
                and all(one["state"] in ("leader", "follower") for one in status["coordinators"])
                and {one["name"] for one in status["routers"]} == {"r1", "r2"})

    def release(self, name):
        try:
            with Client(self.ports[name]) as client:
                info = client.call("INFO", "server").decode()
        except OSError:
            return None
        return dict(line.split(":", 1) for line in info.splitlines() if ":" in line)["chainring_version"]

    def __enter__(self):
        for name in self.ports:
            os.mkdir(os.path.join(self.directory, name))
            self.start(BINARY, name)
        return self

    def __exit__(self, kind, *_):
        for process in self.running.values():
            process.kill()
            process.wait()
        if kind is not None:
            for name in self.ports:
                with open(self.log(name), encoding="utf-8", errors="replace") as file:
                    print(f"---- {name}\n" + "".join(file.readlines()[-40:]))
        shutil.rmtree(self.directory, ignore_errors=True)


class Writer(threading.Thread):
    """Writes one key after the other. When its router ends, it goes on at the other one, as clients do."""

    def __init__(self, ports, name):
        super().__init__(daemon=True)
        self.ports, self.name_of_keys = ports, name
        self.acknowledged, self.errors = 0, []
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.is_set():
            self.ports = self.ports[::-1]
            try:
                with Client(self.ports[0]) as client:
                    while not self.stopping.is_set():
                        client.call("SET", f"{self.name_of_keys}:{self.acknowledged}", self.acknowledged)
                        self.acknowledged += 1
            except OSError:
                continue
            except RedisError as error:
                self.errors.append(str(error))

    def stop(self):
        self.stopping.set()
        self.join(30)


class Upgrade(unittest.TestCase):
    def test_programs_of_one_wire_version_are_rolled_under_load(self):
        with Processes() as cluster:
            program = next_release(cluster.directory)
            (old, wire), (new, wire_of_new) = version_of(BINARY), version_of(program)
            self.assertNotEqual(old, new)
            self.assertEqual(wire, wire_of_new)
            wait_for("the cluster to serve", cluster.is_whole, 60)
            self.assertEqual(f"wire version {cluster.status()['wire_version']}", wire)
            writers = [Writer([cluster.ports["r1"], cluster.ports["r2"]], f"w{i}") for i in range(4)]
            for writer in writers:
                writer.start()
            for name in cluster.ports:
                before = writers[0].acknowledged
                cluster.stop(name)
                cluster.start(program, name)
                wait_for(f"{name} to answer", lambda name=name: cluster.release(name) == new)
                wait_for(f"all to be well after {name}", cluster.is_whole, 60)
                wait_for("the load to go on", lambda before=before: writers[0].acknowledged > before)
            for writer in writers:
                writer.stop()
                self.assertEqual(writer.errors, [])
            with Client(cluster.ports["r1"]) as client:
                for writer in writers:
                    for first in range(0, writer.acknowledged, 1000):
                        numbers = range(first, min(first + 1000, writer.acknowledged))
                        values = client.pipeline([("GET", f"{writer.name_of_keys}:{i}") for i in numbers])
                        self.assertEqual(values, [str(i).encode() for i in numbers])


if __name__ == "__main__":
    unittest.main()
