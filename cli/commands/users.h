// `chainring users save` and `chainring users load` [no-aclfile].
#pragma once

#include "base/time.h"
#include "console/command.h"

namespace chainring::cli {

// The reply to a change waits for one lease when a process is silent [ok-means-everywhere].
inline constexpr Millis kUserChangeTimeout = 120 * kMillisPerSecond;

[[nodiscard]] console::CommandParser define_users(console::CommandBuilder app);

}  // namespace chainring::cli
