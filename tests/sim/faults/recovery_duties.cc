#include "tests/sim/faults/recovery_duties.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "node/node.h"
#include "protocol/wire/runs.h"
#include "raft/configuration.h"

namespace chainring::sim {

std::vector<std::string> RecoveryDuties::next() {
  if (hosts_.leader() == nullptr) return {};
  update_losses();
  std::vector<std::string> words = add_coordinator();
  if (words.empty()) words = add_node();
  if (words.empty() && ends_pauses_ && hosts_.leader()->state().ring().reshard().paused()) words = {"RING", "RESUME"};
  return words.empty() && !leaves_lost_slots_ ? serve_empty() : words;
}

// When no node is left that may stay, the leaving nodes cannot hand over their slots. So one of them is added again.
// Lost slots also need a node that is not shutting down.
std::vector<std::string> RecoveryDuties::add_node() const {
  const coordinator::RingState& ring = hosts_.leader()->state().ring();
  const auto stays = [](const coordinator::Member& member) {
    return member.placed && !member.dropped_from_target && !member.gone() && !member.draining;
  };
  if (ring.ranges().empty() || std::ranges::any_of(ring.members(), stays)) return {};
  if (ring.members().placed_count() != 0 && (leaves_lost_slots_ || orphans().none())) return {};
  for (const HostId host : hosts_.nodes()) {
    if (hosts_.node(host) == nullptr) continue;
    const coordinator::Member* const member = ring.member(hosts_.node(host)->self());
    if (member == nullptr || !member->draining || ring.members().placed_count() == 0)
      return {"RING", "ADD", hosts_.name(host)};
  }
  return {};
}

std::vector<std::string> RecoveryDuties::add_coordinator() const {
  const raft::Configuration& group = hosts_.leader()->replica()->configuration();
  for (const HostId host : hosts_.coordinators()) {
    const coordinator::Coordinator* running = hosts_.coordinator(host);
    if (running == nullptr || raft::is_voter(group, running->disk_id())) continue;
    return {"RING", "COORDINATOR", "ADD", hosts_.name(host), concat("127.0.0.1:", running->port())};
  }
  return {};
}

RecoveryDuties::Slots RecoveryDuties::orphans() const {
  Slots orphans;
  for (const protocol::TableRange& range : hosts_.leader()->state().ring().ranges()) {
    const std::vector<MemberId>& holders = coordinator::basis(range);
    const bool one_runs =
        std::any_of(holders.begin(), holders.end(), [&](MemberId holder) { return hosts_.node_of(holder) != nullptr; });
    for (uint32_t slot = range.first; slot <= range.last; ++slot) orphans.set(slot, !one_runs);
  }
  return orphans;
}

// An operator may learn about the new beginning much later. The judge would then have to try for each write in between
// whether it came before the loss.
void RecoveryDuties::check_begun_slots() {
  note_new_beginning();
  const bool any = std::any_of(notebook_.lost_slots.begin(), notebook_.lost_slots.end(), [this](const SlotLoss& loss) {
    return !loss.when.certain && begun(loss) == loss.slots;
  });
  if (any) update_losses();
}

// A cluster that has lost every copy of all slots begins again without the operator.
void RecoveryDuties::note_new_beginning() {
  const Micros at = seen_.begun_empty(0);
  if (std::exchange(last_beginning_, at) == at) return;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (seen_.begun_empty(static_cast<Slot>(slot)) != at) return;
  }
  // What the operator has asked for meanwhile is the same loss. A second one would multiply the judge's work.
  Slots fresh = Slots().set();
  for (const SlotLoss& loss : notebook_.lost_slots) {
    if (!loss.when.certain && begun(loss) == loss.slots) fresh &= ~loss.slots;
  }
  if (fresh.any()) notebook_.lost_slots.push_back({fresh, {.called = at, .returned = at, .certain = true}});
}

RecoveryDuties::Slots RecoveryDuties::begun(const SlotLoss& loss) const {
  Slots begun = loss.slots;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (begun[slot] && seen_.begun_empty(static_cast<Slot>(slot)) < loss.when.called) begun.reset(slot);
  }
  return begun;
}

void RecoveryDuties::update_losses() {
  if (hosts_.leader() == nullptr) return;
  const Slots lost = orphans();
  std::vector<SlotLoss> again;
  for (SlotLoss& loss : notebook_.lost_slots) {
    const Slots begun_since = begun(loss);
    if (loss.when.certain || (loss.slots & lost & ~begun_since).any()) continue;
    loss.when.returned = world_time_;
    loss.when.certain = true;
    loss.slots = begun_since;
    if ((begun_since & lost).none()) continue;
    SlotLoss& next = again.emplace_back(SlotLoss{begun_since & lost, {}});  // what was written since is lost, too
    for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
      if (next.slots[slot])
        next.when.called = std::max(next.when.called, seen_.begun_empty(static_cast<Slot>(slot)) + 1);
    }
  }
  notebook_.lost_slots.insert(notebook_.lost_slots.end(), again.begin(), again.end());
  std::erase_if(notebook_.lost_slots, [](const SlotLoss& loss) { return loss.slots.none(); });
}

// Members of these slots that are listed as absent are declared gone, because their processes have ended.
std::vector<std::string> RecoveryDuties::serve_empty() {
  const coordinator::RingState& ring = hosts_.leader()->state().ring();
  Slots fresh = orphans();
  if (fresh.none()) return {};
  std::vector<protocol::SlotRange> runs;
  std::set<std::string> gone;
  for (uint32_t at = 0; at < kSlotCount; ++at) {
    if (!fresh.test(at)) continue;
    const auto slot = static_cast<Slot>(at);
    protocol::append_run(runs, {slot, slot});
    for (const MemberId id : coordinator::basis(ring.range_of(slot))) {
      const coordinator::Member* holder = ring.member(id);
      if (holder != nullptr && !holder->gone()) gone.insert(holder->listed.name);
    }
  }
  std::vector<std::string> words = {"RING", "SERVE-EMPTY"};
  for (const protocol::SlotRange& run : runs) words.push_back(concat(run.first, "-", run.last));
  if (!gone.empty()) words.emplace_back("GONE");
  words.insert(words.end(), gone.begin(), gone.end());
  for (const SlotLoss& loss : notebook_.lost_slots) {
    if (!loss.when.certain) fresh &= ~loss.slots;  // already recorded by an earlier request
  }
  if (fresh.any()) notebook_.lost_slots.push_back({fresh, {.called = world_time_}});
  return words;
}

}  // namespace chainring::sim
