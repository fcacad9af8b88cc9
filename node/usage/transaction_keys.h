// Keeps the names of one transaction's keys, and finds the placement rules that would put them into one slot.
//
// The *stem* is the run of whole words and ids with which all the keys begin. For app:shop:7:cart and app:shop:7:total
// it is app:shop:7. One transaction cannot show which of its parts vary, so there are up to three rules:
//   usual    app:shop:(*):**
//   wide     app:(*:*):**
//   narrow   (app:shop:7):**
//
// Pure. Thread-safety: none. Limits: it keeps kNamesBytesMax of names, and one more name.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace chainring::node {

class TransactionKeys {
 public:
  static constexpr size_t kNamesBytesMax = 2048;

  struct Rule {
    std::string pattern;
    uint32_t rank = 0;                  // as in protocol::RuleCandidate, like `family` and `has_bare_key` below
    bool names_only_namespace = false;  // [no-key-shown]
  };
  struct Stem {
    size_t bytes = 0;
    uint64_t family = 0;
    bool has_bare_key = false;
    std::vector<Rule> rules = {};  // none if no new rule would help
  };

  // Call it once for each key. `slot`: where the key is now, or protocol::kLockPart. `hash`: any good hash of the key.
  void add(std::string_view key, uint64_t hash, Slot slot);

  // The first keys, and the one that has least in common with them. Lifetime: until the next add().
  [[nodiscard]] std::vector<std::string_view> names() const;
  [[nodiscard]] Stem stem() const;
  // One bit for each key, so there are at least as many different keys as bits.
  [[nodiscard]] uint64_t key_bits() const { return key_bits_; }

 private:
  std::string names_;               // each after its length
  std::string outlier_;             // of the keys for which names_ had no room
  size_t shared_bytes_ = SIZE_MAX;  // with which all keys begin
  uint64_t key_bits_ = 0;
};

}  // namespace chainring::node
