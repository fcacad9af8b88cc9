#include "cli/parse/ask_parser.h"

#include <cstddef>

#include "cli/parse/common_options.h"

namespace chainring::cli {

AskParser::AskParser(CommandBuilder app) : app_(app) {
  constexpr int kTimeoutSecondsMax = 86400;
  add_cluster_options(app, command_);
  app.add_option("--db", command_.db, "The number of the database. [0]").type_name("N");
  app.add_option("--timeout", command_.timeout_seconds, "How long to wait for the reply. [60]")
      .type_name("SECONDS")
      .range(1, kTimeoutSecondsMax);
  app.add_option("WORDS", command_.words, "A Redis command and its arguments, after all options.");
  app.footer(
      "If the peer secret can be read, the command runs as the built-in user, who may do everything. So an operator\n"
      "who is locked out gets in again with, for example: chainring ask ACL SETUSER default on +@all '~*' '&*'\n"
      "Each element of the reply is printed on a line of its own. The exit status is 1 if the reply is an error.");
}

std::vector<std::string> AskParser::take_words(std::vector<std::string> arguments) {
  if (arguments.empty() || arguments.front() != app_.name()) return arguments;
  size_t end = 1;
  while (end < arguments.size() && arguments[end].starts_with('-') && arguments[end] != "--") {
    end += app_.takes_value(arguments[end]) ? 2 : 1;
  }
  if (end >= arguments.size()) return arguments;
  const size_t first_word = arguments[end] == "--" ? end + 1 : end;
  command_.words.assign(arguments.begin() + static_cast<ptrdiff_t>(first_word), arguments.end());
  arguments.resize(end);
  return arguments;
}

Result<Invocation> AskParser::invocation() const {
  if (!command_.words.empty()) return Invocation(command_);
  return Status(ErrorCode::invalid_argument,
                "a command is required, as in: chainring ask ACL LIST\ntry: chainring ask --help");
}

}  // namespace chainring::cli
