#include "server/config/mistyped_variables.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "base/utf8.h"
#include "console/suggest.h"
#include "server/config/environment.h"

namespace chainring::server {
namespace {

constexpr std::string_view kVariablePrefix = "CHAINRING_";

// The names in this file lack the prefix, which would make all of them look alike.
// Commands read these, or the program sets them for its children.
constexpr std::string_view kOtherVariables[] = {
    "CACERT", "CERT",       "CHILD_INCARNATION", "FROM_PASSWORD", "FROM_USER", "HOST", "KEY",
    "LOCK",   "LOCK_OWNER", "LOCK_TOKEN",        "PORT",          "SNI",       "TLS",  "USER",
    "WORKER", "HOSTS",      "UNDER_HOST",        "INNER_ROUTER"};

constexpr std::pair<std::string_view, std::string_view> kOptionsOfUp[] = {
    {"NODES", "--nodes"}, {"ROUTERS", "--routers"}, {"NO_RESTART", "--no-restart"}};

// Kubernetes sets NAME_SERVICE_HOST, NAME_SERVICE_PORT and NAME_PORT_80_TCP for a Service.
bool is_named_like_service_link(std::string_view name) {
  const auto has = [&](std::string_view part) { return name.find(part) != std::string_view::npos; };
  return name.ends_with("_SERVICE_HOST") || has("_SERVICE_PORT") || (has("_PORT_") && has("_TCP"));
}

// Images of Redis and Valkey protect a server by these variables, which begin with REDIS_ or VALKEY_.
constexpr std::pair<std::string_view, std::string_view> kProtectionsOfImages[] = {
    {"ACLFILE", "; use `chainring users load` instead"},
    {"DISABLE_COMMANDS", "; forbid the commands with ACL SETUSER instead"},
    {"TLS_ENABLED", "; set tls-cert-file instead"},
    {"ARGS", "; give its options on the command line instead"},
    {"EXTRA_FLAGS", "; give its options on the command line instead"}};

// What was probably meant, as the end of a sentence. It is empty if the variable is not mistyped.
std::string hint_for_variable(std::string_view name) {
  const auto is_of_image = [name](std::string_view end) {
    return name == concat("REDIS_", end) || name == concat("VALKEY_", end);
  };
  for (const auto& [end, hint] : kProtectionsOfImages) {
    if (is_of_image(end)) return std::string(hint);
  }
  // Images of Redis and Valkey take the password from such variables.
  if (is_of_image("PASSWORD") || is_of_image("PASSWORD_FILE") || name == "CHAINRING_PASSWORD") {
    const bool has_own = read_variable("CHAINRING_REQUIREPASS") || read_variable("CHAINRING_REQUIREPASS_FILE");
    return has_own ? "" : "; did you mean 'CHAINRING_REQUIREPASS'?";
  }
  if (!name.starts_with(kVariablePrefix) || is_setting_variable(name) || is_named_like_service_link(name)) return {};
  name.remove_prefix(kVariablePrefix.size());
  if (std::ranges::count(kOtherVariables, name) > 0) return {};
  for (const auto& [variable, option] : kOptionsOfUp) {
    if (!console::did_you_mean(name, {&variable, 1}).empty())
      return concat("; did you mean the option ", option, " of `up`?");
  }
  std::vector<std::string> variables;
  for (const SettingSpec& spec : setting_table()) {
    if (spec.id != Setting::port) variables.push_back(environment_name(spec));
    if (spec.type == SettingType::secret) variables.push_back(secret_file_variable(spec));
  }
  std::vector<std::string_view> known(variables.begin(), variables.end());
  for (std::string_view& variable : known) variable.remove_prefix(kVariablePrefix.size());
  std::string hint = console::did_you_mean(name, known);
  if (!hint.empty()) hint.insert(hint.find('\'') + 1, kVariablePrefix);
  return hint;
}

}  // namespace

bool is_mistyped_variable(std::string_view name) { return !hint_for_variable(name).empty(); }

std::vector<std::string> mistyped_variable_warnings() {
  std::vector<std::string> warnings;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    const std::string name(text.substr(0, text.find('=')));
    const std::string hint = hint_for_variable(name);
    if (hint.empty() || !read_variable(name)) continue;
    warnings.push_back(concat("the variable ", printable(name), " is ignored, because it names no setting", hint));
  }
  return warnings;
}

}  // namespace chainring::server
