#include "node/keys/moved_keys_check.h"

#include <algorithm>

#include "base/check.h"
#include "engine/keyspace/entry.h"
#include "node/keys/slot_notes.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

constexpr size_t kExampleBytesMax = 128;
constexpr Millis kRecheckInterval = 100;

// Whether a crash may bring the slot back from a log without an operator. The node of such a log raises the cut number.
bool may_start_from_log(const ring::Table& table, Slot slot) {
  return std::ranges::any_of(table.range(slot).chain, [&](MemberId member) {
    const protocol::LogState state = log_status_of(table.message().logs, member).state;
    return state == protocol::LogState::counts || state == protocol::LogState::starting;
  });
}

}  // namespace

void MovedKeysCheck::follow(const ring::Table& table) {
  const TableVersion change = table.message().rules_change;
  if (change != change_) {
    *this = MovedKeysCheck{};
    change_ = change;
    due_ = change != 0;
    if (change != 0) checked_.resize(kSlotCount);
  }
  if (change_ == 0 || found_) return;
  slot_ = 0;
  has_work_ = true;
}

// Nobody can prolong such a key any more. One that has expired is waited for until the head has removed it, and so is
// one that only a transaction in flight has.
void MovedKeysCheck::look_at(const engine::Database& database, const protocol::Placement& placement, Slot slot,
                             std::string_view key, Millis now) {
  if (found_ || !placement.would_move(key)) return;
  Millis expires_at = now + kRecheckInterval;
  engine::TextScratch scratch;
  for (uint8_t db = 0; db < engine::kDatabaseCount; ++db) {
    if (const auto held = database.view(slot, key, db, scratch)) expires_at = std::max(expires_at, held->deadline);
  }
  if (placement.would_change_kind(key) && expires_at <= std::max(waits_until_, now + kRecheckInterval)) {
    checked_[slot].again_at = std::max(checked_[slot].again_at, expires_at);
    return;
  }
  found_ = true;
  example_ = key.substr(0, kExampleBytesMax);
}

void MovedKeysCheck::work(const engine::Database* database, const Chains& chains, const protocol::Placement& placement,
                          size_t keys_max, Millis now) {
  if (!has_work_ && now >= again_at_ && !found_) {
    again_at_ = INT64_MAX;
    slot_ = 0;
    has_work_ = true;
  }
  if (!has_work_ || database == nullptr) return;
  if (waits_until_ == 0) waits_until_ = now + protocol::kLockPatternWait;
  for (size_t left = keys_max; slot_ < kSlotCount; ++slot_) {
    const auto slot = static_cast<Slot>(slot_);
    if (!chains.heads(slot, 0)) continue;
    const Chains::View view = chains.view(slot);
    if (checked_[slot].epoch == view.epoch) continue;
    const std::pair walked{slot, view.epoch};
    if (checked_[slot].again_at > now && cursor_of_ != walked) {
      again_at_ = std::min(again_at_, checked_[slot].again_at);
      continue;
    }
    if (std::exchange(cursor_of_, walked) != walked) {
      cursor_ = {};
      checked_[slot].again_at = 0;
    }
    if (left == 0) return;
    const auto look = [&](std::string_view key) { look_at(*database, placement, slot, key, now); };
    left -= std::min(left, 1 + database->walk(slot, cursor_, left, look));
    if (cursor_.at_end()) for_each_locked_key(*database, slot, look);  // [pinned-keys]
    if (found_) break;
    if (!cursor_.at_end()) return;
    cursor_of_ = {};
    if (checked_[slot].again_at == 0) {
      checked_[slot] = {view.epoch, view.applied};
    } else {
      again_at_ = std::min(again_at_, checked_[slot].again_at);
    }
  }
  has_work_ = false;
  due_ = true;
}

bool MovedKeysCheck::take_due() { return std::exchange(due_, false); }

// A key may be missing because of a removal that is not committed yet, and come back with the next head. So a slot is
// stated only when all that was applied during its check is committed. The key would also come back with a start
// from the logs, until every possible cut lies after its removal [rules-after-logs].
protocol::RulesChecked MovedKeysCheck::statement(const Chains& chains, const ring::Table& table, MemberId self,
                                                 Marks marks) {
  ASSERT(under_way(), "there is a change to speak of");
  protocol::RulesChecked statement;
  statement.member = self;
  statement.change = change_;
  statement.found = found_;
  statement.example = example_;
  for (uint32_t at = 0; at < kSlotCount; ++at) {
    const auto slot = static_cast<Slot>(at);
    Checked& checked = checked_[slot];
    if (checked.epoch == 0 || !chains.heads(slot, checked.epoch)) continue;
    const Chains::View view = chains.view(slot);
    if (view.epoch != checked.epoch || view.committed < checked.through) continue;
    if (checked.marks == 0) checked.marks = marks.written;
    if (marks.synced <= checked.marks + protocol::kCutWindow && may_start_from_log(table, slot)) continue;
    protocol::append_run(statement.runs, protocol::LearnedRun{slot, slot, checked.epoch});
  }
  return statement;
}

}  // namespace chainring::node
