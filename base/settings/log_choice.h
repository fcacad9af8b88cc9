// Whether a cluster keeps append-only logs when nobody sets appendonly. The cluster chooses that once, when it is
// bootstrapped [log-by-default].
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
