// `chainring health`: asks a probe over HTTP (docs/design/probes.md), so that an image needs no curl.
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

// Returns the exit status, which is kDone only if every process that was asked has answered with status 200.
[[nodiscard]] int run_health(const HealthCommand& command);

}  // namespace chainring::cli
