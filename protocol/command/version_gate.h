// Refuses what the previous release would not understand, until an upgrade is finished [new-behaviour-waits].
//
// Thread-safety: pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/release.h"
#include "protocol/command/command.h"

namespace chainring::protocol {

// The error for a command, option or setting that needs the newest wire version of this program.
[[nodiscard]] std::string needs_finished_upgrade(std::string_view name);

// Returns the one of Release::new_names that the request uses, or an empty text. The name may be that of the command,
// of a setting in CONFIG SET, or of a command in a user's rules.
[[nodiscard]] std::string_view new_name_in(const Release& release, const CommandSpec& command,
                                           std::span<const std::string_view> args);

}  // namespace chainring::protocol
