// Decides whether a command such as MSET is split by slot, or runs as one transaction.
//
// **[split-commands]** A command with keys in several slots is a transaction, unless the setting split-commands lists
// it. One that could be listed is also split if it is too large for a transaction. A router ignores the setting until
// it has a cluster map, because the cluster may turn out to have no sharding [one-slot].
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <string_view>

#include "protocol/command/command.h"
#include "protocol/wire/transaction.h"

namespace chainring::router {

inline constexpr size_t kAtomicKeysMax = 65'536;

[[nodiscard]] inline bool can_be_split(const protocol::CommandSpec& command) {
  using enum protocol::Routing;
  return command.routing == split_sum || command.routing == split_values || command.routing == split_ok;
}

// Whether the reply says that a limit of transactions has refused the command. It can still run when it is split.
[[nodiscard]] inline bool is_too_large_to_be_atomic(std::string_view reply) {
  return reply.starts_with('-') && reply.substr(1).starts_with(protocol::kNeedsTooMuchMemory);
}

// Whether the command has too many keys or bytes to be routed in one event-loop iteration [splits-yield].
[[nodiscard]] inline bool is_long_split(const protocol::CommandSpec& command, size_t args, size_t bytes) {
  if (!can_be_split(command)) return false;
  const auto step = static_cast<size_t>(command.step);
  const size_t keys_max = bytes > protocol::kTransactionBytesMax ? 1 : kAtomicKeysMax;
  return args - 1 > keys_max * step && (args - 1) % step == 0;
}

// `listed` is the setting split-commands, in which no name is part of another.
[[nodiscard]] inline bool is_listed(std::string_view listed, std::string_view name) {
  return listed.find(name) != std::string_view::npos;
}

// A command with too many keys or bytes is split, whatever the setting says.
[[nodiscard]] inline bool must_be_atomic(const protocol::CommandSpec& command, std::string_view listed, size_t keys,
                                         size_t bytes) {
  return can_be_split(command) && !is_listed(listed, command.name) && keys <= kAtomicKeysMax &&
         bytes <= protocol::kTransactionBytesMax;
}

}  // namespace chainring::router
