// The connection over which data moves in and out. Thread-safety: none; the calls block.
#pragma once

#include <cstdint>
#include <string_view>

#include "cli/cluster/find_cluster.h"

namespace chainring::cli {

// A router that moves no byte for so long is given up.
inline constexpr Millis kRouterSilenceMax = 120'000;
[[nodiscard]] Status router_is_silent();

// When the options lead to another role, it takes the first of that cluster's routers that answers. An error is
// explained for an operator.
[[nodiscard]] Result<RedisClient> connect_to_router(const ClusterOptions& options);

// The sum of the numbers behind each `label` in a section of INFO.
[[nodiscard]] Result<uint64_t> info_sum(RedisClient& router, const std::string& section, std::string_view label);

}  // namespace chainring::cli
