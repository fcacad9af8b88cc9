// Decides whether a command such as MSET is split by slot, or runs as one transaction [split-commands].
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <string_view>

#include "protocol/command/command.h"
#include "protocol/wire/transaction.h"

namespace chainring::router {

[[nodiscard]] inline bool can_be_split(const protocol::CommandSpec& command) {
  using enum protocol::Routing;
  return command.routing == split_sum || command.routing == split_values || command.routing == split_ok;
}

// A transaction keeps its new values beside the old ones until it commits. So memory may refuse a long command that
// fits when it is split.
[[nodiscard]] inline bool may_be_too_large(const protocol::CommandSpec* command, size_t bytes) {
  constexpr size_t kAlwaysAtomicBytesMax = size_t{16} << 10;
  return command != nullptr && can_be_split(*command) && bytes > kAlwaysAtomicBytesMax;
}

// Whether a transaction of this command was refused for memory, and the command should now run split.
[[nodiscard]] inline bool is_too_large_to_be_atomic(const protocol::CommandSpec* command, size_t bytes,
                                                    std::string_view reply) {
  if (command == nullptr || !can_be_split(*command) || !reply.starts_with("-OOM ")) return false;
  return may_be_too_large(command, bytes) || reply.substr(1).starts_with(protocol::kNeedsTooMuchMemory);
}

// `listed` is the setting split-commands, in which no name is part of another. A command beyond the limits of a MULTI
// is split, whatever the setting says.
[[nodiscard]] inline bool must_be_atomic(const protocol::CommandSpec& command, std::string_view listed, size_t keys,
                                         size_t bytes) {
  return can_be_split(command) && listed.find(command.name) == std::string_view::npos &&
         keys <= protocol::kTransactionCommandsMax && bytes <= protocol::kTransactionBytesMax;
}

}  // namespace chainring::router
