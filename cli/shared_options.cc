#include "cli/shared_options.h"

#include <algorithm>

namespace chainring::cli {

void add_cluster_options(CLI::App& to, ClusterOptions& options) {
  to.add_option("--host", options.host, "Of a router or a coordinator. [$CHAINRING_HOST; else it is found by itself]")
      ->envname("CHAINRING_HOST")
      ->type_name("HOST");
  to.add_option("--port", options.port, "Of it. [$CHAINRING_PORT; else it is found by itself]")
      ->envname("CHAINRING_PORT")
      ->type_name("N")
      ->check(CLI::Range(1, 65535));
  to.add_option("--password", options.password, "The cluster's requirepass. [$REDISCLI_AUTH; else as it is found]")
      ->envname("REDISCLI_AUTH")
      ->type_name("TEXT");
  // CLI11 calls this after it has set the options above. Variables of the environment must not redirect a command that
  // names its cluster [dir-is-binding].
  const auto set_directory = [&to, &options](const std::string& directory) {
    const auto was_typed = [&](const char* name) {
      return std::ranges::count(to.parse_order(), to.get_option(name)) > 0;
    };
    if (!was_typed("--host")) options.host.reset();
    if (!was_typed("--port")) options.port.reset();
    options.directory = directory;
    options.directory_given = true;
  };
  to.add_option_function<std::string>("--dir", set_directory,
                                      "Where `chainring up` runs the cluster, if it does. [./chainring-data]")
      ->type_name("DIR");
}

void add_rules_verbs(CLI::App& to, RulesCommand& command, const RulesHelp& help) {
  to.require_subcommand(1);
  to.fallthrough();  // options may also follow the verb
  const auto add_verb = [&](RulesCommand::Verb verb, const char* name, const char* doc) {
    CLI::App* added = to.add_subcommand(name, doc);
    added->fallthrough();
    added->callback([&command, verb] { command.verb = verb; });
    if (verb != RulesCommand::Verb::list) added->add_option("PATTERN", command.pattern, help.pattern)->required();
  };
  add_verb(RulesCommand::Verb::list, "list", help.list);
  add_verb(RulesCommand::Verb::add, "add", help.add);
  add_verb(RulesCommand::Verb::remove, "remove", help.remove);
}

}  // namespace chainring::cli
