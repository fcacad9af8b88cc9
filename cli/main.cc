#include "base/text.h"
#include "cli/command_line.h"
#include "io/fatal_log.h"
#include "protocol/command/words.h"
#include "server/config/error_format.h"
#include "server/config/secret_arguments.h"
#include "server/role_runner.h"
#include "server/roles.h"
#include "supervisor/workers/parent.h"

namespace chainring::cli {
namespace {

int run_server(const server::RoleCommand& role, const std::vector<std::string>& arguments) {
  return supervisor::needs_workers(role.settings) ? supervisor::run_workers(role, server::without_secrets(arguments))
                                                  : run_role(role, server::factory_of);
}

int run(const std::vector<std::string>& arguments) {
  const Result<console::Invocation> invocation = parse_command_line(arguments);
  if (invocation) {
    const auto* const role = invocation->options<server::RoleCommand>();
    return role != nullptr ? run_server(*role, arguments) : invocation->run();
  }
  const Settings settings = server::settings_for_errors(arguments);
  const io::LogFormat format = io::log_format(settings.text(Setting::log_format));
  const std::string text(invocation.status().message());
  io::print_fatal_error(settings.text(Setting::name), format,
                        format == io::LogFormat::json ? join_with("; ", protocol::split_words(text, '\n')) : text);
  return console::kUsedWrongly;
}

}  // namespace
}  // namespace chainring::cli

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  // `ps` shows the memory that argv points to.
  const std::vector<std::string> shown = chainring::server::without_secrets(arguments);
  for (size_t i = 0; i < shown.size(); ++i) shown[i].copy(argv[i + 1], shown[i].size());
  return chainring::cli::run(arguments);
}
