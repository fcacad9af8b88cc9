// The ACL categories of commands, such as @read and @dangerous.
//
// **[admin-apart]** The RING commands and LOCK BREAK are in @admin and @dangerous. The RING commands are neither in
// @read nor in @write, because `+@write` must not let an application remove nodes. ACL REPLACE also needs the rights to
// ACL SETUSER and ACL DELUSER.
//
// Thread-safety: pure functions over constant data.
#pragma once

#include <span>
#include <string_view>

#include "protocol/command/command.h"

namespace chainring::protocol {

// The names, in lower case and without the "@", in the order of Redis.
[[nodiscard]] std::span<const std::string_view> categories();
// A command in @admin is neither in @read nor in @write [admin-apart].
[[nodiscard]] bool has_category(const CommandSpec& command, std::string_view category);
// The rows of a container's subcommands; none for other commands.
[[nodiscard]] std::span<const CommandSpec> subcommands(const CommandSpec& container);

}  // namespace chainring::protocol
