// `chainring password` and `chainring secret`: change a secret at all processes while they serve.
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

[[nodiscard]] int run_secret(const SecretCommand& command);

}  // namespace chainring::cli
