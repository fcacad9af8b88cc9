// The names in the folder of `chainring export --follow`. Each *period* has a base and one incremental file with the
// changes since then. The manifest lists the newest period, so the folder is also an append-only directory of Redis.
//
// Thread-safety: safe. Only files_of_period() reads the disk.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace chainring::transfer {

// `began` is the time of day at which a period's base was made, in whole seconds.
[[nodiscard]] std::string base_name(Millis began);
[[nodiscard]] std::string changes_name(Millis began);
// When the period began to which a file of this name belongs.
[[nodiscard]] std::optional<Millis> period_of(std::string_view name);
// The periods that have a base among these names, the oldest first.
[[nodiscard]] std::vector<Millis> periods_in(std::span<const std::string> names);

// The paths of the two files of the last period that began before `until`, or else of the first one [any-moment].
// It is empty if `path` is no such folder.
[[nodiscard]] std::vector<std::string> files_of_period(const std::string& path, std::optional<Millis> until);

}  // namespace chainring::transfer
