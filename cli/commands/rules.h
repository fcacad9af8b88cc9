// `chainring rules` and `chainring lock pattern` list and change the placement rules and the lock patterns.
#pragma once

#include <optional>
#include <string>

#include "client/find_cluster.h"
#include "console/command.h"

namespace chainring::cli {

struct RulesCommand : client::ClusterOptions {
  enum class Verb { list, add, remove };
  Verb verb = Verb::list;
  std::string pattern = {};  // for add and remove
  bool of_locks = false;     // `chainring lock pattern`
  bool moves = false;        // --move
};

// Returns the exit status.
[[nodiscard]] int run_rules(const RulesCommand& command);

// `chainring reshard --sharding` is a change of the rules too [one-slot]. Returns the exit status.
struct ShardingSwitch {
  bool to_sharding = false;
  bool only_plans = false;
  bool waits = true;  // until the keys have moved
};
[[nodiscard]] int switch_sharding(const client::ClusterOptions& cluster, const ShardingSwitch& wanted);
// Shows the progress of a move of keys until it has ended. Returns the exit status of `chainring reshard`.
[[nodiscard]] int follow_key_move(const client::ClusterOptions& cluster);
// Lets the nodes count the keys of this kind at home, or all. Returns why they cannot be spread, or an empty text.
[[nodiscard]] Result<std::string> ask_why_keys_cannot_spread(const client::RedisEndpoint& endpoint,
                                                             const std::optional<std::string>& kind);

[[nodiscard]] console::CommandParser define_rules(console::CommandBuilder app);

// What --help says about each verb of `chainring rules` or `chainring lock pattern`, and about their argument.
struct RulesHelp {
  const char *list, *add, *remove, *pattern;
};

void add_rules_verbs(console::CommandBuilder to, RulesCommand& command, const RulesHelp& help);

}  // namespace chainring::cli
