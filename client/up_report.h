// The description of a running `chainring up`, as it answers at its control socket.
// Thread-safety: value types and pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace chainring::client {

struct UpReport {
  std::string host;
  std::vector<int64_t> routers, coordinators;  // their ports
  std::vector<std::string> nodes;              // by name
  friend bool operator==(const UpReport&, const UpReport&) = default;
};

// The path of cluster.toml, which marks a directory as that of a cluster.
[[nodiscard]] inline std::string shape_path(const std::string& directory) { return directory + "/cluster.toml"; }

[[nodiscard]] std::string to_json(const UpReport& report);
[[nodiscard]] Result<UpReport> parse_up(std::string_view json);

}  // namespace chainring::client
