"""Reads the pages of the manual whose examples the tests run."""

import pathlib
import re

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"


def text_of(page):
    return (DOCS / page).read_text(encoding="utf-8")


def blocks(page, language):
    """Returns all code blocks of this language, as one text."""
    return "".join(re.findall(rf"(?ms)^```{language}\n(.*?)^```$", text_of(page)))


def recommended_users():
    """Returns {name: rules} from the `user` lines of the page on security."""
    lines = re.findall(r"(?m)^user (\S+) on (.+)$", blocks("operations/security.md", "acl"))
    return {name: rules.split() for name, rules in lines}
