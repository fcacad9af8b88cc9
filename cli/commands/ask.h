// `chainring ask`: sends one Redis command, as the built-in user where it can [built-in-user].
#pragma once

#include <string>

#include "cli/command_line.h"

namespace chainring::cli {

// One line for each element; nil is an empty line. With `escapes`, control characters cannot reach a terminal. Pure.
[[nodiscard]] std::string reply_lines(const RedisReply& reply, bool escapes);

// Returns the exit status.
[[nodiscard]] int run_ask(const AskCommand& command);

}  // namespace chainring::cli
