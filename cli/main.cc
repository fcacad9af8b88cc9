#include "cli/command_line.h"
#include "cli/config/error_format.h"
#include "cli/config/secret_arguments.h"
#include "cli/console/phrases.h"
#include "cli/role/role_runner.h"
#include "cli/role/roles.h"
#include "cli/workers/parent.h"
#include "io/fatal_log.h"
#include "protocol/command/words.h"

namespace chainring::cli {
namespace {

int run_server(const RoleCommand& role, const std::vector<std::string>& arguments) {
  return needs_workers(role.settings) ? run_workers(role, without_secrets(arguments))
                                      : run_role(role, factory_of(role.settings.role()));
}

int run(const std::vector<std::string>& arguments) {
  const Result<Invocation> invocation = parse_command_line(arguments);
  if (invocation) {
    const auto* const role = invocation->options<RoleCommand>();
    return role != nullptr ? run_server(*role, arguments) : invocation->run();
  }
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
