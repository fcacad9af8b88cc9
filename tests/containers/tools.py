"""Finds the programs from conda-forge that the tests of containers use. It installs them in build/peers on first use.

`python3 tests/containers/tools.py [PROGRAM...]` installs these programs, or all of them, and prints their paths.
"""

import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "bench"))

import peers  # noqa: E402

# The package and the version of each program.
PACKAGES = {
    "helm": ("kubernetes-helm", "4.2"),
    "kubectl": ("kubernetes-client", "1.34"),
    "kube-apiserver": ("kubernetes-server", "1.34"),
    "kube-controller-manager": ("kubernetes-server", "1.34"),
    "etcd": ("etcd", "3.4"),
    "docker-compose": ("docker-compose", "5.5"),
    "actionlint": ("actionlint", "1.7"),
}


def path(program: str) -> str:
    """The path of one of the programs in PACKAGES."""
    package, version = PACKAGES[program]
    found = peers.installed(package, version, program)
    if found is None:
        sys.exit(f"the tests of containers need micromamba, which installs {program} from conda-forge")
    return found


if __name__ == "__main__":
    print("\n".join(map(path, sys.argv[1:] or PACKAGES)))
