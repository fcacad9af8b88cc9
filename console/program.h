// Parses the command line of a program that has several commands, with CLI11. Thread-safety: that of the commands.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "console/command.h"
#include "console/manual.h"

namespace chainring::console {

struct CommandRow {
  const char* name;
  const char* heading;  // in --help, where headings appear in the order of their first commands
  CommandParser (*define)(CommandBuilder app);
};

struct ProgramDefinition {
  std::string description, version, footer;
  std::span<const CommandRow> commands;
  // Returns advice for a first argument that is no command, as the end of a sentence, or an empty text.
  std::string (*hint)(std::string_view argument);
  // If this is true, no error repeats a stray argument.
  bool (*may_have_secret)(const std::vector<std::string>& arguments);
};

struct ShowText {  // --help, --version
  std::string text;
};

// `arguments` does not include the program's name. After an error, the program exits with kUsedWrongly.
[[nodiscard]] Result<Invocation> parse_arguments(const ProgramDefinition& program,
                                                 const std::vector<std::string>& arguments);

[[nodiscard]] CommandDoc describe_program(const ProgramDefinition& program);

}  // namespace chainring::console
