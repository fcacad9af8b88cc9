// Parses the command line of `chainring reshard VERB`.
// Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <string>

#include "cli/command_line.h"
#include "cli/parse/builders.h"

namespace chainring::cli {

class ReshardParser {
 public:
  explicit ReshardParser(CommandBuilder app);
  [[nodiscard]] Result<Invocation> invocation() const;

 private:
  using Kind = RingChange::Kind;

  CommandBuilder add_verb(CommandBuilder app, const char* name, ReshardCommand::Verb verb, const char* doc);
  void add_changes(CommandBuilder app, ReshardCommand::Verb verb);

  ReshardCommand command_;
  std::string name_;
  int64_t number_ = 0;
};

}  // namespace chainring::cli
