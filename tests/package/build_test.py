"""Builds the files of a release as a user would, and runs a cluster from each program in them.

It clones the last commit, and runs `./dev release` there without the compiler cache. It prints the time and the peak
memory of the largest process. The time gets no verdict, but a compiler that runs away is stopped.
"""

import argparse
import os
import pathlib
import resource
import subprocess
import sys
import tempfile
import time

from harness import Cluster

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROCESS_BYTES_MAX = 2 << 30
PROCESS_CPU_SECONDS_MAX = 20 * 60
MOVE = "return redis.call('rpush', KEYS[2], redis.call('getdel', KEYS[1]))"


def build(tree):
    subprocess.run(["git", "clone", "--quiet", ROOT, tree], check=True)
    environment = {name: value for name, value in os.environ.items() if name not in ("PYTHONPATH", "CHAINRING_BINARY")}
    began = time.monotonic()
    subprocess.run(["prlimit", f"--cpu={PROCESS_CPU_SECONDS_MAX}", "./dev", "release"], cwd=tree, check=True,
                   env={**environment, "CCACHE_DISABLE": "1"})
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    print(f"./dev release took {(time.monotonic() - began) / 60:.1f} minutes, and "
          f"{(used.ru_utime + used.ru_stime) / 60:.1f} minutes of CPU time. "
          f"Its largest process took {used.ru_maxrss >> 10} MiB.", flush=True)
    if used.ru_maxrss << 10 > PROCESS_BYTES_MAX:
        sys.exit(f"No process of the build may take more than {PROCESS_BYTES_MAX >> 20} MiB.")


def unpack(files, folder):
    """Returns the program of each file that has one, by the name of that file."""
    subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=files, check=True)
    [package], [archive] = files.glob("*.deb"), files.glob("*.tar.gz")
    subprocess.run(["dpkg-deb", "--extract", package, folder / "package"], check=True)
    subprocess.run(["tar", "-xf", archive, "-C", folder], check=True)
    return {package.name: folder / "package/usr/bin/chainring",
            archive.name: folder / archive.name.removesuffix(".tar.gz") / "bin/chainring"}


def run_cluster(program):
    cluster = Cluster("--lease-ms", 2000)
    cluster.program = str(program)
    keys = [f"key:{number}" for number in range(1000)]
    with cluster:
        with cluster.client() as client:
            assert client.pipeline([("SET", key, key) for key in keys]) == ["OK"] * len(keys)
            assert client.pipeline([("MULTI",), ("INCR", "a"), ("SADD", "b", "x"), ("EXEC",)])[-1] == [1, 1]
            assert client.call("EVAL", MOVE, 2, "a", "list") == 1
            assert client.call("LOCK", "ACQUIRE", "lock:a", "me", "TTL", 600_000)[0] > 0
        cluster.stop()
        cluster.start()
        with cluster.client() as client:
            assert client.call("MGET", *keys) == [key.encode() for key in keys]
            assert client.call("BLPOP", "list", 0) == [b"list", b"1"]
            assert client.call("LOCK", "RELEASE", "lock:a", "me") == 1


def main():
    parser = argparse.ArgumentParser(prog="./dev test from-clone", description=__doc__)
    parser.add_argument("--built", type=pathlib.Path, metavar="TREE",
                        help="build nothing, and use the files that ./dev release has made in this checkout")
    tree = parser.parse_args().built
    with tempfile.TemporaryDirectory(prefix="chainring-package-") as name:
        folder = pathlib.Path(name)
        if tree is None:
            tree = folder / "clone"
            build(tree)
        for file, program in unpack(tree / "build/dist", folder).items():
            run_cluster(program)
            print(f"A cluster from {file} has served requests, and has kept its data over a restart.", flush=True)


if __name__ == "__main__":
    main()
