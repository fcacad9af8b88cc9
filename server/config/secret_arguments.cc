#include "server/config/secret_arguments.h"

#include <string_view>

#include "base/settings/redis_settings.h"
#include "server/config/setting_arguments.h"

namespace chainring::server {
namespace {

bool is_secret_option(std::string_view option) {
  if (!option.starts_with("--")) return false;
  const SettingSpec* const spec = find_setting(option.substr(2));
  const RedisSetting* const of_redis = find_redis_setting(option.substr(2));
  return option == "--password" || (of_redis != nullptr && of_redis->secret) ||
         (spec != nullptr && spec->type == SettingType::secret);
}

void blot_out(std::string& argument, size_t begin, size_t end) {
  argument.replace(begin, end - begin, end - begin, '*');
}

void blot_out_credentials(std::string& argument) {
  const size_t scheme = argument.find("://"), at = argument.rfind('@');
  if (at != std::string::npos && scheme < at) blot_out(argument, scheme + 3, at);
}

}  // namespace

std::vector<std::string> without_secrets(std::vector<std::string> arguments) {
  // Too many Redis commands can carry a password to list them, so `ask` shows nothing but its name.
  const bool is_ask = !arguments.empty() && arguments.front() == "ask";
  for (size_t i = 1; i < arguments.size(); ++i) {
    std::string& argument = arguments[i];
    const size_t name_end = argument.find_first_of(kOptionNameEnds);
    if (is_ask) {
      blot_out(argument, 0, argument.size());
    } else if (name_end != std::string::npos && is_secret_option(std::string_view(argument).substr(0, name_end))) {
      blot_out(argument, name_end + 1, argument.size());
    } else if (is_secret_option(argument) && i + 1 < arguments.size()) {
      ++i;
      blot_out(arguments[i], 0, arguments[i].size());
    } else if (arguments.front() == "import") {  // workers parse the result, so the paths of roles must stay
      blot_out_credentials(argument);
    }
  }
  return arguments;
}

}  // namespace chainring::server
