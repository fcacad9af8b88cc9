"""Prints the tests and the mutations of a guarantee or rule, which a page or a header defines.

A test names its rules in tags: TEST_CASE("...", "[writes-stay][reply-waits]"). A program that is one test has them on
lines of their own in its first comment or docstring. Names in other comments only cite a rule.
Whether a test notices when the rule is broken is shown by a mutation that `breaks` the rule, or by the simulator, whose
own mutations are in variants.txt. guarantees_test.py checks that every rule is covered.
"""

import argparse
import difflib
import glob
import os
import re
import textwrap

import run

PAGES = ["docs/guarantees.md", "docs/architecture.md", *sorted(glob.glob("docs/design/*.md", root_dir=run.ROOT))]
TAG = re.compile(r"\[([a-z]+(?:-[a-z]+)+)\]")
DEFINITION = re.compile(rf"^- \*\*{TAG.pattern}\*\* (.+(?:\n  +.+)*)", re.MULTILINE)
HEADERS = sorted(path for folder in os.listdir(run.ROOT) if folder != "build"
                 for path in glob.glob(f"{folder}/**/*.h", root_dir=run.ROOT, recursive=True))
# It ends with its paragraph, or at the next definition.
HEADER_DEFINITION = re.compile(rf"^ *// \*\*{TAG.pattern}\*\* (.+(?:\n *// (?!\*\*\[).+)*)", re.MULTILINE)
FIRST_COMMENT = re.compile(r'(?:(?://|#[ !]).*\n|#\n)*(?s:""".*?""")?')
TEST_CASE = re.compile(r'TEST_CASE(?:\(|_METHOD\(\w+,)\s*((?:"(?:[^"\\]|\\.)*"\s*)+)(?:,\s*"([^"]*)")?')


def rules():
    """{name: (page or header, what it says)}, in the order of the files."""
    found = {}
    for page in PAGES:
        for rule, words in DEFINITION.findall(run.read(os.path.join(run.ROOT, page))):
            words = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", " ".join(words.split()))
            found[rule] = page, words
    for header in HEADERS:
        for rule, words in HEADER_DEFINITION.findall(run.read(os.path.join(run.ROOT, header))):
            found[rule] = header, re.sub(r"\n *//", "", words)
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


def describe(rule):
    """REQUIRES: the rule is defined."""
    page, words = rules()[rule]
    tests = [test for tag, test in tagged_tests() if tag == rule]
    mutations = [mutation.name for mutation in run.load_all() if rule in mutation.breaks.split()]
    lines = [f"[{rule}] in {page}", textwrap.fill(words, 120)]
    for title, names in ("Tests:", tests), ("Mutations:", mutations):
        lines += ["", title, *(f"  {name}" for name in names or ["(none)"])]
    return "\n".join(lines)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rule", nargs="?", type=lambda name: name.strip("[]"),
                        help="a name such as writes-stay; without it, all names are listed")
    rule, known = parser.parse_args().rule, rules()
    if rule is None:
        print("\n".join(f"{name:<32} {page}" for name, (page, _) in known.items()))
    elif rule in known:
        print(describe(rule))
    else:
        similar = difflib.get_close_matches(rule, known, 1)
        parser.error(f"there is no rule '{rule}'" + (f"; did you mean '{similar[0]}'?" if similar else ""))


if __name__ == "__main__":
    main()
