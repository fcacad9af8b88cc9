// The options that several commands have.
// Thread-safety: none; one owner.
#pragma once

#include "cli/command_line.h"
#include "cli/parse/builders.h"

namespace chainring::cli {

// The options of every command that connects. They have the names that redis-cli has for them.
void add_login_options(CommandBuilder to, LoginOptions& options);

// The options of every command that asks a running cluster.
void add_cluster_options(CommandBuilder to, ClusterOptions& options);

// What --help says about each verb of `chainring rules` or `chainring lock pattern`, and about their argument.
struct RulesHelp {
  const char *list, *add, *remove, *pattern;
};

void add_rules_verbs(CommandBuilder to, RulesCommand& command, const RulesHelp& help);

}  // namespace chainring::cli
