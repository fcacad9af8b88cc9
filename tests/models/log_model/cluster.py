"""The chains, their clients, and the links over which the cut number travels."""

from collections import deque

from . import promises
from .leader import Leader
from .logs import SECOND, WINDOW
from .nodes import Host, Process, has_log

SLOTS = 4
GIVE_UP_AFTER = 2 * SECOND


class Record:
    def __init__(self, slot, index, stamp, after, what):
        self.slot, self.index = slot, index
        self.stamp = stamp  # the cut number of its head
        self.after = after  # this record was made because that one was committed
        self.what = what  # the name of the sequence of records to which it belongs
        self.applied_under = {}  # by process: its cut number at that time
        self.committed_at = self.committed_under = None


class Slot:
    def __init__(self, number, chain):
        self.number = number
        # The cluster map.
        self.chain = chain
        self.next_chain = self.barrier = None
        self.learner = self.goal = None
        self.seal = None
        self.savers = None  # None: the slot has no seal, or a crash seal
        self.may_be_older = False
        # The link to the learner.
        self.learner_waits_until = 0
        # What only the checks know.
        self.committed = self.started_with = ()
        self.served_ticks = deque([0], maxlen=promises.PARTIAL_LOSS_TICKS_MAX)
        self.outage = None
        self.restarted_at = -promises.LOSS_TICKS_MAX  # when it last came back while other chains had served on
        self.began_without_log = False  # no log of its chain counted at the activation
        self.offers = []  # from which the leader has chosen last


class Client:
    """Makes a sequence of records, each when the one before it is committed."""

    def __init__(self, world):
        self.world = world
        self.slots, self.what, self.last, self.since = [], None, None, 0

    def begin(self):
        random = self.world.random
        home, other = random.sample(self.world.slots, 2)
        self.last = None
        if random.random() < .5:  # the vote, the decision, applying it, and the cleanup
            self.slots, self.what = [other, home, other, home], "a transaction"
        else:
            self.slots, self.what = [home, other, random.choice(self.world.slots)], "one client's writes"

    def step(self):
        world = self.world
        if not self.slots or world.now > self.since + GIVE_UP_AFTER:
            self.begin()
            self.since = world.now
        slot, last = self.slots[0], self.last
        if (last and not promises.is_committed(world, last)) or not world.takes_writes(slot):
            return
        head = slot.chain[0]
        if last and world.without != ("number on links" if self.what == "a transaction" else "number at routers"):
            head.hear(last.committed_under)
        self.last = Record(slot.number, len(head.content[slot.number]), head.number, last, self.what)
        self.since = world.now
        head.apply(self.last)
        del self.slots[0]


class World:
    def __init__(self, random, nodes, copies, without):
        self.random, self.copies, self.without = random, copies, without
        self.now = 0
        self.clock_step = 100 * SECOND  # the time of keys is so far ahead of `now`
        self.hosts = [Host(random.choice((1, 1, 2, 3, 6))) for _ in range(nodes)]
        self.leader = Leader(self)
        processes = [self.start(host) for host in self.hosts]
        self.slots = [Slot(n, [processes[(n + k) % nodes] for k in range(copies)]) for n in range(SLOTS)]
        self.clients = [Client(self), Client(self)]
        self.has_changed_disks = False
        for slot in self.slots:
            for member in slot.chain:
                member.take(slot.number, ())
        for _ in range(WINDOW * SECOND * 2):  # the first copies settle
            self.tick(has_clients=False)

    def start(self, host):
        host.process = Process(self, host)
        return host.process

    def is_served(self, slot):
        return slot.seal is None and slot.next_chain is None and all(member.has_lease() for member in slot.chain)

    def takes_writes(self, slot):
        """[log-brakes]"""
        return has_log(slot.chain) and self.is_served(slot) and slot.chain[0].takes_requests()

    def all_chains_have_logs(self):
        return all(has_log(filter(self.leader.is_live, slot.chain)) for slot in self.slots)

    def commit(self, slot, member):
        content = member.content[slot.number]
        for record in content[len(slot.committed):]:
            record.committed_at, record.committed_under = self.now, member.number
        slot.committed = content

    def pass_on(self, slot, sender, receiver):
        """Each record travels behind the number that its sender had when it applied that record."""
        for record in sender.content[slot.number][len(receiver.content[slot.number]):]:
            receiver.hear(record.applied_under.get(sender, sender.number))
            receiver.apply(record)

    def replicate(self, slot):
        if slot.seal is not None or slot.next_chain is not None:
            return
        chain, random = slot.chain, self.random.random
        if len(chain[0].content[slot.number]) > len(slot.committed):
            for sender, receiver in zip(chain, chain[1:]):
                if random() < .8 and sender.is_reachable() and receiver.is_reachable():
                    self.pass_on(slot, sender, receiver)
            self.commit(slot, chain[-1])
        learner = slot.learner
        if learner and learner.is_learning and learner.is_reachable() and chain[-1].is_reachable():
            self.teach(slot, chain[-1], learner)

    def teach(self, slot, tail, learner):
        if slot.number not in learner.learns:
            learner.hear(tail.number)
            learner.take(slot.number, slot.committed)
            learner.learns.add(slot.number)
        elif self.now >= slot.learner_waits_until:
            self.pass_on(slot, tail, learner)

    def tick(self, has_clients=True):
        self.now += 1
        running = [host.process for host in self.hosts if host.process.runs()]
        reachable = [process for process in running if process.is_reachable()]
        for process in running:
            process.work_on_disk()
            if process in reachable:
                self.leader.on_heartbeat(process)
            if self.random.random() < .5 or self.now > process.rises_at:  # the clocks of the nodes differ a little
                process.raise_number()
        for process in reachable:
            if self.random.random() < .3:
                process.hear(self.random.choice(reachable).number)
        if has_clients:
            for client in self.clients:
                client.step()
        for slot in self.slots:
            self.replicate(slot)
            if slot.seal is None and all(member.has_lease() for member in slot.chain):
                slot.served_ticks.append(self.now)
        self.leader.plan()
