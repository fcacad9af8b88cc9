#include "server/role_command.h"

#include <memory>
#include <utility>

#include "server/config/setting_arguments.h"
#include "server/parent/parent_link.h"

namespace chainring::server {
namespace {

Result<console::Invocation> role_invocation(Role role, SettingOptions& options) {
  RoleCommand command{Settings(role), options.config_file(), {}, {}};
  std::set<Setting> given;
  if (is_worker_process()) options.set_worker();
  if (Status resolved = options.resolve(command.settings, given); !resolved.ok()) return resolved;
  command.from_environment = options.from_environment();
  command.from_secret_files = options.from_secret_files();
  command.given = std::move(given);
  command.warnings = options.warnings();
  return console::Invocation(std::move(command), nullptr);
}

console::CommandParser role_parser(console::CommandBuilder app, Role role) {
  return parser_of_settings(app, role, [role](SettingOptions& typed) { return role_invocation(role, typed); });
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
                                          std::function<Result<console::Invocation>(SettingOptions&)> finish) {
  const auto typed = std::make_shared<SettingOptions>();
  app.add_option_function(
         "--config", [typed](const std::string& path) { typed->set_config_file(path); },
         "Read settings from this TOML file or redis.conf. Variables such as CHAINRING_LEASE_MS override the file, and "
         "options override both.")
      .type_name("FILE");
  console::CommandParser parser{[typed, interpret = std::move(finish)] { return interpret(*typed); }};
  parser.take_arguments = [typed](const std::vector<std::string>& arguments) {
    SplitArguments split = split_setting_arguments(arguments);
    typed->set_typed(std::move(split.settings));
    return split.rest;
  };
  parser.list_settings = [app, role](bool only_everyday) mutable {
    for (const SettingOptions::Option& option : SettingOptions::of(role)) {
      if (only_everyday && !option.everyday) continue;
      app.list_option(option.name, option.doc)
          .type_name(option.value_name.c_str())
          .group(only_everyday ? "Everyday settings" : option.heading.c_str());
    }
  };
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
