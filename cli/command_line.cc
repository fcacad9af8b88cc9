#include "cli/command_line.h"

#include <algorithm>

#include "base/release.h"
#include "base/text.h"
#include "cli/commands/ask.h"
#include "cli/commands/health.h"
#include "cli/commands/recover.h"
#include "cli/commands/reshard.h"
#include "cli/commands/restart.h"
#include "cli/commands/rules.h"
#include "cli/commands/secret.h"
#include "cli/commands/serve_lost.h"
#include "cli/commands/status.h"
#include "cli/commands/top.h"
#include "cli/commands/upgrade.h"
#include "cli/commands/users.h"
#include "cli/commands/wait.h"
#include "cli/lock/lock.h"
#include "server/config/secret_arguments.h"
#include "server/config/setting_arguments.h"
#include "server/role_command.h"
#include "supervisor/host/host.h"
#include "supervisor/up/up.h"
#include "transfer/export.h"
#include "transfer/import.h"
#include "transfer/standby/demote.h"
#include "transfer/standby/promote.h"
#include "transfer/standby/standby.h"

namespace chainring::cli {
namespace {

constexpr char kRunHeading[] = "Run a cluster";
constexpr char kWatchHeading[] = "Watch a cluster";
constexpr char kChangeHeading[] = "Change a cluster";
constexpr char kKeysHeading[] = "Work with keys and locks";
constexpr char kSitesHeading[] = "Work with two sites";
constexpr char kRecoverHeading[] = "Recover from a loss";
constexpr char kUsersHeading[] = "Manage users and secrets";

constexpr console::CommandRow kCommandRows[] = {
    {"up", kRunHeading, supervisor::define_up},
    {"host", kRunHeading, supervisor::define_host},
    {"node", kRunHeading, server::define_node},
    {"router", kRunHeading, server::define_router},
    {"coordinator", kRunHeading, server::define_coordinator},
    {"status", kWatchHeading, define_status},
    {"top", kWatchHeading, define_top},
    {"health", kWatchHeading, define_health},
    {"wait", kWatchHeading, define_wait},
    {"reshard", kChangeHeading, define_reshard},
    {"rules", kChangeHeading, define_rules},
    {"restart", kChangeHeading, define_restart},
    {"upgrade", kChangeHeading, define_upgrade},
    {"lock", kKeysHeading, define_lock},
    {"ask", kKeysHeading, define_ask},
    {"import", kKeysHeading, transfer::define_import},
    {"export", kKeysHeading, transfer::define_export},
    {"standby", kSitesHeading, transfer::define_standby},
    {"promote", kSitesHeading, transfer::define_promote},
    {"demote", kSitesHeading, transfer::define_demote},
    {"serve-empty", kRecoverHeading, define_serve_empty},
    {"serve-older", kRecoverHeading, define_serve_older},
    {"recover", kRecoverHeading, define_recover},
    {"users", kUsersHeading, define_users},
    {"password", kUsersHeading, define_password},
    {"secret", kUsersHeading, define_secret},
};

std::string hint_for_redis_server(std::string_view argument) {
  const bool is_for_server = !server::setting_of_argument(argument).empty() || argument == "redis-server";
  return is_for_server ? "; to start a cluster, put the settings after `chainring up`" : "";
}

bool may_have_secret(const std::vector<std::string>& arguments) {
  const auto changes_secret = [](const std::string& word) { return word == "password" || word == "secret"; };
  return std::ranges::any_of(arguments, changes_secret) || server::without_secrets(arguments) != arguments;
}

console::ProgramDefinition chainring_program() {
  return {
      .description =
          "Chainring: a strongly consistent, self-resharding distributed cache that speaks the Redis protocol.",
      .version = concat("chainring ", kChainringVersion, "\nwire version ", kWireVersion),
      .footer =
          "Run `chainring COMMAND --help` for the everyday options of a command, and `--help-all` for all of them.\n"
          "Settings are described in docs/settings.md.",
      .commands = kCommandRows,
      .hint = hint_for_redis_server,
      .may_have_secret = may_have_secret};
}

}  // namespace

Result<console::Invocation> parse_command_line(const std::vector<std::string>& arguments) {
  return console::parse_arguments(chainring_program(), arguments);
}

console::CommandDoc describe_commands() { return console::describe_program(chainring_program()); }

}  // namespace chainring::cli
