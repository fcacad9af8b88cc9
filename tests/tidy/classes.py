"""Counts the methods and data members of C++ classes. It reads formatted code of this project, not all of C++."""

import re

from source import code_only, line_of

CLASS = re.compile(r"(?<!enum )\b(?:class|struct) (?:alignas\(\w+\) )?([\w:]+)(?: final)?(?:\s+:[^;{]*)? \{")
NO_MEMBER = re.compile(r"(?:class|struct|enum|using|friend|static_assert)\b")
TEMPLATE_ARGUMENTS = re.compile(r"<[^<>]*>")


def declarations(code, start):
    """The declarations of the class whose body begins at `start`, without what stands in braces and parentheses."""
    depth, text = 0, ""
    for position in range(start, len(code)):
        character = code[position]
        depth -= character in ")}"
        if depth < 0:
            return
        if depth == 0:
            text += character
            if character == ";" or (character == "}" and code[position + 1] not in ",;"):
                yield re.sub(r"\b(?:public|protected|private):", "", text).strip()
                text = ""
        depth += character in "({"


def classes(text):
    """(name, line, methods, members) of each class. Constants, constructors and what is deleted do not count."""
    code = code_only(text)
    for match in CLASS.finditer(code):
        name, methods, members = match.group(1), 0, 0
        for declaration in declarations(code, match.end()):
            while TEMPLATE_ARGUMENTS.search(declaration):
                declaration = TEMPLATE_ARGUMENTS.sub("", declaration)
            declaration = declaration.removeprefix("template").strip()
            if NO_MEMBER.match(declaration) or re.search(rf"\b{name}\(|= (?:delete|default);", declaration):
                continue
            if "(" in declaration.split(" = ")[0]:
                methods += 1
            elif not declaration.startswith(("static", "{")):
                members += 1
        yield name, line_of(code, match.start()), methods, members
