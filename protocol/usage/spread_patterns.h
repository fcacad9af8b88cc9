// Finds the patterns of spread rules that take most of a sample of keys, and as few other keys as possible
// [spread-by-size]. The kinds of the sample suggest candidates. The real rules are then tried on each key, so the
// figures say what a rule would move.
//
// Thread-safety: none; one owner. Limits: 64 candidates.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "protocol/placement_rules.h"
#include "protocol/wire/usage_messages.h"

namespace chainring::protocol {

class SpreadPatterns {
 public:
  // `kinds` are those of the keys' hash tags, with counts of ContentCount.
  explicit SpreadPatterns(CountList kinds);

  void add_key(std::string_view key, uint64_t bytes, bool is_collection);
  // A kind has at least 16 keys, so that its pattern shows no single name, and 1/64 of the bytes.
  [[nodiscard]] std::vector<HomeCensus::Kind> largest_kinds() const;

 private:
  using Candidates = uint64_t;  // a bit for each
  struct Candidate {
    std::string pattern;
    PlacementRule rule;
  };
  // One candidate of each is chosen at most. A prefix has only a wide one.
  struct Choice {
    Candidates narrow = 0, wide = 0;
  };
  struct Sums {
    uint64_t keys = 0, bytes = 0, collection_bytes = 0;
  };

  [[nodiscard]] Candidates add_candidate(const std::string& pattern);
  // Of the keys that match one of `wanted`, and none of `taken`.
  [[nodiscard]] Sums sums_of(Candidates wanted, Candidates taken = 0) const;

  std::vector<Candidate> candidates_;
  std::vector<Choice> choices_;
  std::map<Candidates, Sums> matches_;  // by the candidates that the keys match
  Sums all_;
};

}  // namespace chainring::protocol
