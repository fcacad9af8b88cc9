#include "protocol/usage/rule_choice.h"

#include <algorithm>
#include <map>
#include <tuple>

namespace chainring::protocol {
namespace {

// A rule of a worse rank is chosen only if it saves more than so many times as much.
constexpr uint64_t kOutweighsRankFactor = 4;

// The node at which most time is lost knows the transactions best, so its verdict on the size counts.
std::map<uint64_t, RuleCandidate> candidates_by_id(std::vector<RuleCandidate> reports) {
  std::ranges::stable_sort(reports, std::greater(), &RuleCandidate::lost_us);
  std::map<uint64_t, RuleCandidate> sums;
  for (const RuleCandidate& one : reports) {
    const auto [at, is_new] = sums.try_emplace(one.id, one);
    if (is_new) continue;
    RuleCandidate& sum = at->second;
    if (sum.rule.empty()) sum.rule = one.rule;
    sum.has_bare_key = sum.has_bare_key || one.has_bare_key;
    sum.transactions += one.transactions;
    sum.lost_us += one.lost_us;
  }
  return sums;
}

bool is_more_urgent_rule(const RuleCandidate& a, const RuleCandidate& b) {
  return std::tie(a.is_too_large, b.lost_us, a.id) < std::tie(b.is_too_large, a.lost_us, b.id);
}

RuleCandidate best_of_family(std::vector<RuleCandidate> family) {
  std::ranges::sort(family, is_more_urgent_rule);
  const RuleCandidate heaviest = family.front();
  std::erase_if(family, [&](const RuleCandidate& one) {
    return one.is_too_large != heaviest.is_too_large || one.lost_us < heaviest.lost_us / kOutweighsRankFactor;
  });
  return std::ranges::min(family, {}, &RuleCandidate::rank);
}

}  // namespace

std::vector<RuleCandidate> choose_rules(std::span<const RuleCandidate> reports) {
  std::map<uint64_t, std::vector<RuleCandidate>> families;
  for (const auto& [id, sum] : candidates_by_id({reports.begin(), reports.end()})) {
    if (sum.lost_us >= kSuggestedLostMicrosMin && sum.transactions >= kSuggestedTransactionsMin)
      families[sum.family].push_back(sum);
  }
  std::vector<RuleCandidate> chosen;
  for (auto& [id, family] : families) chosen.push_back(best_of_family(std::move(family)));
  std::ranges::sort(chosen, is_more_urgent_rule);
  chosen.resize(std::min(chosen.size(), kSuggestionsMax));
  return chosen;
}

std::string pattern_to_add(const RuleCandidate& candidate) {
  std::string pattern = candidate.rule;
  const size_t colon = pattern.find(":(");
  // A word that begins with a dash would be an option of the command.
  if (colon != std::string::npos && (candidate.has_bare_key || pattern.starts_with('-')))
    pattern.erase(colon + 1, 1).insert(0, 1, '(');
  return pattern;
}

}  // namespace chainring::protocol
