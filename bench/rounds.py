"""Which rounds a run of bench/failover.py is made of, and about how long each takes."""

import dataclasses

FAILURES, CHANGES, MOVES = "failures", "changes", "moves"
DEFAULT_TIMEOUT_MS, TUNED_TIMEOUT_MS = 15000, 1000
OFTEN = ("kill", "freeze", "cut host")  # what fails most often is played most often
OF_BOTH = (*OFTEN, "cut host from its peers")  # Redis Cluster has no coordinators
OTHERS = ("cut host from its peers", "kill leader", "freeze leader", "cut leader's host")


@dataclasses.dataclass(frozen=True)
class System:
    name: str  # as --systems has it
    seconds: dict  # {kind: (that a round takes, for each failure or with long changes more)}, on two cores
    node_timeout_ms: int = None  # Redis Cluster's
    way: str = "nodes"  # of the clients while slots move
    load_percent: int = 100  # of the highest write rate, while slots move


CHAINRING = System("chainring", {FAILURES: (10, 6.5), CHANGES: (35, 20), MOVES: (70, 0)}, way="router")
CHAINRING_AT_NODES = System("chainring", {MOVES: (70, 0)})
CHAINRING_PART_LOAD = dataclasses.replace(CHAINRING, load_percent=30)
TUNED = System("redis", {FAILURES: (8, 8), MOVES: (130, 0)}, TUNED_TIMEOUT_MS)
DEFAULT = System("redis", {FAILURES: (8, 43), CHANGES: (15, 75), MOVES: (130, 0)}, DEFAULT_TIMEOUT_MS)


@dataclasses.dataclass(frozen=True)
class Round:
    kind: str
    number: int
    systems: tuple  # that take turns
    incidents: tuple = ()  # of failures
    is_long: bool = False  # of planned changes: with those that take long

    @property
    def name(self):
        return f"{self.kind}, round {self.number + 1}"

    @property
    def seconds(self):
        return sum(self.seconds_of(system) for system in self.systems)

    def seconds_of(self, system):
        least, more = system.seconds[self.kind]
        if self.kind == FAILURES:
            return least + more * sum(system is CHAINRING or one in OF_BOTH for one in self.incidents)
        return least + more * self.is_long


def plan(options):
    """In the order in which they are played. `options` are those of the command line."""
    def round_of(kind, number, systems, incidents=()):
        return Round(kind, number, tuple(one for one in systems if one.name in options.systems), incidents,
                     is_long=number < options.slow_rounds)

    for number in range(max(options.rounds, options.other_rounds)):
        incidents = (OFTEN if number < options.rounds else ()) + (OTHERS if number < options.other_rounds else ())
        chosen = tuple(one for one in incidents if not options.incidents or one in options.incidents)
        if chosen:
            yield round_of(FAILURES, number, (CHAINRING, TUNED) + (DEFAULT,) * (number < options.slow_rounds), chosen)
    for number in range(options.other_rounds):
        yield round_of(CHANGES, number, (CHAINRING, DEFAULT))
    for number in range(options.move_rounds):
        yield round_of(MOVES, number, (CHAINRING, CHAINRING_PART_LOAD, CHAINRING_AT_NODES, TUNED, DEFAULT))


def text_of(seconds):
    return f"{seconds / 60:.0f} minutes"
