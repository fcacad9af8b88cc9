#!/usr/bin/env python3
"""A model of locks as parts of transactions (coordinator/locks/lock_participant.h; [leader-runs, no-deadlock]).

Random schedules of transactions over locks and one slot, with single writes, expiry, lapsing reservations and leaders
that lose the end of their log. Each lock holds a set, and `pop` draws from it by chance. Checks that all transactions
end, and that running them one by one, in the order of their outcomes, gives the same replies and the same locks.

lock_steps.py [--seeds N] [--break NAME]     exits 1 after a fault
lock_steps.py --check                        the rules have no fault, and each broken one has
"""
import argparse
import random
import sys

BREAKS = {'rerun': 'the steps run again at the vote',
          'marks': 'nobody looks whether a lock has changed since a step',
          'wait': 'an attempt waits for a lock while it holds something',
          'walk': 'a walk waits for pinned locks without a limit'}
LOCKS, TRANSACTIONS, TROUBLED_TURNS, TURNS_MAX, WALK_TURNS_MAX = 'abc', 5, 300, 20000, 20


class Fault(Exception):
    pass


class Again(Exception):
    """The vote `busy` or `moved`."""


class Attempt:
    def __init__(self, term):
        self.term, self.marks, self.ops, self.seen, self.kept = term, {}, {}, [], None


class World:
    def __init__(self, seed, broken):
        self.random, self.broken = random.Random(seed), broken
        self.values = dict.fromkeys(LOCKS, frozenset(range(4)))  # replicated, as are the next two
        self.versions, self.pinned = dict.fromkeys(LOCKS, 0), {}
        self.term, self.log, self.reserved = 0, [], {}  # the leader's; the log has the entries that are not applied
        self.slot_holder = None
        self.serial = dict(self.values)

    def run(self, ops, command, lock):
        value = ops.get(lock, self.values[lock])
        if command == 'pop' and value:
            ops[lock] = value - {self.random.choice(sorted(value))}
        elif command == 'add':
            ops[lock] = value | {max(value, default=0) + 1}
        return command, lock, value, ops.get(lock, value)

    def unchanged(self, attempt):
        return all(lock not in self.pinned and (self.broken == 'marks' or self.versions[lock] == version)
                   for lock, version in attempt.marks.items())

    def write(self, lock, value):
        if lock not in self.pinned:
            self.values[lock] = self.serial[lock] = value
            self.versions[lock] += 1
        elif value:  # only expiry may meet a pinned lock
            raise Fault('a single write met a pinned lock')

    def keep(self, attempt):
        attempt.kept = self.unchanged(attempt)
        if attempt.kept:
            self.pinned.update(dict.fromkeys(attempt.marks, attempt))

    def commit(self, attempt):
        for _, lock, before, after in attempt.seen:
            if self.serial[lock] != before:
                raise Fault('a reply fits no serial order')
            self.serial[lock] = after
        for lock, value in attempt.ops.items():
            self.values[lock] = value
            self.versions[lock] += 1
        if self.values != self.serial:
            raise Fault('the locks are not as the replies said')

    def wait(self, attempt, condition):
        while attempt.term == self.term and not condition():
            yield
        if attempt.term != self.term:
            raise Again

    def reserve(self, attempt, locks, may_wait):
        def free():
            return all(lock not in self.pinned and self.reserved.get(lock, attempt) is attempt for lock in locks)
        if not (free() or may_wait or self.broken == 'wait'):
            raise Again
        yield from self.wait(attempt, free)
        self.reserved.update(dict.fromkeys(locks, attempt))

    def take_slot(self, attempt):
        while self.slot_holder not in (None, attempt):
            yield
        self.slot_holder = attempt

    def step(self, attempt, command, lock):
        if command == 'slot':
            yield from self.take_slot(attempt)
        elif command == 'walk':
            earlier, turns = list(self.pinned.values()), 0
            while any(part in earlier for part in self.pinned.values()):
                turns += 1
                if turns > WALK_TURNS_MAX and self.broken != 'walk':
                    raise Again
                yield
        else:
            yield from self.reserve(attempt, [lock, *attempt.marks], False)
            earlier = list(self.log)
            yield from self.wait(attempt, lambda: not any(entry in self.log for entry in earlier))
            attempt.marks.setdefault(lock, self.versions[lock])
            if not self.unchanged(attempt):
                raise Again
            attempt.seen.append(self.run(attempt.ops, command, lock))

    def vote(self, attempt):
        yield from self.reserve(attempt, attempt.marks, False)
        if self.broken == 'rerun':
            attempt.ops = {}
            for command, lock, _, _ in attempt.seen:
                self.run(attempt.ops, command, lock)
        attempt.kept = 'proposed'
        self.log.append(lambda: self.keep(attempt))
        yield from self.wait(attempt, lambda: attempt.kept != 'proposed')
        if not attempt.kept:
            raise Again

    def transaction(self):
        steps = [(self.random.choice(['get', 'pop', 'add', 'slot', 'walk']), self.random.choice(LOCKS))
                 for _ in range(3)]
        known, done = set(), False
        while not done:
            attempt = Attempt(self.term)
            try:
                yield from self.reserve(attempt, known, True)
                for command, lock in steps:
                    yield
                    known.add(lock)
                    yield from self.step(attempt, command, lock)
                yield
                yield from self.vote(attempt)
                yield from self.take_slot(attempt)  # a step that home has sent along with Prepare
                self.commit(attempt)
                done = True
            except Again:
                pass
            self.reserved = {lock: by for lock, by in self.reserved.items() if by is not attempt}
            self.pinned = {lock: by for lock, by in self.pinned.items() if by is not attempt}
            if self.slot_holder is attempt:
                self.slot_holder = None
            yield

    def trouble(self):
        lock, dice = self.random.choice(LOCKS), self.random.random()
        if dice < 0.1:
            if lock not in self.reserved and lock not in self.pinned:
                self.log.append(lambda: self.write(lock, frozenset(self.random.sample(range(9), 3))))
        elif dice < 0.13:  # it expires
            self.log.append(lambda: self.write(lock, frozenset()))
        elif dice < 0.17:  # reservations lapse, but not those of a proposed part
            self.reserved = {each: by for each, by in self.reserved.items() if by.kept == 'proposed'}
        elif dice < 0.18:  # a new leader applies what it has before it serves
            for entry in self.log[:self.random.randint(0, len(self.log))]:
                entry()
            self.term, self.log, self.reserved = self.term + 1, [], {}

    def play(self):
        running = [self.transaction() for _ in range(TRANSACTIONS)]
        for turn in range(TURNS_MAX):
            if turn < TROUBLED_TURNS:
                self.trouble()
            if self.log and self.random.random() < 0.3:
                self.log.pop(0)()
            one = self.random.choice(running)
            if next(one, 'ended'):
                running.remove(one)
            if not running:
                return
        raise Fault('transactions do not end')


def finds_fault(seeds, broken):
    for seed in range(seeds):
        try:
            World(seed, broken).play()
        except Fault as fault:
            print(f'{BREAKS.get(broken, "the rules")}: seed {seed}: {fault}')
            return True
    print(f'{BREAKS.get(broken, "the rules")}: no fault in {seeds} seeds')
    return False


if __name__ == '__main__':
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument('--seeds', type=int, default=1000)
    parser.add_argument('--break', dest='broken', choices=BREAKS)
    parser.add_argument('--check', action='store_true')
    args = parser.parse_args()
    missed = args.check and not all(finds_fault(args.seeds, name) for name in BREAKS)
    sys.exit(finds_fault(args.seeds, args.broken) or missed)
