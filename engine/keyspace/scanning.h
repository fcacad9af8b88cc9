// What KEYS, SCAN and the scans of elements (HSCAN, SSCAN, ZSCAN) have in common: patterns and options.
//
// A scan of elements has a position of HashTable::scan as its cursor, so it means the same on every member. Small
// values are not hash tables: they are answered whole, whatever the cursor, as in Redis.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/call.h"
#include "engine/keyspace/many_elements.h"
#include "engine/table/hash_table.h"
#include "protocol/glob.h"

namespace chainring::engine {

inline constexpr uint64_t kScanCountMax =
    65536;  // a member that is busy for too long would lose its lease [short-turns]

// Matches names with a command's pattern, within a limit of time. A command runs in one turn, and matching a pattern
// can take the square of a long name's length. Beyond some 50 ms the command is given up, since the member would lose
// its lease [short-turns]. The steps for reading a name a few times do not count, so ordinary patterns never reach the
// limit.
class NameMatcher {
 public:
  explicit NameMatcher(std::string_view pattern)
      : pattern_(pattern), left_(pattern.size() < kStepsMax ? kStepsMax : 0) {}

  [[nodiscard]] bool matches(std::string_view name);
  [[nodiscard]] bool given_up() const { return left_ == 0; }
  static constexpr std::string_view kError = "ERR the pattern takes too long to match with so many long keys";

 private:
  static constexpr uint64_t kStepsMax = uint64_t{1} << 25;
  static constexpr uint64_t kUsualStepsPerByte = 4;
  protocol::Glob pattern_;
  uint64_t left_;  // steps
};

struct ElementScan {
  uint64_t position = 0;
  uint64_t count = 10;
  std::string_view pattern = "*";
  bool no_values = false;
};

// The options of HSCAN, SSCAN and ZSCAN. Redis reads them only when the key is there. `has_values`: NOVALUES is known.
[[nodiscard]] bool parse_element_options(Call& call, ElementScan& scan, bool has_values);
// What is answered for a missing key.
void reply_nothing_scanned(Call& call);
// The answer: the next cursor, and what was found and matches.
void reply_scanned(Call& call, const ElementScan& scan, const NameMatcher& matcher, const TextList& matching);

// Adds the items from the scan's position on to `found`, about scan.count of them, and moves the position; at the end
// it is 0.
template <class Item>
void scan_table(const HashTable<Item>& table, ElementScan& scan, std::vector<Item*>& found) {
  while (scan.position < kEndPosition && found.size() < scan.count) scan.position = table.scan(scan.position, found);
  if (scan.position >= kEndPosition) scan.position = 0;
}

}  // namespace chainring::engine
