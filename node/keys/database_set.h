// The numbered databases that a request uses, or that a lock covers [flush-locks-its-databases].
//
// Thread-safety: a value type and pure functions.
#pragma once

#include <cstdint>

#include "protocol/command/command.h"

namespace chainring::node {

using DatabaseSet = uint16_t;  // one bit for each database
inline constexpr DatabaseSet kEveryDatabase = UINT16_MAX;

// The set is empty for the keyspaces that clients do not see.
[[nodiscard]] constexpr DatabaseSet only_database(uint8_t db) {
  return db < 16 ? static_cast<DatabaseSet>(1U << db) : 0;
}

// The calls of a script are judged one by one. RING EXPORT reads all databases of its slot.
[[nodiscard]] inline DatabaseSet databases_of(const protocol::CommandSpec& command, uint8_t db) {
  const bool uses_others = protocol::may_name_database(command) || protocol::covers_keyspace(command) ||
                           command.id == protocol::CommandId::ring_export;
  return uses_others ? kEveryDatabase : only_database(db);
}

}  // namespace chainring::node
