#include "node/backup/slots_at_cut.h"

#include <algorithm>
#include <utility>

namespace chainring::node {

SlotsAtCut::SlotsAtCut(Store& store, protocol::Cut cut, std::vector<protocol::SlotRange> slots, Millis now,
                       bool tells_deadlines)
    : store_(store), cut_(cut), slots_(std::move(slots)) {
  for (const protocol::SlotRange& range : slots_) {
    for (Slot slot = range.first; slot <= range.last; ++slot) note_work_in(slot);
  }
  std::vector<Slot> unsettled;
  unsettled.reserve(open_.size());
  for (const auto& [headed, open] : open_) unsettled.push_back(headed.first);
  engine::Snapshot::Start start{cut, slots_, unsettled, store.expiry_stop.limit(now)};
  start.tells_deadlines = tells_deadlines;
  snapshot_ = std::make_unique<engine::Snapshot>(store.database()->store(), start);
}

void SlotsAtCut::note_work_in(Slot slot) {
  Chains& chains = store_.chains();
  epochs_.emplace_back(slot, chains.epoch(slot));
  for (const Decision& decision : store_.prepared.decisions(slot)) decided_.insert(decision.id);
  Open open{chains.applied(slot), store_.locks().holders(slot)};
  if (has_ended(slot, open)) return;
  if (chains.committed(slot) < open.applied) chains.want_commit(slot, open.applied);
  open_.emplace(epochs_.back(), std::move(open));
}

// A later head would not know that a decision is from before the cut, so those have to be carried out too.
bool SlotsAtCut::has_ended(Slot slot, const Open& open) const {
  const bool is_committed = store_.chains().committed(slot) >= open.applied;  // [backup-committed]
  const auto holds_keys = [&](const protocol::TransactionId& id) { return store_.locks().is_held(slot, id); };
  const auto is_early = [&](const Decision& decision) { return was_decided(decision.id); };
  return is_committed && std::ranges::none_of(open.holders, holds_keys) &&
         std::ranges::none_of(store_.prepared.decisions(slot), is_early) &&
         !store_.executions.has_changes_before(slot, cut_);
}

bool SlotsAtCut::is_still_headed() const {
  return std::ranges::all_of(epochs_,
                             [&](const auto& one) { return store_.chains().heads_under(one.first, one.second); });
}

bool SlotsAtCut::settle() {
  for (auto next = open_.begin(); next != open_.end();) {
    const auto at = next++;
    const auto [slot, epoch] = at->first;
    if (!store_.chains().heads_under(slot, epoch)) return false;
    if (!has_ended(slot, at->second)) continue;
    snapshot_->settle(slot);
    open_.erase(at);
  }
  return true;
}

}  // namespace chainring::node
