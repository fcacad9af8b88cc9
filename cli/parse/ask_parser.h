// Parses the command line of `chainring ask`.
// Thread-safety: none; one owner.
#pragma once

#include <string>
#include <vector>

#include "cli/command_line.h"
#include "cli/parse/builders.h"

namespace chainring::cli {

class AskParser {
 public:
  explicit AskParser(CommandBuilder app);

  // Keeps the words of the Redis command, and returns the arguments before them. CLI11 must not see the words, because
  // it takes -@all for an option and [a] for a list.
  [[nodiscard]] std::vector<std::string> take_words(std::vector<std::string> arguments);

  [[nodiscard]] Result<Invocation> invocation() const;

 private:
  CommandBuilder app_;
  AskCommand command_;
};

}  // namespace chainring::cli
