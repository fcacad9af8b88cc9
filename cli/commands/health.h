// `chainring health`: asks a probe over HTTP (docs/design/probes.md), so that an image needs no curl.
#pragma once

#include "console/command.h"

namespace chainring::cli {

[[nodiscard]] console::CommandParser define_health(console::CommandBuilder app);

}  // namespace chainring::cli
