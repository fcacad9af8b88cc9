// Finds the placement rules that would put all keys of one transaction into one slot [no-key-shown].
//
// Keys consist of segments between colons. The rules take the segments that all keys share as the tag. Only the first
// segment appears in them as text, and every other one as a wildcard. For shop:7:cart and shop:7:total, the rule is
// shop:(*):**.
//
// Pure. Thread-safety: none. It keeps one key of at most kPlacementKeyBytesMax.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace chainring::node {

class SharedPrefix {
 public:
  static constexpr size_t kNameBytesMax = 32;  // of a first segment that may be shown
  static constexpr size_t kSegmentsMax = 8;    // that the keys may share; with more, no rule is made

  // `slot`: where the key is now, or protocol::kLockPart. `hash`: any good hash of the key.
  void add(std::string_view key, uint64_t hash, Slot slot);

  // The rule for the keys that go on behind the shared segments. It is empty when no new rule would help, or when the
  // first segment is anything but a word of lowercase letters, '_' and '-', because it may be an id then.
  [[nodiscard]] std::string rule() const;
  // Whether one key consists of just the shared segments. It needs a second rule: the first one without its ":**".
  [[nodiscard]] bool has_bare_key() const { return shortest_key_ < shared_.size(); }
  // One bit for each key, so there are at least as many different keys as bits.
  [[nodiscard]] uint64_t key_bits() const { return key_bits_; }

 private:
  std::string shared_;              // whole segments, each with a colon behind it
  size_t shortest_key_ = SIZE_MAX;  // in bytes
  uint64_t key_bits_ = 0;
};

}  // namespace chainring::node
