// The reasons for which a client or a request is refused, whatever the rights of its user are.
//
// Thread-safety: none; plain functions over the caller's values.
#pragma once

#include "session/client/client.h"

namespace chainring::session {

// The error for a client that may not come in this way [safe-defaults, one-port]; empty for none.
[[nodiscard]] std::string_view denial(const Environment& env, const ConnOrigin& origin);

// The error that the request gets instead of being executed; empty for none. `command` is nullptr if it is unknown.
[[nodiscard]] std::string refusal(const Environment& env, const Client& client, const protocol::CommandSpec* command,
                                  std::span<const std::string_view> args);

}  // namespace chainring::session
