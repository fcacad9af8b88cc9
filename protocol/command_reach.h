// Where a command works: at nodes, through routers, on lock keys, in scripts. docs/commands.md is made from it, and so
// are the decisions of the roles.
//
// Thread-safety: pure functions over constant data.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "protocol/command.h"

namespace chainring::protocol {

// Whether a router has the coordinators set it for the whole cluster (R56). A node does it for itself.
[[nodiscard]] bool sets_for_all(CommandId command);

// Whether the leader of the coordinators runs the command on lock keys, which it keeps.
[[nodiscard]] bool runs_on_locks(const CommandSpec& command);
// Whether a command goes to the coordinators as soon as one of its keys is a lock, whatever the others are: scripts,
// which may name keys that they only mention.
[[nodiscard]] bool goes_with_locks(const CommandSpec& command);
// Whether routers refuse it, because it is for clients that know the cluster.
[[nodiscard]] bool is_cluster_command(const CommandSpec& command);
[[nodiscard]] bool runs_in_scripts(const CommandSpec& command);

// Something that stays different from Redis 7.2.
struct Difference {
  std::string_view command;  // as a row names it; several with spaces between them
  std::string_view text;     // what is different, and why
};
[[nodiscard]] std::span<const Difference> differences();
// Commands of Redis 7.2 that are not here, and what there is instead. "acl" stands for all its subcommands.
[[nodiscard]] std::span<const Difference> absent_commands();
// The error for a request of which find_command() knows nothing, or only the container. To a command of Redis it says
// what there is instead.
[[nodiscard]] std::string unknown_command(std::span<const std::string_view> args);

}  // namespace chainring::protocol
