// Reads the users of a running cluster, for the operator's commands.
//
// Thread-safety: none; every call blocks until the cluster has answered.
#pragma once

#include <string>
#include <vector>

#include "client/ring_connection.h"

namespace chainring::cli {

// The reply to a change waits for one lease when a process is silent [ok-means-everywhere].
inline constexpr Millis kUserChangeTimeout = 120 * kMillisPerSecond;

// Returns the lines of ACL LIST. The line of `default` is left out while requirepass is its password
// [default-taken-over]: loading that line later would bring back an old password, or none at all.
[[nodiscard]] Result<std::vector<std::string>> ask_user_lines(client::RingConnection& ring);

}  // namespace chainring::cli
