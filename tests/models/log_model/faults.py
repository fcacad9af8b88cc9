"""One random schedule: what goes wrong in it, and what operators do."""

import random

from . import promises
from .cluster import World
from .leader import LENGTHS_EVERY
from .logs import SECOND
from .nodes import lose_disk, put_disk_back, take_backup

TROUBLED_TICKS = 60 * SECOND
CALM_TICKS_MAX = 30 * SECOND
OPERATOR_WAITS = 6 * SECOND
RECENT_BACKUP_TICKS = 2 * LENGTHS_EVERY + 3 * SECOND


class Schedule:
    """Each public method but play() is a fault. `rates` says how often each happens in a minute."""

    def __init__(self, seed, nodes, copies, rates, without):
        self.random = random.Random(seed)
        self.world = World(self.random, nodes, copies, without)
        self.faults = [(getattr(self, name), rate / (60 * SECOND)) for name, rate in rates.items()]
        self.doomed = {}  # by process: (when it ends, whether it closes its log)
        self.all_served_at = self.world.now

    def play(self):
        """Raises a Violation."""
        world = self.world
        for _ in range(TROUBLED_TICKS):
            for fault, chance in self.faults:
                if self.random.random() < chance and self._is_possible(fault):
                    fault()
            self._tick()
            if self.random.random() < .25:
                promises.rehearse_power_cut(world)
        for _ in range(CALM_TICKS_MAX):
            self._tick()
            has_lost_slots = any(slot.may_be_older for slot in world.leader.stuck)
            if has_lost_slots or (not self.doomed and all(map(world.is_served, world.slots))):
                return
        raise promises.Violation("the cluster does not serve again")

    def _is_possible(self, fault):
        """While the whole cluster goes down, only its power may fail."""
        return not self.doomed or (self.world.leader.is_stopped and fault in (self.power_cut, self.cut_in_shutdown))

    def _tick(self):
        world = self.world
        self._go_down()
        for host in world.hosts:
            if not host.process.is_alive and world.now >= host.starts_at and not self.doomed:
                world.start(host)
        world.tick()
        promises.check_size(world)
        if not world.leader.waiting_slots():
            self.all_served_at = world.now
        elif world.now > max(self.all_served_at, world.leader.rests_until) + OPERATOR_WAITS:
            world.leader.serve_older()

    def _go_down(self):
        world = self.world
        for process, (ends_at, closes) in list(self.doomed.items()):
            if world.leader.is_stopped and closes and world.now >= ends_at - 1:
                self._save(process)
            if world.now >= ends_at:
                del self.doomed[process]
                self._end(process, closes)

    def _save(self, process):
        for slot in self.world.slots:
            if process in slot.chain and process not in slot.savers:
                process.host.files[slot.seal, slot.number] = process.content[slot.number]
                slot.savers.append(process)

    def _end(self, process, closes=False):
        if process.is_alive:
            process.end(closes)
            process.host.starts_at = self.world.now + self._ticks(3)

    def _ticks(self, seconds_max):
        return self.random.randint(1, seconds_max * SECOND)

    def _host(self):
        return self.random.choice(self.world.hosts)

    def _alive(self):
        return [host.process for host in self.world.hosts if host.process.is_alive]

    def _is_starting(self):
        return any(slot.seal and slot.number in p.loaded for slot in self.world.slots for p in self._alive())

    # ---- power

    def power_cut(self):
        promises.begin_outage(self.world)
        self.world.leader.rest(self._ticks(2))
        self.doomed = {}
        for process in self._alive():
            self._end(process)

    def uneven_power_cut(self):
        """Some hosts have a battery. They die later, or stop their nodes, which then close their logs."""
        promises.begin_outage(self.world)
        self.world.leader.rest(9 * SECOND)
        for process in self._alive():
            delay = self.random.choice((0, self._ticks(8)))
            self.doomed[process] = self.world.now + delay, delay > 2 * SECOND and self.random.random() < .5

    def cut_in_start(self):
        world = self.world
        has_just_started = any(len(slot.chain) == 1 and world.is_served(slot) for slot in world.slots)
        if self._is_starting() or (has_just_started and world.copies > 1):
            self.power_cut()

    def graceful_shutdown(self):
        world = self.world
        if all(map(world.is_served, world.slots)) and all(p.is_reachable() for p in self._alive()):
            world.leader.shut_down()
            promises.begin_outage(world)
            self.doomed = {process: (world.now + self._ticks(2), True) for process in self._alive()}

    def cut_in_shutdown(self):
        if self.world.leader.is_stopped and self.doomed:
            self.power_cut()

    # ---- processes

    def kill(self):
        self._end(self._host().process)

    def kill_in_start(self):
        readers = [slot.next_chain[0] for slot in self.world.slots if slot.seal and slot.next_chain]
        if readers:
            self._end(self.random.choice(readers))

    def kill_chain(self):
        """All members of a chain die. Sometimes one of them only freezes."""
        chain = self.random.choice(self.world.slots).chain
        frozen = self.random.choice(chain + [None])
        for member in chain:
            if member is frozen:
                member.frozen_until = self.world.now + self._ticks(8)
            else:
                self._end(member)

    def lose_host(self):
        host = self._host()
        self._end(host.process)
        host.starts_at = self.world.now + self._ticks(20)

    def freeze(self):
        self._host().process.frozen_until = self.world.now + self._ticks(20)

    def cut_off(self):
        self._host().process.cut_off_until = self.world.now + self._ticks(20)

    def leader_rests(self):
        if self.world.now >= self.world.leader.rests_until:
            self.world.leader.rest(self._ticks(7))

    def step_clock(self):
        """The time of keys only jumps forward. If it were set back, a restart could lower the cut numbers."""
        self.world.clock_step += 60 * SECOND

    # ---- moves

    def move(self):
        if not self.world.leader.is_stopped:
            self.world.leader.move(self.random.choice(self.world.slots))

    def delay_learner(self):
        self.random.choice(self.world.slots).learner_waits_until = self.world.now + self._ticks(6)

    # ---- disks

    def stall_disk(self):
        self._host().stalls_until = self.world.now + self._ticks(12)

    def fail_disk(self):
        self._host().fails_until = self.world.now + self._ticks(12)

    def back_up(self):
        for host in self.world.hosts:
            if host.backup is None:
                take_backup(host)

    def change_disks(self):
        """Each host that is down may lose its disk, or get its backup back."""
        for host in self.world.hosts:
            if host.process.is_alive or self.random.random() < .3:
                continue
            self.world.has_changed_disks = True
            for slot in self.world.slots:
                if slot.seal:  # the next log may end before a cut that is kept, and saved files may be lost
                    slot.outage = None
            if host.backup:
                put_disk_back(host, RECENT_BACKUP_TICKS)
            else:
                lose_disk(host)
            host.backup = None
