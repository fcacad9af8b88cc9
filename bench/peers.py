"""Finds the programs of the servers that Chainring is compared with.

These are the current Redis and Valkey from conda-forge, which micromamba installs in build/peers on first use. Without
micromamba, Debian's redis-server is the only peer.
"""

import os
import pathlib
import shutil
import subprocess
import sys

FOLDER = pathlib.Path(__file__).resolve().parent.parent / "build" / "peers"
VERSIONS = {"redis": "8.8", "valkey": "9.1"}


def current(product: str, version: str | None = None) -> str | None:
    """The path of "redis" or "valkey", or None if it is not installed and micromamba is missing."""
    version = version or VERSIONS[product]
    prefix = FOLDER / f"{product}-{version}"
    program = prefix / "bin" / f"{product}-server"
    if not os.access(program, os.X_OK):
        if not shutil.which("micromamba"):
            return None
        package = f"{product}-server={version}"
        print(f"bench: installing {package} from conda-forge in {prefix}", file=sys.stderr)
        install = ["micromamba", "create", "-y", "-q", "-p", str(prefix), "--override-channels", "-c", "conda-forge"]
        if subprocess.run([*install, package], stdout=sys.stderr, check=False).returncode != 0:
            sys.exit(f"bench: micromamba could not install {package}; name a server with --peer instead")
    return str(program)


def all_current() -> list[str]:
    return [program for program in map(current, VERSIONS) if program]
