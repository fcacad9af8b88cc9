"""Runs the command that `chainring top` suggests for a long job queue, while the workers are busy.

The queue is then compared with one in a second cluster, which had the rule from the start. With `keys` as the first
argument, it measures how a switch of sharding moves all keys.
"""

import argparse
import contextlib
import functools
import itertools
import json
import os
import shlex
import signal
import subprocess
import sys
import time
from concurrent.futures import Future, ThreadPoolExecutor

import servers
from applications import NODES_MAX, Bench, Side
from backlog import QUEUES, Commands, Queue, call_all
from crew import WAIT_SECONDS_MAX, Crew
from harness import BINARY, Client
from journal import Failure
from manual import add_write_option, write_parts
from processes import SECRETS
from slices import Figures, alternate
from tables import markdown, narrowed, number, with_legend
from zones import connect, enter_namespaces

MOVED, RULED = "the cluster that moves the keys", "the cluster that had the rule"
NODES_MIN = 4  # Where every node holds every key, the cluster suggests `sharding no` instead of a rule.
BEFORE_SECONDS = 3
PROBE_PAUSE_SECONDS = 0.01
MEMORY_SCALE = 4  # No rule is suggested for a queue that takes a large part of a node's memory.
PAGE_HEADER = ["application", "keys moved", "the command took, s", "slowest request before, ms",
               "slowest request meanwhile, ms"]
HEADER = ["application", "suggested rule", "keys moved", "the command took, s", "slowest request before, ms",
          "slowest request meanwhile, ms", "jobs a second before", "meanwhile", "afterwards",
          "ratio to a queue that had the rule"]


def chainring(*words: str) -> str:
    run = subprocess.run([BINARY, *words], env=os.environ | SECRETS, capture_output=True, text=True,
                         timeout=WAIT_SECONDS_MAX, check=False)
    if run.returncode != 0:
        raise Failure(f"chainring {shlex.join(words)}: {run.stderr}")
    return run.stdout


def address(side: Side) -> tuple[str, ...]:
    return "--host", side.entrances[0].host.address, "--port", str(side.entrances[0].port)


def await_suggestion(side: Side, crew: Crew) -> dict[str, str]:
    suggestions: list[dict[str, str]] = []

    def has_come() -> bool:
        suggestions.extend(json.loads(chainring("top", "--json", *address(side)))["suggestions"])
        return bool(suggestions)
    crew.wait("a suggestion", has_come)
    return suggestions[0]


def start_crew(stack: contextlib.ExitStack, bench: Bench, side: Side, queue: Queue, backlog: Commands) -> Crew:
    with side.entrances[0].client(WAIT_SECONDS_MAX) as client:
        call_all(client, backlog)
    crew = stack.enter_context(Crew(f"{queue.application.name} on {side.name}", queue.application,
                                    bench.options.workers, side.entrances, bench.options.waiting))
    crew.start(bench.workers_host)
    crew.signal(signal.SIGCONT)
    return crew


def observe(probe: Client, crew: Crew, queue: Queue, activity: Future) -> Figures:
    """Measures the queue until the activity has finished."""
    keys = itertools.cycle(filter(None, (queue.waiting, queue.application.finished, *queue.application.pending)))
    crew.check()
    began, jobs, slowest = time.monotonic(), crew.journal.jobs, 0.0
    while not activity.done():
        sent = time.monotonic()
        call_all(probe, [("PERSIST", next(keys))])
        slowest = max(slowest, time.monotonic() - sent)
        time.sleep(PROBE_PAUSE_SECONDS)
    crew.check()
    seconds = time.monotonic() - began
    return {"seconds": seconds, "slowest": 1000 * slowest, "rate": (crew.journal.jobs - jobs) / seconds}


def move(bench: Bench, crew: Crew, queue: Queue, command: str) -> list[str]:
    """Returns the cells from "keys moved" to "meanwhile"."""
    with connect(bench.workers_host, crew.entrances[0]) as probe, ThreadPoolExecutor(1) as pool:
        before = observe(probe, crew, queue, pool.submit(time.sleep, BEFORE_SECONDS))
        output = pool.submit(chainring, *shlex.split(command)[1:])
        during = observe(probe, crew, queue, output)
    first_word = output.result().split()[0]
    keys = int(first_word) if first_word.isdigit() else 0
    return [f"{keys:,}", number(during["seconds"]),
            *(number(period[figure]) for figure in ("slowest", "rate") for period in (before, during))]


def check_jobs(crew: Crew, queue: Queue) -> None:
    """Each series must have exactly one job left. Reading these takes much less time than running them."""
    with crew.entrances[0].client(WAIT_SECONDS_MAX) as client:
        waiting = list(queue.take_waiting(client))
    crew.check()
    for series, step in waiting:
        crew.journal.take(series, step)
    crew.finish()


def measure(bench: Bench, queue: Queue) -> list[str]:
    backlog = queue.backlog(bench.options.waiting)
    moved, ruled = bench.sides
    with contextlib.ExitStack() as stack:
        crews = [start_crew(stack, bench, moved, queue, backlog)]
        suggestion = await_suggestion(moved, crews[0])
        cells = move(bench, crews[0], queue, suggestion["command"])
        chainring("rules", "add", suggestion["rule"], *address(ruled))
        # The first workers keep running meanwhile, because a long pause would let their locks expire.
        crews.append(start_crew(stack, bench, ruled, queue, backlog))
        for crew in crews:
            crew.signal(signal.SIGSTOP)
        rounds = alternate({side.name: functools.partial(bench.run_slice, side, crew)
                            for side, crew in zip(bench.sides, crews)}, bench.options.seconds)
        crews[1].kill()
        check_jobs(crews[0], queue)
    for side in bench.sides:
        chainring("ask", *address(side), "FLUSHALL")
    return [queue.application.describe(), f"`{suggestion['rule']}`", *cells, number(rounds.median("rate", MOVED)),
            str(rounds.ratio("rate", MOVED, RULED))]


def command_line() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="./dev bench applications --move", description=__doc__)
    parser.add_argument("queues", nargs="*", metavar="QUEUE", help=f"{', '.join(QUEUES)} (default: all)")
    parser.add_argument("--waiting", type=servers.positive, default=100_000,
                        help="the jobs in the queue (default: %(default)s)")
    parser.add_argument("--workers", type=servers.positive, default=4, help="of the application (default: %(default)s)")
    parser.add_argument("--seconds", type=servers.positive, default=11,
                        help="for the comparison after the move (default: %(default)s)")
    parser.add_argument("--nodes", type=int, choices=range(NODES_MIN, NODES_MAX + 1), default=NODES_MIN, metavar="N",
                        help="each on its own host (default: %(default)s)")
    add_write_option(parser)
    parser.set_defaults(delay_ms=0.5, router_workers=1, local_router=False, no_rules=False)
    return parser


def main() -> None:
    parser = command_line()
    options = parser.parse_intermixed_args()
    if unknown := [name for name in options.queues if name not in QUEUES]:
        parser.error(f"there is no queue '{unknown[0]}'; the queues are {', '.join(QUEUES)}")
    if options.write and options.queues:
        parser.error("--write needs all queues")
    enter_namespaces()
    conditions, rows = servers.conditions([]), []
    print(markdown(HEADER, []), end="", flush=True)
    try:
        with Bench(options, {MOVED: BINARY, RULED: BINARY}, []) as bench:
            bench.start(MEMORY_SCALE)
            for name in options.queues or QUEUES:
                rows.append(measure(bench, QUEUES[name]))
                print(f"| {' | '.join(rows[-1])} |", flush=True)
    except Failure as failure:
        sys.exit(f"bench: {failure}")
    legend = (
        f"Each queue had {options.waiting:,} waiting jobs and {options.workers} workers. No job was lost or ran twice. "
        f"Chainring has {options.nodes} nodes, and hosts are {options.delay_ms:g} ms apart.")
    print(with_legend("", f"{legend} The ratio has its 95 % interval. {conditions}"), end="")
    if options.write:
        write_parts({"moving a queue": with_legend(narrowed(HEADER, rows, PAGE_HEADER), f"{legend} {conditions}")})


if __name__ == "__main__":
    main()
