"""Writes tests/guarantees.md: which tests check each guarantee and rule of docs/consistency.md.

A test says so by its tags: TEST_CASE("...", "[writes-stay][reply-waits]"). Programs that are one test say it in a comment or docstring.
Whether a test notices when the rule is broken is shown by a mutation that `breaks` the rule, or by the simulator, whose
own mutations are in variants.txt. Run this file after a change of tags; guarantees_test.py compares.
"""

import os
import re

import run

TABLE = os.path.join(run.ROOT, "tests", "guarantees.md")
PAGE = os.path.join(run.ROOT, "docs", "consistency.md")
GIST_LENGTH_MAX = 90
NUMBER = r"[GRT]\d+"
TAG = re.compile(rf"\[({NUMBER})\]")
TEST_CASE = re.compile(r'TEST_CASE\(\s*((?:"(?:[^"\\]|\\.)*"\s*)+)(?:,\s*"([^"]*)")?')
TITLE = """# Guarantees and rules, and what checks them

Made by `tests/mutations/guarantees.py` from the tests' tags. [docs/consistency.md](../docs/consistency.md) has the
guarantees (G) and rules (R, T) in full. `./dev mutate` breaks them one at a time, and shows that the tests notice.

| number | in short | tests | mutations |
| --- | --- | --- | --- |
"""


def gists(page):
    """What the page says of each number, cut short."""
    text = {}
    for number, words in re.findall(rf"^[#*\- ]*({NUMBER})\b\**:?\s*(.+(?:\n  +.+)*)", page, re.MULTILINE):
        words = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", " ".join(words.split()))
        if len(words) > GIST_LENGTH_MAX:
            words = words[:GIST_LENGTH_MAX].rsplit(" ", 1)[0] + " ..."
        text.setdefault(number, words)
    return text


def tagged_tests(root=run.ROOT):
    """(number, test) for each tag: a test case's name, or the file of a program that is one test."""
    for folder, names, files in os.walk(os.path.join(root, "tests")):
        names.sort()
        for file in sorted(files):
            if not file.endswith((".cc", ".py", ".sh")) or folder.endswith("mutations"):
                continue
            text = run.read(os.path.join(folder, file))
            for literals, tags in TEST_CASE.findall(text):
                name = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', literals))
                yield from ((number, name) for number in TAG.findall(tags))
            path = os.path.relpath(os.path.join(folder, file), os.path.join(root, "tests"))
            for number in sorted(set(TAG.findall(TEST_CASE.sub("", text)))):
                yield number, path


def in_order(number):
    return "GRT".index(number[0]), int(number[1:])


def table():
    tests, mutations = {}, {}
    for number, test in tagged_tests():
        tests.setdefault(number, []).append(test)
    for mutation in run.load_all():
        for number in mutation.breaks.split():
            mutations.setdefault(number, []).append(mutation.name)
    text = gists(run.read(PAGE))
    rows = []
    for number in sorted({*text, *tests, *mutations}, key=in_order):
        cells = (", ".join(f"`{name}`" for name in names.get(number, [])) for names in (tests, mutations))
        rows.append(" | ".join(("| " + number, text.get(number, ""), *cells)) + " |\n")
    return TITLE + "".join(rows)


if __name__ == "__main__":
    run.write(TABLE, table())
