// What `chainring host` tells its children, and their workers, in a variable. All of them are the same program file.
// Thread-safety: safe, unless another thread changes the environment.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "server/config/setting_options.h"
#include "server/parent/parent_link.h"

namespace chainring::server {

// "NAME=value" for the child that inherits the descriptor `channel`.
[[nodiscard]] std::string under_host_variable(const RoleCommand& host, int channel);

// Returns `own` with the file and the variables in which the operator has configured the host, for INFO and for
// CONFIG REWRITE. Returns nullopt if no host has started this process.
[[nodiscard]] std::optional<RoleCommand> with_origins_of_host(RoleCommand own);

// Returns nullptr unless a host is the direct parent. REQUIRES: called at most once.
[[nodiscard]] std::unique_ptr<ParentLink> inherit_host_link(const Settings& settings);

}  // namespace chainring::server
