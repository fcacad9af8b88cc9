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

`before` has to occur once in the functions of that name, however it is broken into lines; `after` may be empty. Text of
several lines follows on lines of its own, behind bars. A second change stands under `in2`, `before2` and `after2`. All
work is done on a copy below build/mutate, and each test is first seen to pass on the code as it is. Exits 1 when a
mutation survives.
"""

import argparse
import concurrent.futures
import dataclasses
import os
import shlex
import re
import shutil
import statistics
import subprocess
import sys
import time

import functions

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
NOT_COPIED = {".git", "build", "chainring-data", "node_modules", "__pycache__"}
TEST_SECONDS_MAX = 900  # a mutant that hangs is noticed as well
SIMULATOR = "tests/sim/cluster_sim"
PASSED_TOLD_EVERY = 20
# What a mutation leaves unused must not stop the build. A flag would have the same effect, but the compiler cache could
# then serve nothing from the usual build.
WITHOUT_WARNINGS = "#pragma GCC system_header\n"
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

    def command(self, build):
        if self.sim:
            return [SIMULATOR, "--seeds", "3", *self.sim.split()[1:]]
        return ["ctest", "--test-dir", build, "--no-tests=error", "--stop-on-failure", "-R", self.test]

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

    def place(self, name, function, before):
        """The one place of this code in functions of this name: (path, first, end). Raises BadMutation."""
        last = re.compile(re.escape(function.split("::")[-1]) + r"\s*\(")
        places = []
        for path, text in self.texts.items():
            if path not in self.parsed and last.search(text):
                self.parsed[path] = functions.Source(text)
            source = self.parsed.get(path)
            for each in source.functions if source else ():
                if each.name == function:
                    places += [(path, *span) for span in source.find(each, before)]
        if len(places) != 1:
            raise BadMutation(f"{name}: '{before}' occurs {len(places)} times in {function}, not once")
        return places[0]

    def mutate(self, mutation):
        """The texts of the files that it changes. Raises BadMutation if it does not fit."""
        changed = {}
        places = [(self.place(mutation.name, function, before), after) for function, before, after in mutation.edits()]
        for (path, first, end), after in sorted(places, reverse=True):  # from the end, so that offsets stay true
            text = changed.get(path, self.texts[path])
            changed[path] = text[:first] + after.rstrip("\n") + text[end:]
        return changed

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
    names = [mutation.name for mutation in mutations]
    for name in names:
        if names.count(name) > 1:
            raise BadMutation(f"two mutations are called {name}")
    return mutations

def copy_tree(source, target):
    """Makes `target` equal to `source`; files that are equal already keep their times, so that little is rebuilt."""
    wanted = set()
    for folder, names, file_names in os.walk(source):
        names[:] = [name for name in names if name not in NOT_COPIED]
        for name in file_names:
            path = os.path.join(folder, name)
            copy = os.path.join(target, os.path.relpath(path, source))
            wanted.add(copy)
            os.makedirs(os.path.dirname(copy), exist_ok=True)
            if not os.path.exists(copy) or not same_bytes(path, copy):
                shutil.copyfile(path, copy)
                shutil.copymode(path, copy)
    for folder, names, file_names in os.walk(target):
        names[:] = [name for name in names if name not in NOT_COPIED]
        for name in file_names:
            if os.path.join(folder, name) not in wanted:
                os.remove(os.path.join(folder, name))

def same_bytes(a, b):
    with open(a, "rb") as left, open(b, "rb") as right:
        return left.read() == right.read()

class Workshop:
    """A copy of the tree and its build."""

    def __init__(self, folder, jobs, files):
        """`files` will be mutated. Each is compiled alone, which is quicker than with its unit."""
        self.tree = os.path.join(folder, "tree")
        self.build_folder = os.path.join(self.tree, "build", "release")
        self.jobs = str(jobs)
        copy_tree(ROOT, self.tree)
        self.code = load_code(self.tree)
        subprocess.run(["./dev", "build", "release", "build.ninja"], cwd=self.tree, check=True,
                       env={**os.environ, "COMPILE_ALONE": ";".join(sorted(files))})

    def build(self, targets):
        command = ["cmake", "--build", self.build_folder, "--parallel", self.jobs, "--target", *targets]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    def test(self, command):
        """Whether it passes; None when it does not end."""
        try:
            run = subprocess.run(
                command,
                cwd=self.build_folder,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                timeout=TEST_SECONDS_MAX,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return None
        return run.returncode == 0

    def search_from(self, first, mutation):
        """How many seeds from `first` on it takes to find a violation, or what else came of the search."""
        command = [SIMULATOR, "--first", str(first), "--seeds", *mutation.sim.split()]
        try:
            run = subprocess.run(command, cwd=self.build_folder, capture_output=True, text=True,
                                 timeout=TEST_SECONDS_MAX, check=False)
        except subprocess.TimeoutExpired:
            return f"SURVIVED {TEST_SECONDS_MAX} s"
        if run.returncode == 0:
            return "SURVIVED"
        found = re.search(r"SEED=(\d+)", run.stdout)
        return int(found[1]) - first + 1 if found else "DOES NOT RUN"

    def search(self, mutation):
        """How many seeds of the simulator it takes to find a violation, in the middle of some searches."""
        firsts = range(1, SEARCHES * SEARCH_SEEDS_APART, SEARCH_SEEDS_APART)
        with concurrent.futures.ThreadPoolExecutor(int(self.jobs)) as at_once:
            taken = list(at_once.map(lambda first: self.search_from(first, mutation), firsts))
        trouble = [result for result in taken if isinstance(result, str)]
        return trouble[0] if trouble else f"caught, seed {statistics.median(taken)}"

    def judge(self, mutation):
        """Tries one mutation and puts its files back. Says how it went."""
        mutated = self.code.mutate(mutation)
        for file, text in mutated.items():
            write(os.path.join(self.tree, file), WITHOUT_WARNINGS + text)
        try:
            built = self.build(mutation.target.split())
            if built.returncode != 0:
                print(built.stdout[-2000:])
                return "DOES NOT BUILD"
            if mutation.sim:
                return self.search(mutation)
            passed = self.test(mutation.command(self.build_folder))
            return {True: "SURVIVED", False: "caught", None: "caught (hangs)"}[passed]
        finally:
            for file in mutated:
                write(os.path.join(self.tree, file), self.code.texts[file])

def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)

def require_passing(workshop, mutations):
    built = workshop.build(sorted({target for mutation in mutations for target in mutation.target.split()}))
    if built.returncode != 0:
        raise BadMutation("the code as it is does not build:\n" + (built.stdout + built.stderr)[-4000:])
    tests = {tuple(mutation.command(workshop.build_folder)): mutation.name for mutation in mutations}
    for number, (command, name) in enumerate(tests.items()):
        if number % PASSED_TOLD_EVERY == 0:
            print(f"  {number} of {len(tests)} tests have passed", flush=True)
        if not workshop.test(command):
            raise BadMutation(f"the test of {name} does not pass on the code as it is: {shlex.join(command)}")

def run(arguments):
    mutations = load_all()
    for name in arguments.names:
        if name not in [mutation.name for mutation in mutations]:
            raise BadMutation(f"there is no mutation {name}; --list names them")
    if arguments.names:
        mutations = [mutation for mutation in mutations if mutation.name in arguments.names]
    code = load_code()
    for mutation in mutations:
        code.mutate(mutation)
    if arguments.list:
        print("\n".join(f"{mutation.name}: {mutation.in_}" for mutation in mutations))
        return 0

    if arguments.record and os.path.exists(arguments.record):
        caught_before = set(read(arguments.record).split())
        mutations = [mutation for mutation in mutations if mutation.name not in caught_before]
        print(f"{len(caught_before)} mutations were caught before")
        if not mutations:
            return 0

    print(f"building and testing the code as it is, for {len(mutations)} mutations", flush=True)
    workshop = Workshop(os.path.join(ROOT, "build", "mutate"), arguments.jobs,
                        {file for mutation in mutations for file in code.mutate(mutation)})
    require_passing(workshop, mutations)
    results = []
    width = max(len(mutation.name) for mutation in mutations)
    for mutation in mutations:
        began = time.monotonic()
        results.append(workshop.judge(mutation))
        seconds = time.monotonic() - began
        print(f"{mutation.name:<{width}}  {results[-1]:<14}  {seconds:6.1f} s", flush=True)
        if arguments.record and results[-1].startswith("caught"):
            with open(arguments.record, "a", encoding="utf-8") as record:
                print(mutation.name, file=record)
    caught = sum(result.startswith("caught") for result in results)
    print(f"{caught} of {len(results)} mutations caught")
    return 0 if caught == len(results) else 1

def main():
    parser = argparse.ArgumentParser(description="Breaks the code on purpose and shows that the tests notice.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="only these mutations")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="compilers at once")
    parser.add_argument("--record", metavar="FILE", help="note the caught mutations there, and skip those that it has")
    parser.add_argument("--list", action="store_true", help="name the mutations and do nothing")
    try:
        return run(parser.parse_args())
    except BadMutation as error:
        print(error)
        return 1

if __name__ == "__main__":
    sys.exit(main())
