// Says what `chainring users load` would change, before it does so [no-aclfile].
//
// Thread-safety: pure functions and plain values.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "protocol/users/user.h"

namespace chainring::cli {

struct LoadPlan {
  struct Change {
    std::string user;
    std::string what;  // "new", "gone", or "changed: " and what differs. It shows no hash.
  };
  std::vector<Change> changes;  // by name
  size_t unchanged = 0;         // users of the file that the cluster has already
  std::vector<std::string> warnings;
};

// `present` has `default` only if a command has taken it over [default-taken-over].
[[nodiscard]] LoadPlan plan_load(std::span<const protocol::User> present, std::span<const protocol::User> wanted);

// For people.
[[nodiscard]] std::string to_text(const LoadPlan& plan);

}  // namespace chainring::cli
