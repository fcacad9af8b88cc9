"""The servers that Chainring can be compared with, and those of their options that are not played.

The grammar comes from the oracle's own COMMAND DOCS. A command or an option is therefore played if the oracle documents
it, unless Chainring does not know the command or NOT_PLAYED names it.
"""

import pathlib
import sys

from harness import RedisServer

NAMES = ("debian", "redis", "valkey")
current = "debian"  # choose() sets it

_LACKING = "Chainring does not have this option."
# {oracle: {command: (tokens, reason)}}. The arguments with these tokens are left out. None stands for the command.
NOT_PLAYED = {
    "debian": {},
    "redis": {
        "xadd": ({"IDMP", "IDMPAUTO"}, _LACKING),
    },
    "valkey": {
        **dict.fromkeys(("geosearch", "geosearchstore"), ({"BYPOLYGON"}, _LACKING)),
        "zscan": ({"NOSCORES"}, _LACKING),
    },
}


def choose(name, version=None):
    """Makes RedisServer start this oracle. The current Redis and Valkey are installed on first use."""
    global current
    current = name
    if name == "debian":
        return
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))
    import peers
    program = peers.current(name, version)
    if program is None:
        sys.exit(f"--oracle {name} needs micromamba, which installs the server from conda-forge")
    RedisServer.PROGRAM = program


def played(docs):
    """The reply to COMMAND DOCS without what NOT_PLAYED names."""
    kept = {}
    for name, told in docs.items():
        tokens, _ = NOT_PLAYED[current].get(name, (set(), None))
        if tokens is not None:
            kept[name] = {**told, "arguments": _without(told.get("arguments", []), tokens),
                          "subcommands": played(told.get("subcommands", {}))}
    return kept


def _without(arguments, tokens):
    """A choice or a block of which nothing is left is removed as well."""
    kept = []
    for argument in arguments:
        if "arguments" in argument:
            argument = {**argument, "arguments": _without(argument["arguments"], tokens)}
        if argument.get("token") not in tokens and argument.get("arguments") != []:
            kept.append(argument)
    return kept
