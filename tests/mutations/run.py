"""Breaks the code on purpose and shows that the tests notice: ./dev mutate [NAME...].

Each *.txt here holds mutations, with empty lines between them:

    name: table-with-gaps          what the table of results calls it
    breaks: intention-first        the guarantees and rules of the manual that the tests then find broken
    in: Table::from_message        a function, with its class and without namespaces
    before: range.first != expected_first
    after: range.first < expected_first
    target: ring_test              what has to be built
    test: Table.from_message       tests whose name matches have to fail, or
    sim: 200                       each of five searches of the cluster simulator has to find it within so many seeds;
                                   the table says how many it took in the middle; "200 --calm" plays that course

`before` has to occur once in the bodies of the functions of that name, however it is broken into lines; `after` may be
empty. Text of several lines follows on lines of its own, behind bars. A second change stands under `in2`, `before2` and
`after2`.

A copy of the code below build/mutate is built once, with all selected mutations. Each mutated function gets one more
body for each mutation, and the environment variable MUTATION chooses among them (chosen.h). A test or a seed counts
only if it passes without a mutation. Exits 1 when a mutation survives.
"""

import argparse
import collections
import dataclasses
import multiprocessing.pool
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import time
import zlib

import functions

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
NOT_COPIED = {".git", "build", "chainring-data", "node_modules", "__pycache__"}
TEST_SECONDS_MAX = 900
TIMED_OUT = 124  # the exit status of timeout(1)
SIMULATOR = "tests/sim/cluster_sim"
# A warning about a mutation must not stop the build. A flag would have the same effect, but the compiler cache could
# then serve nothing from the usual build.
PREAMBLE = """#if __INCLUDE_LEVEL__ > 0
#pragma GCC system_header
#endif
#pragma GCC diagnostic ignored "-Warray-bounds"
#pragma GCC diagnostic ignored "-Wstringop-overflow"
#pragma GCC diagnostic ignored "-Wstringop-overread"
#include "tests/mutations/chosen.h"
"""
SEARCHES = 5
SEARCH_SEEDS_APART = 10_000

@dataclasses.dataclass
class Mutation:
    name: str = ""
    breaks: str = ""
    in_: str = ""
    before: str = ""
    after: str = ""
    in2: str = ""
    before2: str = ""
    after2: str = ""
    target: str = ""
    test: str = ""
    sim: str = ""

    @property
    def number(self):
        """It does not depend on the other mutations, so a new one changes only its own file."""
        return zlib.crc32(self.name.encode()) + 1

    def edits(self):
        """Functions, and what to replace in them by what."""
        edits = ((self.in_, self.before, self.after), (self.in2, self.before2, self.after2))
        return [edit for edit in edits if edit[0]]

class BadMutation(Exception):
    """A mutation that cannot be tried; the message is for people."""

def parse(text, source):
    """The mutations in a file's text. Raises BadMutation."""
    mutations, current, block = [], None, None
    for number, line in enumerate(text.splitlines() + [""], start=1):
        where = f"{source}:{number}"
        if line.startswith("#"):
            continue
        if line.startswith("|"):
            if block is None:
                raise BadMutation(f"{where}: text outside of before: and after:")
            setattr(current, block, getattr(current, block) + line[1:] + "\n")
        elif not line.strip():
            if current is not None:
                require_whole(current, where)
                mutations.append(current)
            current, block = None, None
        else:
            key, colon, value = line.partition(":")
            field = "in_" if key == "in" else key
            if not colon or field not in Mutation.__dataclass_fields__:
                raise BadMutation(f"{where}: '{key}' is none of {', '.join(Mutation.__dataclass_fields__)}")
            current = current or Mutation()
            block = key if key in ("before", "after", "before2", "after2") else None
            setattr(current, field, value.strip())
    return mutations

def require_whole(mutation, where):
    for key in ("name", "in_", "before", "target"):
        if not getattr(mutation, key):
            raise BadMutation(f"{where}: a mutation without '{key.strip('_')}:' ends here")
    if bool(mutation.test) == bool(mutation.sim):
        raise BadMutation(f"{where}: {mutation.name} needs one of 'test:' and 'sim:'")

class Code:
    """The product's sources, and the simulator's, by their paths."""

    def __init__(self, texts):
        self.texts = texts
        self.parsed = {}
        self.paths_by_name = collections.defaultdict(list)  # where a parenthesis follows the name
        for path, text in texts.items():
            for name in set(re.findall(r"\b(\w+)\s*\(", text)):
                self.paths_by_name[name].append(path)

    def place(self, name, function, before):
        """The one place of this code in such functions: the path, the body's span, and its own. Raises BadMutation."""
        places = []
        for path in self.paths_by_name[function.split("::")[-1]]:
            if path not in self.parsed:
                self.parsed[path] = functions.Source(self.texts[path])
            source = self.parsed[path]
            for each in source.functions:
                if each.name == function:
                    places += [(path, source.body_of(each), span) for span in source.find(each, before)]
        if len(places) != 1:
            raise BadMutation(f"{name}: '{before}' occurs {len(places)} times in {function}, not once")
        return places[0]

    def mutate(self, mutation):
        """The bodies that it changes, by their paths and spans. Raises BadMutation if it does not fit."""
        bodies = {}
        places = [(self.place(mutation.name, function, before), after) for function, before, after in mutation.edits()]
        for (path, (begin, end), span), after in sorted(places, reverse=True):  # from the end, so offsets stay true
            body = bodies.get((path, begin, end), self.texts[path][begin:end])
            bodies[path, begin, end] = body[:span[0] - begin] + after.rstrip("\n") + body[span[1] - begin:]
        return bodies

    def with_choice_of(self, mutations):
        """The texts of the files that these mutations change. Raises BadMutation."""
        branches = collections.defaultdict(str)
        for mutation in mutations:
            for place, body in self.mutate(mutation).items():
                branches[place] += f"if (::chainring::testing::is_chosen({mutation.number})) [[unlikely]] {body} else "
        changed = {}
        for (path, begin, end), mutated in sorted(branches.items(), reverse=True):
            text = changed.get(path, self.texts[path])
            changed[path] = f"{text[:begin]}{{ {mutated}{text[begin:end]} }}{text[end:]}"
        return {path: PREAMBLE + text for path, text in changed.items()}

def load_code(root=ROOT):
    texts = {}
    for folder, names, files in os.walk(root):
        inside = os.path.relpath(folder, root)
        names[:] = [name for name in names if name not in NOT_COPIED and (inside != "tests" or name == "sim")]
        for file in files:
            if file.endswith((".h", ".cc")):
                path = os.path.join(folder, file)
                texts[os.path.relpath(path, root)] = read(path)
    return Code(texts)

def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()

def load_all():
    mutations = []
    for name in sorted(os.listdir(HERE)):
        if name.endswith(".txt") and name != "CMakeLists.txt":
            mutations += parse(read(os.path.join(HERE, name)), name)
    numbers = collections.Counter(mutation.number for mutation in mutations)
    for mutation in mutations:
        if numbers[mutation.number] > 1:
            raise BadMutation(f"{mutation.name} needs another name, because another mutation has the same number")
    return mutations

def copy_tree(source, target, changed):
    """Makes `target` equal to `source`, except for the `changed` texts. Files that are right keep their times."""
    wanted = set()
    for folder, names, file_names in os.walk(source):
        names[:] = [name for name in names if name not in NOT_COPIED]
        for name in file_names:
            path = os.path.join(folder, name)
            copy = os.path.join(target, os.path.relpath(path, source))
            wanted.add(copy)
            os.makedirs(os.path.dirname(copy), exist_ok=True)
            text = changed.get(os.path.relpath(path, source))
            content = pathlib.Path(path).read_bytes() if text is None else text.encode()
            if not os.path.exists(copy) or pathlib.Path(copy).read_bytes() != content:
                pathlib.Path(copy).write_bytes(content)
                shutil.copymode(path, copy)
    for folder, names, file_names in os.walk(target):
        names[:] = [name for name in names if name not in NOT_COPIED]
        for name in file_names:
            if os.path.join(folder, name) not in wanted:
                os.remove(os.path.join(folder, name))

class Workshop:
    """A copy of the tree and its build. Several threads may judge mutations at once."""

    def __init__(self, folder, changed, searches):
        self.tree = os.path.join(folder, "tree")
        self.build_folder = os.path.join(self.tree, "build", "release")
        self.searches = searches
        self.seconds = {}  # of the commands that pass without a mutation
        copy_tree(ROOT, self.tree, changed)

    def build(self, targets):
        command = ["./dev", "build", "release", *sorted(targets)]
        if subprocess.run(command, cwd=self.tree, env={**os.environ, "COMPILE_ALONE": ""}, check=False).returncode != 0:
            raise BadMutation("The code does not build with the mutations.")

    def execute(self, command, number, seconds=TEST_SECONDS_MAX):
        """Runs the command with the mutation of that number. timeout(1) also ends the children of ctest."""
        limited = ["setpriv", "--pdeathsig", "TERM", "timeout", str(seconds), *command]
        return subprocess.run(limited, cwd=self.build_folder, env={**os.environ, "MUTATION": str(number)},
                              capture_output=True, errors="replace", check=False)

    def passes_unmutated(self, command):
        began = time.monotonic()
        if command not in self.seconds and self.execute(command, 0).returncode == 0:
            self.seconds[command] = time.monotonic() - began
        return command in self.seconds

    def search(self, mutation):
        """Says how many seeds of the simulator it takes to find a violation, as the median of the searches."""
        seeds, *course = mutation.sim.split()
        taken = []
        for first in range(1, self.searches * SEARCH_SEEDS_APART, SEARCH_SEEDS_APART):
            done = self.execute((SIMULATOR, "--first", str(first), "--seeds", seeds, *course), mutation.number)
            if done.returncode in (0, TIMED_OUT):
                return f"SURVIVED from seed {first}"
            found = re.search(r"SEED=(\d+)", done.stdout)
            if not found:
                return "DOES NOT RUN"
            if not self.passes_unmutated((SIMULATOR, "--seed", found[1], *course)):
                return f"SEED {found[1]} FAILS WITHOUT IT"
            taken.append(int(found[1]) - first + 1)
        return f"caught, seed {statistics.median(taken)}"

    def test(self, mutation):
        command = ("ctest", "--no-tests=error", "--stop-on-failure", "-R", mutation.test)
        if not self.passes_unmutated(command):
            return "FAILS WITHOUT IT"
        done = self.execute(command, mutation.number, 60 + 10 * self.seconds[command])
        return {0: "SURVIVED", TIMED_OUT: "caught (hangs)"}.get(done.returncode, "caught")

    def judge(self, mutation):
        """Returns the mutation, how it went, and the seconds that this took."""
        began = time.monotonic()
        result = self.search(mutation) if mutation.sim else self.test(mutation)
        return mutation, result, time.monotonic() - began

def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)

def judge_all(workshop, mutations, arguments):
    """Prints each result, and returns how many were caught. The searches come last, because they take longest."""
    caught = 0
    width = max(len(mutation.name) for mutation in mutations)
    with multiprocessing.pool.ThreadPool(arguments.jobs) as pool:
        in_order = sorted(mutations, key=lambda mutation: bool(mutation.sim))
        for mutation, result, seconds in pool.imap_unordered(workshop.judge, in_order):
            print(f"{mutation.name:<{width}}  {result:<14}  {seconds:6.1f} s", flush=True)
            caught += result.startswith("caught")
            if arguments.record and result.startswith("caught"):
                with open(arguments.record, "a", encoding="utf-8") as record:
                    print(mutation.name, file=record)
    return caught

def run(arguments):
    mutations = load_all()
    for name in arguments.names:
        if name not in [mutation.name for mutation in mutations]:
            raise BadMutation(f"there is no mutation {name}; --list names them")
    if arguments.names:
        mutations = [mutation for mutation in mutations if mutation.name in arguments.names]
    changed = load_code().with_choice_of(mutations)
    if arguments.list:
        print("\n".join(f"{mutation.name}: {mutation.in_}" for mutation in mutations))
        return 0

    if arguments.record and os.path.exists(arguments.record):
        caught_before = set(read(arguments.record).split())
        mutations = [mutation for mutation in mutations if mutation.name not in caught_before]
        print(f"{len(caught_before)} mutations were caught before")
        if not mutations:
            return 0

    workshop = Workshop(os.path.join(ROOT, "build", "mutate"), changed, arguments.searches)
    workshop.build({target for mutation in mutations for target in mutation.target.split()})
    caught = judge_all(workshop, mutations, arguments)
    print(f"{caught} of {len(mutations)} mutations caught")
    return 0 if caught == len(mutations) else 1

def main():
    parser = argparse.ArgumentParser(description="Breaks the code on purpose and shows that the tests notice.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="only these mutations")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="mutations that are tried at once")
    parser.add_argument("--searches", type=int, choices=range(1, SEARCHES + 1), default=SEARCHES,
                        help="how often the simulator has to find a mutation")
    parser.add_argument("--record", metavar="FILE", help="note the caught mutations there, and skip those that it has")
    parser.add_argument("--list", action="store_true", help="name the mutations and do nothing")
    try:
        return run(parser.parse_args())
    except BadMutation as error:
        print(error)
        return 1

if __name__ == "__main__":
    sys.exit(main())
