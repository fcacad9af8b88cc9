// Finds out in which format a process reports that its settings are wrong. Whoever collects a JSON log needs that line
// most of all.
//
// Thread-safety: safe; reads the environment and the configuration file.
#pragma once

#include <string>
#include <vector>

#include "base/settings/settings.h"

namespace chainring::server {

// Returns settings whose log-format and name are what the options, the environment and the file say, as far as these
// can be understood. Other commands than the roles and `up` get the defaults. `arguments` does not include the
// program's name.
[[nodiscard]] Settings settings_for_errors(const std::vector<std::string>& arguments);

}  // namespace chainring::server
