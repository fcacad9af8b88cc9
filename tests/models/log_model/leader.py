"""The leading coordinator (coordinator/ring/log_book.cc and start_planner.cc), and what nodes do on its cluster map.

The coordinators are one durable state that may rest for any time. A barrier is an intention and its activation.
"""

import itertools
from collections import namedtuple

from . import promises
from .logs import FOREVER, SECOND, Note, Survey, cut_for, offers_for, rank
from .nodes import Report, has_log

LEASE = 2
LENGTHS_EVERY = 3 * SECOND  # shorter than in the product, so that short schedules have backups that are old

# Says from where a sealed slot is loaded. `offer` is None for the files of a graceful shutdown.
Source = namedtuple("Source", "seal reader offer cut")


class Leader:
    def __init__(self, world):
        self.world = world
        self.rests_until = 0
        self.epochs = itertools.count(1)
        self.members = {}  # by host: the latest process that has registered
        self.sources = {}  # by slot number
        self.kept_cuts = {}  # by seal
        self.is_stopped = False
        self.stuck = []  # slots
        # These are volatile.
        self.number = 0  # the highest cut number that it has heard
        self.reports = {}  # by process: (Report, synced length)
        self.lengths_at = LENGTHS_EVERY

    def rest(self, ticks):
        self.rests_until = self.world.now + ticks
        self.number, self.reports = 0, {}
        self.lengths_at = self.rests_until + LENGTHS_EVERY

    def is_live(self, process):
        """A new leader assumes that every member has a lease."""
        return not process.is_gone and self.world.now < max(process.lease_until, self.rests_until + LEASE)

    def is_heard(self, process):
        return process in self.reports and self.is_live(process)

    def heir_of(self, member):
        """The later process on the member's host, if the leader hears one."""
        heir = self.members[member.host]
        return heir if heir is not member and self.is_heard(heir) else None

    # ---- heartbeats

    def on_heartbeat(self, process):
        world = self.world
        if world.now < self.rests_until:
            return
        earlier = self.members.get(process.host, process)
        earlier.is_gone |= earlier is not process
        self.members[process.host] = process
        self.reports[process] = process.report, process.synced.position
        has_lapsed = world.now > process.lease_until  # then the node has to apply the map before it gets a lease
        self.number = max(self.number, process.number)
        if has_lapsed:
            process.hear(self.number)
        if has_lapsed or world.random.random() < .7:
            self.follow_map(process)
        if process.note.state != "counts" or process.report.change == process.note.change:  # [log-behind]
            process.lease_until = world.now + LEASE
            process.leased_ticks += 1

    def note_logs(self):
        world = self.world
        takes_lengths = world.now >= self.lengths_at
        if takes_lengths:
            self.lengths_at = world.now + LENGTHS_EVERY
        for process, (report, synced) in self.reports.items():
            note = process.note
            if process.is_gone:
                continue
            if report.change > note.change:
                if world.random.random() < .7:
                    process.note = Note(report.change, report.state, synced, synced)
            elif takes_lengths and note.state == "counts" and synced > note.expected:
                process.note = note._replace(demanded=note.expected, expected=synced)

    # ---- what a node does when it applies the cluster map

    def follow_map(self, process):
        process.noted = Report(process.note.change, process.note.state)
        process.is_learning = any(slot.learner is process for slot in self.world.slots)
        for slot in self.world.slots:
            source, loaded = self.sources.get(slot.number), process.loaded.get(slot.number)
            if slot.seal and source and source.seal == slot.seal and source.reader is process:
                if loaded != source and slot.next_chain != [process]:
                    self.load(process, slot, source)
            elif slot.number in process.content and process not in slot.chain:
                learns = process is slot.learner and slot.number in process.learns
                if not learns and not (loaded and loaded.seal == slot.seal):
                    process.drop(slot.number)
        if process.host.old_logs and self.are_old_logs_needless(process):
            process.host.old_logs, process.surveys = [], None

    def load(self, process, slot, source):
        if source.offer:
            process.take(slot.number, source.offer.survey.load(slot.number, source.cut))
        else:
            process.take(slot.number, process.host.files[slot.seal, slot.number])
        process.loaded[slot.number] = source

    def are_old_logs_needless(self, process):
        """[old-logs-stay]"""
        world = self.world
        if world.without == "old-logs-stay":
            return bool(process.content)
        whole = min(world.copies, sum(not member.is_gone for member in self.members.values()))
        return world.all_chains_have_logs() and all(
            not slot.seal and not slot.next_chain and len(slot.chain) >= whole and all(map(self.is_live, slot.chain))
            for slot in world.slots)

    # ---- chains

    def plan(self):
        if self.world.now < self.rests_until:
            return
        self.note_logs()
        if self.is_stopped:
            self.is_stopped = any(self.is_live(member) for slot in self.world.slots for member in slot.chain)
            return
        self.activate_barriers()
        for slot in self.world.slots:
            if slot.seal is None:
                self.plan_chain(slot)
        self.plan_start()

    def intend(self, slots, chains):
        barrier = next(self.epochs)
        for slot, chain in zip(slots, chains):
            slot.next_chain, slot.barrier = chain, barrier

    def plan_chain(self, slot):
        if not all(map(self.is_live, slot.chain + (slot.goal or []))):
            live = [member for member in slot.chain if self.is_live(member)]
            slot.next_chain = slot.learner = slot.goal = None
            if live and live != slot.chain:  # a failover
                self.intend([slot], [live])
        elif slot.next_chain:
            return
        elif slot.learner:
            leaves_last_log = has_log(slot.chain) and not has_log(slot.goal)
            if slot.number in slot.learner.learns and slot.learner.may_join(slot.number) and not leaves_last_log:
                self.intend([slot], [slot.goal])
        elif len(slot.chain) < self.world.copies:
            self.move(slot)

    def move(self, slot):
        """Gives the slot another member. That replaces one if the chain is whole."""
        random = self.world.random
        others = [member for member in self.members.values() if self.is_heard(member) and member not in slot.chain]
        if others and slot.learner is None and self.world.is_served(slot):
            slot.learner = random.choice(others)
            slot.learner.learns.discard(slot.number)
            leaves = random.choice(slot.chain) if len(slot.chain) == self.world.copies else None
            slot.goal = [member for member in slot.chain if member is not leaves] + [slot.learner]

    def stating_members(self, slot):
        return slot.next_chain + ([] if slot.seal else [member for member in slot.chain if self.is_live(member)])

    def level(self, slot):
        """Brings the next chain to the same record."""
        members = self.stating_members(slot)
        longest = max(members, key=lambda member: len(member.content[slot.number]))
        for member in slot.next_chain:
            self.world.pass_on(slot, longest, member)

    def activate_barriers(self):
        barriers = {}
        for slot in self.world.slots:
            if slot.next_chain:
                barriers.setdefault(slot.barrier, []).append(slot)
        for slots in barriers.values():
            members = [member for slot in slots for member in self.stating_members(slot)]
            if not all(member.is_reachable() and member.has_lease() for member in members):
                continue
            for slot in slots:
                self.level(slot)
            if not all(m in slot.chain or m.may_join(slot.number) for slot in slots for m in slot.next_chain):
                continue
            number = max(member.number for member in members)  # the coordinators pass it on
            for member in members:
                member.hear(number)
            if slots[0].seal:
                promises.check_start(slots)
            for slot in slots:
                self.activate(slot)

    def activate(self, slot):
        head = slot.next_chain[0]
        for member in slot.next_chain:
            member.join(slot.number)
        promises.note_activation(slot, self.world.now)
        self.world.commit(slot, head)
        slot.chain = slot.next_chain
        slot.next_chain = slot.learner = slot.goal = slot.seal = slot.savers = None
        slot.may_be_older = False

    def seal(self, slots, savers):
        seal = next(self.epochs)
        for slot in slots:
            slot.seal, slot.savers = seal, None if savers is None else list(savers)
            slot.next_chain = slot.learner = slot.goal = None

    def shut_down(self):
        """The last barrier of a graceful shutdown. REQUIRES: all slots are served."""
        for slot in self.world.slots:
            slot.next_chain = slot.chain
            self.level(slot)
            self.activate(slot)
        self.seal(self.world.slots, [])
        self.is_stopped = True

    # ---- the start

    def is_lost(self, slot):
        """[memory-before-disk]"""
        if self.world.without == "memory-before-disk":
            return not any(map(self.is_live, slot.chain)) and any(member.is_gone for member in slot.chain)
        return all(member.is_gone for member in slot.chain)

    def waiting_slots(self):
        return [slot for slot in self.world.slots if not any(map(self.is_heard, slot.chain)) and not (
            slot.seal and slot.next_chain and self.is_live(slot.next_chain[0]))]

    def awaited_members(self, slot):
        is_needed = self.world.without != "memory-before-disk"
        return [m for m in slot.chain if not self.heir_of(m) and not m.is_given_up and (m.is_gone or is_needed)]

    def file_reader(self, slot):
        heirs = filter(None, map(self.heir_of, slot.chain))
        return next((heir for heir in heirs if (slot.seal, slot.number) in heir.host.files), None)

    def needs_log(self, slot):
        was_chosen = any(source.offer and source.seal == slot.seal for source in self.sources.values())
        if slot.savers is None or was_chosen or slot.seal in self.kept_cuts:
            return True
        may_come = any(member in slot.savers for member in self.awaited_members(slot))
        return not may_come and not self.file_reader(slot)

    def surveys(self):
        readers = [member for member in self.members.values() if self.is_heard(member)]
        for reader in readers:
            if reader.surveys is None:
                reader.surveys = [Survey(log, self.world.without) for log in reader.host.old_logs]
        return [(reader, survey) for reader in readers for survey in reader.surveys]

    def plan_start(self):
        """[crash-seal, logs-together]"""
        self.stuck = []
        waiting = self.waiting_slots()
        if not waiting:
            return
        self.seal([slot for slot in waiting if slot.seal is None and self.is_lost(slot)], None)
        ready = [slot for slot in waiting if slot.seal and self.is_lost(slot) and not self.awaited_members(slot)]
        if not any(map(self.needs_log, waiting)):
            self.start_from({slot: self.file_source(slot) for slot in waiting if self.file_reader(slot)})
        elif ready == waiting or self.world.without == "logs-together":
            self.start_from(self.choose(ready))

    def file_source(self, slot):
        return Source(slot.seal, self.file_reader(slot), None, FOREVER)

    def choose(self, slots):
        without, surveys = self.world.without, self.surveys()
        offers, chosen = {}, {}
        for slot in slots:
            slot.offers = list(offers_for(slot.number, slot.chain, surveys, without))
            best = max(slot.offers, key=rank, default=None)
            if best and best.counts:
                offers[slot] = best
            elif self.file_reader(slot):
                chosen[slot] = self.file_source(slot)
            elif best and slot.may_be_older:
                offers[slot] = best
            else:
                promises.check_stuck(self.world, slot, surveys)
                self.stuck.append(slot)
        self.keep_cuts(slots)
        cut = cut_for([offer.survey for slot, offer in offers.items() if slot.seal not in self.kept_cuts], without)
        for slot, offer in offers.items():
            chosen[slot] = Source(slot.seal, offer.reader, offer, self.kept_cuts.get(slot.seal, cut))
        return chosen

    def keep_cuts(self, waiting):
        """The cuts of the latest choice are final as soon as some of its slots have gone on to their barrier."""
        seals = {slot.number: slot.seal for slot in waiting}
        sources = {number: source for number, source in self.sources.items() if source.offer}
        if any(seals.get(number) != source.seal for number, source in sources.items()):
            for source in sources.values():
                if self.world.without != "kept cut":
                    self.kept_cuts.setdefault(source.seal, source.cut)

    def start_from(self, chosen):
        """Records the choice. When all its slots are loaded, one barrier activates them."""
        if not chosen:
            return
        sources = {slot.number: source for slot, source in chosen.items()}
        if any(self.sources.get(number) != source for number, source in sources.items()):
            for slot in chosen:
                slot.next_chain = None
            self.sources = sources
        elif all(source.reader.loaded.get(number) == source for number, source in sources.items()):
            self.intend(list(chosen), [[source.reader] for source in chosen.values()])

    def serve_older(self):
        """The operator gives up the nodes that do not run, and lets every log count [serve-older]."""
        for slot in self.waiting_slots():
            if any(member.is_alive for member in slot.chain):
                continue
            slot.may_be_older = True
            for member in self.awaited_members(slot):
                member.is_gone = member.is_given_up = True
