// Commands about a server. protocol/command/command.h explains the fields.
COMMAND(command, "command", "", -1, kContainer | kLoading | kStale, Routing::session, .group = Group::server,
  .since = "2.8.13", .complexity = "O(N) where N is the number of commands", .summary = "Describes all commands.",
  .categories = "connection", .tips = "nondeterministic_output_order")
COMMAND(command_count, "command|count", "", 2, kLoading | kStale, Routing::session, .group = Group::server,
  .since = "2.8.13", .complexity = "O(1)", .summary = "Returns the number of commands.", .categories = "connection")
COMMAND(command_docs, "command|docs", "[command-name [command-name ...]]", -2, kLoading | kStale, Routing::session,
  .group = Group::server, .since = "7.0.0", .complexity = "O(N) where N is the number of commands",
  .summary = "Returns the documentation of commands.", .categories = "connection",
  .tips = "nondeterministic_output_order")
COMMAND(command_getkeys, "command|getkeys", "command [arg [arg ...]]", -3, kLoading | kStale, Routing::session,
  .group = Group::server, .since = "2.8.13", .complexity = "O(N) where N is the number of arguments",
  .summary = "Returns the keys of a command.", .categories = "connection")
COMMAND(command_getkeysandflags, "command|getkeysandflags", "command [arg [arg ...]]", -3, kLoading | kStale,
  Routing::session, .group = Group::server, .since = "7.0.0", .complexity = "O(N) where N is the number of arguments",
  .summary = "Returns the keys of a command and what it does to them.", .categories = "connection")
COMMAND(command_help, "command|help", "", 2, kLoading | kStale, Routing::session, .group = Group::server,
  .since = "5.0.0", .complexity = "O(1)", .summary = "Lists the subcommands.", .categories = "connection")
COMMAND(command_info, "command|info", "[command-name [command-name ...]]", -2, kLoading | kStale, Routing::session,
  .group = Group::server, .since = "2.8.13", .complexity = "O(N) where N is the number of commands",
  .summary = "Describes commands.", .categories = "connection", .tips = "nondeterministic_output_order")
COMMAND(command_list, "command|list", "[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]", -2,
  kLoading | kStale, Routing::session, .group = Group::server, .since = "7.0.0",
  .complexity = "O(N) where N is the number of commands", .summary = "Returns the names of commands.",
  .categories = "connection", .tips = "nondeterministic_output_order")
COMMAND(config, "config", "", -2, kContainer, Routing::session, .group = Group::server, .since = "2.0.0",
  .complexity = "Depends on subcommand.", .summary = "Commands about settings.")
COMMAND(config_get, "config|get", "parameter [parameter ...]", -3, kAdmin | kNoScript | kLoading | kStale,
  Routing::session, .group = Group::server, .since = "2.0.0", .complexity = "O(N) where N is the number of settings",
  .summary = "Returns the settings that match a pattern.")
COMMAND(config_help, "config|help", "", 2, kLoading | kStale, Routing::session, .group = Group::server,
  .since = "5.0.0", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(config_resetstat, "config|resetstat", "", 2, kAdmin | kNoScript | kLoading | kStale | kSetsForAll,
  Routing::session, .group = Group::server, .since = "2.0.0", .complexity = "O(1)",
  .summary = "Sets the statistics of INFO back to zero.")
COMMAND(config_rewrite, "config|rewrite", "", 2, kAdmin | kNoScript | kLoading | kStale, Routing::session,
  .group = Group::server, .since = "2.8.0", .complexity = "O(1)",
  .summary = "Writes the settings to the configuration file.")
COMMAND(config_set, "config|set", "parameter value [parameter value ...]", -4,
  kAdmin | kNoScript | kLoading | kStale | kSetsForAll, Routing::session, .group = Group::server, .since = "2.0.0",
  .complexity = "O(N) where N is the number of settings", .summary = "Changes settings while the server runs.",
  .tips = "request_policy:all_nodes response_policy:all_succeeded")
COMMAND(dbsize, "dbsize", "", 1, kReadonly | kFast | kOnLocks, Routing::all_slots, .group = Group::server,
  .since = "1.0.0", .complexity = "O(1)", .summary = "Returns the number of keys in the database, locks included.",
  .categories = "keyspace", .tips = "request_policy:all_shards response_policy:agg_sum")
COMMAND(flushall, "flushall", "[ASYNC | SYNC]", -1, kWrite, Routing::all_slots, .group = Group::server,
  .since = "1.0.0", .complexity = "O(N) where N is the number of keys",
  .summary = "Deletes all keys of all databases except locks, which LOCK FLUSH drops.",
  .categories = "keyspace dangerous", .tips = "request_policy:all_shards response_policy:all_succeeded")
COMMAND(flushdb, "flushdb", "[ASYNC | SYNC]", -1, kWrite, Routing::all_slots, .group = Group::server, .since = "1.0.0",
  .complexity = "O(N) where N is the number of keys",
  .summary = "Deletes all keys of the database except locks, which LOCK FLUSH drops.",
  .categories = "keyspace dangerous", .tips = "request_policy:all_shards response_policy:all_succeeded")
COMMAND(info, "info", "[section [section ...]]", -1, kLoading | kStale | kAllNodes | kInScripts, Routing::session,
  .group = Group::server, .since = "1.0.0", .complexity = "O(1)", .summary = "Describes the server and its statistics.",
  .categories = "dangerous", .tips = "nondeterministic_output request_policy:all_shards response_policy:special")
COMMAND(lolwut, "lolwut", "[VERSION version]", -1, kReadonly | kFast, Routing::session, .group = Group::server,
  .since = "5.0.0", .complexity = "O(1)", .summary = "Shows a picture and the version.")
COMMAND(memory, "memory", "", -2, kContainer, Routing::session, .group = Group::server, .since = "4.0.0",
  .complexity = "Depends on subcommand.", .summary = "Commands about memory.")
COMMAND(memory_doctor, "memory|doctor", "", 2, kAllNodes, Routing::session, .group = Group::server, .since = "4.0.0",
  .complexity = "O(1)", .summary = "Reports problems with memory.",
  .tips = "nondeterministic_output request_policy:all_shards response_policy:special")
COMMAND(memory_help, "memory|help", "", 2, kLoading | kStale, Routing::session, .group = Group::server,
  .since = "4.0.0", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(memory_purge, "memory|purge", "", 2, kAllNodes, Routing::session, .group = Group::server, .since = "4.0.0",
  .complexity = "Depends on how much memory is free.", .summary = "Gives free memory back to the system.",
  .tips = "request_policy:all_shards response_policy:all_succeeded")
COMMAND(memory_stats, "memory|stats", "", 2, kAllNodes, Routing::session, .group = Group::server, .since = "4.0.0",
  .complexity = "O(1)", .summary = "Returns statistics of memory.",
  .tips = "nondeterministic_output request_policy:all_shards response_policy:special")
COMMAND(memory_usage, "memory|usage", "key [SAMPLES count]", -3, kReadonly | kHeadOnly | kLongRunning, Routing::slot,
  .first_key = 2, .last_key = 2, .step = 1, .group = Group::server, .since = "4.0.0",
  .complexity = "O(N) where N is the number of samples", .summary = "Estimates the memory that a key takes.",
  .key_use = "RO")
COMMAND(module, "module", "", -2, kContainer, Routing::session, .group = Group::server, .since = "4.0.0",
  .complexity = "Depends on subcommand.", .summary = "Commands about modules, of which there are none.")
COMMAND(module_help, "module|help", "", 2, kLoading | kStale, Routing::session, .group = Group::server,
  .since = "5.0.0", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(module_list, "module|list", "", 2, kAdmin | kNoScript, Routing::session, .group = Group::server,
  .since = "4.0.0", .complexity = "O(1)", .summary = "Returns an empty list.", .tips = "nondeterministic_output_order")
COMMAND(role, "role", "", 1, kNoScript | kLoading | kStale | kFast, Routing::session, .group = Group::server,
  .since = "2.8.12", .complexity = "O(1)", .summary = "Returns the replication role.", .categories = "admin dangerous")
COMMAND(swapdb, "swapdb", "index1 index2", 3, kWrite | kFast, Routing::all_slots, .group = Group::server,
  .since = "4.0.0", .complexity = "O(N) where N is the number of slots with keys",
  .summary = "Exchanges the keys of two databases, slot by slot.", .categories = "keyspace dangerous")
COMMAND(time, "time", "", 1, kLoading | kStale | kFast | kInScripts, Routing::session, .group = Group::server,
  .since = "2.6.0", .complexity = "O(1)", .summary = "Returns the time of the server: seconds and microseconds.",
  .tips = "nondeterministic_output")
