"""compose.yaml, as `docker-compose config` understands it. No container is started."""

import json
import os
import subprocess
import unittest

import tools


def configure(**environment):
    """Ignores a file .env, which may have a developer's own password."""
    command = [tools.path("docker-compose"), "--file", tools.ROOT / "compose.yaml", "--env-file", os.devnull,
               "config", "--format", "json"]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60, check=False)


class Compose(unittest.TestCase):
    def setUp(self):
        run = configure(CHAINRING_REQUIREPASS="p: 'a' #")
        self.assertEqual((run.returncode, run.stderr), (0, ""))
        self.service = json.loads(run.stdout)["services"]["chainring"]

    def test_the_password_comes_from_the_environment_and_has_no_default(self):
        self.assertEqual(self.service["environment"]["CHAINRING_REQUIREPASS"], "p: 'a' #")
        for environment in ({}, {"CHAINRING_REQUIREPASS": ""}):
            run = configure(**environment)
            self.assertNotEqual(run.returncode, 0)
            self.assertIn("set it to the password", run.stderr)

    def test_only_this_machine_reaches_the_ports(self):
        ports = [(port["host_ip"], port["published"], port["target"]) for port in self.service["ports"]]
        self.assertEqual(ports, [("127.0.0.1", "7379", 7379), ("127.0.0.1", "8379", 8379)])

    def test_the_program_knows_its_grace_period(self):
        minutes, seconds = divmod(int(self.service["environment"]["CHAINRING_STOP_WITHIN"]), 60)
        self.assertEqual(self.service["stop_grace_period"], f"{minutes}m{seconds}s" if minutes else f"{seconds}s")

    def test_it_builds_the_image_and_keeps_the_data_in_a_volume(self):
        build = self.service["build"]
        self.assertTrue(os.path.samefile(os.path.join(build["context"], build["dockerfile"]),
                                         tools.ROOT / "Containerfile"))
        self.assertEqual([(volume["type"], volume["target"]) for volume in self.service["volumes"]],
                         [("volume", "/data")])

    def test_the_container_is_confined(self):
        self.assertTrue(self.service["read_only"])
        self.assertEqual(self.service["cap_drop"], ["ALL"])
        self.assertGreater(int(self.service["mem_limit"]), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
