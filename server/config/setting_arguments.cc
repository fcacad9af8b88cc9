#include "server/config/setting_arguments.h"

#include "base/settings/redis_settings.h"
#include "base/text.h"

namespace chainring::server {
namespace {

std::optional<Role> role_of_command(std::string_view command) {
  if (command == "node") return kNodeRole;
  if (command == "router") return kRouterRole;
  if (command == "coordinator") return kCoordinatorRole;
  if (command == "up" || command == "host") return kUpCommand;
  return std::nullopt;
}

// Takes the setting at arguments[at], and moves `at` to its last word.
SettingArgument take_setting_argument(const std::vector<std::string>& arguments, size_t& at) {
  const std::string name(setting_of_argument(arguments[at]));
  const std::string attached = arguments[at].substr(2 + name.size());
  if (attached.size() > 1) return {name, attached.substr(1), attached.front() == ' '};
  if (!attached.empty()) return {name};  // `--requirepass=$UNSET` must not start a server without a password
  const bool takes_several = takes_several_words(name);
  // A password or a path may begin with dashes, unless it looks like the next setting.
  const bool takes_anything = !takes_several && find_redis_setting(name) == nullptr;
  std::vector<std::string_view> words;
  while (at + 1 < arguments.size() && (takes_several || words.empty())) {
    const std::string& next = arguments[at + 1];
    if (takes_anything ? !setting_of_argument(next).empty() : next.starts_with("--") || next == "-h") break;
    words.emplace_back(next);
    ++at;
  }
  if (words.empty() && name != "save" && name != "sentinel") return {name};  // Redis takes these two without a value
  return {name, join_with(" ", words)};
}

}  // namespace

std::string_view setting_of_argument(std::string_view argument) {
  if (!argument.starts_with("--")) return {};
  const std::string_view name = argument.substr(2, argument.find_first_of(kOptionNameEnds) - 2);
  return is_setting_name(name) ? name : std::string_view();
}

SplitArguments split_setting_arguments(const std::vector<std::string>& arguments) {
  SplitArguments split;
  if (!arguments.empty()) split.role = role_of_command(arguments.front());
  for (size_t at = 0; at < arguments.size(); ++at) {
    const std::string& argument = arguments[at];
    const std::string_view name = split.role ? setting_of_argument(argument) : "";
    const bool is_count = arguments.front() == "up" && name == "coordinators";
    if (!name.empty() && !is_count) {
      split.settings.push_back(take_setting_argument(arguments, at));
      continue;
    }
    if (split.role && at == 1 && !argument.starts_with('-') && argument.ends_with(".conf"))
      split.rest.emplace_back("--config");
    split.rest.push_back(argument);
  }
  return split;
}

}  // namespace chainring::server
