// Parses the command line of `chainring ask`.
// Thread-safety: none; one owner. Only cli/command_line.cc includes this, because CLI11 is slow to compile.
#pragma once

#include <CLI/App.hpp>
#include <string>
#include <vector>

#include "cli/parse/common_options.h"

namespace chainring::cli {

class AskParser {
 public:
  explicit AskParser(CLI::App& app) : app_(app) {
    constexpr int kTimeoutSecondsMax = 86400;
    add_cluster_options(app, command_);
    app.add_option("--db", command_.db, "The number of the database. [0]")->type_name("N");
    app.add_option("--timeout", command_.timeout_seconds, "How long to wait for the reply. [60]")
        ->type_name("SECONDS")
        ->check(CLI::Range(1, kTimeoutSecondsMax));
    app.add_option("WORDS", command_.words, "A Redis command and its arguments, after all options.");
    app.footer(
        "If the peer secret can be read, the command runs as the built-in user, who may do everything. So an operator\n"
        "who is locked out gets in again with, for example: chainring ask ACL SETUSER default on +@all '~*' '&*'\n"
        "Each element of the reply is printed on a line of its own. The exit status is 1 if the reply is an error.");
  }

  // Keeps the words of the Redis command, and returns the arguments before them. CLI11 must not see the words, because
  // it takes -@all for an option and [a] for a list.
  [[nodiscard]] std::vector<std::string> take_words(std::vector<std::string> arguments) {
    if (arguments.empty() || arguments.front() != app_.get_name()) return arguments;
    size_t end = 1;
    while (end < arguments.size() && arguments[end].starts_with('-') && arguments[end] != "--") {
      const CLI::Option* const option = app_.get_option_no_throw(arguments[end]);
      end += option != nullptr && option->get_items_expected_max() > 0 ? 2 : 1;
    }
    if (end >= arguments.size()) return arguments;
    const size_t first_word = arguments[end] == "--" ? end + 1 : end;
    command_.words.assign(arguments.begin() + static_cast<ptrdiff_t>(first_word), arguments.end());
    arguments.resize(end);
    return arguments;
  }

  [[nodiscard]] Result<Invocation> invocation() const {
    if (!command_.words.empty()) return Invocation(command_);
    return Status(ErrorCode::invalid_argument,
                  "a command is required, as in: chainring ask ACL LIST\ntry: chainring ask --help");
  }

 private:
  CLI::App& app_;
  AskCommand command_;
};

}  // namespace chainring::cli
