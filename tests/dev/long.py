"""Runs the third tier of tests, which takes hours: ./dev test long [PART...].

  seeds        the simulators and the torture test, with seeds that have not run before
  unsharded    the comparisons with Redis and the applications, on clusters without sharding
  threads      the code that has threads, under the thread sanitizer
  extremes     every command with extreme arguments in a simulated cluster, under the address sanitizer
  upgrades     real clusters that go from one release to another; this builds three more programs
  celery       Celery through ten kills, a rolling restart and an outage
  package      ./dev release in a fresh clone, with its time and memory, and clusters from the files that it makes
  containers   the image, the release archive, compose.yaml and the chart; this needs micromamba
  mutations    all deliberate bugs of tests/mutations

Without PART, all parts run. A run that was interrupted or has failed is resumed by the same command: build/long records
the steps that have passed. The run starts again, with new seeds, when it has passed or when the sources have changed.
"""

import argparse
import random
import shlex
import sys

from steps import ROOT, Record, digest_of_sources

# The simulators' options, and as many seeds as take a few minutes. Each round runs all of them with other seeds.
SIMULATIONS = (("raft", 5000), ("cluster", 200), ("cluster --calm", 100), ("cluster --failure", 100),
               ("cluster --restart", 60), ("cluster --users", 40), ("cluster --rolling", 10), ("cluster --power", 10),
               ("cluster --sick", 48), ("cluster --zones", 20), ("cluster --upgrade", 20), ("cluster --greedy", 16),
               ("cluster --cut-off", 40), ("cluster --always", 40), ("cluster --power --always", 10),
               ("cluster --follower", 60), ("cluster --follower --failure", 20), ("cluster --restore", 20))
WITH_PAIRS = tuple((f"{options} --router-inside", seeds // 2) for options, seeds in SIMULATIONS if options != "raft")
UNSHARDED = tuple((f"{options} {way}", max(4, seeds // 4)) for options, seeds in SIMULATIONS if options != "raft"
                  for way in ("--unsharded", "--unsharded --router-inside", "--switches"))
SWITCHES_WITH_LOGS = (("cluster --unsharded --switches --router-inside --logs", 20),)
ROUNDS = 5
# Threads write to disks, resolve names, make TLS handshakes, watch files and follow another server.
TESTS_WITH_THREADS = ("^(base|io)_test", "^cluster: (restart|tls)$", "^disk: (stop|replay)$")


def seed_steps(record):
    if not record.read("seed"):
        record.append("seed", str(random.randrange(10**6, 10**9)))
    first = int(record.read("seed"))
    steps = [["sim", *options.split(), "--first", str(first + number * seeds), "--seeds", str(seeds)]
             for number in range(ROUNDS)
             for options, seeds in SIMULATIONS + WITH_PAIRS + UNSHARDED + SWITCHES_WITH_LOGS]
    kinds = ([], ["--power-cuts"], ["--sick"], ["--zones"], ["--operator"], ["--greedy"], ["--power-cuts", "--always"])
    layouts = ([], ["--router-inside"], ["--unsharded", "--router-inside"], ["--spread", "--router-inside"])
    tortures = [(kind, layout) for kind in kinds for layout in layouts]
    tortures += [(kind, [*layout, "--switches"]) for kind in kinds[:2] for layout in ([], ["--spread"])]
    return steps + [["torture", *kind, *layout, "--minutes", "5" if layout else "10", "--seed", str(first)]
                    for kind, layout in tortures]


# The steps of each part, as arguments of ./dev.
PARTS = {
    "seeds": seed_steps,
    "unsharded": lambda _: [["compare", "--unsharded", "--keyspace"], ["compare", "--spread", "--keyspace"],
                            ["test", "unsharded-applications"]],
    # The sanitizer makes each process several times slower, so two clusters at once would miss their deadlines.
    "threads": lambda _: [["test", "tsan", name, "--parallel", "1"] for name in TESTS_WITH_THREADS],
    "extremes": lambda _: [["test", "asan", "^extremes_test:"]],
    "upgrades": lambda _: [["test", "upgrades"]],
    "celery": lambda _: [["test", "celery"]],
    "package": lambda _: [["test", "from-clone"]],
    "containers": lambda _: [["test", "containers"]],
    "mutations": lambda record: [["mutate", "--record", str(record.folder / "caught")]],
}


def run(root, parts):
    """Runs the steps that have not passed yet. Returns the commands of those that fail."""
    sources = digest_of_sources(root)
    records = {part: Record(root / "build" / "long" / part) for part in parts}
    failed = []
    for part, record in records.items():
        record.begin(sources)
        commands = [["./dev", *step] for step in PARTS[part](record)]
        failed += [shlex.join(command) for command in commands if not record.run(command, root)]
    if not failed:
        for record in records.values():
            record.discard()
    return failed


def main():
    parser = argparse.ArgumentParser(prog="./dev test long", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART")
    parts = parser.parse_args().parts or list(PARTS)
    for part in parts:
        if part not in PARTS:
            parser.error(f"there is no part '{part}'; the parts are {', '.join(PARTS)}")
    try:
        failed = run(ROOT, parts)
    except KeyboardInterrupt:
        print("The run was interrupted. The same command resumes it.", file=sys.stderr)
        return 130
    print("These steps have failed:" if failed else "All steps have passed.", *failed, sep="\n  ")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
