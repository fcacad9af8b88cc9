// How the replicated state of the ring changes its placement rules, and follows the move of keys [agreed-slot].
#include "base/text.h"
#include "coordinator/state/refusal.h"
#include "coordinator/state/ring_state.h"
#include "protocol/wire/runs.h"

namespace chainring::coordinator {

bool RingState::is_unsharded() const { return has_home() && std::ranges::none_of(rules_, protocol::is_spread_rule); }

bool RingState::heads_home(MemberId id) const {
  return has_home() && !ranges_.empty() && !ranges_.front().chain.empty() && ranges_.front().chain.front() == id;
}

std::vector<std::string> RingState::rules_after(const RulesEntry& entry) const {
  std::vector<std::string> after = rules_;
  const auto at = std::find(after.begin(), after.end(), entry.pattern);
  if (entry.verb == RulesVerb::add && at == after.end()) after.push_back(entry.pattern);
  if (entry.verb == RulesVerb::remove && at != after.end()) after.erase(at);
  if (entry.pattern != protocol::kHomeRule || protocol::spread_kinds(after) == entry.spread) return after;
  std::erase_if(after, protocol::is_spread_rule);
  for (const std::string& kind : entry.spread) after.push_back(concat(protocol::kSpreadRuleMark, kind));
  return after;
}

Status RingState::check(const RulesEntry& entry) const {
  const std::vector<std::string> after = rules_after(entry);
  if (auto rules = protocol::PlacementRules::compile(after); !rules) return rules.status();
  if (stopped_) return refused("the cluster has been stopped, and has not begun again");
  const bool is_same = rules_change_.next == after && (is_moving_keys() || entry.phase == key_move_.phase);
  if (rules_change_.since != 0 && !is_same) {
    return refused("another change of the rules is under way; try again");
  }
  return {};
}

void RingState::apply(const RulesEntry& entry) {
  if (!check(entry).ok() || rules_change_.since != 0) return;
  std::vector<std::string> after = rules_after(entry);
  if (after == rules_ || (ranges_.empty() && entry.phase == protocol::RulesPhase::plan)) return;
  ++version_;
  const bool frees_locks =
      std::ranges::count_if(after, protocol::is_lock_rule) < std::ranges::count_if(rules_, protocol::is_lock_rule);
  if (ranges_.empty() && !frees_locks) {  // there are no keys yet, but there may be locks
    rules_ = std::move(after);
    return;
  }
  rules_change_ = {version_, std::move(after)};
  key_move_.phase = entry.phase;
  for (Member& member : members_) {
    if (in_any_chain(member.listed.id)) member.must_apply = version_;
  }
}

void RingState::apply(const RulesOutcomeEntry& entry) {
  if (entry.change == 0 || entry.change != rules_change_.since) return;
  if (is_moving_keys() && !entry.refusal.empty()) return;  // [move-ends]
  if (entry.refusal.empty() && !entry.is_plan) {
    if (entry.planned_on != ranges_version_) return;  // the leader decides again
    if (key_move_.phase == protocol::RulesPhase::prepare)
      return begin_key_move(rules_change_.next, entry.estimate.keys);
    rules_ = std::move(rules_change_.next);
  }
  key_move_ = {.era = key_move_.era + (is_moving_keys() ? 1 : 0)};
  rules_change_ = {};
  ++version_;
}

// The move is a change of its own, so no statement about the count is taken for one about the move.
void RingState::begin_key_move(std::vector<std::string> rules, uint64_t keys) {
  key_move_ = {protocol::RulesPhase::move, key_move_.era + 1, std::exchange(rules_, rules), keys};
  rules_change_ = {++version_, std::move(rules)};
}

// [walks-after-setback, empty-voids-fallbacks]
void RingState::note_setback(const std::vector<IntendedRun>& emptied) {
  if (!counts_setbacks_ || !is_moving_keys()) return;
  ++key_move_.setbacks;
  key_move_.era += 2;
  std::vector<uint64_t> eras(kSlotCount);
  const auto set_era = [&](const auto& run, uint64_t era) {
    for (Slot slot = run.first; slot <= run.last && slot < kSlotCount; ++slot) eras[slot] = era;
  };
  for (const auto& run : std::exchange(key_move_.emptied, {})) set_era(run, run.era);
  for (const IntendedRun& run : emptied) set_era(run, key_move_.era);
  const auto is_alike = [](const auto& a, const auto& b) { return a.era == b.era; };
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    if (eras[slot] != 0) protocol::append_run(key_move_.emptied, {slot, slot, eras[slot]}, is_alike);
  }
}

// [move-ends]. A move that the map shows as prepared may have begun at nodes that have not been asked.
void RingState::recover_key_move(const protocol::TableMessage& table) {
  key_move_.era = table.move.era;
  if (table.move.phase == protocol::RulesPhase::prepare) return begin_key_move(table.next_rules, 0);
  if (table.move.phase != protocol::RulesPhase::move) return;
  key_move_ = table.move;
  rules_change_ = {version_, rules_};
}

}  // namespace chainring::coordinator
