#include "coordinator/status/rule_suggestions.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string_view>

#include "base/text.h"

namespace chainring::coordinator {
namespace {

constexpr std::string_view kAnyRest = ":**";

std::vector<protocol::RuleCandidate> candidates_of_cluster(const StatusFacts& facts) {
  std::map<std::string_view, protocol::RuleCandidate> sums;
  for (const auto& [member, load] : facts.loads) {
    for (const protocol::RuleCandidate& told : load.rule_candidates) {
      if (!told.rule.ends_with(kAnyRest)) continue;
      protocol::RuleCandidate& sum = sums[told.rule];
      sum = {told.rule, sum.has_bare_key || told.has_bare_key, sum.transactions + told.transactions};
    }
  }
  std::vector<protocol::RuleCandidate> candidates;
  for (const auto& [rule, sum] : sums) {
    if (sum.transactions >= kSuggestedTransactionsMin) candidates.push_back(sum);
  }
  std::ranges::stable_sort(candidates, std::greater(), &protocol::RuleCandidate::transactions);
  return candidates;
}

StatusReport::Suggestion suggestion_for(const protocol::RuleCandidate& candidate) {
  StatusReport::Suggestion suggestion{"placement_rule",
                                      concat("many transactions span slots although their keys share a prefix. They "
                                             "would be faster with the placement rule ",
                                             candidate.rule),
                                      "while no such keys exist, run ",
                                      {candidate.rule}};
  if (candidate.has_bare_key)
    suggestion.rules.push_back(candidate.rule.substr(0, candidate.rule.size() - kAnyRest.size()));
  for (const std::string& rule : suggestion.rules) {
    append_text(suggestion.next, rule == candidate.rule ? "" : " and ", "chainring rules add '", rule, '\'');
  }
  if (candidate.rule.starts_with('(')) suggestion.next += ", if all of them fit on one node";
  return suggestion;
}

}  // namespace

std::vector<StatusReport::Suggestion> suggest_rules(const std::vector<std::string>& rules, const StatusFacts& facts) {
  std::vector<StatusReport::Suggestion> suggestions;
  for (const protocol::RuleCandidate& candidate : candidates_of_cluster(facts)) {
    const bool is_in_force = std::ranges::find(rules, candidate.rule) != rules.end();
    if (!is_in_force && suggestions.size() < kSuggestionsMax) suggestions.push_back(suggestion_for(candidate));
  }
  return suggestions;
}

}  // namespace chainring::coordinator
