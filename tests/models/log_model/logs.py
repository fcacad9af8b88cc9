"""A log, what a survey finds in it (node/disk/log_survey.cc), and the choice among logs (StartPlanner).

The content of a slot is the tuple of all its records. A position counts items. A copy of a slot is a single item.
"""

from collections import namedtuple

SECOND = 4  # in ticks, the unit of time
WINDOW = 4  # in marks
FOREVER = 10 ** 9

# `value` is a Mark, a record, or the content that a copy has.
Item = namedtuple("Item", "kind time slot value")
Mark = namedtuple("Mark", "number time is_learning")
# The coordinators' note of a log. `demanded` and `expected` are the last two notes of its length.
Note = namedtuple("Note", "change state demanded expected")
# A log from which a slot could be loaded. `reader` is the process that has surveyed it.
Offer = namedtuple("Offer", "reader survey counts is_doubtful held_until")


class Log:
    def __init__(self, writer, items=(), removed=0):
        self.writer = writer
        self.items = list(items)
        self.removed = removed  # so many items were in files that are removed
        self.synced = 0

    def length(self):
        return self.removed + len(self.items)

    def up_to(self, length):
        return Log(self.writer, self.items[:max(0, length - self.removed)], self.removed)

    def remove_before(self, position):
        del self.items[:position - self.removed]
        self.removed = position


class History:
    """The last stretch of a log in which the node had one slot, without a gap."""

    def __init__(self):
        self.copies = []  # (position, content)
        self.records = []  # (position, record)
        self.until = FOREVER  # the time at which the stretch ends


class Survey:
    def __init__(self, log, without):
        self.writer, self.without = log.writer, without
        self.length = log.length()
        self.marks = []  # (position, Mark)
        self.histories = {}  # by slot number
        self.ends_at = self.last_mark = self.lowest_cut = 0
        self.highest_cut = FOREVER
        for position, item in enumerate(log.items):
            self.read(position, item)
        self.is_closed = bool(log.items) and log.items[-1].kind == "closed"
        if self.marks:
            self.list_marks([mark for _, mark in self.marks])

    def read(self, position, item):
        kind, time, slot, value = item
        history = self.histories.get(slot)
        if kind == "record":
            if history:
                history.records.append((position, value))
        elif kind == "mark":
            if not self.marks or value.number > self.marks[-1][1].number:
                self.marks.append((position, value))
        elif kind == "copy":
            if history is None or history.until != FOREVER:
                history = self.histories[slot] = History()
            history.copies.append((position, value))
        elif kind == "left" and history:
            history.until = min(history.until, time)
        elif kind == "gap":
            for history in self.histories.values():
                history.until = min(history.until, self.ends_at)
        self.ends_at = time

    def list_marks(self, marks):
        self.last_mark = marks[-1].number
        if self.without == "window of marks":
            self.lowest_cut = self.last_mark - WINDOW
        elif len(marks) > WINDOW:
            self.lowest_cut = marks[-WINDOW - 1].number
        if len(marks) > 1 and marks[-1].is_learning and not self.is_closed and self.without != "learner's last mark":
            self.last_mark = self.highest_cut = marks[-2].number
            self.ends_at = marks[-2].time

    def load(self, slot, cut):
        """The last copy before the cut, or else the first, and the records that were made before it [log-loading]."""
        history, cut = self.histories[slot], min(cut, self.highest_cut)
        cut_at = next((position for position, mark in self.marks if mark.number >= cut), FOREVER)
        copied_at, content = history.copies[0]
        for position, later in history.copies:
            if position < cut_at:
                copied_at, content = position, later
        if self.without == "stamped records":
            return content + tuple(record for position, record in history.records if copied_at < position < cut_at)
        return content + tuple(record for at, record in history.records if at > copied_at and record.stamp < cut)


def offers_for(slot, chain, surveys, without):
    """`surveys` has pairs of a reader and one of its surveys."""
    for reader, survey in surveys:
        history, note = survey.histories.get(slot), survey.writer.note
        if history is None:
            continue
        counts = history.until == FOREVER
        counts &= survey.writer in chain or without == "log-of-the-chain"
        counts &= note.state == "counts" or without == "log-behind"
        counts &= survey.length >= note.demanded or without == "log-lengths"
        yield Offer(reader, survey, counts, survey.length < note.expected, min(history.until, survey.ends_at))


def rank(offer):
    """The best offer has the highest rank [one-log-wins]. Logs that do not count are ranked for [serve-older]."""
    if not offer.counts:
        return False, offer.held_until
    survey = offer.survey
    return True, not offer.is_doubtful, survey.is_closed, survey.last_mark, offer.held_until


def cut_for(surveys, without):
    """The mark up to which the chosen logs are read [one-cut]."""
    if len({id(survey) for survey in surveys}) < 2 or without == "one-cut":
        return FOREVER
    lowest = 0 if without == "window" else max(survey.lowest_cut for survey in surveys)
    return min((s.last_mark for s in surveys if not s.is_closed and s.last_mark >= lowest), default=FOREVER)
