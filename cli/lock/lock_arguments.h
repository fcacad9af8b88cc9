// What the command line of `chainring lock` has given, and the command that this means.
// Thread-safety: a value type.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/command_line.h"

namespace chainring::cli {

struct LockArguments {
  // Keeps what follows the `--` of `lock run`, and returns the arguments before it. CLI11 must not see that command,
  // because it takes an argument in square brackets for a list.
  [[nodiscard]] std::vector<std::string> take_command(const std::vector<std::string>& arguments);
  // REQUIRES: the arguments that take_command() has returned are parsed into the members.
  [[nodiscard]] Result<Invocation> invocation() const;

  LockCommand common;    // its cluster options, name and database serve all verbs
  RulesCommand pattern;  // `of_locks` is set when the verb is `pattern`
  bool runs = false;     // the verb is `run`
  LockRunCommand run;
  std::optional<std::string> ttl, at_least, timeout;
  std::vector<std::string> stray;  // words after the name that do not follow a `--`
};

}  // namespace chainring::cli
