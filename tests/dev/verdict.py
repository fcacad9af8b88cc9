"""Prints the end of `./dev test` from ctest's JUnit report: verdict.py FILE.

It repeats the last lines of each failed test, because ctest prints them among thousands of tests that passed.
"""

import sys
from xml.etree import ElementTree

OUTPUT_LINES_MAX = 40


def last_lines(test):
    lines = test.findtext("system-out", "").splitlines()
    # Only the logs of processes follow this line of unittest.
    end = next((number for number, line in enumerate(lines, start=1) if line.startswith("FAILED (")), len(lines))
    return lines[:end][-OUTPUT_LINES_MAX:]


def main():
    tests = ElementTree.parse(sys.argv[1]).findall("testcase")
    failed = [test for test in tests if test.get("status") != "run"]  # A test that could not start has failed too.
    for test in failed:
        print(f"---- {test.get('name')}", *last_lines(test), sep="\n")
    for test in failed:
        print(f"failed: {test.get('name')}")
    print(f"{len(tests) - len(failed)} passed, {len(failed)} failed")


if __name__ == "__main__":
    main()
