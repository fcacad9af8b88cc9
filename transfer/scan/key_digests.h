// The digests of all keys that one scan has seen. Those of two scans show which keys have changed [import-scans].
//
// The digests are in a temporary file. Memory holds only their sums in a fixed number of buckets, and a comparison
// looks at the keys of those buckets whose sums differ.
//
// **[expiry-is-no-write]** Keys and hash fields that expire do not count as changes, however many they are. The import
// compares both scans as of the end of the second one, by its own clock or that of the source, whichever is ahead.
//
// Thread-safety: none; the calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "transfer/import_totals.h"
#include "transfer/input/buffered_file.h"
#include "transfer/source/key_reader.h"

namespace chainring::transfer {

struct KeyDifferences {
  NamedCount added, changed, deleted;
  bool is_complete = true;  // false if more keys may differ than those that were found
};

class KeyDigests {
 public:
  static constexpr uint64_t kComparedKeysMax = 250'000;

  // A key may be added again. REQUIRES: the key is present.
  [[nodiscard]] Status add(const DumpedKey& key);
  // Keys and hash fields whose deadline has passed by `now` do not count [expiry-is-no-write]. It holds the digests of
  // about `keys_max` keys in memory. REQUIRES: keys_max > 0.
  [[nodiscard]] Result<KeyDifferences> compare(KeyDigests& later, Millis now, uint64_t keys_max = kComparedKeysMax);

 private:
  static constexpr size_t kBucketCount = size_t{1} << 16;
  // The clocks of the old server and of this machine may drift apart by twice this time between two scans.
  static constexpr Millis kClockSlack = 100;

  // A deadline that was computed from a TTL differs a little from scan to scan, so it cannot be part of a hash.
  struct Contents {
    [[nodiscard]] bool matches(const Contents& other) const;

    uint64_t hash = 0;
    uint64_t deadline = 0, slack = 0;  // in milliseconds
  };
  struct Bucket {
    Contents sum;  // each field may wrap around
    uint64_t keys = 0;
  };
  struct Digest {
    uint64_t id = 0;  // a hash of the database and the name
    Contents contents;
    bool is_live = false;  // it has certainly not expired
  };

  using Visit = std::function<void(const Digest&, std::string_view name)>;
  [[nodiscard]] Status visit(const std::vector<bool>& buckets, Millis now, const Visit& take);
  [[nodiscard]] Result<std::vector<Bucket>> sums(Millis now);
  [[nodiscard]] Status compare_keys(KeyDigests& later, const std::vector<bool>& chosen, Millis now,
                                    KeyDifferences& found);

  BufferedFile file_;
  std::string record_;  // kept for its memory
};

}  // namespace chainring::transfer
