"""Tests assertions.py with programs that ignore a crash. CHAINRING_BINARY must be chainring_crashing."""

import os
import resource
import subprocess
import sys
import tempfile
import unittest

IMPORTS = "import assertions, contextlib, harness, pathlib, shutil, subprocess, supervisor, sys, tempfile\n"
RESTARTED = """
with harness.Cluster("--nodes", 2, "--copies", 2, "--coordinators", 1, "--lease-ms", 2000) as cluster:
    with cluster.client(timeout=60) as client:
        client.pipeline([("SET", "crash-assert", 1)])
    cluster.stop(within=120)
    cluster.start()
"""
WORKER = """
with supervisor.Supervisor(coordinators=1, node_options=("--workers", 2)) as cluster:
    cluster.settle()
    cluster.ask([("SET", "crash-assert", 1)])
    harness.wait_for("its exit", lambda: any("was killed" in cluster.log(name) for name in supervisor.NODES))
"""
LOGGED = """
folder = tempfile.mkdtemp()
pathlib.Path(folder, "n1.log").write_text("ASSERT failed: false: provoked")
"""


class Assertions(unittest.TestCase):
    def check(self, program, failure):
        with tempfile.TemporaryDirectory(prefix="chainring-") as folder:
            run = subprocess.run([sys.executable, "-B", "-c", IMPORTS + program], capture_output=True, text=True,
                                 cwd=os.path.dirname(__file__), env={**os.environ, "TMPDIR": folder}, check=False)
        self.assertEqual(run.returncode, 1 if failure else 0, run.stderr)
        if failure:
            self.assertRegex(run.stderr.partition("a process has crashed:")[2], failure, run.stderr)

    def test_a_node_of_a_cluster_that_was_restarted_since(self):
        self.check(RESTARTED, r"n\d/log: .* crashed with SIGABRT")

    def test_a_worker(self):
        self.check(WORKER, r"n\d.\d: crashed with SIGABRT")

    def test_a_command_whose_output_and_status_are_ignored(self):
        self.check("subprocess.run([sys.executable, '-c', 'import os; os.abort()'])", r"process \d+ aborted")

    def test_a_directory_that_is_never_removed(self):
        self.check(LOGGED, "provoked")

    def test_the_report_of_a_sanitizer(self):
        self.check(LOGGED.replace("ASSERT failed: false", "WARNING: ThreadSanitizer: data race"), "data race")

    def test_a_failure_that_is_caught(self):
        self.check(LOGGED + "with contextlib.suppress(AssertionError): shutil.rmtree(folder)", "provoked")

    def test_only_the_expected_crash_is_ignored(self):
        self.check(LOGGED + "assertions.expect('provoked'); shutil.rmtree(folder)", None)
        self.check(LOGGED + "assertions.expect('another'); shutil.rmtree(folder)", "provoked")


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    unittest.main(verbosity=2)
