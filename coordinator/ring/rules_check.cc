#include "coordinator/ring/rules_check.h"

#include <algorithm>

#include "base/text.h"
#include "coordinator/ring/move_estimate.h"

namespace chainring::coordinator {
namespace {

constexpr std::string_view kExportIsRunning =
    "an export or a FLUSHALL is running or has just ended, and keys cannot move meanwhile";
// The beginnings of the refusals that go on with names of keys. The last single quote of a refusal ends these names.
constexpr std::string_view kLockIsInTheWay = "a lock matches the pattern and is still held";
constexpr std::string_view kKeyIsInTheWay = "a key matches the pattern and still exists";
constexpr std::string_view kKeysWouldMove = "the rules would move existing keys to other slots";

// Makes a key printable as a part of a line.
std::string shown_key(std::string_view key) {
  std::string text(key);
  for (char& byte : text) {
    if (static_cast<unsigned char>(byte) < 0x20 || byte == 0x7f) byte = '?';
  }
  return text;
}

// How many slots of the range the runs name under its epoch. There may be thousands of both ranges and runs.
uint32_t count_checked(const protocol::TableRange& range, const std::vector<protocol::LearnedRun>& runs) {
  uint32_t slots = 0;
  uint32_t next = range.first;
  auto run = std::ranges::lower_bound(runs, range.first, {}, &protocol::LearnedRun::last);
  for (; run != runs.end() && run->first <= range.last; ++run) {
    const uint32_t first = std::max<uint32_t>(next, run->first);
    const uint32_t end = std::min(run->last, range.last) + 1u;
    if (run->epoch != range.epoch || first >= end) continue;
    slots += end - first;
    next = end;
  }
  return slots;
}

}  // namespace

std::string without_names_of_keys(std::string_view refusal) {
  for (const std::string_view beginning : {kLockIsInTheWay, kKeyIsInTheWay, kKeysWouldMove}) {
    if (refusal.starts_with(beginning)) return concat(beginning, refusal.substr(refusal.rfind('\'') + 1));
  }
  return std::string(refusal);
}

void SeenRulesChange::follow(const RingState& ring, Micros now) {
  if (ring.rules_change().since == version) return;
  version = ring.rules_change().since;
  since = now;
}

void RulesCheck::on_statement(const protocol::RulesChecked& statement) {
  protocol::RulesChecked& known = statements_[statement.member];
  has_counted_more_ = has_counted_more_ || statement.move.keys > known.move.keys;
  known = statement;
}

// Whether the head of these slots has found no key that the change would move, and knows the same of all members of its
// chain.
bool RulesCheck::has_checked_keys(const protocol::TableRange& range, TableVersion change) const {
  const auto head = statements_.find(range.chain.front());
  if (head == statements_.end() || head->second.change != change) return false;
  return count_checked(range, head->second.runs) == slot_count(range);
}

// Why a move that is being prepared may not begin yet [move-waits-for-visits, move-on-disk]; empty if it may.
std::string_view RulesCheck::why_move_waits(const RingState& ring) const {
  if (ring.key_move().phase != protocol::RulesPhase::prepare) return {};
  for (const auto& [id, statement] : statements_) {
    const Member* const member = ring.member(id);
    if (member == nullptr || !member->is_there()) continue;
    if (statement.move.is_visited) return kExportIsRunning;
    if (statement.change == ring.rules_change().since && !statement.move.obstacle.empty())
      return statement.move.obstacle;
  }
  return {};
}

RulesCheck::Progress RulesCheck::progress(const RingState& ring) const {
  if (ring.rules_change().since == 0) return {};
  Progress progress;
  for (const auto& [member, statement] : statements_) {
    if (statement.change != ring.rules_change().since) continue;
    progress.keys_moved = std::min(progress.keys_moved + statement.move.keys_moved, ring.key_move().keys);
  }
  progress.slots_left = kSlotCount;
  for (const protocol::TableRange& range : ring.ranges()) {
    const auto head = range.chain.empty() ? statements_.end() : statements_.find(range.chain.front());
    if (head == statements_.end() || head->second.change != ring.rules_change().since) continue;
    if (progress.obstacle.empty()) progress.obstacle = head->second.move.obstacle;
    progress.slots_left -= count_checked(range, head->second.runs);
  }
  if (const std::string_view why = why_move_waits(ring); !why.empty()) progress.obstacle = why;
  if (ring.has_lost_slots())
    progress.obstacle = "every copy of some slots is lost: restore them or run chainring serve-empty";
  return progress;
}

std::optional<RulesOutcomeEntry> RulesCheck::decide(const RingState& ring, const LeaseBook& leases, Micros now,
                                                    const PatternVerdict& locks) {
  next_check_ = kNever;
  seen_.follow(ring, now);
  if (seen_.version == 0) {
    statements_.clear();
    return std::nullopt;
  }
  RulesOutcomeEntry outcome;
  outcome.change = seen_.version;
  outcome.planned_on = ring.ranges_version();
  if (locks.in_the_way) {
    outcome.refusal =
        concat(kLockIsInTheWay, ": '", shown_key(*locks.in_the_way), "'. Try again when all such keys are released");
    return outcome;
  }
  const bool of_locks = std::ranges::count_if(ring.rules(), protocol::is_lock_rule) !=
                        std::ranges::count_if(ring.rules_change().next, protocol::is_lock_rule);
  for (const auto& [member, statement] : statements_) {
    if (statement.change != seen_.version || !statement.found) continue;
    if (of_locks) {
      outcome.refusal = concat(
          kKeyIsInTheWay, ": '", shown_key(statement.example),
          "'. Try again when all such keys are released or deleted in every database, or choose a narrower pattern");
      return outcome;
    }
    outcome.refusal = concat(kKeysWouldMove, ", such as '", shown_key(statement.example),
                             "': run chainring rules with --move to move them, or delete them and try again");
    return outcome;
  }
  const std::string_view obstacle = why_move_waits(ring);
  bool complete = !locks.is_open && obstacle.empty();
  for (const protocol::TableRange& range : ring.ranges()) {
    if (ring.lost(range) && ring.is_moving_keys()) return std::nullopt;
    if (ring.lost(range)) {  // moves of slots must not wait for an operator's decision that may never come
      outcome.refusal = "every copy of some slots is lost: restore them or run chainring serve-empty, then try again";
      return outcome;
    }
    complete = complete && range.next_epoch == 0 && !range.chain.empty() && has_checked_keys(range, seen_.version);
    // Every member that answers reads must know of the change too, or be without a lease.
    complete = complete && std::all_of(range.chain.begin(), range.chain.end(), [&](MemberId id) {
                 const auto statement = statements_.find(id);
                 return leases.lapsed(id, now) ||
                        (statement != statements_.end() && statement->second.change == seen_.version);
               });
  }
  if (complete && !ring.holds_keys_back() && !ring.is_moving_keys()) {
    outcome.is_plan = ring.key_move().phase == protocol::RulesPhase::plan;
    outcome.estimate = estimate_move(ring, statements_);
    if (!outcome.is_plan) outcome.refusal = outcome.estimate.misfit;
  }
  if (complete) return outcome;
  if (ring.is_moving_keys()) return std::nullopt;                  // [move-ends]
  if (std::exchange(has_counted_more_, false)) counted_at_ = now;  // one busy head may have to count all keys
  const Micros gives_up_at = std::max(std::max(seen_.since, counted_at_) + kPatience, hears_all_at_);
  if (now < gives_up_at) {
    next_check_ = gives_up_at;
    return std::nullopt;
  }
  outcome.refusal = "some slots are not served, so their keys could not be checked: RING STATUS shows which";
  if (!obstacle.empty()) outcome.refusal = concat(obstacle, "; try again later");
  return outcome;
}

}  // namespace chainring::coordinator
