"""What must hold. These checks know the truth, and decide nothing in the cluster."""

from collections import namedtuple

from .logs import FOREVER, SECOND, Survey, cut_for, offers_for, rank
from .nodes import SYNC_PATIENCE, has_log

LOSS_TICKS_MAX = 5 * SECOND
# A chain that was lost a little earlier may lower the cut of the others by the whole window.
PARTIAL_LOSS_TICKS_MAX = 9 * SECOND
RETURN_TICKS = SYNC_PATIENCE + SECOND  # until a node that was away has synced a mark that counts
LOG_ITEMS_MAX = 250

# A slot that comes back. `offer` is None for files. `offers` has all that there were.
Result = namedtuple("Result", "slot content offer offers")


class Violation(Exception):
    pass


class Outage:
    """A power cut of everything, or a graceful shutdown. It concerns the slots that were served until then."""

    def __init__(self, world):
        self.at = max(slot.served_ticks[-1] for slot in world.slots)
        self.slots = [slot for slot in world.slots if not slot.outage and self.concerns(slot)]
        self.follows_pause = world.leader.rests_until <= self.at < world.leader.rests_until + RETURN_TICKS
        self.committed = {slot.number: slot.committed for slot in self.slots}
        self.contents = {}  # by slot number: what has come back, and must fit together

    def concerns(self, slot):
        """A chain that was lost or away until just now falls under the remaining risks of the design page."""
        returned_at = max(max(member.frozen_until, member.cut_off_until) for member in slot.chain)
        is_back = self.at >= max(returned_at + RETURN_TICKS, slot.restarted_at + LOSS_TICKS_MAX)
        return is_back and slot.served_ticks[-1] >= self.at - 1


def begin_outage(world):
    outage = Outage(world)
    for slot in outage.slots:
        slot.outage = outage


def note_activation(slot, now):
    if slot.seal and not slot.outage:
        slot.restarted_at = now
    if slot.seal:
        slot.committed, slot.started_with, slot.outage = (), slot.next_chain[0].content[slot.number], None
    slot.began_without_log = not has_log(slot.next_chain)


def has(content, record):
    return record.index < len(content) and content[record.index] is record


def is_committed(world, record):
    return has(world.slots[record.slot].committed, record)


def first_lost(slot, content):
    """The first committed record that the content lacks, or None."""
    if content[:len(slot.committed)] == slot.committed:
        return None
    return next(record for record in slot.committed if not has(content, record))


def is_at_risk(result):
    """Whether one of the remaining risks of the design page applies to the slot."""
    offer = result.offer
    if offer is None:
        return False
    has_lost_hosts = any(member.is_given_up for member in result.slot.chain)
    return not offer.counts or has_lost_hosts or offer.survey.writer.backup_was_recent


def check_age(result, served_since):
    slot, lost = result.slot, first_lost(result.slot, result.content)
    if lost is None or is_at_risk(result):
        return
    if result.offer is None:
        raise Violation("the files of a graceful shutdown lack a write")
    if lost.index < len(result.content):
        raise Violation("a slot came back with records that its chain had not served")
    if lost.index < len(slot.started_with) or lost.committed_at < served_since:
        raise Violation("old data was served without an operator")


def check_older(result):
    """No other log has had the slot for much longer than the one that [serve-older] has taken."""
    slot, lost = result.slot, first_lost(result.slot, result.content)
    if lost is None or lost.index < len(slot.started_with):
        return
    for other in result.offers:
        content = other.survey.load(slot.number, FOREVER)
        later = [record for record in content[lost.index:] if has(slot.committed, record)]
        if later and later[-1].committed_at > lost.committed_at + PARTIAL_LOSS_TICKS_MAX:
            raise Violation("serve-older has passed over a much later log")


def check_order(outage):
    """No record has come back without the record that it followed."""
    for content in outage.contents.values():
        for record in content:
            before = record.after
            if before and before.slot in outage.contents and has(outage.committed[before.slot], before):
                if not has(outage.contents[before.slot], before):
                    raise Violation(f"a later part of {record.what} has come back without an earlier part")


def check_results(results, outage_of):
    """The promise of five seconds holds for a plain power cut, which has found all these slots in service."""
    outages = [outage_of(result.slot) for result in results]
    is_plain = all(outage and outage is outages[0] and not outage.follows_pause for outage in outages)
    is_plain = is_plain and not any(map(is_at_risk, results))
    for result, outage in zip(results, outages):
        check_age(result, outage.at - LOSS_TICKS_MAX if is_plain else result.slot.served_ticks[0])
        if result.offer and not result.offer.counts:
            check_older(result)
        elif outage and not is_at_risk(result):
            outage.contents[result.slot.number] = result.content
    for outage in filter(None, outages):
        check_order(outage)


def check_start(slots):
    """The slots are about to be served again."""
    readers = [slot.next_chain[0] for slot in slots]
    results = [Result(slot, reader.content[slot.number], reader.loaded[slot.number].offer, slot.offers)
               for slot, reader in zip(slots, readers)]
    for result in results:
        if any(member.is_alive for member in result.slot.chain) and first_lost(result.slot, result.content):
            raise Violation("a slot went back while a member of its chain was alive")
    check_results(results, lambda slot: slot.outage)


def check_stuck(world, slot, surveys):
    """No log counts for the slot."""
    for member in slot.chain:
        if member.note.state == "counts" and not member.log_was_changed and not member.is_given_up:
            raise Violation("a slot waits for an operator, although a member's disk was good")
    are_all_read = len({reader.host for reader, _ in surveys}) == len(world.hosts) and not world.has_changed_disks
    if are_all_read and not slot.began_without_log and not any(slot.number in s.histories for _, s in surveys):
        raise Violation("the last copy of a slot was removed")


def check_size(world):
    if any(len(host.process.log.items) > LOG_ITEMS_MAX for host in world.hosts):
        raise Violation("a log grows without a bound")


def rehearse_power_cut(world):
    """Checks what would come back if all power failed now. The cluster goes on, so a schedule has many of these."""
    if any(slot.seal or slot.outage for slot in world.slots):
        return
    logs = [log for host in world.hosts for log in host.old_logs]
    logs += [host.process.log_after_crash() for host in world.hosts if host.process.is_alive]
    surveys = [(log.writer, Survey(log, world.without)) for log in logs]
    chosen = {}
    for slot in world.slots:
        offers = list(offers_for(slot.number, slot.chain, surveys, world.without))
        best = max(offers, key=rank, default=None)
        if not best or not best.counts:
            check_stuck(world, slot, surveys)
        if best:
            chosen[slot] = best, offers
    cut = cut_for([best.survey for best, _ in chosen.values()], world.without)
    results = [Result(slot, best.survey.load(slot.number, cut), best, offers)
               for slot, (best, offers) in chosen.items()]
    outage = Outage(world)
    check_results(results, lambda slot: outage if slot in outage.slots else None)
