#include "tests/sim/power/load_checker.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "node/node.h"
#include "protocol/slot.h"
#include "tests/sim/clients/expiry_client.h"
#include "tests/sim/power/ledger.h"

namespace chainring::sim {
namespace {

// The source from which the node has loaded the slot, while it is about to become the slot's first chain.
const protocol::LogSource* source_of_first_chain(const node::Node& node, Slot slot) {
  const protocol::TableRange& range = node.table().range(slot);
  if (!ring::contains(range.next_chain, node.self())) return nullptr;
  for (const protocol::LogSource& source : node.table().message().log_start.sources) {
    if (source.first <= slot && slot <= source.last && source.epoch == range.epoch && source.reader == node.self())
      return &source;
  }
  return nullptr;
}

}  // namespace

LoadChecker::LoadChecker(const Hosts& hosts) : hosts_(hosts) {
  std::set<Slot> slots;
  for (const Slot slot : hosts.watched_slots()) slots.insert(slot);
  for (const std::vector<std::string>& keys : {all_keys(), spanning_keys(), expiry_keys(), queue_keys()}) {
    for (const std::string& key : keys) slots.insert(protocol::slot_of(key));
  }
  for (size_t client = 0; client < Ledger::kClients; ++client) {
    for (size_t index = 0; index < Ledger::kKeys; ++index) slots.insert(protocol::slot_of(Ledger(client).key(index)));
  }
  watched_.assign(slots.begin(), slots.end());
}

LoadChecker::Content LoadChecker::content_of(const node::Node& node, Slot slot) {
  return {node.store().database()->digest(slot), protocol::key_hash(encode(node.table().message().rules))};
}

std::string LoadChecker::after_turn(HostId host) {
  const node::Node& node = *hosts_.node(host);
  if (!node.table().has_ranges() || node.store().database() == nullptr) return {};
  const node::Chains& chains = node.store().chains();
  std::vector<Past>& pasts = pasts_.try_emplace(node.incarnation(), watched_.size()).first->second;
  const uint64_t copied = chains.learner().slots_copied();
  const bool has_copied = std::exchange(slots_copied_[node.incarnation()], copied) != copied;
  const bool is_any_sealed = !node.table().message().seals.empty();
  for (size_t index = 0; index < watched_.size(); ++index) {
    const Slot slot = watched_[index];
    Past& past = pasts[index];
    const bool was_there = std::exchange(past.is_there, chains.has_whole(slot));
    if (past.contents.empty()) {
      if (std::string wrong = follow_own_disk(node, slot, past, has_copied); !wrong.empty()) return wrong;
    }
    if (!past.is_there) continue;
    if (!was_there) past.contents.clear();
    const protocol::LogSource* const source = is_any_sealed ? source_of_first_chain(node, slot) : nullptr;
    if (source != nullptr && past.checked_for != node.table().message().log_start.id) {
      past.checked_for = node.table().message().log_start.id;
      past.contents.clear();
      if (std::string wrong = check_load(node, index, *source); !wrong.empty()) return wrong;
    }
    // Suspended executions, and open transactions at a head, have made changes that are in no record yet.
    if (node.store().busy.contains(slot) || (chains.heads(slot, 0) && node.store().provisional->bytes() != 0)) continue;
    const Sequence applied = chains.applied(slot);
    if (!past.contents.empty() && past.contents.rbegin()->first == applied) continue;
    const Content& content = past.contents[applied] = content_of(node, slot);
    by_position_.try_emplace({slot, chains.backlog().position(slot).epoch, applied}, content);
  }
  return {};
}

// The process has never had the slot before this turn, so a kept copy can only come from its disk.
std::string LoadChecker::follow_own_disk(const node::Node& node, Slot slot, Past& past, bool has_copied) {
  const node::Chains& chains = node.store().chains();
  const bool was_from_disk = std::exchange(past.is_from_disk, chains.has_kept(slot) && !past.is_there);
  if (was_from_disk == past.is_from_disk || !chains.has_kept(slot)) return {};
  const protocol::SlotPosition position = chains.backlog().position(slot);
  if (was_from_disk && !has_copied && position.sequence != 0) ++caught_up_;
  const auto known = by_position_.find({slot, position.epoch, position.sequence});
  if (known == by_position_.end()) return {};
  ++compared_;
  if (known->second.digest == content_of(node, slot).digest) return {};
  return concat("slot ", slot, ": process ", hex(node.incarnation()), " has a copy from its disk at record ",
                position.sequence, " of epoch ", position.epoch, ", which differs from what others had there");
}

std::string LoadChecker::check_load(const node::Node& node, size_t index, const protocol::LogSource& source) {
  const Slot slot = watched_[index];
  for (const MemberId member : node.table().range(slot).chain) {
    if (hosts_.node_of(member) != nullptr)
      return concat("slot ", slot, " is loaded from a log, although member ", member, " of its chain still runs");
  }
  const Millis moment = node.table().message().log_start.moment;
  Millis& earliest = loads_.try_emplace(slot, moment).first->second;
  earliest = std::min(earliest, moment);

  const Sequence applied = node.store().chains().applied(slot);
  const std::map<Sequence, Content>& contents = pasts_.at(source.writer)[index].contents;
  const auto written = contents.find(applied);
  const Content loaded = content_of(node, slot);
  if (written == contents.end() || written->second.rules != loaded.rules) return {};
  ++compared_;
  if (written->second.digest == loaded.digest) return {};
  return concat("slot ", slot, " is loaded from the log of process ", hex(source.writer), " up to record ", applied,
                ", and differs from what that process had in memory then");
}

}  // namespace chainring::sim
