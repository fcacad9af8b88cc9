// Logs each FLUSHALL, FLUSHDB and SWAPDB, so that an operator finds the moment to which a restore has to go back. The
// line has the time, the database, the client's address and its user. The time is taken before the command runs, and
// rounded down to a second. A flush that a script calls is not logged. The Log limits how many lines are written.
//
// Thread-safety: none; plain functions over the caller's values.
#pragma once

#include "session/client/client.h"

namespace chainring::session {

[[nodiscard]] inline bool flushes_keys(const protocol::CommandSpec& command) {
  return command.routing == protocol::Routing::all_slots && command.has(protocol::kWrite);
}

// REQUIRES: flushes_keys(command).
void log_flush(const Environment& env, const Client& client, const protocol::CommandSpec& command,
               std::span<const std::string_view> args, uint8_t db);
void log_flushes(const Environment& env, const Client& client, const protocol::LazyTransaction& transaction);

}  // namespace chainring::session
