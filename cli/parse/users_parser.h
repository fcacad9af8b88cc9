// Parses the command line of `chainring users`.
// Thread-safety: none; one owner.
#pragma once

#include "cli/command_line.h"
#include "cli/parse/builders.h"

namespace chainring::cli {

class UsersParser {
 public:
  explicit UsersParser(CommandBuilder app);

  [[nodiscard]] Invocation invocation() const { return command_; }

 private:
  UsersCommand command_;
};

}  // namespace chainring::cli
