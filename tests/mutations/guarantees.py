"""Writes tests/guarantees.md: which tests check each guarantee and rule of the manual.

A test says so by its tags: TEST_CASE("...", "[writes-stay][reply-waits]"). A program that is one test has them on lines
of their own in its first comment or docstring. Names in other comments only cite a rule.
Whether a test notices when the rule is broken is shown by a mutation that `breaks` the rule, or by the simulator, whose
own mutations are in variants.txt. Run this file after a change of tags; guarantees_test.py compares.
"""

import glob
import os
import re

import run

TABLE = os.path.join(run.ROOT, "tests", "guarantees.md")
PAGES = ["docs/guarantees.md", *sorted(glob.glob("docs/design/*.md", root_dir=run.ROOT))]
GIST_LENGTH_MAX = 90
TAG = re.compile(r"\[([a-z]+(?:-[a-z]+)+)\]")
DEFINITION = re.compile(rf"^- \*\*{TAG.pattern}\*\* (.+(?:\n  +.+)*)", re.MULTILINE)
FIRST_COMMENT = re.compile(r'(?:(?://|#[ !]).*\n|#\n)*(?s:""".*?""")?')
TEST_CASE = re.compile(r'TEST_CASE(?:\(|_METHOD\(\w+,)\s*((?:"(?:[^"\\]|\\.)*"\s*)+)(?:,\s*"([^"]*)")?')
TITLE = """# Guarantees and rules, and what checks them

Made by `tests/mutations/guarantees.py` from the tests' tags. Each name leads to the page that has the rule in full.
`./dev mutate` breaks them one at a time, and shows that the tests notice.

| name | in short | tests | mutations |
| --- | --- | --- | --- |
"""

def rules():
    """{name: (page, what it says, cut short)}, in the order of the pages."""
    found = {}
    for page in PAGES:
        for rule, words in DEFINITION.findall(run.read(os.path.join(run.ROOT, page))):
            words = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", " ".join(words.split()))
            if len(words) > GIST_LENGTH_MAX:
                words = words[:GIST_LENGTH_MAX].rsplit(" ", 1)[0] + " ..."
            found[rule] = page, words
    return found


def program_tags(text):
    """The tags of a program that is one test. A file of test cases has none."""
    if TEST_CASE.search(text):
        return []
    lines = FIRST_COMMENT.match(text).group().splitlines()
    return [tag for line in lines if not TAG.sub("", line).strip('/#" ') for tag in TAG.findall(line)]


def tagged_tests(root=run.ROOT):
    """(rule, test) for each tag: a test case's name, or the file of a program that is one test."""
    for folder, names, files in os.walk(os.path.join(root, "tests")):
        names.sort()
        for file in sorted(files):
            if not file.endswith((".cc", ".py", ".sh")) or folder.endswith("mutations"):
                continue
            text = run.read(os.path.join(folder, file))
            for literals, tags in TEST_CASE.findall(text):
                name = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', literals))
                yield from ((rule, name) for rule in TAG.findall(tags))
            path = os.path.relpath(os.path.join(folder, file), os.path.join(root, "tests"))
            for rule in program_tags(text):
                yield rule, path

def table():
    tests, mutations = {}, {}
    for rule, test in tagged_tests():
        tests.setdefault(rule, []).append(test)
    for mutation in run.load_all():
        for rule in mutation.breaks.split():
            mutations.setdefault(rule, []).append(mutation.name)
    rows = []
    for rule, (page, gist) in rules().items():
        cells = (", ".join(f"`{name}`" for name in names.get(rule, [])) for names in (tests, mutations))
        rows.append(" | ".join((f"| [{rule}](../{page})", gist, *cells)) + " |\n")
    return TITLE + "".join(rows)

if __name__ == "__main__":
    run.write(TABLE, table())
