// Chooses the leader of a script over several slots [leader-at-shared-key]. The leader unlocks its own keys when it
// decides, and other heads only when the decision is committed and has reached them. So the script should be led by the
// head of the key that others wait for. That is most likely the key that an earlier script has named last.
//
// Any choice is correct, so a hash collision or a forgotten key only costs time.
//
// Thread-safety: none. Memory: 16 KiB.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "protocol/slot.h"
#include "router/route/route.h"

namespace chainring::router {

class ContendedKeys {
 public:
  static constexpr size_t kRememberedMax = 1024;

  // Notes the keys of a script, and returns the slot that should lead it. That is `first` unless another key was named
  // more recently. REQUIRES: `keys` were routed from `args`.
  [[nodiscard]] Place choose_home(std::span<const Plan::Key> keys, std::span<const std::string_view> args,
                                  Place first) {
    ++scripts_;
    Place home = first;
    uint64_t latest = 0;
    for (const Plan::Key& key : keys) {
      if (!is_slot(key.place)) continue;
      const uint64_t hash = protocol::key_hash(args[key.argument]);
      Named& named = named_.at(hash % kRememberedMax);
      const bool is_known = named.hash == hash && named.by < scripts_;
      if (is_known && (named.by > latest || (named.by == latest && key.place == first))) {
        latest = named.by;
        home = key.place;
      }
      named = {hash, scripts_};
    }
    return home;
  }

 private:
  struct Named {
    uint64_t hash = 0;
    uint64_t by = 0;  // the number of the last script that named it
  };

  std::array<Named, kRememberedMax> named_;
  uint64_t scripts_ = 0;
};

}  // namespace chainring::router
