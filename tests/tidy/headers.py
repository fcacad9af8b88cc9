"""Compiles each header alone, except those whose own .cc shows it by including them first (rule own-header-first).

A header that compiled is not compiled again until it, a header of the project that it includes, or the compiler
changes: the digests of what passed are kept in the cache file.

Most of the time goes into what many headers share, so a few headers are precompiled. A header gets one of them only if
it includes that one anyway. So a missing include still shows.
"""

import argparse
import concurrent.futures
import functools
import hashlib
import itertools
import os
import subprocess
import sys
import tempfile

from source import Tree, quoted_includes, system_includes

JOBS_MAX = 2  # each takes up to a gigabyte
DIGESTS_MAX = 5000  # the cache file serves several checkouts
SYSTEM_HEADER_WEIGHT = 8  # it takes about as long as so many headers of the project
PRECOMPILING_WEIGHT = 4  # it takes about as long as so many checks of the same header


@functools.cache
def includes(tree, path):
    """The headers of the project, and those of the system, that the file names."""
    text = tree.files[path]
    return ({name for name, _ in quoted_includes(text) if name in tree.files},
            {name for name, _ in system_includes(text)})


def closure(tree, path):
    """The header and all headers of the project that it includes, however deep."""
    seen, left = set(), {path}
    while left:
        seen |= left
        left = {name for part in left for name in includes(tree, part)[0]} - seen
    return seen


def weight(tree, path):
    """Estimates how long the header takes to compile."""
    parts = closure(tree, path)
    return len(parts) + SYSTEM_HEADER_WEIGHT * len({name for part in parts for name in includes(tree, part)[1]})


def group_by_shared_header(tree, paths):
    """Returns the paths by the header that is worth precompiling for them, which is None for the rest."""
    users = {}
    for path in paths:
        for part in sorted(closure(tree, path)):
            if part.endswith(".h"):
                users.setdefault(part, []).append(path)
    weights = {None: 0, **{part: weight(tree, part) for part in users}}
    chosen = dict.fromkeys(paths)

    def gain(part):
        saved = sum(max(0, weights[part] - weights[chosen[path]]) for path in users[part])
        return saved - PRECOMPILING_WEIGHT * weights[part]

    while users and gain(best := max(users, key=gain)) > 0:
        for path in users[best]:
            chosen[path] = max(chosen[path], best, key=weights.get)
    return {shared: [path for path in paths if chosen[path] == shared] for shared in chosen.values()}


def digest(tree, path, compiler_version):
    whole = hashlib.sha256(compiler_version.encode())
    for part in sorted(closure(tree, path)):
        whole.update(part.encode() + b"\0" + tree.files[part].encode() + b"\0")
    return whole.hexdigest()


def headers_to_check(tree):
    return [path for path in tree.select(".h") if path[: -len(".h")] + ".cc" not in tree.files]


def errors_of(command, source=""):
    """What the compiler has to say; empty when it succeeds."""
    run = subprocess.run(command, input=source, capture_output=True, text=True, check=False,
                         env={**os.environ, "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"})  # large pages are faster
    return run.stderr if run.returncode != 0 else ""


def compile_group(command, shared, paths):
    """Returns each path with its errors."""
    with tempfile.TemporaryDirectory(prefix="chainring-headers-") as folder:
        if shared:
            first = os.path.join(folder, "shared.h")
            with open(first, "w", encoding="utf-8") as file:
                file.write(f'#include "{shared}"\n')
            if errors := errors_of([*command, "-o", first + ".gch", "-x", "c++-header", first]):
                return [(path, errors) for path in paths]
            command = [*command, "-include", first]
        command = [*command, "-fsyntax-only", "-x", "c++", "-"]
        return [(path, errors_of(command, f'#include "{path}"\n')) for path in paths]


def read_passed(cache):
    """The newest digests come first."""
    try:
        with open(cache, encoding="utf-8") as file:
            return file.read().split()
    except FileNotFoundError:
        return []


def main():
    parser = argparse.ArgumentParser(description="Compiles each header alone.")
    parser.add_argument("--root", required=True)
    parser.add_argument("--compiler", required=True)
    parser.add_argument("--cache", required=True, help="file that remembers what compiled")
    parser.add_argument("flags", nargs="*", help="of the compiler, after --")
    arguments = parser.parse_args()

    tree = Tree.read(arguments.root)
    version = subprocess.run([arguments.compiler, "--version"], capture_output=True, text=True, check=True).stdout
    version += " ".join(arguments.flags)
    digests = {path: digest(tree, path, version) for path in headers_to_check(tree)}
    passed = read_passed(arguments.cache)
    left = [path for path, value in digests.items() if value not in passed]

    failed = set()
    with concurrent.futures.ThreadPoolExecutor(min(JOBS_MAX, os.cpu_count() or 1)) as pool:
        check = functools.partial(compile_group, [arguments.compiler, *arguments.flags, "-I", arguments.root])
        groups = group_by_shared_header(tree, left)
        for path, errors in itertools.chain.from_iterable(pool.map(check, groups, groups.values())):
            if errors:
                failed.add(path)
                print(f"{path} does not compile alone:\n{errors}")
    kept = list(dict.fromkeys([value for path, value in digests.items() if path not in failed] + passed))
    os.makedirs(os.path.dirname(arguments.cache), exist_ok=True)
    with open(arguments.cache, "w", encoding="utf-8") as file:
        file.write("".join(value + "\n" for value in kept[:DIGESTS_MAX]))
    print(f"{len(digests)} headers without a source of their own, {len(left)} compiled, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
