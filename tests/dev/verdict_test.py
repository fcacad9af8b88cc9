"""The end of `./dev test`, from the report of a real ctest."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

FAILING = r"""
add_test(wrong sh -c [[seq 100; printf '\377\033<\n'; echo 'FAILED (errors=1)'; echo a log; exit 1]])
add_test(missing ./no-such-program)
add_test(endless tail -f /dev/null)
set_tests_properties(endless PROPERTIES TIMEOUT 0.1)
"""


def verdict(tests):
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "CTestTestfile.cmake").write_text(tests, encoding="utf-8")
        report = f"{folder}/report.xml"
        subprocess.run(["ctest", "--test-dir", folder, "--output-junit", report], capture_output=True, check=False)
        script = pathlib.Path(__file__).with_name("verdict.py")
        return subprocess.check_output([sys.executable, script, report], text=True).splitlines()


class Verdict(unittest.TestCase):
    def test_it_is_one_line_when_all_tests_pass(self):
        self.assertEqual(verdict("add_test(good echo fine)"), ["1 passed, 0 failed"])

    def test_it_follows_the_output_and_the_names_of_the_failed_tests(self):
        lines = verdict("add_test(good echo fine)" + FAILING)
        self.assertEqual(lines[-4:], ["failed: wrong", "failed: missing", "failed: endless", "1 passed, 3 failed"])
        self.assertEqual({"1", "100", "a log", "fine"} & set(lines), {"100"})


if __name__ == "__main__":
    unittest.main()
