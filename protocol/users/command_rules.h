// The commands that one selector allows: the result of rules such as `+@read`, `-config|set` and `+select|0`.
//
// Thread-safety: like std::string; a value.
#pragma once

#include <bitset>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "protocol/command/command.h"

namespace chainring::protocol {

using CommandSet = std::bitset<kCommandCount>;  // by CommandId

// The error for a rule that has no known form.
[[nodiscard]] Status rule_syntax_error();
// Whether the text has white space or a null character. Such a text cannot be a word of a user's line.
[[nodiscard]] bool has_spaces(std::string_view text);

class CommandRules {
 public:
  // Rules about commands and categories that only Redis has are kept in the text, and have no effect. The error is the
  // reason, as Redis words it. REQUIRES: the rule begins with '+' or '-'.
  [[nodiscard]] Status apply(std::string_view rule);
  // Rules that have the same effect: "+@all" or "-@all", and the later rules in their order. A rule is left out if a
  // later one names the same command or category.
  [[nodiscard]] std::vector<std::string> rules() const;

  [[nodiscard]] bool allows_all() const { return allowed_.all(); }
  // Whether the command is allowed with all arguments.
  [[nodiscard]] bool allows(const CommandSpec& command) const { return allowed_[static_cast<size_t>(command.id)]; }
  // Whether a rule such as `+select|0` allows the command with this first argument, or with any if it is nullopt.
  [[nodiscard]] bool allows_first(CommandId id, std::optional<std::string_view> argument) const;
  [[nodiscard]] bool covers(const CommandRules& older) const;

 private:
  struct FirstArgument {
    CommandId id;
    std::string text;
  };

  [[nodiscard]] Status apply_category(std::string_view name, bool is_allowed);
  [[nodiscard]] Status apply_command(std::string_view name, bool is_allowed);
  void change(const CommandSet& commands, bool is_allowed);

  CommandSet allowed_;
  std::vector<FirstArgument> first_arguments_;  // only of commands that are not in allowed_
  bool begins_with_all_ = false;
  std::vector<std::string> later_rules_;  // in lower case
};

}  // namespace chainring::protocol
