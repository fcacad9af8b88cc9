#include "cli/command_line.h"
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
#include "cli/config/error_format.h"
#include "cli/config/secret_arguments.h"
#include "cli/console/phrases.h"
#include "cli/console/print.h"
#include "cli/lock/inspect.h"
#include "cli/lock/run.h"
#include "cli/role/role_runner.h"
#include "cli/role/roles.h"
#include "cli/transfer/export.h"
#include "cli/transfer/import.h"
#include "cli/up/up.h"
#include "cli/workers/parent.h"
#include "io/fatal_log.h"
#include "protocol/command/words.h"

namespace chainring::cli {
namespace {

struct Runner {
  int operator()(const ShowText& show) const {
    print_now(show.text);
    return kDone;
  }
  int operator()(const RoleCommand& role) const {
    return needs_workers(role.settings) ? run_workers(role, without_secrets(arguments))
                                        : run_role(role, factory_of(role.settings.role()));
  }
  int operator()(const UpCommand& up) const { return run_up(up); }
  int operator()(const StatusCommand& status) const { return run_status(status); }
  int operator()(const RulesCommand& rules) const { return run_rules(rules); }
  int operator()(const ServeLostCommand& command) const { return run_serve_lost(command); }
  int operator()(const SecretCommand& secret) const { return run_secret(secret); }
  int operator()(const UsersCommand& users) const { return run_users(users); }
  int operator()(const RestartCommand& restart) const { return run_restart(restart); }
  int operator()(const RecoverCommand& recover) const { return run_recover(recover); }
  int operator()(const ReshardCommand& reshard) const { return run_reshard(reshard); }
  int operator()(const WaitCommand& command) const { return run_wait(command); }
  int operator()(const ImportCommand& command) const { return run_import(command); }
  int operator()(const ExportCommand& command) const { return run_export(command); }
  int operator()(const LockCommand& command) const { return run_lock(command); }
  int operator()(const LockRunCommand& command) const { return run_under_lock(command); }
  int operator()(const AskCommand& command) const { return run_ask(command); }
  int operator()(const HealthCommand& command) const { return run_health(command); }

  const std::vector<std::string>& arguments;
};

int run(const std::vector<std::string>& arguments) {
  const Result<Invocation> invocation = parse_command_line(arguments);
  if (invocation) return std::visit(Runner{arguments}, *invocation);
  const Settings settings = settings_for_errors(arguments);
  const io::LogFormat format = io::log_format(settings.text(Setting::log_format));
  const std::string text(invocation.status().message());
  io::print_fatal_error(settings.text(Setting::name), format,
                        format == io::LogFormat::json ? join_with("; ", protocol::split_words(text, '\n')) : text);
  return kUsedWrongly;
}

}  // namespace
}  // namespace chainring::cli

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  // `ps` shows the memory that argv points to.
  const std::vector<std::string> shown = chainring::cli::without_secrets(arguments);
  for (size_t i = 0; i < shown.size(); ++i) shown[i].copy(argv[i + 1], shown[i].size());
  return chainring::cli::run(arguments);
}
