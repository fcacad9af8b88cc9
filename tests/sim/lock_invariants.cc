#include "tests/sim/lock_invariants.h"

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "engine/keyspace/entry.h"
#include "node/node.h"
#include "protocol/slot.h"
#include "tests/sim/clients/waiting_client.h"

namespace chainring::sim {

std::string LockInvariants::after_turn(HostId host) {
  if (hosts_.waiting_clients().empty()) return {};
  if (hosts_.is_coordinator(host)) follow(*hosts_.coordinator(host));
  for (const std::string& holder : holders_) {
    if (notebook_.locks.denied.contains(holder))
      return concat(holder, " was told that it holds no lock, and holds one");
  }
  if (has_pattern_lock_ && hosts_.is_node(host) && serves_pattern_key(host)) {
    return concat(kPatternKey, " is a lock, and a key of data at ", hosts_.name(host));
  }
  return {};
}

void LockInvariants::group_lost() {
  applied_ = 0;
  holders_.clear();
  has_pattern_lock_ = false;
}

void LockInvariants::follow(const coordinator::Coordinator& coordinator) {
  const raft::Replica& replica = *coordinator.replica();
  if (!replica.founded() || replica.applied() <= applied_) return;
  applied_ = replica.applied();
  const coordinator::LockSpace& locks = coordinator.state().locks();
  has_pattern_lock_ = locks.find(0, kPatternKey) != nullptr;
  holders_.clear();
  for (const std::string_view name : kWaitedLocks) {
    engine::TextScratch scratch;
    const std::optional<engine::KeyView> held = locks.value(0, name, scratch);
    if (held && held->type == engine::ValueType::string) holders_.emplace_back(held->text);
  }
}

bool LockInvariants::serves_pattern_key(HostId host) const {
  if (hosts_.node(host) == nullptr) return false;
  const Slot slot = hosts_.slot_at(host, kPatternKey);
  engine::TextScratch scratch;
  return invariants_.serves(host, slot) && hosts_.node(host)->store().database()->view(slot, kPatternKey, 0, scratch);
}

}  // namespace chainring::sim
