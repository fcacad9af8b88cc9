// Reports the errors of a command on standard error. Thread-safety: that of stdio.
#pragma once

#include <cstdio>
#include <string_view>

#include "base/text.h"
#include "console/command.h"

namespace chainring::console {

// The message of an error reply without the code ERR, which means nothing to people.
[[nodiscard]] inline std::string_view without_error_code(std::string_view message) {
  if (message.starts_with("ERR ")) message.remove_prefix(4);
  return message;
}

// Prints "chainring <command>: <text>". The ERR at the start of an error reply is left out.
inline void print_error(std::string_view command, std::string_view text) {
  std::fputs(concat("chainring ", command, ": ", without_error_code(text), '\n').c_str(), stderr);
}

// Prints the error and returns the exit status.
inline int fail_command(std::string_view command, std::string_view text, int status = kFailed) {
  print_error(command, text);
  return status;
}

}  // namespace chainring::console
