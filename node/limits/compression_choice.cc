#include "node/limits/compression_choice.h"

#include <algorithm>

namespace chainring::node {
namespace {

// When less than one part in so many is free, new strings are compressed at once.
constexpr uint64_t kFreePartsUncompressed = 8;

// Data that will not fit is compressed from its first value on. Compressing it later would leave sparse pages.
bool needs_all_compressed(const CompressionFacts& facts, bool is_nearly_full) {
  if (!facts.evicts) {
    const bool overflows = facts.load && std::max(facts.load->least, facts.level) > facts.max;
    return overflows || (facts.has_compressed && (facts.learns || facts.load));
  }
  if (facts.gets_expanded_values || (facts.load && facts.load->most > facts.max)) return true;
  return is_nearly_full && (facts.learns || facts.load);
}

}  // namespace

CompressionChoice choose_compression(const CompressionFacts& facts) {
  const bool is_nearly_full = facts.max != 0 && facts.used > facts.max - facts.max / kFreePartsUncompressed;
  const bool compresses = facts.is_allowed && facts.evicts;
  const bool compresses_all = facts.is_allowed && needs_all_compressed(facts, is_nearly_full);
  return {compresses_all || (compresses && is_nearly_full), compresses || !is_nearly_full, compresses_all};
}

// A cache pays for dictionaries with keys, and a small one compresses all its values again within a moment. Without
// eviction, it matters more that a copy is no larger than its source.
uint64_t received_dictionaries_bytes_max(uint64_t max, bool evicts) {
  constexpr uint64_t kSmallCacheBytes = 8 << 20, kBytesMax = 256 << 20;
  return std::min(evicts ? (max - std::min(max, kSmallCacheBytes)) / 32 : max / 16, kBytesMax);
}

}  // namespace chainring::node
