#include "protocol/usage/spread_patterns.h"

#include <algorithm>
#include <bit>

#include "base/text.h"
#include "base/utf8.h"
#include "protocol/usage/heavy_names.h"
#include "protocol/usage/key_kinds.h"

namespace chainring::protocol {
namespace {

constexpr size_t kPrefixesMax = 64 - 2 * HomeCensus::kKindsMax;
constexpr uint64_t kKeysOfKindMin = 16, kPartsOfKind = 64;

// The pattern ends with `**` at the first byte that a spread rule cannot have, or that an operator could not type.
std::string pattern_of_kind(std::string_view kind, char wildcard) {
  const bool is_text = is_utf8(kind) && !has_control_characters(kind);
  std::string pattern;
  for (const char byte : kind) {
    if (byte == '(' || byte == ')' || (!is_text && (byte < ' ' || byte > '~'))) {
      pattern.erase(pattern.find_last_not_of('*') + 1);
      return pattern.empty() ? pattern : pattern + "**";
    }
    if (byte == '\\' || byte == '#') pattern.push_back('\\');
    pattern.push_back(byte == '*' ? wildcard : byte);
  }
  return pattern;
}

}  // namespace

SpreadPatterns::SpreadPatterns(CountList kinds) {
  std::map<std::string_view, NamedCounts::Counts> of_prefix;
  for (const NamedCounts& kind : kinds) add_counts(of_prefix[first_prefix(kind.name)], kind.counts);
  CountList prefixes;
  for (const auto& [prefix, counts] : of_prefix) {
    if (!prefix.empty()) prefixes.push_back(NamedCounts::of(prefix, 0, counts));
  }
  std::erase_if(kinds, [](const NamedCounts& kind) { return kind.name.find('*') == std::string::npos; });
  for (const NamedCounts& kind : highest(kinds, kMemoryBytes, HomeCensus::kKindsMax))
    choices_.push_back(
        {add_candidate(pattern_of_kind(kind.name, '#')), add_candidate(pattern_of_kind(kind.name, '*'))});
  for (const NamedCounts& prefix : highest(prefixes, kMemoryBytes, kPrefixesMax)) {
    const std::string pattern = pattern_of_kind(prefix.name, '#');
    if (!pattern.empty()) choices_.push_back({0, add_candidate(pattern.ends_with("**") ? pattern : pattern + "**")});
  }
}

SpreadPatterns::Candidates SpreadPatterns::add_candidate(const std::string& pattern) {
  Result<PlacementRule> rule = PlacementRule::compile(concat(kSpreadRuleMark, pattern));
  if (!rule) return 0;
  candidates_.push_back({pattern, *std::move(rule)});
  return Candidates{1} << (candidates_.size() - 1);
}

void SpreadPatterns::add_key(std::string_view key, uint64_t bytes, bool is_collection) {
  const std::string_view tag = hash_tag(key);
  Candidates matched = 0;
  for (size_t i = 0; i < candidates_.size(); ++i) matched |= candidates_[i].rule.spreads(tag) ? Candidates{1} << i : 0;
  for (Sums* const sums : {&matches_[matched], &all_}) {
    ++sums->keys;
    sums->bytes += bytes;
    sums->collection_bytes += is_collection ? bytes : 0;
  }
}

SpreadPatterns::Sums SpreadPatterns::sums_of(Candidates wanted, Candidates taken) const {
  Sums total;
  for (const auto& [matched, sums] : matches_) {
    if ((matched & wanted) == 0 || (matched & taken) != 0) continue;
    total = {total.keys + sums.keys, total.bytes + sums.bytes, total.collection_bytes + sums.collection_bytes};
  }
  return total;
}

// A wide pattern also takes names without an id. So it needs much to gain, and must take no further collection.
std::vector<HomeCensus::Kind> SpreadPatterns::largest_kinds() const {
  const auto part_of = [](uint64_t part, uint64_t whole) {
    return static_cast<uint32_t>(static_cast<double>(part) / static_cast<double>(whole) * HomeCensus::kWhole);
  };
  std::vector<HomeCensus::Kind> kinds;
  Candidates taken = 0;
  for (const auto [narrow, wide] : choices_) {
    const bool is_wide_better = sums_of(wide, narrow).collection_bytes == 0 &&
                                4 * sums_of(narrow, taken).bytes < 3 * sums_of(wide, taken).bytes;
    const Candidates chosen = is_wide_better ? wide : narrow;
    const Sums added = sums_of(chosen, taken), matched = sums_of(chosen);
    if (added.keys < kKeysOfKindMin || added.bytes * kPartsOfKind < all_.bytes) continue;
    taken |= chosen;
    kinds.push_back({candidates_[static_cast<size_t>(std::countr_zero(chosen))].pattern, part_of(added.keys, all_.keys),
                     part_of(added.bytes, all_.bytes), 4 * matched.collection_bytes > matched.bytes});
  }
  std::ranges::stable_sort(kinds, std::greater(), &HomeCensus::Kind::bytes);
  kinds.resize(std::min(kinds.size(), HomeCensus::kKindsMax));
  return kinds;
}

}  // namespace chainring::protocol
