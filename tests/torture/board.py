"""What a run has seen: incidents, what clients saw during each, and what is wrong."""

import bisect
import dataclasses
import statistics
import threading
import time

import faults

SETTLED_SECONDS = 0.6  # clients tell what they saw within less
EXAMPLES_MOST = 5


@dataclasses.dataclass
class Window:
    """An incident, from its beginning until the next one's."""
    kind: str
    what: str
    begun: int              # microseconds, as the clients count
    whole_after: float = 0  # seconds
    ended: int = 1 << 62
    told: int = 0           # of its errors
    # The hosts of the routers that have exited with their nodes, and of those that were frozen or cut off with them.
    exited: set = dataclasses.field(default_factory=set)
    stalled: set = dataclasses.field(default_factory=set)

    def has_ended(self, host):
        """Whether the incident may have ended the router of this host."""
        return host in self.exited if self.exited else self.kind == "kill router"


@dataclasses.dataclass
class Sum:
    """All incidents of one kind."""
    kind: str
    waits: list        # the longest of each, in milliseconds
    wholes: list       # seconds until the cluster was whole again
    errors: list       # of clients at routers
    node_errors: list  # of clients at nodes


def examples_of(errors):
    return "".join(f"\n           {text}" for text in sorted(set(errors))[:EXAMPLES_MOST])


class Board:
    """Used by the threads that read the clients, and by the one that judges."""

    def __init__(self, origin, kinds=faults.ALL, apart=faults.APART):
        """Clients of routers may see errors in the kinds of incident that are `apart`."""
        self.origin, self.kinds, self.apart = origin, kinds, apart
        self.lock = threading.Lock()
        self.windows = [Window("none", "before the first incident", 0)]
        self.operations = 0
        self.errors, self.node_errors, self.slow, self.lost = [], [], [], []
        self.violations = []
        self.lost_writes = 0
        self.judged_keys = self.judged_operations = self.unjudged_keys = self.grants = 0
        self.queue_elements = 0  # known at the end
        self.given_up = 0        # keys, for lack of memory: the same

    def now(self):
        return int((time.monotonic() - self.origin) * 1_000_000)

    def add_news(self, news):
        with self.lock:
            self.operations += news["operations"]
            self.errors += news["errors"]
            self.node_errors += news["node_errors"]
            self.slow += news["slow"]
            self.lost += news["lost"]

    def violate(self, what):
        with self.lock:
            self.violations.append(what)
        print(f"[{self.clock()}] VIOLATION: {what}", flush=True)

    def clock(self):
        return f"{time.monotonic() - self.origin:6.1f} s"

    def open(self, kind, what, begun):
        self.windows[-1].ended = begun
        self.windows.append(Window(kind, what, begun))

    # ---- what a window saw

    def longest_waits_ms(self):
        """By window."""
        longest = [0] * len(self.windows)
        for called, returned in self.slow:
            at = self.window_of(called, returned)
            longest[at] = max(longest[at], (returned - called) / 1000)
        return longest

    def errors_by_window(self):
        """Replies that were errors, and connections that the router closed without having died."""
        closed = [(called, returned, "the router closed the connection") for called, returned, host in self.lost
                  if not any(self.windows[at].has_ended(host) for at in self.windows_of(called, returned))]
        return self.by_window([*(error[:3] for error in self.errors if not self.is_of_stalled_router(error)), *closed])

    def is_of_stalled_router(self, error):
        """For a router that is frozen or cut off with its node, the incident is one of those that are `apart`."""
        called, returned, _, host = error
        return host in self.windows[self.window_of(called, returned)].stalled

    def by_window(self, errors):
        found = [[] for _ in self.windows]
        for called, returned, text in errors:
            found[self.window_of(called, returned)].append(text)
        return found

    def windows_of(self, called, returned):
        """The places of those in which a call was under way."""
        first = bisect.bisect_right(self.windows, called, key=lambda window: window.begun) - 1
        behind = bisect.bisect_left(self.windows, returned, key=lambda window: window.begun)
        return range(first, max(behind, first + 1))

    def window_of(self, called, returned):
        """The place of the one in which a call was under way for longest."""
        def shared(at):
            return min(self.windows[at].ended, returned) - max(self.windows[at].begun, called)
        return max(self.windows_of(called, returned), key=shared)

    def last_line(self):
        window = self.windows[-1]
        with self.lock:
            errors = self.errors_by_window()[-1]
            waited = self.longest_waits_ms()[-1]
            window.told = len(errors)
        return (f"[{self.clock()}] {window.kind + ':':22s} {window.what}; whole after {window.whole_after:.1f} s, "
                f"longest wait {waited:.0f} ms, {len(errors)} errors{examples_of(errors)}")

    # ---- sums

    def count_errors(self, single):
        with self.lock:
            return sum(len(errors) for window, errors in zip(self.windows, self.errors_by_window())
                       if (window.kind not in self.apart) == single)

    def late_errors(self):
        """Of single incidents: those that came in after the incident's own line, and were not told since."""
        lines = []
        with self.lock:
            for window, errors in zip(self.windows[:-1], self.errors_by_window()):
                if window.kind in self.apart or len(errors) <= window.told:
                    continue
                more = len(errors) - window.told
                lines.append(f"[{self.clock()}] {more} more errors in {window.kind} ({window.what}), "
                             f"begun at {window.begun / 1e6:.1f} s{examples_of(errors)}")
                window.told = len(errors)
        return "\n".join(lines)

    def progress(self):
        apart = self.count_errors(single=False) + sum(map(self.is_of_stalled_router, self.errors))
        return (f"[{self.clock()}] {len(self.windows) - 1} incidents, {self.operations} operations, "
                f"{self.judged_operations} judged ({self.judged_keys} keys, {self.unjudged_keys} given up, "
                f"{self.grants} grants of locks), {self.queue_elements} elements of queues, "
                f"{self.given_up} keys given up, "
                f"acknowledged writes lost: {self.lost_writes}, "
                f"violations: {len(self.violations)}, errors seen by router clients: {self.count_errors(single=True)} "
                f"({apart} in incidents that take more)")

    def sums(self):
        with self.lock:
            errors, node_errors = self.errors_by_window(), self.by_window(self.node_errors)
            waits = self.longest_waits_ms()
        for kind in self.kinds:
            places = [at for at, window in enumerate(self.windows) if window.kind == kind]
            if places:
                yield Sum(kind, [waits[at] for at in places], [self.windows[at].whole_after for at in places],
                          [error for at in places for error in errors[at]],
                          [error for at in places for error in node_errors[at]])

    def table(self):
        lines = [f"{'incident':22s} {'count':>5s} {'longest wait, ms':>18s}   {'whole again, s':>16s}   errors",
                 f"{'':22s} {'':5s} {'median':>9s} {'worst':>8s}   {'median':>8s} {'worst':>7s}"]
        for one in self.sums():
            apart = one.kind in self.apart
            lines.append(f"{one.kind:22s} {len(one.waits):5d} {statistics.median(one.waits):9.0f} "
                         f"{max(one.waits):8.0f}   {statistics.median(one.wholes):8.1f} {max(one.wholes):7.1f}   "
                         f"{len(one.errors)}{' (apart)' if apart else ''}")
            if not apart:  # also those that came in after the window's own line
                lines += [f"    {text}" for text in sorted(set(one.errors))[:EXAMPLES_MOST]]
        return "\n".join(lines)

    def markdown(self):
        """The same for tests/README.md, which explains the columns."""
        lines = [f"{len(self.windows) - 1:,} incidents, {self.operations:,} operations, {self.judged_operations:,} "
                 f"judged, acknowledged writes lost: {self.lost_writes:,}, violations: {len(self.violations):,}.", "",
                 "| incident | errors allowed | times | longest wait, ms | whole again, s | errors at routers "
                 "| errors at nodes |", "| --- | --- | --- | --- | --- | --- | --- |"]
        for one in self.sums():
            lines.append(f"| {one.kind} | {'yes' if one.kind in self.apart else 'no'} | {len(one.waits):,} "
                         f"| {statistics.median(one.waits):,.0f} ({max(one.waits):,.0f}) "
                         f"| {statistics.median(one.wholes):.1f} ({max(one.wholes):.1f}) "
                         f"| {len(one.errors):,} | {len(one.node_errors):,} |")
        return "\n".join(lines)
