// Parses the command line of `chainring health`.
// Thread-safety: none; one owner.
#pragma once

#include <string>

#include "cli/command_line.h"
#include "cli/parse/builders.h"

namespace chainring::cli {

class HealthParser {
 public:
  explicit HealthParser(CommandBuilder app);

  [[nodiscard]] Result<Invocation> invocation() const;

 private:
  std::string probe_ = "ready";
  HealthCommand command_;
};

}  // namespace chainring::cli
