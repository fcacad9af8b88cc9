#include "protocol/users/command_rules.h"

#include <algorithm>
#include <map>

#include "base/text.h"
#include "protocol/command/categories.h"
#include "protocol/command/differences.h"

namespace chainring::protocol {
namespace {

// The categories of Redis 8 for data types that Chainring does not have.
constexpr std::string_view kAbsentCategories[] = {"array",  "bloom",   "cms",        "cuckoo", "json",
                                                  "search", "tdigest", "timeseries", "topk",   "vectorset"};

Status unknown_name_error() { return {ErrorCode::invalid_argument, "Unknown command or category name in ACL"}; }

// A rule about a container also holds for its subcommands.
CommandSet with_subcommands(const CommandSpec& command) {
  CommandSet commands;
  commands.set(static_cast<size_t>(command.id));
  for (const CommandSpec& row : subcommands(command)) commands.set(static_cast<size_t>(row.id));
  return commands;
}

std::map<std::string_view, CommandSet> make_category_sets() {
  std::map<std::string_view, CommandSet> sets;
  for (const std::string_view category : kAbsentCategories) sets[category] = {};
  for (const std::string_view category : categories()) {
    CommandSet& commands = sets[category];
    for (const CommandSpec& row : command_table()) {
      if (has_category(row, category)) commands |= with_subcommands(row);
    }
  }
  return sets;
}

bool is_command_of_redis(std::string_view name) {
  return find_command(name) != nullptr || find_absent(name) != nullptr || was_absent(name);
}

}  // namespace

Status rule_syntax_error() { return {ErrorCode::invalid_argument, "Syntax error"}; }

bool has_spaces(std::string_view text) {
  return std::ranges::any_of(text, [](char c) { return c == ' ' || c == '\0' || (c >= '\t' && c <= '\r'); });
}

Status CommandRules::apply(std::string_view rule) {
  const bool is_allowed = rule.front() == '+';
  std::string lower = to_lower(rule);
  const std::string_view name = std::string_view(lower).substr(1);
  if (name == "@all") {
    change(~CommandSet(), is_allowed);
    begins_with_all_ = is_allowed;
    later_rules_.clear();
    return {};
  }
  Status applied = name.starts_with('@') ? apply_category(name.substr(1), is_allowed) : apply_command(name, is_allowed);
  if (!applied) return applied;
  if (has_spaces(name)) return rule_syntax_error();
  std::erase_if(later_rules_, [name](std::string_view earlier) {
    earlier.remove_prefix(1);
    return earlier.starts_with(name) && (earlier.size() == name.size() || earlier[name.size()] == '|');
  });
  later_rules_.push_back(std::move(lower));
  return {};
}

Status CommandRules::apply_category(std::string_view name, bool is_allowed) {
  static const std::map<std::string_view, CommandSet> sets = make_category_sets();
  const auto found = sets.find(name);
  if (found == sets.end()) return unknown_name_error();
  change(found->second, is_allowed);
  return {};
}

Status CommandRules::apply_command(std::string_view name, bool is_allowed) {
  if (const CommandSpec* const named = find_command(name)) {
    change(with_subcommands(*named), is_allowed);
    return {};
  }
  const size_t bar = name.rfind('|');
  if (bar == std::string_view::npos || !is_allowed) return is_command_of_redis(name) ? Status() : unknown_name_error();
  const std::string_view before = name.substr(0, bar);
  const std::string_view argument = name.substr(bar + 1);
  if (!is_command_of_redis(before)) return unknown_name_error();
  if (before.find('|') != std::string_view::npos) {
    return {ErrorCode::invalid_argument, "Allowing first-arg of a subcommand is not supported"};
  }
  if (argument.empty()) return rule_syntax_error();
  const CommandSpec* const command = find_command(before);
  if (command == nullptr) return {};
  if (command->has(kContainer)) return is_command_of_redis(name) ? Status() : unknown_name_error();
  if (!allows(*command) && !allows_first(command->id, argument)) {
    first_arguments_.push_back({command->id, std::string(argument)});
  }
  return {};
}

void CommandRules::change(const CommandSet& commands, bool is_allowed) {
  allowed_ = is_allowed ? allowed_ | commands : allowed_ & ~commands;
  std::erase_if(first_arguments_, [&](const FirstArgument& first) { return commands[static_cast<size_t>(first.id)]; });
}

std::vector<std::string> CommandRules::rules() const {
  std::vector<std::string> all = {begins_with_all_ ? "+@all" : "-@all"};
  all.insert(all.end(), later_rules_.begin(), later_rules_.end());
  return all;
}

bool CommandRules::allows_first(CommandId id, std::optional<std::string_view> argument) const {
  return std::ranges::any_of(first_arguments_, [&](const FirstArgument& first) {
    return first.id == id && (!argument || equals_ignoring_case(first.text, *argument));
  });
}

bool CommandRules::covers(const CommandRules& older) const {
  return (older.allowed_ & ~allowed_).none() &&
         std::ranges::all_of(older.first_arguments_, [this](const FirstArgument& first) {
           return allows(command(first.id)) || allows_first(first.id, first.text);
         });
}

}  // namespace chainring::protocol
