#include "server/role_command.h"

#include <memory>
#include <utility>

#include "server/config/host_settings.h"
#include "server/config/setting_arguments.h"
#include "server/parent/parent_link.h"

namespace chainring::server {
namespace {

console::CommandParser role_parser(console::CommandBuilder app, Role role) {
  return parser_of_settings(app, role,
                            [](RoleCommand command) { return console::Invocation(std::move(command), nullptr); });
}

}  // namespace

std::string_view role_name(Role role) {
  switch (role) {
    case kNodeRole:
      return "node";
    case kRouterRole:
      return "router";
    case kCoordinatorRole:
      return "coordinator";
    case kUpCommand:
      break;
  }
  return "up";
}

// CLI11 knows the settings only for help texts and suggestions. server/config/setting_arguments.h parses them.
console::CommandParser parser_of_settings(console::CommandBuilder app, Role role,
                                          std::function<Result<console::Invocation>(RoleCommand)> finish,
                                          bool is_host) {
  const auto typed = std::make_shared<TypedSettings>();
  typed->is_host = is_host;
  if (is_host) {
    app.add_option_function(
           "--hosts", [typed](const std::string& list) { typed->options.push_back({std::string(kHostsKey), list}); },
           "The comma-separated names or addresses of all hosts, including this one. [$CHAINRING_HOSTS]")
        .type_name("LIST");
  }
  app.add_option_function(
         "--config", [typed](const std::string& path) { typed->config_file = path; },
         "Read settings from this TOML file or redis.conf. Variables such as CHAINRING_LEASE_MS override the file, and "
         "options override both.")
      .type_name("FILE");
  console::CommandParser parser{[typed, role, interpret = std::move(finish)] {
    Result<RoleCommand> command = resolve_settings(role, *typed, role != kUpCommand && is_worker_process());
    return command ? interpret(*std::move(command)) : command.status();
  }};
  parser.take_arguments = [typed](const std::vector<std::string>& arguments) {
    SplitArguments split = split_setting_arguments(arguments);
    typed->options = std::move(split.settings);
    return split.rest;
  };
  parser.list_settings = std::bind_front(list_settings, app, role, is_host);
  return parser;
}

console::CommandParser define_node(console::CommandBuilder app) {
  app.description("Run a node, which stores data.");
  return role_parser(app, kNodeRole);
}

console::CommandParser define_router(console::CommandBuilder app) {
  app.description("Run a router, which looks like a single Redis server to clients.");
  return role_parser(app, kRouterRole);
}

console::CommandParser define_coordinator(console::CommandBuilder app) {
  app.description("Run a coordinator, which manages the cluster and stores locks.");
  return role_parser(app, kCoordinatorRole);
}

}  // namespace chainring::server
