// `chainring health`: asks a probe over HTTP (docs/design/probes.md), so that an image needs no curl.
#pragma once

#include <optional>
#include <string>
#include "console/command.h"

namespace chainring::cli {

struct HealthCommand {
  std::string host = "127.0.0.1";
  std::optional<uint16_t> http_port;  // none: the default ports of all roles
  std::string path;                   // of the probe
};

// Returns the exit status, which is kDone only if every process that was asked has answered with status 200.
[[nodiscard]] int run_health(const HealthCommand& command);

[[nodiscard]] console::CommandParser define_health(console::CommandBuilder app);

}  // namespace chainring::cli
