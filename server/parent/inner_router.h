// The settings of a router that runs inside the process of a node (docs/design/router-inside.md).
// Thread-safety: safe, unless another thread changes the environment.
#pragma once

#include <optional>
#include <string>

#include "server/config/setting_options.h"

namespace chainring::server {

// A parent gives a node the path of the router's configuration file in this variable.
inline constexpr char kInnerRouterVariable[] = "CHAINRING_INNER_ROUTER";

// Returns nullopt unless `own` are the settings of a node that has to run a router.
[[nodiscard]] Result<std::optional<RoleCommand>> read_inner_router(const Settings& own);

// **[inside-one-tls]** A process has one set of certificates. CONFIG SET and CONFIG REWRITE of a setting for TLS at one
// role reach the other too. If their files differ at the start, the router's counts. A handshake accepts the peer
// secrets of both roles, and each role then checks its own. This function says whether a setting is one of those.
[[nodiscard]] bool is_setting_of_process(const SettingSpec& spec);
void copy_settings_of_process(const Settings& from, Settings& to);

// Says why a parent cannot put these roles into one process without changing one of them. It is empty if it can.
[[nodiscard]] std::string why_roles_stay_apart(const Settings& node, const Settings& router);

// Divides the memory [inside-has-budget] and the time for a graceful stop [stop-in-time], unless a parent has divided
// them already. The node takes the router's settings for TLS.
void fit_pair(Settings& node, Settings& router, const SystemMemory& memory);

}  // namespace chainring::server
