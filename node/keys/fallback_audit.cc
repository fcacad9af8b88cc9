#include "node/keys/fallback_audit.h"

#include <algorithm>
#include <utility>

namespace chainring::node {

void FallbackAudit::follow(const ring::Table& table, MemberId self) {
  if (era_ != table.era()) *this = FallbackAudit();
  era_ = table.era();
  if (table.message().move.setbacks == 0) return;
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    if (self != kNoMember && table.head(slot) == self && !confirmed_[slot]) {
      open_.try_emplace(slot);
    } else {
      open_.erase(slot);
    }
  }
  if (visit_ && !open_.contains(visit_->slot)) visit_.reset();
}

// A transaction that has voted before the setback may still add an old fallback, so no visit counts until it has ended.
void FallbackAudit::begin_visit(Slot slot, const TransactionLocks& locks, uint64_t renamings) {
  visit_.reset();
  const auto found = open_.find(slot);
  if (found == open_.end()) return;
  OpenSlot& open = found->second;
  if (!open.voted) {
    open.voted.emplace();
    for (const TransactionLocks::Recorded& lock : locks.recorded(slot)) open.voted->push_back(lock.id);
  }
  if (std::ranges::none_of(*open.voted, [&](const auto& id) { return locks.is_recorded(slot, id); }))
    visit_ = Visit{slot, renamings, open.renamings != renamings};
}

void FallbackAudit::note_unconfirmed() {
  if (visit_) visit_->is_confirmed = false;
}

void FallbackAudit::end_visit(uint64_t renamings) {
  const std::optional<Visit> visit = std::exchange(visit_, std::nullopt);
  if (!visit || visit->renamings != renamings) return;
  open_.at(visit->slot).renamings = renamings;
  if (!visit->is_confirmed) return;
  confirmed_.set(visit->slot);
  open_.erase(visit->slot);
}

}  // namespace chainring::node
