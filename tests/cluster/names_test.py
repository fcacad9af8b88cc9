"""A name belongs to one process: copies of running processes are refused, and nobody else notices. While coordinators
are missing, each side says so once."""

import os
import re
import shutil
import signal
import subprocess
import tempfile

from harness import BINARY, SharedCluster, free_base_port, wait_for


class Names(SharedCluster):
    def log(self, name):
        with open(os.path.join(self.cluster.directory, name, "log"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def start_copy(self, name, port, directory):
        """A second process with the configuration of a running one, but a port, a directory and a log of its own."""
        with open(f"/proc/{self.cluster.pid(name)}/cmdline", "rb") as file:
            words = file.read().decode().split("\0")[:-1]
        config = words[words.index("--config") + 1]
        with open(config, encoding="utf-8") as file:
            text = file.read()
        own = {"port": port, "dir": f'"{directory}/{name}"', "logfile": f'"{directory}/{name}.log"'}
        for key, value in own.items():
            text = re.sub(rf"(?m)^{key} = .*$", f"{key} = {value}", text)
        copied = os.path.join(directory, f"{name}.toml")
        with open(copied, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(copied, 0o600)
        return subprocess.Popen([BINARY, words[1], "--config", copied], stderr=subprocess.PIPE, text=True)

    def test_copies_of_running_processes_are_refused(self):
        names = sorted(self.cluster.endpoints())
        pids = self.cluster.pids()
        with self.cluster.client() as client:
            client.call("SET", "kept", "value")
        base = free_base_port()
        directory = tempfile.mkdtemp(prefix="chainring-test-")
        copies = {}
        try:
            for i, name in enumerate(names):
                copies[name] = self.start_copy(name, base + 22 + i, directory)
            wait_for("every copy to be refused", lambda: all(copy.poll() is not None for copy in copies.values()))
            for name, copy in copies.items():
                error = copy.communicate()[1]
                role, port = self.cluster.endpoints()[name]
                self.assertEqual(copy.returncode, 1, error)
                self.assertIn(f"the name {name} belongs to the {role} at 127.0.0.1:{port}, which is running", error)
                with open(f"{directory}/{name}.log", encoding="utf-8") as file:
                    self.assertIn("which is running", file.read())
        finally:
            for copy in copies.values():
                copy.kill()  # those that were not refused
                copy.wait()
                copy.stderr.close()
            shutil.rmtree(directory)
        self.assertEqual(self.cluster.pids(), pids)
        status = self.cluster.status()
        self.assertEqual(status["slots"]["served"], 16384)
        self.assertEqual(sorted(member["name"] for member in status["members"]), ["n1", "n2", "n3"])
        with self.cluster.client() as client:
            self.assertEqual(client.call("GET", "kept"), b"value")

    def test_each_side_says_once_that_the_coordinators_are_missing(self):
        """Frozen ones, since `up` would start dead ones again."""
        leader = self.cluster.status()["leader"]
        left = [name for name in ("c1", "c2", "c3") if name != leader][0]
        frozen = [name for name in ("c1", "c2", "c3") if name != left]
        began = {left: "the coordinators have had no leader for", "n1": "no coordinator has granted a lease for",
                 "r1": "no leading coordinator has answered for"}
        ended = {left: "the coordinators have a leader again", "n1": "lease renewed after",
                 "r1": "a coordinator leads again"}
        count = lambda lines: {name: self.log(name).count(line) for name, line in lines.items()}
        before = count(began), count(ended)
        once_more = lambda counts: {name: number + 1 for name, number in counts.items()}
        for name in frozen:
            os.kill(self.cluster.pid(name), signal.SIGSTOP)
        try:
            wait_for("each side to say so", lambda: count(began) == once_more(before[0]), 30)
            told = subprocess.run([BINARY, "status", "--port", str(self.port)], capture_output=True, text=True,
                                  timeout=60, check=False)
            self.assertEqual(told.returncode, 1)
            self.assertIn("1 of 3 coordinators are running, and a majority is 2", told.stderr)
            self.assertIn(f"Start {', '.join(frozen)} again", told.stderr)
        finally:
            for name in frozen:
                os.kill(self.cluster.pid(name), signal.SIGCONT)
        wait_for("each side to say that it is over", lambda: count(ended) == once_more(before[1]), 30)
        self.assertEqual(count(began), once_more(before[0]))


if __name__ == "__main__":
    import unittest

    unittest.main(verbosity=2)
