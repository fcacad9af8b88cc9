// Tells a wait for locked keys from an outage [named-waits]. A slot that has voted needs the outcome from the slot of
// the transaction leader. While no copy of that slot runs, its keys are *in doubt*, and as unavailable as that slot.
//
// Thread-safety: pure functions.
#pragma once

#include <algorithm>

#include "node/keys/transaction_locks.h"
#include "ring/table.h"

namespace chainring::node {

// Whether all members of the slot's chain have lost their leases. REQUIRES: table.has_ranges().
[[nodiscard]] inline bool has_no_running_copy(const ring::Table& table, Slot slot) {
  return std::ranges::all_of(table.range(slot).chain, [&](MemberId id) {
    const protocol::TableMember* const member = table.member(id);
    return member == nullptr || member->state == protocol::MemberState::absent ||
           member->state == protocol::MemberState::gone;
  });
}

[[nodiscard]] inline bool has_keys_in_doubt(const ring::Table& table, const TransactionLocks& locks, Slot slot) {
  return std::ranges::any_of(locks.recorded(slot),
                             [&](const auto& lock) { return has_no_running_copy(table, lock.id.home); });
}

}  // namespace chainring::node
