"""Hosts with their disks, and the node processes that write logs (node/disk/append_log.cc, node/member/cut_clock.h)."""

from collections import deque, namedtuple

from .logs import FOREVER, SECOND, WINDOW, Item, Log, Mark, Note

SYNC_PATIENCE = RETRY_AFTER = 2 * SECOND
PASS_ITEMS_MIN = 40
WAITING_ITEMS_MAX = 60

Report = namedtuple("Report", "change state")
# A place in a log: its position, how many marks lie before it, and the number of the last of them.
Place = namedtuple("Place", "position marks number")


class Host:
    def __init__(self, sync_takes):
        self.process = None  # the latest one
        self.starts_at = 0  # when it has no process that is alive
        self.old_logs = []
        self.files = {}  # of graceful shutdowns: (seal, slot) -> content
        self.backup = None
        self.sync_takes = sync_takes
        self.stalls_until = self.fails_until = 0


class Process:
    def __init__(self, world, host):
        self.world, self.host = world, host
        self.is_alive = True
        self.frozen_until = self.cut_off_until = self.lease_until = 0
        self.content = {}  # by slot number
        self.loaded = {}  # slot number -> Source
        self.learns = set()  # slot numbers
        self.surveys = None
        # The cut number.
        self.number = self.earlier_number = self.rises_at = 0
        self.has_unmarked_record = False
        # The log.
        self.log = Log(self)
        self.is_writing = True
        self.time = 0  # it stands still while the node has no lease
        self.is_learning = False  # by the cluster map
        self.marks = 0
        self.awaited = 0  # the node joins no chain until this position is synced
        self.synced = Place(0, 0, 0)
        self.syncs = deque()  # (when it was asked for, Place)
        self.due = []  # the slots that wait for a copy
        self.first_copies = {}  # slot number -> the Place where the copy ends
        self.pass_begins_at = self.pass_end = None
        self.pass_follows_gap = False
        self.opens_at = 0
        self.report, self.noted = Report(1, "counts"), Report(0, "off")
        # What the coordinators know.
        self.note = Note(0, "off", 0, 0)
        self.is_gone = self.is_given_up = False
        # What only the checks know.
        self.log_was_changed = self.backup_was_recent = False
        self.leased_ticks = 0

    def runs(self):
        return self.is_alive and self.world.now >= self.frozen_until

    def is_reachable(self):
        return self.runs() and self.world.now >= self.cut_off_until

    def has_lease(self):
        return self.world.now < self.lease_until and self.runs()

    def end(self, closes=False):
        """Unless the log is closed and the disk works, any part of what was not synced is lost."""
        if closes and self.is_writing:
            self.write("closed")
            if self.world.now >= max(self.host.stalls_until, self.host.fails_until):
                self.log.synced = self.log.length()
        self.is_alive = False
        self.host.old_logs.append(self.log_after_crash())

    def log_after_crash(self):
        return self.log.up_to(self.world.random.randint(self.log.synced, max(self.log.synced, self.log.length())))

    # ---- the cut number

    def hear(self, number):
        if number <= self.number:
            return
        self.earlier_number, self.number, self.rises_at = self.number, number, self.world.now + SECOND
        self.has_unmarked_record = False
        if self.is_writing:
            self.write_mark()

    def raise_number(self):
        world = self.world
        needs_marks = self.has_lease() or self.has_unmarked_record or world.without == "marks need a lease"
        if needs_marks and self.is_writing:
            by_time = (world.now + world.clock_step) // SECOND
            self.hear(max(by_time, self.number + 1 if world.now >= self.rises_at else 0))

    # ---- the slots

    def apply(self, record):
        self.content[record.slot] += (record,)
        record.applied_under[self] = self.number
        self.has_unmarked_record = True
        if record.slot in self.first_copies:
            self.write("record", record.slot, record)
            if record.slot in self.learns and record.stamp < self.earlier_number:
                self.awaited = self.log.length()

    def take(self, slot, content):
        self.drop(slot)
        self.content[slot] = content
        if self.is_writing:
            self.due.insert(0, slot)

    def join(self, slot):
        self.loaded.pop(slot, None)
        self.learns.discard(slot)

    def drop(self, slot):
        self.content.pop(slot, None)
        self.loaded.pop(slot, None)
        self.learns.discard(slot)
        if slot in self.due:
            self.due.remove(slot)
        if self.first_copies.pop(slot, None):
            self.write("left", slot)

    def may_join(self, slot):
        """[logged-before-joining]"""
        without = self.world.without
        if without == "logged-before-joining":
            return True
        if not self.is_noted():
            return False
        catches_up = self.is_writing and self.synced.marks > 0 and not self.is_late()
        if self.report.state != "counts" and not catches_up:
            return True
        end = self.first_copies.get(slot)
        if end is None or end.position > self.synced.position:
            return False
        if slot not in self.learns:
            return True
        has_old_records = self.awaited <= self.synced.position or without == "learner syncs old records"
        return has_old_records and (self.has_settled(end) or without == "settled learner")

    # ---- the log

    def write(self, kind, slot=None, value=None):
        self.log.items.append(Item(kind, self.time, slot, value))

    def write_mark(self):
        self.write("mark", value=Mark(self.number, self.time, self.is_learning))
        self.marks += 1
        self.sync()

    def place(self):
        return Place(self.log.length(), self.marks, self.number)

    def sync(self):
        self.syncs.append((self.world.now, self.place()))

    def has_settled(self, place):
        """Whether every possible cut lies after the place."""
        if self.world.without == "window of marks":
            return self.synced.number > place.number + WINDOW
        return self.synced.marks > place.marks + WINDOW

    def is_late(self):
        return bool(self.syncs) and self.world.now >= self.syncs[0][0] + SYNC_PATIENCE

    def is_noted(self):
        return self.noted.change == self.report.change

    def change_to(self, state):
        if state != self.report.state:
            self.report = Report(self.report.change + 1, state)

    def work_on_disk(self):
        now, host = self.world.now, self.host
        if self.has_lease() or self.world.without == "time needs a lease":
            self.time = now
        if self.is_writing and (now < host.fails_until or self.log.length() - self.log.synced > WAITING_ITEMS_MAX):
            self.give_up()
        if not self.is_writing:
            if self.is_noted() and now >= max(self.opens_at, host.stalls_until):
                self.open()
            return
        while self.syncs and now >= max(self.syncs[0][0] + host.sync_takes, host.stalls_until):
            self.synced = self.syncs.popleft()[1]
            self.log.synced = self.synced.position
        if self.due:
            self.copy(self.due.pop(0))
        self.check_pass()
        if self.awaited > self.synced.position and not self.syncs:
            self.sync()
        if self.is_late():
            self.change_to("behind")
        elif self.report.state == "behind" and self.is_complete():
            self.change_to("counts")

    def is_complete(self):
        named = [slot.number for slot in self.world.slots if self in slot.chain + (slot.next_chain or [])]
        ends = [self.first_copies.get(slot) for slot in named]
        return self.synced.marks == self.marks and all(end and self.has_settled(end) for end in ends)

    def give_up(self):
        """The files of a failed attempt to catch up are of no use."""
        was_retry = self.pass_begins_at is not None and self.pass_follows_gap and self.noted.state != "counts"
        self.log = self.log.up_to(self.pass_begins_at) if was_retry else self.log_after_crash()
        self.log.synced = self.log.length()
        self.is_writing = False
        self.syncs.clear()
        self.synced, self.awaited = Place(self.synced.position, 0, 0), 0
        self.due, self.first_copies = [], {}
        self.opens_at = self.world.now + RETRY_AFTER
        self.change_to("behind")

    def open(self):
        if self.world.now < self.host.fails_until:  # the earlier files make room, if other logs count
            self.opens_at = self.world.now + RETRY_AFTER
            if self.world.all_chains_have_logs():
                self.log.remove_before(self.log.length())
            return
        self.is_writing = True
        self.begin_pass(follows_gap=True)
        self.write("gap")
        self.write_mark()

    def copy(self, slot):
        self.write("copy", slot, self.content[slot])
        if slot not in self.first_copies:
            self.first_copies[slot] = self.place()
            if slot in self.loaded:
                self.awaited = self.log.length()

    def begin_pass(self, follows_gap=False):
        self.pass_begins_at, self.pass_end, self.pass_follows_gap = self.log.length(), None, follows_gap
        self.due = list(self.content)

    def check_pass(self):
        """[log-passes]"""
        without = self.world.without
        if self.pass_begins_at is None:
            if len(self.log.items) >= PASS_ITEMS_MIN and without != "log-passes":
                self.begin_pass()
        elif self.pass_end is None:
            self.pass_end = None if self.due else self.place()
        elif self.has_settled(self.pass_end) or (without == "settled pass" and self.synced >= self.pass_end):
            self.log.remove_before(self.pass_begins_at)
            self.pass_begins_at = None

    def takes_requests(self):
        return self.has_lease() and not (self.noted.state == "counts" and self.report.state == "behind")


def has_log(members):
    return any(member.note.state == "counts" for member in members)


def lose_disk(host):
    host.backup = ([], {}, {})
    put_disk_back(host, 0)


def take_backup(host):
    process = host.process
    logs = host.old_logs + ([process.log.up_to(process.log.synced)] if process.is_alive else [])
    host.backup = logs, dict(host.files), {process: process.leased_ticks}


def put_disk_back(host, recent_ticks):
    """Nobody can notice that a log was put back by less than `recent_ticks`. REQUIRES: the host is down."""
    logs, files, leased_ticks = host.backup
    for log in host.old_logs + logs:
        writer = log.writer
        if not any(log is kept for kept in logs) or writer in leased_ticks:
            writer.log_was_changed = True
            writer.backup_was_recent |= writer.leased_ticks - leased_ticks.get(writer, -FOREVER) < recent_ticks
    host.old_logs, host.files = list(logs), dict(files)
