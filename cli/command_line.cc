#include "cli/command_line.h"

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
#include "cli/commands/users.h"
#include "cli/commands/wait.h"
#include "cli/config/setting_arguments.h"
#include "cli/lock/lock.h"
#include "cli/role/role_command.h"
#include "cli/transfer/export.h"
#include "cli/transfer/import.h"
#include "cli/up/up.h"
#include "protocol/wire/frame.h"
#include "session/version.h"

namespace chainring::cli {
namespace {

constexpr char kRunHeading[] = "Run a cluster";
constexpr char kWatchHeading[] = "Watch a cluster";
constexpr char kChangeHeading[] = "Change a cluster";
constexpr char kKeysHeading[] = "Work with keys and locks";
constexpr char kRecoverHeading[] = "Recover from a loss";
constexpr char kUsersHeading[] = "Manage users and secrets";

constexpr CommandRow kCommandRows[] = {
    {"up", kRunHeading, define_up},
    {"node", kRunHeading, define_node},
    {"router", kRunHeading, define_router},
    {"coordinator", kRunHeading, define_coordinator},
    {"status", kWatchHeading, define_status},
    {"health", kWatchHeading, define_health},
    {"wait", kWatchHeading, define_wait},
    {"reshard", kChangeHeading, define_reshard},
    {"rules", kChangeHeading, define_rules},
    {"restart", kChangeHeading, define_restart},
    {"lock", kKeysHeading, define_lock},
    {"ask", kKeysHeading, define_ask},
    {"import", kKeysHeading, define_import},
    {"export", kKeysHeading, define_export},
    {"serve-empty", kRecoverHeading, define_serve_empty},
    {"serve-older", kRecoverHeading, define_serve_older},
    {"recover", kRecoverHeading, define_recover},
    {"users", kUsersHeading, define_users},
    {"password", kUsersHeading, define_password},
    {"secret", kUsersHeading, define_secret},
};

std::string hint_for_redis_server(std::string_view argument) {
  const bool is_for_server = !setting_of_argument(argument).empty() || argument == "redis-server";
  return is_for_server ? "; to start a cluster, put the settings after `chainring up`" : "";
}

ProgramDefinition chainring_program() {
  return {
      .description =
          "Chainring: a strongly consistent, self-resharding distributed cache that speaks the Redis protocol.",
      .version = concat("chainring ", session::kChainringVersion, "\nwire version ", protocol::kWireVersion),
      .footer =
          "Run `chainring COMMAND --help` for the everyday options of a command, and `--help-all` for all of them.\n"
          "Settings are described in docs/settings.md.",
      .commands = kCommandRows,
      .hint = hint_for_redis_server};
}

}  // namespace

Result<Invocation> parse_command_line(const std::vector<std::string>& arguments) {
  return parse_arguments(chainring_program(), arguments);
}

CommandDoc describe_commands() { return describe_program(chainring_program()); }

}  // namespace chainring::cli
