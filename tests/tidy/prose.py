"""Rules on what people read: pages, and the comments of code. Findings are as in rules.py."""

import posixpath
import re

from source import TOKEN, line_of

FENCED = re.compile(r"(?ms)^```.*?^```")
SCRIPT_TOKEN = re.compile(r'(?s:""".*?""")' r'|"(?:\\.|[^"\\\n])*"' r"|'(?:\\.|[^'\\\n])*'|(?<!\S)#.*")
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)")
FILE = re.compile(r"(?<![\w/.*<>$}-])\w[\w/-]*\.(?:h|cc|inc|py|sh|js|md|txt|cmake|svg)\b|(?<=`)\w[\w/-]*(?=/`)")
NO_FILE_OF_OURS = re.compile(r"build\b|x\.\w+$|shop\.py$|Node\.js$")  # outputs, placeholders and names
BARE_NAME = re.compile(r"`([A-Za-z_][\w:/]*)(?:\(\))?`")

RULE = r"[a-z]{2,}(?:-[a-z]+)+"
DEFINITION = re.compile(rf"(?m)^(?:-| *//) \*\*\[({RULE})\]\*\*")
LAST_ARGUMENT = rf"(?<=[A-Z] )\[{RULE}\]`"  # in the syntax of a command
CITATION = re.compile(rf"(?!{LAST_ARGUMENT})\[{RULE}(?:,[\s/#]+{RULE})*\](?!\()")
RULE_NUMBER = re.compile(r"\b[GRT][1-9]\d?\b")


def passages(tree):
    """(path, offset, text) of each page, docstring, and run of comment lines."""
    for path, text in sorted(tree.files.items()):
        if path.endswith(".md"):
            yield path, 0, text
            continue
        start = end = 0
        for token in (TOKEN if path.endswith((".h", ".cc", ".inc")) else SCRIPT_TOKEN).finditer(text):
            if token.group().startswith(("/", "#", '"""')):
                if text[end : token.start()].strip():
                    yield path, start, text[start:end]
                    start = token.start()
                end = token.end()
        yield path, start, text[start:end]


def mentions(tree, pattern):
    """(path, line, what matches) in all passages."""
    for path, offset, text in passages(tree):
        for match in pattern.finditer(text):
            yield path, line_of(tree.files[path], offset + match.start()), match.group()


def files_and_folders(tree):
    return {path.rsplit("/", cut)[0] for path in tree.paths for cut in range(path.count("/") + 1)}


def anchors(page):
    """As GitHub makes them of headings."""
    headings = re.findall(r"(?m)^#+ (.*)", FENCED.sub("", page))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links(tree):
    """A link leads to a file or folder, and to a heading there."""
    there = files_and_folders(tree)
    for path in tree.select(".md"):
        for match in LINK.finditer(tree.files[path]):
            file, anchor = match.groups()
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), file)) if file else path
            line = line_of(tree.files[path], match.start())
            if target not in there:
                yield path, line, f"links to {target}, which is not there"
            elif anchor and anchor not in anchors(tree.files.get(target, "")):
                yield path, line, f"links to #{anchor}, which is no heading of {target}"


def named_files(tree):
    """A file or folder that a text names is there. The beginning of its path may be left out."""
    ends = {path.split("/", cut)[-1] for path in files_and_folders(tree) for cut in range(path.count("/") + 1)}
    for path, line, name in mentions(tree, FILE):
        if name not in ends and not NO_FILE_OF_OURS.match(name):
            yield path, line, f"names {name}, which is not there"


def readme_names(tree):
    """A name in backquotes in a folder's README is that of a file or folder, or stands in code. Comments do not count,
    and code of tests only for their own README: old names live on in both."""
    in_paths = set(re.findall(r"\w+", " ".join(tree.paths)))
    in_product, in_tests = set(), set()
    for path, text in tree.files.items():
        if not path.endswith(".md"):
            names = in_tests if path.startswith("tests/") else in_product
            names.update(re.findall(r"\w+", re.sub(r"(?://|# ).*", "", text)))
    for path in tree.select("/README.md"):
        known = in_paths | in_product | (in_tests if path.startswith("tests/") else set())
        for match in BARE_NAME.finditer(tree.files[path]):
            if not known.issuperset(re.findall(r"\w+", match.group(1))):
                yield path, line_of(tree.files[path], match.start()), f"names {match.group()}, which is not there"


def named_rules(tree):
    """A rule of the protocol is defined once, by a list item of a page or in a header, and cited by that name."""
    defined = set()
    for path in (*tree.select(".md"), *tree.select(".h")):
        for match in DEFINITION.finditer(tree.files[path]):
            if match.group(1) in defined:
                yield path, line_of(tree.files[path], match.start()), f"defines [{match.group(1)}] again"
            defined.add(match.group(1))
    for path, line, citation in mentions(tree, CITATION):
        for name in set(re.findall(RULE, citation)) - defined:
            yield path, line, f"cites [{name}], which no page or header defines"
    for path, line, number in mentions(tree, RULE_NUMBER):
        yield path, line, f"cites a rule as {number}; rules have names"
