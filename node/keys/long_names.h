// A name that fits a lock pattern, but is too long for it, never becomes a key of a slot [long-lock-names].
//
// **[long-lock-names]** A name that fits a lock pattern, but has more than 512 bytes, cannot be created. The head
// refuses a write that names such a key, unless the key exists. So a stored key stays in its slot, and never gets a
// second holder. Raising the limit instead would make such keys unreachable. The check of a long name takes at most
// about a million steps, and a name that needs more is refused as well.
//
// Thread-safety: that of the database.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/database.h"
#include "engine/keyspace/entry.h"
#include "protocol/placement_rules.h"

namespace chainring::node {

// Whether a write to this key must fail with protocol::kTooLongForPattern. A key that exists is served until it is
// removed, because it was stored before the pattern was added, or by an earlier release.
// REQUIRES: `slot` is the slot of the key.
[[nodiscard]] inline bool is_refused_name(const engine::Database& database, const protocol::Placement& placement,
                                          Slot slot, uint8_t db, std::string_view key) {
  if (!placement.is_too_long_for_pattern(key)) return false;
  engine::TextScratch scratch;
  return !database.view(slot, key, db, scratch);
}

}  // namespace chainring::node
