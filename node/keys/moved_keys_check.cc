#include "node/keys/moved_keys_check.h"

#include <algorithm>

#include "base/check.h"
#include "node/keys/arriving_keys.h"
#include "node/keys/slot_notes.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

// Each turn looks at the keys that are waited for. So many are a cache's data rather than locks.
constexpr size_t kHeldSlotsMax = 1024;

bool may_create_moved_key(const MovedKeysCheck::Keys& keys, Slot slot) {
  return keys.locks.any(slot) && keys.gate.passed.contains(slot);
}

// Whether a crash may bring the slot back from a log without an operator. The node of such a log raises the cut number.
bool may_start_from_log(const ring::Table& table, Slot slot) {
  return count_logs(table, slot, protocol::LogState::counts) > 0 ||
         count_logs(table, slot, protocol::LogState::starting) > 0;
}

}  // namespace

size_t count_logs(const ring::Table& table, Slot slot, protocol::LogState state) {
  const auto has_state = [&](MemberId member) {
    const protocol::LogState own = log_status_of(table.message().logs, member).state;
    return own == state || (log_counts(own) && log_counts(state));
  };
  return static_cast<size_t>(std::ranges::count_if(table.range(slot).chain, has_state));
}

bool has_logs(const ring::Table& table, Slot slot) {
  return count_logs(table, slot, protocol::LogState::off) < table.range(slot).chain.size();
}

void MovedKeysCheck::follow(const ring::Table& table, MovedKeysGate& gate) {
  const TableVersion change = table.message().rules_change;
  if (change != change_) {
    *this = MovedKeysCheck{};
    gate = {};
    change_ = change;
    due_ = change != 0;
    if (change != 0) checked_.resize(kSlotCount);
  }
  if (!table.placement().holds_keys_back() || found_.any()) return;
  slot_ = 0;
  has_work_ = true;
}

bool MovedKeysCheck::note_time(MovedKeysGate& gate, Micros now) {
  began_at_ = std::min(began_at_, now);
  return now - began_at_ >= protocol::kFreeNamesWait && !std::exchange(gate.is_overdue, true);
}

void MovedKeysCheck::work(const Keys& keys, size_t keys_max, Micros now) {
  if (found_.any()) return;
  keys.gate.is_stored = [&database = keys.database](Slot slot, std::string_view key) {
    return is_in_any_database(database, slot, key);
  };
  for (const auto& [part, key] : std::exchange(keys.gate.used, {}))
    hold(keys, MovedKeysGate::slot_of_part(part), key, now);
  check_held(keys, now);
  for (size_t left = keys_max; has_work_ && slot_ < kSlotCount; ++slot_) {
    const auto slot = static_cast<Slot>(slot_);
    if (!keys.chains.heads(slot, 0) || is_checked(slot, keys.chains.epoch(slot))) continue;
    const bool has_begun = cursor_of_ == std::pair{slot, keys.chains.epoch(slot)};
    if (has_holders(slot) && !has_begun && !reclosed_[slot]) continue;
    if (left == 0 || !walk(keys, slot, left, now)) return;
  }
  due_ |= std::exchange(has_work_, false);
}

bool MovedKeysCheck::has_holders(Slot slot) const {
  return held_.contains(slot) || (slot == protocol::kHomeSlot && held_.lower_bound(kSlotCount) != held_.end());
}

void MovedKeysCheck::hold(const Keys& keys, Slot slot, std::string_view key, Micros now) {
  const Slot part = MovedKeysGate::part_of(keys.placement, slot, key);
  held_.try_emplace(part, key);
  keys.gate.open[part] = true;
  checked_[slot].held_since = std::min(checked_[slot].held_since, now);
}

// A walk proves something only if all parts of the slot were closed from its beginning to its end.
bool MovedKeysCheck::walk(const Keys& keys, Slot slot, size_t& keys_left, Micros now) {
  const Chains::View view = keys.chains.view(slot);
  const std::pair walked{slot, view.epoch};
  if (std::exchange(cursor_of_, walked) != walked) {
    cursor_ = {};
    reclosed_[slot] = false;
  }
  keys.gate.closed[slot] = true;
  bool moves_data = false;
  const auto found = [&](std::string_view key) {
    moves_data = moves_data || !keys.placement.would_change_kind(key);
    hold(keys, slot, key, now);
  };
  const auto look = [&](std::string_view key) {
    if (keys.placement.would_move(key)) found(key);
  };
  keys_left -= std::min(keys_left, 1 + keys.database.walk(slot, cursor_, keys_left, look));
  if (cursor_.at_end()) for_each_locked_key(keys.database, slot, look);  // [pinned-keys]
  if (may_create_moved_key(keys, slot)) hold(keys, slot, keys.gate.passed.at(slot), now);
  const bool is_held = has_holders(slot);
  if (is_held &&
      (moves_data || held_.size() > kHeldSlotsMax || now - checked_[slot].held_since >= protocol::kHoldersWait)) {
    refuse();
    return true;
  }
  if (!cursor_.at_end()) return false;
  cursor_of_ = {};
  if (reclosed_[slot]) return false;
  if (!is_held) note_checked(slot, view);
  return true;
}

// A slot is walked again as soon as its key is gone, before the next client takes the lock.
void MovedKeysCheck::check_held(const Keys& keys, Micros now) {
  std::erase_if(held_, [&](const auto& one) {
    const auto& [part, key] = one;
    const Slot slot = MovedKeysGate::slot_of_part(part);
    if (keys.chains.heads(slot, 0) &&
        (is_in_any_database(keys.database, slot, key) || may_create_moved_key(keys, slot)))
      return false;
    keys.gate.open[part] = false;
    reclosed_[slot] = true;
    slot_ = std::min<uint32_t>(slot_, slot);
    has_work_ = true;
    return true;
  });
  const auto is_overdue = [&](const auto& one) {
    return now - checked_[MovedKeysGate::slot_of_part(one.first)].held_since >= protocol::kHoldersWait;
  };
  if (std::ranges::any_of(held_, is_overdue)) refuse();
}

void MovedKeysCheck::refuse() {
  for (const auto& [part, key] : std::exchange(held_, {})) found_.add(key);
  has_work_ = false;
  due_ = true;
}

bool MovedKeysCheck::take_due() { return std::exchange(due_, false); }

// A key may be missing because of a removal that is not committed yet, and come back with the next head. So a slot is
// stated only when all that was applied during its check is committed. The key would also come back with a start
// from the logs, until every possible cut lies after its removal [rules-after-logs].
protocol::RulesChecked MovedKeysCheck::statement(const Chains& chains, const ring::Table& table, MemberId self,
                                                 Marks marks, const std::function<bool(Slot)>& holds_back) {
  ASSERT(under_way(), "there is a change to speak of");
  protocol::RulesChecked statement;
  statement.member = self;
  statement.change = change_;
  statement.found = found_.any();
  statement.example = found_.text();
  // Keys that stop being locks were never in a node's log.
  const bool frees_locks = std::ranges::count_if(table.message().next_rules, protocol::is_lock_rule) <
                           std::ranges::count_if(table.message().rules, protocol::is_lock_rule);
  const bool waits_for_logs = table.placement().is_moving() || (table.placement().holds_keys_back() && !frees_locks);
  for (uint32_t at = 0; at < kSlotCount; ++at) {
    const auto slot = static_cast<Slot>(at);
    Checked& checked = checked_[slot];
    if (checked.epoch == 0 || !chains.heads(slot, checked.epoch)) continue;
    const Chains::View view = chains.view(slot);
    if (view.epoch != checked.epoch || view.committed < checked.through) continue;
    if (checked.marks == 0) checked.marks = marks.written;
    if (marks.synced <= checked.marks + protocol::kCutWindow && may_start_from_log(table, slot) && waits_for_logs)
      continue;
    if (holds_back && holds_back(slot)) continue;
    protocol::append_run(statement.runs, protocol::LearnedRun{slot, slot, checked.epoch});
  }
  return statement;
}

}  // namespace chainring::node
