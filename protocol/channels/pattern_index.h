// Finds the patterns that match a channel without trying them all.
//
// Each pattern is filed under a *window*: up to eight literal bytes of it, which every matching channel must contain. A
// pattern gets that one of its windows under which the fewest others are filed. A match looks up each piece of the
// channel.
//
// **[patterns-indexed]** A message tries only the patterns whose literal bytes occur in its channel, and those that
// have none. These share a limited number of steps, of which each first gets an equal part. So only costly patterns
// stay undecided.
//
// Pure. Thread-safety: none; one owner. Ownership: the patterns are not owned. Units: a *step* is about the time to
// compare one character. Memory: 256 KiB for a filter, once there have been more than kUnindexedMax patterns.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/block_list.h"
#include "protocol/channels/listened.h"

namespace chainring::protocol {

// The steps that all patterns together may take for one message, beside those that grow with the channel's name.
inline constexpr uint64_t kMatchStepsMax = uint64_t{1} << 24;
// So many steps count as much for the length of a turn as a short delivery [fan-out-yields].
inline constexpr uint64_t kStepsPerDelivery = 32;

struct PatternLimits {
  uint64_t steps_max = kMatchStepsMax;
  bool lists_undecided = false;  // listing them takes a moment for each, which `steps_max` does not bound
};

struct PatternMatches {
  std::vector<Listened*> matching;  // sorted by name
  // Some patterns may match or not, because there was no time for them. Each pattern first gets an equal share of the
  // steps, so these are the costly ones.
  bool has_undecided = false;
  std::vector<Listened*> undecided;  // see PatternLimits
  uint64_t steps = 0;
};

class PatternIndex {
 public:
  // Trying so few patterns is faster than looking up the pieces of a channel.
  static constexpr size_t kUnindexedMax = 16;

  void add(const NameSet& patterns, Listened& added);  // REQUIRES: `patterns` are all, including the added one
  void remove(const Listened& pattern);
  [[nodiscard]] PatternMatches match(const NameSet& patterns, std::string_view channel, PatternLimits limits) const;

 private:
  static constexpr size_t kWindowBytesMax = 8;

  struct Item {
    uint32_t key;     // a hash of the window, with its length in the low bits
    uint32_t offset;  // of the window in the pattern
    Listened* pattern;
  };
  using Items = BlockList<Item>;
  // The patterns under one key, and the first and last position in the channel where their window may be.
  struct Bucket {
    Items::Iterator begin;
    size_t size;
    size_t first = 0;
    size_t last = SIZE_MAX;
  };

  void file(Listened& pattern);
  [[nodiscard]] Items::Iterator position_of(const Listened& pattern) const;
  [[nodiscard]] Bucket bucket_of(uint32_t key) const;
  [[nodiscard]] std::vector<Bucket> buckets_for(std::string_view channel, uint64_t& steps) const;

  Items items_;               // by key, and then the shortest first. It has all patterns or none.
  std::vector<bool> filter_;  // whether there is a key with these high bits
  std::array<size_t, kWindowBytesMax + 1> with_length_{};
};

}  // namespace chainring::protocol
