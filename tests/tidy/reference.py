"""Rules that tie the written pages of the reference to the code. Findings are as in rules.py.

The code has the lines of the log and the names in the status, but no table of their meanings. So docs/log.md and most
of docs/status.md cannot be generated.
"""

import re

from source import TOKEN, line_of, top_folder

COMPLAINT = re.compile(r"\blog_?(?:\.|->)(?:(?:stranger_)?warning|error)\(")
TEXT_SHORTEST = 12  # shorter pieces of a line say nothing by themselves


def texts_of_call(text, start):
    """The string literals of the call whose arguments begin at `start`; those side by side are one."""
    texts, depth, position, together = [], 1, start, False
    while depth > 0 and position < len(text):
        literal = re.match(r'"((?:\\.|[^"\\\n])*)"', text[position:])
        if literal:
            piece = re.sub(r"\\(.)", r"\1", literal.group(1))
            texts[-1:] = [texts[-1] + piece] if together else texts[-1:] + [piece]
            position += literal.end()
            together = True
            continue
        depth += {"(": 1, ")": -1}.get(text[position], 0)
        together = together and text[position].isspace()
        position += 1
    return texts


def complaints(tree):
    """What is logged as a warning or an error is explained to operators."""
    explained = " ".join(tree.files.get("docs/log.md", "").split())
    for path in tree.cpp():
        if top_folder(path) == "tests":
            continue
        text = tree.files[path]
        for call in COMPLAINT.finditer(text):
            for piece in texts_of_call(text, call.end()):
                words = " ".join(piece.split()).strip(":;,( ")
                if len(words) >= TEXT_SHORTEST and words not in explained:
                    yield path, line_of(text, call.start()), f"is not in docs/log.md: {words}"


QUOTE = re.compile(r"(`+)(.+?)\1")
WORD = re.compile(r"[\w-]+")


def quotes_in_first_column(page):
    """(line, text) of all that stands in backquotes in the first cell of a table's row, if that cell begins so."""
    for row in re.finditer(r"(?m)^\| (`.*?) \|(?!.*\n\| ---)", page):
        for _, text in QUOTE.findall(row.group(1)):
            yield line_of(page, row.start()), text


def phrases_of_program(tree):
    """Each run of three words in a string literal of the product, and each literal that has only two."""
    phrases = set()
    for path in tree.cpp():
        if top_folder(path) in ("tests", "bench"):
            continue
        for token in TOKEN.finditer(re.sub(r'"\s+"', "", tree.files[path])):
            if token.group().startswith('"'):
                words = WORD.findall(re.sub(r"\\.", " ", token.group()))
                phrases.update([tuple(words)] if len(words) == 2 else zip(words, words[1:], words[2:]))
    return phrases


def is_made_of(text, phrases):
    """A line is put together from literals and values, so a single word may be in no phrase. Two in a row may not."""
    words = tuple(WORD.findall(text))
    covered = {start + offset for start in range(len(words)) for size in (2, 3)
               if words[start:start + size] in phrases for offset in range(size)}
    return len(words) < 3 or all(index in covered or index + 1 in covered for index in range(len(words) - 1))


def quoted_lines(tree):
    """A line that docs/log.md quotes is still in the program."""
    phrases = phrases_of_program(tree)
    for line, quote in quotes_in_first_column(tree.files.get("docs/log.md", "")):
        for piece in quote.split("..."):
            if not is_made_of(piece, phrases):
                yield "docs/log.md", line, f"quotes what the program does not say: {piece.strip()}"


REPORTS = ("coordinator/report/reports.h", "cli/commands/top_view.cc")
STATES = "coordinator/report/states.h"
PROBLEMS = "protocol/wire/problem_rows.inc"
RELEASED_NAMES = {"short_of": "short", "catching_up": "catching up"}


def reported_names(tree):
    """(path, line, name) of each JSON key, and of each state that such a key can have."""
    reports = {path: tree.files.get(path, "") for path in REPORTS}
    lists = [(path, match) for path, text in reports.items()
             for match in re.finditer(r"BOOST_DESCRIBE_STRUCT\([\w:]+, \(\w*\),\s*\((?P<names>[^)]*)", text)]
    used = set(re.findall(r"\w+", " ".join(reports.values())))
    states = re.finditer(r"ENUM_CLASS\((?P<type>\w+), \w+, unknown,(?P<names>[^)]*)", tree.files.get(STATES, ""))
    lists += [(STATES, match) for match in states if match["type"] in used]
    for path, match in lists:
        for name in re.findall(r"\w+", match["names"]):
            yield path, line_of(tree.files[path], match.start()), RELEASED_NAMES.get(name, name)


def status_names(tree):
    """docs/status.md names every reported key and state, and none of its rows explains one that is gone."""
    page = tree.files.get("docs/status.md", "")
    reported = set(re.findall(r"PROBLEM\(\s*(\w+)", tree.files.get(PROBLEMS, "")))
    for path, line, name in reported_names(tree):
        reported.add(name)
        if f"`{name}`" not in page:
            yield path, line, f"is not in docs/status.md: {name}"
    for line, name in quotes_in_first_column(page):
        if name not in reported:
            yield "docs/status.md", line, f"explains {name}, which no report has"
