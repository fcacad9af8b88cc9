#include "cli/role/role_command.h"

#include <memory>
#include <utility>

#include "cli/config/setting_arguments.h"
#include "cli/workers/parent_link.h"

namespace chainring::cli {
namespace {

Result<Invocation> role_invocation(Role role, SettingOptions& options) {
  RoleCommand command{Settings(role), options.config_file(), {}, {}};
  std::set<Setting> given;
  if (is_worker_process()) options.set_worker();
  if (Status resolved = options.resolve(command.settings, given); !resolved.ok()) return resolved;
  command.from_environment = options.from_environment();
  command.from_secret_files = options.from_secret_files();
  command.given = std::move(given);
  command.warnings = options.warnings();
  return Invocation(std::move(command), nullptr);
}

CommandParser role_parser(CommandBuilder app, Role role) {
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

// CLI11 knows the settings only for help texts and suggestions. cli/config/setting_arguments.h parses them.
CommandParser parser_of_settings(CommandBuilder app, Role role,
                                 std::function<Result<Invocation>(SettingOptions&)> finish) {
  const auto typed = std::make_shared<SettingOptions>();
  app.add_option_function(
         "--config", [typed](const std::string& path) { typed->set_config_file(path); },
         "Read settings from this TOML file or redis.conf. Variables such as CHAINRING_LEASE_MS override the file, and "
         "options override both.")
      .type_name("FILE");
  CommandParser parser{[typed, interpret = std::move(finish)] { return interpret(*typed); }};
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

CommandParser define_node(CommandBuilder app) {
  app.description("Run a node, which stores data.");
  return role_parser(app, kNodeRole);
}

CommandParser define_router(CommandBuilder app) {
  app.description("Run a router, which looks like a single Redis server to clients.");
  return role_parser(app, kRouterRole);
}

CommandParser define_coordinator(CommandBuilder app) {
  app.description("Run a coordinator, which manages the cluster and stores locks.");
  return role_parser(app, kCoordinatorRole);
}

}  // namespace chainring::cli
