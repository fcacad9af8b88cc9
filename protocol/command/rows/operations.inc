// Commands for operators and test suites. protocol/command/command.h explains the fields.
COMMAND(acl, "acl", "", -2, kContainer, Routing::session, .group = Group::server, .since = "6.0.0",
  .complexity = "Depends on subcommand.", .summary = "Commands about users and their permissions.")
COMMAND(acl_cat, "acl|cat", "[category]", -2, kNoScript | kLoading | kStale, Routing::session, .group = Group::server,
  .since = "6.0.0", .complexity = "O(N) where N is the number of commands",
  .summary = "Lists the ACL categories, or the commands in one category.")
COMMAND(acl_deluser, "acl|deluser", "username [username ...]", -3, kAdmin | kNoScript | kLoading | kStale | kSetsForAll,
  Routing::session, .group = Group::server, .since = "6.0.0", .complexity = "O(N) where N is the number of users",
  .summary = "Deletes users at all processes, and closes their connections.")
COMMAND(acl_dryrun, "acl|dryrun", "username command [arg [arg ...]]", -4, kAdmin | kNoScript | kLoading | kStale,
  Routing::session, .group = Group::server, .since = "7.0.0", .complexity = "O(1)",
  .summary = "Says whether a user may send a request, without executing it.")
COMMAND(acl_genpass, "acl|genpass", "[bits]", -2, kNoScript | kLoading | kStale, Routing::session,
  .group = Group::server, .since = "6.0.0", .complexity = "O(1)", .summary = "Returns a random password.")
COMMAND(acl_getuser, "acl|getuser", "username", 3, kAdmin | kNoScript | kLoading | kStale, Routing::session,
  .group = Group::server, .since = "6.0.0", .complexity = "O(1)", .summary = "Describes a user.")
COMMAND(acl_help, "acl|help", "", 2, kLoading | kStale, Routing::session, .group = Group::server, .since = "6.0.0",
  .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(acl_list, "acl|list", "", 2, kAdmin | kNoScript | kLoading | kStale, Routing::session, .group = Group::server,
  .since = "6.0.0", .complexity = "O(1)", .summary = "Lists the users with their permissions.")
COMMAND(acl_log, "acl|log", "[count | RESET]", -2, kAdmin | kNoScript | kLoading | kStale | kAllRouters,
  Routing::session, .group = Group::server, .since = "6.0.0", .complexity = "O(N) where N is the number of entries",
  .summary = "Lists the latest refusals and failed logins.")
COMMAND(acl_replace, "acl|replace", "[line [line ...]]", -2, kAdmin | kNoScript | kLoading | kStale | kSetsForAll,
  Routing::session, .group = Group::server, .since = "0.2.0", .complexity = "O(N) where N is the number of users",
  .summary = "Replaces all users by these lines of ACL LIST. Without a line for default, that user stays as it is.")
COMMAND(acl_setuser, "acl|setuser", "username [rule [rule ...]]", -3,
  kAdmin | kNoScript | kLoading | kStale | kSetsForAll, Routing::session, .group = Group::server, .since = "6.0.0",
  .complexity = "O(N) where N is the number of users", .summary = "Creates or changes a user at all processes.")
COMMAND(acl_users, "acl|users", "", 2, kAdmin | kNoScript | kLoading | kStale, Routing::session, .group = Group::server,
  .since = "6.0.0", .complexity = "O(1)", .summary = "Lists the users' names.")
COMMAND(acl_whoami, "acl|whoami", "", 2, kNoScript | kLoading | kStale, Routing::session, .group = Group::server,
  .since = "6.0.0", .complexity = "O(1)", .summary = "Returns the name of this connection's user.")
COMMAND(debug, "debug", "subcommand [arg [arg ...]]", -2, kAdmin | kNoScript | kLoading | kStale, Routing::session,
  .group = Group::server, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Helps to test clients: SLEEP, PROTOCOL, ERROR, LOG, SET-ACTIVE-EXPIRE.")
COMMAND(explain, "explain", "name", 2, kNoScript | kLoading | kStale, Routing::session, .group = Group::server,
  .since = "0.1.0", .complexity = "O(1)",
  .summary = "Shows where a key is stored and why: its slot, placement rule, chain and node.")
COMMAND(hotkeys, "hotkeys", "", -2, kContainer, Routing::session, .group = Group::server, .since = "8.6.0",
  .complexity = "Depends on subcommand.", .summary = "Commands that find the hottest keys.")
COMMAND(hotkeys_get, "hotkeys|get", "", 2, kAdmin | kNoScript | kNotQueued | kAllNodes, Routing::session,
  .group = Group::server, .since = "8.6.0", .complexity = "O(N) where N is the number of nodes",
  .summary = "Returns the hottest keys since HOTKEYS START.",
  .tips = "nondeterministic_output request_policy:special response_policy:special")
COMMAND(hotkeys_help, "hotkeys|help", "", 2, kLoading | kStale, Routing::session, .group = Group::server,
  .since = "8.6.1", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(hotkeys_reset, "hotkeys|reset", "", 2, kAdmin | kNoScript | kNotQueued | kAllNodes, Routing::session,
  .group = Group::server, .since = "8.6.0", .complexity = "O(N) where N is the number of nodes",
  .summary = "Forgets the results of a tracking that has stopped.", .tips = "request_policy:special")
COMMAND(hotkeys_start, "hotkeys|start", "METRICS count [CPU] [NET] [COUNT count] [DURATION seconds] [SAMPLE ratio]", -2,
  kAdmin | kNoScript | kNotQueued | kAllNodes, Routing::session, .group = Group::server, .since = "8.6.0",
  .complexity = "O(N) where N is the number of nodes",
  .summary = "Starts to track which keys take the most CPU time or network bytes.", .tips = "request_policy:special")
COMMAND(hotkeys_stop, "hotkeys|stop", "", 2, kAdmin | kNoScript | kNotQueued | kAllNodes, Routing::session,
  .group = Group::server, .since = "8.6.0", .complexity = "O(N) where N is the number of nodes",
  .summary = "Stops the tracking, and keeps its results.", .tips = "request_policy:special")
COMMAND(latency, "latency", "", -2, kContainer, Routing::session, .group = Group::server, .since = "2.8.13",
  .complexity = "Depends on subcommand.", .summary = "Commands for latency monitoring.")
COMMAND(latency_doctor, "latency|doctor", "", 2, kAdmin | kNoScript | kLoading | kStale, Routing::session,
  .group = Group::server, .since = "2.8.13", .complexity = "O(1)", .summary = "Returns a readable report on latency.",
  .tips = "nondeterministic_output request_policy:all_nodes response_policy:special")
COMMAND(latency_graph, "latency|graph", "event", 3, kAdmin | kNoScript | kLoading | kStale, Routing::session,
  .group = Group::server, .since = "2.8.13", .complexity = "O(1)", .summary = "Draws the latency samples of an event.",
  .tips = "nondeterministic_output request_policy:all_nodes response_policy:special")
COMMAND(latency_help, "latency|help", "", 2, kLoading | kStale, Routing::session, .group = Group::server,
  .since = "2.8.13", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(latency_histogram, "latency|histogram", "[command-name [command-name ...]]", -2,
  kAdmin | kNoScript | kLoading | kStale, Routing::session, .group = Group::server, .since = "7.0.0",
  .complexity = "O(N) where N is the number of commands", .summary = "Returns how long commands have taken.",
  .tips = "nondeterministic_output request_policy:all_nodes response_policy:special")
COMMAND(latency_history, "latency|history", "event", 3, kAdmin | kNoScript | kLoading | kStale, Routing::session,
  .group = Group::server, .since = "2.8.13", .complexity = "O(1)",
  .summary = "Returns the latency samples of an event.",
  .tips = "nondeterministic_output request_policy:all_nodes response_policy:special")
COMMAND(latency_latest, "latency|latest", "", 2, kAdmin | kNoScript | kLoading | kStale, Routing::session,
  .group = Group::server, .since = "2.8.13", .complexity = "O(1)",
  .summary = "Returns the latest latency sample of each event.",
  .tips = "nondeterministic_output request_policy:all_nodes response_policy:special")
COMMAND(latency_reset, "latency|reset", "[event [event ...]]", -2, kAdmin | kNoScript | kLoading | kStale,
  Routing::session, .group = Group::server, .since = "2.8.13", .complexity = "O(1)",
  .summary = "Deletes the latency samples of events.", .tips = "request_policy:all_nodes response_policy:all_succeeded")
COMMAND(monitor, "monitor", "", 1, kAdmin | kNoScript | kLoading | kStale, Routing::session, .group = Group::server,
  .since = "1.0.0", .complexity = "O(1)", .summary = "Streams the commands that clients send, as they arrive.")
COMMAND(slowlog, "slowlog", "", -2, kContainer, Routing::session, .group = Group::server, .since = "2.2.12",
  .complexity = "Depends on subcommand.", .summary = "Commands for the slow log.")
COMMAND(slowlog_get, "slowlog|get", "[count]", -2, kAdmin | kLoading | kStale | kAllRouters, Routing::session,
  .group = Group::server, .since = "2.2.12", .complexity = "O(N) where N is the number of entries",
  .summary = "Returns the latest entries of the slow log.", .tips = "request_policy:all_nodes nondeterministic_output")
COMMAND(slowlog_help, "slowlog|help", "", 2, kLoading | kStale, Routing::session, .group = Group::server,
  .since = "6.2.0", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(slowlog_len, "slowlog|len", "", 2, kAdmin | kLoading | kStale | kAllRouters, Routing::session,
  .group = Group::server, .since = "2.2.12", .complexity = "O(1)",
  .summary = "Returns the number of entries in the slow log.",
  .tips = "request_policy:all_nodes response_policy:agg_sum nondeterministic_output")
COMMAND(slowlog_reset, "slowlog|reset", "", 2, kAdmin | kLoading | kStale | kAllRouters, Routing::session,
  .group = Group::server, .since = "2.2.12", .complexity = "O(N) where N is the number of entries",
  .summary = "Clears the slow log.", .tips = "request_policy:all_nodes response_policy:all_succeeded")
