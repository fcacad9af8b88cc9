// A peek asks the head whether a blocking pop would find one of its keys, and takes nothing [ask-at-once]. It is the
// pop itself with kPeekTimeout in place of its timeout, so a process that does not expect it can only answer with an
// error. Routers send it with kRequestWaits.
//
// The reply is null if none of the keys exists. The client then waits for them, as after a pop that has found nothing.
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "protocol/command/command.h"

namespace chainring::protocol {

inline constexpr std::string_view kPeekTimeout = "peek";

// REQUIRES: the command is a blocking pop with so many arguments.
[[nodiscard]] inline size_t timeout_position(const CommandSpec& command, size_t args) {
  return command.id == CommandId::blmpop || command.id == CommandId::bzmpop ? 1 : args - 1;
}

// REQUIRES: the request has a waiter, and its arity fits. No client waits in a command with an invalid timeout.
[[nodiscard]] inline bool is_peek(const CommandSpec& command, std::span<const std::string_view> args) {
  return command.has(kApartFirst) && args[timeout_position(command, args.size())] == kPeekTimeout;
}

}  // namespace chainring::protocol
