"""Today's program starts from the append-only logs in testdata/, which log_format_record.py has made. [log-format]"""

import json
import pathlib
import tarfile
import tempfile
import unittest

from harness import Cluster
from logged_cluster import PATIENCE_SECONDS
from released_record import HERE, answer, enter_own_network
from transfers import Teller


class LogFormat(unittest.TestCase):
    def test_the_logs_of_format_1_are_loaded_with_all_ops_and_whole_transactions(self):
        self.start_from("log-format-1")

    def test_the_logs_of_format_2_are_loaded_with_inherited_slots_and_compressed_values(self):
        self.start_from("log-format-2")

    def start_from(self, name):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-")))
        with tarfile.open(HERE / f"testdata/{name}.tar.xz") as archive:
            archive.extractall(folder)
        recorded = json.loads((folder / "recorded.json").read_text(encoding="utf-8"))
        with Cluster(*recorded["options"], port=recorded["port"], directory=str(folder / "cluster")) as cluster, \
                cluster.client(timeout=PATIENCE_SECONDS) as client:
            for command, reply in recorded["replies"]:
                self.assertEqual(answer(client, command), reply, command[:4])
            for name, acknowledged in recorded["steps"].items():
                teller = Teller(name)
                teller.steps = acknowledged
                self.assertEqual(teller.check(client, least=3), [])


if __name__ == "__main__":
    enter_own_network()
    unittest.main(verbosity=2)
