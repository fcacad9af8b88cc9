// Whether a cluster keeps append-only logs when nobody sets appendonly.
//
// **[log-by-default]** The first leader decides from its own settings whether the cluster keeps logs, and nothing
// changes that later. The choice is replicated like a setting [shared-settings], and counts wherever nobody has set
// `appendonly`. The first nodes hear of it before they register, so their logs count from the first write. It needs
// cluster version 36.
//
// Thread-safety: pure functions.
#pragma once

#include <string_view>

#include "base/settings/settings.h"

namespace chainring {

// Among the cluster-wide values, this name exists if the cluster has chosen the log. It is no setting, so clients can
// neither read nor set it.
inline constexpr std::string_view kLogOfBootstrap = "appendonly (chosen at the bootstrap)";

// Whether maxmemory-policy and evict-only allow a node to evict every key.
[[nodiscard]] bool may_evict_all(const Settings& settings);

// The choice of a coordinator with these settings. A value of appendonly that the operator has given decides. An
// operator who has switched save-on-stop off wants no data on disk.
[[nodiscard]] bool chooses_log(const Settings& coordinator);

}  // namespace chainring
