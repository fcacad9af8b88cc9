// Parses the command line of `chainring lock`.
// Thread-safety: none; one owner.
#pragma once

#include "cli/command_line.h"
#include "cli/lock/lock_arguments.h"
#include "cli/parse/builders.h"

namespace chainring::cli {

// LockArguments interprets the values of the options.
class LockParser {
 public:
  LockParser(CommandBuilder app, LockArguments& given);

 private:
  CommandBuilder add_verb(const char* name, const char* doc);
  void add_inspection();
  void add_run();
  void add_pattern();

  CommandBuilder app_;
  LockArguments& given_;
};

}  // namespace chainring::cli
