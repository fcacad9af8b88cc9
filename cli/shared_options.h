// Options and verbs that several commands have in common.
// Thread-safety: none. Lifetime: the structs that receive the values outlive the parsing.
#pragma once

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

#include "cli/command_line.h"

namespace chainring::cli {

// Adds the options of every command that asks a running cluster.
void add_cluster_options(CLI::App& to, ClusterOptions& options);

// What --help says about each verb, and about the argument.
struct RulesHelp {
  const char* list;
  const char* add;
  const char* remove;
  const char* pattern;
};
// Adds the verbs of `chainring rules` and `chainring lock pattern`.
void add_rules_verbs(CLI::App& to, RulesCommand& command, const RulesHelp& help);

}  // namespace chainring::cli
