#include "node/transaction/rule_candidates.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <iterator>
#include <utility>

namespace chainring::node {

// When there is no room, all counts fall by one. That keeps the frequent rules (Misra and Gries, 1982).
void RuleCandidates::count(const SharedPrefix& prefix, Micros now) {
  std::string rule = prefix.rule();
  if (rule.empty()) return;
  periods_.erase(periods_.begin(), periods_.lower_bound(now / kPeriod - 1));
  Counts& counts = periods_[now / kPeriod];
  if (counts.size() == kCountedMax && !counts.contains(rule)) {
    for (auto at = counts.begin(); at != counts.end();)
      at = --at->second.transactions == 0 ? counts.erase(at) : std::next(at);
    return;
  }
  Count& count = counts[std::move(rule)];
  ++count.transactions;
  count.key_bits |= prefix.key_bits();
  count.has_bare_key = count.has_bare_key || prefix.has_bare_key();
}

std::vector<protocol::RuleCandidate> RuleCandidates::frequent(Micros now) const {
  Counts sums;
  for (auto period = periods_.lower_bound(now / kPeriod - 1); period != periods_.end(); ++period) {
    for (const auto& [rule, count] : period->second) {
      Count& sum = sums[rule];
      sum = {sum.transactions + count.transactions, sum.key_bits | count.key_bits,
             sum.has_bare_key || count.has_bare_key};
    }
  }
  std::vector<protocol::RuleCandidate> candidates;
  for (const auto& [rule, sum] : sums) {
    if (std::popcount(sum.key_bits) >= kKeysMin) candidates.push_back({rule, sum.has_bare_key, sum.transactions});
  }
  std::ranges::stable_sort(candidates, std::greater(), &protocol::RuleCandidate::transactions);
  if (candidates.size() > kReportedMax) candidates.resize(kReportedMax);
  return candidates;
}

}  // namespace chainring::node
