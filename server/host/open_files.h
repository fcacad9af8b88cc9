// Divides the open files of a process between its own needs and the clients of its roles.
// Thread-safety: the functions change only their arguments.
#pragma once

#include <cstdint>

#include "base/log.h"
#include "base/settings/settings.h"

namespace chainring::server {

// Lowers maxclients to what so many open files allow. `inner_router` is nullptr unless `settings` are those of a node
// with a router inside. If the files are too few for both, the router gets up to three quarters of them.
[[nodiscard]] Status fit_clients(Settings& settings, Settings* inner_router, uint64_t files, Log& log);

// The files that the clients of an inner router leave to the links of its node [inside-has-budget].
[[nodiscard]] int files_for_links(uint64_t files);

}  // namespace chainring::server
