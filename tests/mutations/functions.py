"""Finds functions in C++ sources by their names, and pieces of code in them by their tokens.

So a mutation still fits when the code around it changes, is formatted anew, or moves to another file.
"""

import dataclasses
import re

TOKEN = re.compile(
    r"""//[^\n]*|/\*.*?\*/                         # comments
      | alignas\([^()]*\)                          # it would look like a function
      | ^[ \t]*\#(?:[^\n]*\\\n)*[^\n]*             # directives
      | R"(?P<end>[^()\\\s]*)\(.*?\)(?P=end)"      # texts
      | "(?:[^"\\\n]|\\.)*" | '(?:[^'\\\n]|\\.)*'
      | [A-Za-z_]\w* | \d(?:[\w.]|'\w)* | :: | -> | [^\s\w]""",
    re.VERBOSE | re.DOTALL | re.MULTILINE,
)
SKIPPED = re.compile(r"//|/\*|[ \t]*#|alignas\(")
OPENING = {"(": ")", "{": "}", "[": "]"}
SCOPES = ("class", "struct", "union", "enum")


@dataclasses.dataclass
class Function:
    name: str  # with the classes that it belongs to, without namespaces: "Chains::append"
    first: int  # the tokens of the braces around its body
    last: int


class Source:
    """The tokens of a file without comments and directives, and the functions that it defines."""

    def __init__(self, text):
        found = [match for match in TOKEN.finditer(text) if not SKIPPED.match(match[0])]
        self.text = text
        self.tokens = [match[0] for match in found]
        self.spans = [match.span() for match in found]
        self.functions = []
        self._read_scope(0, len(self.tokens), [])

    def find(self, function, code):
        """Where the code's tokens stand in the function, as pairs of offsets in the text."""
        wanted = tokens_of(code)
        for first in range(function.first, function.last + 2 - len(wanted)):
            if self.tokens[first : first + len(wanted)] == wanted:
                yield self.spans[first][0], self.spans[first + len(wanted) - 1][1]

    def body_of(self, function):
        """The offsets of the function's body in the text, with its braces."""
        return self.spans[function.first][0], self.spans[function.last][1]

    def _end_of(self, at):
        """The token that closes the bracket at `at`."""
        closing, depth = OPENING[self.tokens[at]], 0
        for index in range(at, len(self.tokens)):
            if self.tokens[index] == self.tokens[at]:
                depth += 1
            elif self.tokens[index] == closing:
                depth -= 1
                if depth == 0:
                    return index
        return len(self.tokens) - 1

    def _read_scope(self, at, end, classes):
        """Reads the declarations of a namespace or class."""
        begin = at
        while at < end:
            token = self.tokens[at]
            if token == ";" or (token == ":" and self.tokens[at - 1] in ("public", "private", "protected")):
                begin = at = at + 1
            elif token == "template":
                at = begin = self._behind_angles(at + 1)
            elif token == "(":
                at = begin = self._read_function(begin, at, classes)
            elif token == "=":  # a value, which may hold lambdas
                while at < end and self.tokens[at] != ";":
                    at = self._end_of(at) + 1 if self.tokens[at] in OPENING else at + 1
            elif token == "{":
                close = self._end_of(at)
                head = self.tokens[begin:at]
                if "enum" not in head:
                    name = next((head[i + 1] for i, word in enumerate(head[:-1]) if word in SCOPES), None)
                    self._read_scope(at + 1, close, classes + [name] if name else classes)
                at = begin = close + 1
            else:
                at += 1

    def _behind_angles(self, at):
        depth = 0
        while True:
            depth += {"<": 1, ">": -1}.get(self.tokens[at], 0)
            at += 1
            if depth == 0:
                return at

    def _before_angles(self, at):
        depth = 0
        while True:
            depth += {">": 1, "<": -1}.get(self.tokens[at], 0)
            at -= 1
            if depth == 0:
                return at

    def _read_function(self, begin, at, classes):
        """Reads what has its first parenthesis at `at`, and returns where the next declaration begins."""
        first = at - 1
        words = [self.tokens[first]]
        while first - 2 >= begin and self.tokens[first - 1] == "::":
            first -= 2
            if self.tokens[first] == ">":
                first = self._before_angles(first)
            words.insert(0, self.tokens[first])
        name = "::".join(words)
        at = self._end_of(at) + 1
        if at < len(self.tokens) and self.tokens[at] == "(":  # operator()
            at = self._end_of(at) + 1
        in_members = False
        while at < len(self.tokens):
            token = self.tokens[at]
            if token == ";":
                return at + 1
            if token == ":":
                in_members = True
            elif token == "{" and not (in_members and re.match(r"\w", self.tokens[at - 1])):
                close = self._end_of(at)
                self.functions.append(Function("::".join(classes + [name]), at, close))
                return close + 1
            at = self._end_of(at) + 1 if token in OPENING else at + 1
        return at


def tokens_of(code):
    return [match[0] for match in TOKEN.finditer(code) if not re.match(r"//|/\*", match[0])]
