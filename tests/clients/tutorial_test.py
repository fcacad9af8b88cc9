"""Runs the code of docs/tutorial.md on a real cluster, and expects the output that the page shows."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from harness import Cluster
from pages import blocks
from programs import DEBIAN_PYTHON, PROGRAM_SECONDS

PAGE = "tutorial.md"


class Tutorial(unittest.TestCase):
    def follow(self, language, interpreter, file):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-tutorial-")))
        (folder / file).write_text(blocks(PAGE, language), encoding="utf-8")
        (folder / "node_modules").symlink_to(os.environ["NODE_PATH"])  # `import` does not look there by itself
        with Cluster(directory=str(folder / "chainring-data")) as cluster:
            victim = cluster.pid("n1")
            run = subprocess.run([interpreter, file], cwd=folder, capture_output=True, text=True, check=False,
                                 env={**os.environ, "CHAINRING_PORT": str(cluster.port)}, timeout=PROGRAM_SECONDS)
            self.assertEqual(run.returncode, 0, run.stderr)
            self.assertEqual(run.stdout, blocks(PAGE, "text"))
            cluster.new_pid("n1", victim)

    def test_python(self):
        self.follow("python", DEBIAN_PYTHON, "shop.py")

    def test_node(self):
        self.follow("js", "node", "shop.mjs")


if __name__ == "__main__":
    unittest.main()
