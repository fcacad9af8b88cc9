"""A cluster under load is upgraded, one process after the other, to a program with another version text and the same
wire version. No acknowledged write is missing afterwards."""

import os
import subprocess
import threading
import unittest

from harness import BINARY, Client, Processes, RedisError, wait_for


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


def release_at(port):
    try:
        with Client(port) as client:
            info = client.call("INFO", "server").decode()
    except OSError:
        return None
    return dict(line.split(":", 1) for line in info.splitlines() if ":" in line)["chainring_version"]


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
                wait_for(f"{name} to answer", lambda name=name: release_at(cluster.ports[name]) == new)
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
