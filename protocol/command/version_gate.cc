#include "protocol/command/version_gate.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/command/differences.h"

namespace chainring::protocol {
namespace {

// Whether `word` is this name, or one of its subcommands.
bool is_named(std::string_view word, std::string_view name) {
  return equals_ignoring_case(word, name) || equals_ignoring_case(word.substr(0, word.find('|')), name);
}

// One argument can have several rules, as a selector or as a line of ACL REPLACE.
bool has_rule_for(std::string_view rules, std::string_view name) {
  while (!rules.empty()) {
    const std::string_view rule = rules.substr(0, rules.find_first_of(" ()"));
    if ((rule.starts_with('+') || rule.starts_with('-')) && is_named(rule.substr(1), name)) return true;
    rules.remove_prefix(std::min(rule.size() + 1, rules.size()));
  }
  return false;
}

}  // namespace

std::string needs_finished_upgrade(std::string_view name) {
  return concat("ERR '", name, "' is new in this release, and is refused until `chainring upgrade finish` has run");
}

std::string_view new_name_in(const Release& release, const CommandSpec& command,
                             std::span<const std::string_view> args) {
  for (const std::string_view name : release.new_names) {
    if (is_named(command.name, name)) return name;
    for (size_t i = 2; command.id == CommandId::config_set && i < args.size(); i += 2) {
      if (equals_ignoring_case(args[i], name)) return name;
    }
    const auto names_it = [name](std::string_view rules) { return has_rule_for(rules, name); };
    if (changes_users(command) && !was_absent(name) && std::ranges::any_of(args, names_it)) return name;
  }
  return {};
}

}  // namespace chainring::protocol
