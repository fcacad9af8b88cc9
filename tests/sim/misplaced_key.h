// Checks that no node stores a key in a slot where the placement rules do not allow it [key-moves-once].
//
// Thread-safety: none.
#pragma once

#include "base/text.h"
#include "node/node.h"
#include "tests/sim/hosts.h"

namespace chainring::sim {

// Describes one such key. The text is empty if there is none.
[[nodiscard]] inline std::string misplaced_key(const Hosts& hosts) {
  std::string found;
  for (const HostId host : hosts.nodes()) {
    const node::Node* const node = hosts.node(host);
    for (Slot slot = 0; node != nullptr && slot < kSlotCount; ++slot) {
      if (!node->store().chains().heads(slot, 0)) continue;
      engine::CopyCursor cursor;
      node->store().database()->walk(slot, cursor, SIZE_MAX, [&](std::string_view key) {
        if (!node->table().placement().may_be_in(slot, key)) found = concat(key, " was left behind in slot ", slot);
      });
    }
  }
  return found;
}

}  // namespace chainring::sim
