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


def installed(package: str, version: str, program: str, name: str | None = None) -> str | None:
    """The path of a program of a conda-forge package, or None if it is not installed and micromamba is missing."""
    prefix = FOLDER / f"{name or package}-{version}"
    path = prefix / "bin" / program
    if not os.access(path, os.X_OK):
        if not shutil.which("micromamba"):
            return None
        wanted = f"{package}={version}"
        print(f"installing {wanted} from conda-forge in {prefix}", file=sys.stderr)
        install = ["micromamba", "create", "-y", "-q", "-p", str(prefix), "--override-channels", "-c", "conda-forge"]
        if subprocess.run([*install, wanted], stdout=sys.stderr, check=False).returncode != 0:
            sys.exit(f"micromamba could not install {wanted}")
    return str(path)


def current(product: str, version: str | None = None) -> str | None:
    """The path of "redis" or "valkey", or None if it is not installed and micromamba is missing."""
    return installed(f"{product}-server", version or VERSIONS[product], f"{product}-server", product)
