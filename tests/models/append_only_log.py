#!/usr/bin/env python3
"""A model of the append-only log (docs/design/persistence.md), in random schedules with fixed seeds.

[crash-kept] [logged-before-joining] [log-of-the-chain] [log-behind] [log-lengths] [memory-before-disk] [one-cut]
[log-passes] [logs-together] [old-logs-stay] [serve-older]

Four slots on three or five nodes serve transactions and the writes of a router's clients. The model finds no violation
with all rules, and finds one for each rule that is left out. log_model/promises.py says what a violation is.

Bytes, damaged files, final saves and the switch `appendonly` are not modelled.
"""

import argparse
import sys
from collections import namedtuple

from log_model.faults import Schedule
from log_model.promises import Violation

# `rates` names methods of Schedule, and says how often each is tried in a minute.
Course = namedtuple("Course", "nodes copies rates")
POWER = dict(power_cut=3, uneven_power_cut=2, cut_in_start=15, kill_in_start=60, graceful_shutdown=2,
             cut_in_shutdown=50, leader_rests=1, step_clock=4)
MOVES = dict(move=30, delay_learner=20, power_cut=1, kill=2, step_clock=2)
PROCESSES = dict(kill=3, kill_chain=3, lose_host=1, freeze=2, cut_off=2, leader_rests=1, move=5, power_cut=1)
DISKS = dict(stall_disk=6, fail_disk=4, kill=1, freeze=1, cut_off=2, move=5, power_cut=1, leader_rests=1)
BACKUPS = dict(back_up=20, change_disks=30, power_cut=3, kill=1, move=5, graceful_shutdown=1)
COURSES = {
    "calm 5": Course(5, 3, {}),
    "jumps": Course(5, 2, dict(step_clock=20)),
    "power 3": Course(3, 3, POWER),
    "power 5": Course(5, 3, POWER),
    "batteries": Course(5, 2, dict(uneven_power_cut=4)),
    "moves 3": Course(3, 2, MOVES),
    "moves 5": Course(5, 3, MOVES),
    "single copies": Course(5, 1, dict(move=30, power_cut=1)),
    "processes 3": Course(3, 3, PROCESSES),
    "processes 5": Course(5, 3, PROCESSES),
    "disks 3": Course(3, 3, DISKS),
    "disks 5": Course(5, 2, DISKS),
    "flaky disks": Course(3, 2, dict(fail_disk=15, stall_disk=15, move=60)),
    "stale nodes": Course(3, 3, dict(cut_off=3, fail_disk=4)),
    "backups 3": Course(3, 3, BACKUPS),
    "backups 5": Course(5, 3, BACKUPS),
}
# What is left out, and the course in which the model looks for the violation.
RULES = {
    "logged-before-joining": "power 3",
    "log-of-the-chain": "processes 3",
    "log-behind": "disks 5",
    "log-lengths": "backups 3",
    "memory-before-disk": "processes 5",
    "one-cut": "calm 5",
    "log-passes": "calm 5",
    "logs-together": "moves 3",
    "old-logs-stay": "power 5",
    "settled pass": "calm 5",  # the earlier files are removed as soon as the pass is synced
    "settled learner": "single copies",  # a learner joins as soon as its copy is synced
    "number on links": "single copies",  # the next step of a transaction does not carry the cut number
    "number at routers": "calm 5",  # a client's next write does not carry it
    "stamped records": "moves 3",  # a log is read up to its mark of the cut, whenever the records were made
    "learner's last mark": "moves 3",  # that mark counts like any other
    "learner syncs old records": "moves 3",  # a learner joins while these wait for the disk
    "window": "disks 5",  # a log lowers the cut however early it ends
    "window of marks": "jumps",  # the window counts numbers, which may jump
    "marks need a lease": "batteries",  # nodes raise the number while nothing is served
    "time needs a lease": "stale nodes",  # the log of a node that was cut off seems to have its slots until the end
    "kept cut": "power 5",  # the slots of a failed barrier get a cut of their own
}
SEEDS_SEARCHED_MAX = 200


def play(course, seed, without):
    """Returns the violation, or None."""
    try:
        Schedule(seed, *COURSES[course], without).play()
    except Violation as violation:
        return str(violation)
    return None


def check_all_rules(seeds):
    violations = [(course, seed, found) for course in COURSES for seed in range(seeds)
                  if (found := play(course, seed, None))]
    for course, seed, found in violations:
        print(f"all rules: {found} ({course}, seed {seed})")
    print(f"all rules: {len(violations) or 'no'} violations in {seeds * len(COURSES)} schedules")
    return not violations


def check_without(rule):
    """The same seed must pass with all rules."""
    course = RULES[rule]
    for seed in range(SEEDS_SEARCHED_MAX):
        if found := play(course, seed, rule):
            print(f"without {rule}: {found} ({course}, seed {seed})")
            return play(course, seed, None) is None
    print(f"without {rule}: no violation in {SEEDS_SEARCHED_MAX} schedules ({course})")
    return False


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seeds", type=int, default=8, help="schedules of each course with all rules")
    outcomes = [check_all_rules(parser.parse_args().seeds), *map(check_without, RULES)]
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
