"""What `./dev test NAME` installs and builds, tried on this project in a build folder where nothing is built."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from needs import case_names, catalog, needs

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Needs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.build = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="chainring-needs-")))
        subprocess.run(["cmake", "-S", ROOT, "-B", cls.build, "-G", "Ninja"], check=True, stdout=subprocess.DEVNULL)
        with open(cls.build / "CTestTestfile.cmake", "a", encoding="utf-8") as file:
            file.write('add_test("without a declaration" /bin/true)\n')

    def needs(self, *arguments):
        return needs("targets", self.build, arguments), needs("packages", self.build, arguments)

    def test_a_case_needs_its_program_alone(self):
        self.assertEqual(self.needs("-R", "^ring_test:Table.head", "--verbose"), (["ring_test"], []))

    def test_a_script_needs_the_programs_in_its_environment(self):
        self.assertEqual(self.needs("-R", "^cluster: up$"), (["chainring"], []))

    def test_the_needs_of_a_fixture_count(self):
        self.assertEqual(self.needs("-R", "^clients: router$"),
                         (["chainring", "router_hiredis"], ["nodejs", "python3-redis"]))

    def test_a_lint_needs_nothing(self):
        self.assertEqual(self.needs("-R", "^tidy: "), ([], []))

    def test_quick_needs_no_package(self):
        targets, packages = self.needs("-L", "^quick$")
        self.assertLessEqual({"cluster_sim", "engine_test", "node_tests"}, set(targets))
        self.assertEqual(packages, [])

    def test_the_first_tier_needs_neither_npm_nor_the_tools_of_root(self):
        targets, packages = self.needs("-LE", "^extended$", "-E", "^without a declaration$")
        self.assertLessEqual({"chainring", "cluster_sim", "raft_sim", "engine_test"}, set(targets))
        self.assertEqual(packages, ["openssl", "python3-cryptography", "python3-redis"])

    def test_the_first_tier_has_unit_tests_of_every_source_folder(self):
        targets, _ = self.needs("-LE", "^extended$", "-E", "^without a declaration$")
        folders = {file.parent.name for file in ROOT.glob("*/CMakeLists.txt")} - {"packaging", "tests"}
        self.assertLessEqual(folders, {re.sub("_tests?$", "", target) for target in targets})

    def test_plain_cmake_optimizes_the_path_of_requests(self):
        commands = subprocess.run(["ninja", "-C", self.build, "-t", "commands", "chainring_router"],
                                  stdout=subprocess.PIPE, text=True, check=True).stdout
        (command,) = re.findall(r".* -c .*router\.hot\.cc", commands)
        self.assertEqual(re.findall(r" -O\w", command), [" -O2"])

    def test_a_test_without_a_declaration_gets_everything(self):
        targets, packages = self.needs("-R", "^without a declaration$")
        self.assertEqual(targets, ["all"])
        self.assertLessEqual({"chromium", "iptables", "php-cli"}, set(packages))

    def test_cases_have_the_same_names_before_and_after_their_program_is_built(self):
        listing = subprocess.run(["ctest", "--test-dir", self.listing_folder(), "-N", "-R", "^base_test:"],
                                 stdout=subprocess.PIPE, text=True, check=True).stdout
        built = re.findall(r"Test +#\d+: (.*)", listing)
        self.assertNotEqual(built, [])
        self.assertCountEqual(re.findall(r"add_test\(\[==\[(base_test:.*)\]==\]", catalog(self.build)), built)

    def listing_folder(self):
        """A folder with the tests of the real build. ctest writes logs, which must not replace those of this run."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-needs-")))
        (folder / "CTestTestfile.cmake").write_text(f'subdirs("{os.environ["CHAINRING_BUILD"]}")', encoding="utf-8")
        return folder

    def test_names_are_read_as_the_compiler_reads_them(self):
        source = ('TEST_CASE("A: b", "[tag]") {}\n// TEST_CASE("gone") {}\n'
                  'TEST_CASE_METHOD(Rig,\n    "C: \\"d\\", "\n    "e") {}\n')
        self.assertEqual(case_names(source), ["A: b", 'C: "d", e'])


if __name__ == "__main__":
    unittest.main()
