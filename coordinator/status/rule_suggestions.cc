#include "coordinator/status/rule_suggestions.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "coordinator/report/sharding.h"
#include "protocol/usage/rule_choice.h"

namespace chainring::coordinator {
namespace {

void for_each_present_load(const RingState& ring, const StatusFacts& facts, const auto& visit) {
  for (const auto& [id, load] : facts.loads) {
    const Member* const member = ring.member(id);
    if (member != nullptr && member->is_there()) visit(member->listed.name, load);
  }
}

StatusReport::Suggestion suggestion_for(const protocol::RuleCandidate& candidate) {
  StatusReport::Suggestion suggestion{
      "placement_rule",
      concat("transactions that span slots have lost ", duration_text(static_cast<Micros>(candidate.lost_us)),
             " in the last two minutes. A placement rule would keep their keys together"),
      "run chainring top, which shows the keys and the command",
      {}};
  if (candidate.rule.empty()) return suggestion;
  suggestion.rules = {protocol::pattern_to_add(candidate)};
  suggestion.next = concat("see the keys with chainring top, and run chainring rules add '", suggestion.rules[0], '\'');
  return suggestion;
}

}  // namespace

std::vector<StatusReport::Suggestion> suggest_rules(const RingState& ring, const StatusFacts& facts,
                                                    const StatusSummary& status) {
  if (!status.sharding) return {};
  std::vector<protocol::RuleCandidate> reports;
  for_each_present_load(ring, facts, [&](const std::string&, const protocol::NodeLoad& load) {
    reports.insert(reports.end(), load.rule_candidates.begin(), load.rule_candidates.end());
  });
  if (can_do_without_sharding(status) && !protocol::choose_rules(reports).empty()) {
    return {{"no_sharding",
             "transactions that span slots lose time, although every node holds every key",
             "keep all keys in one slot with chainring reshard --sharding no",
             {}}};
  }
  if (ring.has_home()) return {};
  std::vector<StatusReport::Suggestion> suggestions;
  bool has_unnamed = false;  // further ones would repeat its advice
  for (protocol::RuleCandidate candidate : protocol::choose_rules(reports)) {
    if (!facts.shows_rules) candidate.rule.clear();  // [page-is-public]
    if (candidate.is_too_large || (candidate.rule.empty() && std::exchange(has_unnamed, true))) continue;
    suggestions.push_back(suggestion_for(candidate));
  }
  return suggestions;
}

void warn_of_placement(const RingState& ring, const StatusFacts& facts, Findings& found) {
  if (ring.is_unsharded() || protocol::has_home_rule(ring.key_move().previous_rules)) return;
  uint64_t lost_us = 0;
  std::map<Slot, std::pair<std::string, protocol::LargeSlot>> large;  // with the smallest node that reports it
  for_each_present_load(ring, facts, [&](const std::string& name, const protocol::NodeLoad& load) {
    lost_us = std::max(lost_us, load.figure_of(Problem::transactions_wait).value_or(0));
    if (!load.large_slot || (ring.has_home() && load.large_slot->slot == protocol::kHomeSlot)) return;
    auto& known = large[load.large_slot->slot];
    if (known.first.empty() || load.large_slot->capacity < known.second.capacity) known = {name, *load.large_slot};
  });
  for (const auto& [slot, report] : large) {
    found.add(Problem::slot_large,
              concat("slot ", slot, " takes ", bytes_text(static_cast<int64_t>(report.second.bytes)), " of the ",
                     bytes_text(static_cast<int64_t>(report.second.capacity)), " that node ", report.first,
                     " has for data, and a slot cannot be split over nodes"),
              concat("see its keys with CLUSTER GETKEYSINSLOT ", slot,
                     " 10 at its head; then shrink them, spread them with chainring rules remove or with other hash "
                     "tags, or give the nodes more memory"));
  }
  if (lost_us == 0) return;
  found.add(Problem::transactions_wait,
            concat("transactions that span slots have waited ", duration_text(static_cast<Micros>(lost_us)),
                   " for one key in the last two minutes"),
            "run chainring top to see the keys; run the command that it suggests, or give them one hash tag");
}

}  // namespace chainring::coordinator
