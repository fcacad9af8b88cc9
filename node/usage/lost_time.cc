#include "node/usage/lost_time.h"

#include <algorithm>
#include <bit>

#include "protocol/usage/rule_choice.h"

namespace chainring::node {
namespace {

// The clock is frozen during an iteration of the event loop, so a transaction within one node may seem to be free.
constexpr Micros kLostMicrosMin = 100;
constexpr uint64_t kLongWaitMicros = kMicrosPerSecond;
// So many transactions of each second are all counted. Then every second one is, then every third one, and so on.
constexpr uint64_t kTransactionsPerWeight = 256;
// A word that few keys begin with may name their owner [no-key-shown].
constexpr int kKeysOfNamespaceMin = 16;

}  // namespace

void LostTime::Tally::add(const Tally& more) {
  candidate.has_bare_key = candidate.has_bare_key || more.candidate.has_bare_key;
  candidate.transactions += more.candidate.transactions;
  candidate.lost_us += more.candidate.lost_us;
  queue.add(more.queue);
  key_bits |= more.key_bits;
  names_only_namespace = names_only_namespace && more.names_only_namespace;
  credit += more.credit;
}

void LostTime::set_placement(const std::vector<std::string>& rules, size_t held_slots) {
  held_slots_ = held_slots;
  if (std::exchange(rules_, rules) != rules) periods_.clear();
}

// Returns for how many transactions this one stands, or 0.
uint64_t LostTime::draw_weight(Micros now) {
  const Micros second = now / kMicrosPerSecond;
  if (std::exchange(second_, second) != second) in_second_ = 0;
  const uint64_t weight = in_second_++ / kTransactionsPerWeight + 1;
  return random_.below(weight) == 0 ? weight : 0;
}

// A new rule inherits the credit of the one that it replaces, so a heavy rule stays however late it comes
// (Space-Saving; Metwally, Agrawal and El Abbadi, 2005).
void LostTime::add_tally(std::vector<Tally>& tallies, Tally tally, size_t count_max) {
  const auto same = std::ranges::find(tallies, tally.candidate.id, [](const Tally& one) { return one.candidate.id; });
  if (same != tallies.end()) return same->add(tally);
  if (tallies.size() < count_max) return tallies.push_back(std::move(tally));
  Tally& lightest = *std::ranges::min_element(tallies, {}, &Tally::credit);
  tally.credit += lightest.credit;
  lightest = std::move(tally);
}

void LostTime::count(const TransactionKeys& keys, uint8_t db, Micros lost, Micros now) {
  const uint64_t weight = draw_weight(now);
  if (weight == 0) return;
  const uint64_t lost_us = weight * static_cast<uint64_t>(std::max(lost, kLostMicrosMin));
  periods_.erase(periods_.begin(), periods_.lower_bound(now / kPeriod - 1));
  Period& period = periods_[now / kPeriod];
  const std::vector<std::string_view> names = keys.names();
  for (const std::string_view name : names) period.keys.add(name, db, {weight, lost_us});
  const TransactionKeys::Stem stem = keys.stem();
  if (stem.rules.empty()) return;
  const QueueKinds queue(names, stem.bytes);
  for (const TransactionKeys::Rule& rule : stem.rules) {
    protocol::RuleCandidate candidate{
        rule.pattern, stem.has_bare_key, weight, lost_us, protocol::key_hash(rule.pattern), stem.family, rule.rank};
    add_tally(period.rules, {std::move(candidate), queue, keys.key_bits(), rule.names_only_namespace, lost_us},
              kCountedMax);
  }
}

protocol::CountList LostTime::awaited_keys(size_t count, Micros now) const {
  protocol::HeavyNames sum;
  for (auto period = periods_.lower_bound(now / kPeriod - 1); period != periods_.end(); ++period)
    sum.add(period->second.keys.heaviest(count));
  return protocol::highest(sum.heaviest(count), protocol::kLostMicros, count);
}

std::optional<uint64_t> LostTime::long_wait(Micros now) const {
  for (const protocol::NamedCounts& key : awaited_keys(protocol::HotKeysOptions::kCountMax, now)) {
    const uint64_t lost = key.counts[protocol::kLostMicros];
    if (lost >= kLongWaitMicros && key.counts[protocol::kWaitingTransactions] >= protocol::kSuggestedTransactionsMin)
      return lost;
  }
  return std::nullopt;
}

std::vector<protocol::RuleCandidate> LostTime::candidates(const engine::KeyStore& store, uint64_t capacity, Names names,
                                                          Micros now) const {
  std::vector<Tally> sums;
  for (auto period = periods_.lower_bound(now / kPeriod - 1); period != periods_.end(); ++period) {
    for (const Tally& tally : period->second.rules) add_tally(sums, tally, SIZE_MAX);
  }
  if (sums.empty()) return {};
  std::ranges::stable_sort(sums, std::greater(), [](const Tally& one) { return one.candidate.lost_us; });
  sums.resize(std::min(sums.size(), kReportedMax));
  const MemorySample sample(store, held_slots_);
  std::vector<protocol::RuleCandidate> reported;
  for (Tally& sum : sums) {
    const Result<protocol::PlacementRule> rule = protocol::PlacementRule::compile(sum.candidate.rule);
    if (!rule) continue;
    sum.candidate.is_too_large = sample.is_too_large(*rule, sum.queue, capacity);
    const bool is_public = sum.names_only_namespace && std::popcount(sum.key_bits) >= kKeysOfNamespaceMin;
    if (names == Names::public_only && !is_public) sum.candidate.rule.clear();
    reported.push_back(std::move(sum.candidate));
  }
  return reported;
}

}  // namespace chainring::node
