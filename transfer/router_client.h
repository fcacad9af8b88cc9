// The connection over which data moves in and out. Thread-safety: none; the calls block.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/find_cluster.h"

namespace chainring::transfer {

// A router that moves no byte for so long is given up.
inline constexpr Millis kRouterSilenceMax = 120'000;
[[nodiscard]] Status router_is_silent();

// When the options lead to another role, it takes the first of that cluster's routers that answers. An error is
// explained for an operator.
[[nodiscard]] Result<client::RedisClient> connect_to_router(const client::ClusterOptions& options);

// The routers of a cluster as they were at the construction, for a command whose own router may go away. A named user
// may lack the right to list them, so it gets none.
class SpareRouters {
 public:
  explicit SpareRouters(const client::ClusterOptions& options);
  // Connects to the first of them that answers, and that belongs to the same cluster.
  [[nodiscard]] Result<client::RedisClient> connect() const;

 private:
  std::string cluster_id_;
  std::vector<client::RedisEndpoint> endpoints_;
};

// The sum of the numbers behind each `label` in a section of INFO.
[[nodiscard]] Result<uint64_t> info_sum(client::RedisClient& router, const std::string& section,
                                        std::string_view label);

}  // namespace chainring::transfer
