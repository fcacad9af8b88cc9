// Finds the files that redis-server has left in `dir`. Chainring does not load them when it starts, and whoever has
// only replaced the program must learn why the keys are missing.
//
// Thread-safety: safe. It blocks on the disk.
#pragma once

#include <string>
#include <vector>

#include "base/settings/settings.h"

namespace chainring::server {

// Returns a line with the import command for each of them. Append-only files come first, because Redis prefers them.
[[nodiscard]] std::vector<std::string> redis_leftover_warnings(const Settings& settings);

}  // namespace chainring::server
