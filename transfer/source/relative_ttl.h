// Redis 6 sends TTLs to its replicas as the client gave them. An import that lags would extend them by its lag.
//
// Thread-safety: pure functions.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "base/time.h"
#include "protocol/command/command.h"

namespace chainring::transfer {

// The positive TTL that the command gives to its first key, unless it names a deadline or none.
// REQUIRES: the words fit the command's arity.
[[nodiscard]] std::optional<Millis> relative_ttl(protocol::CommandId id, std::span<const std::string_view> words);

// The sum, but at most the latest possible deadline. REQUIRES: neither is negative.
[[nodiscard]] Millis deadline_after(Millis now, Millis ttl);

}  // namespace chainring::transfer
