// Scripts and functions. protocol/command/command.h explains the fields.
COMMAND(eval, "eval", "script numkeys [key [key ...]] [arg [arg ...]]", -3,
  kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kMayWrite | kLongRunning, Routing::slot,
  .search = {Search::count, 2}, .group = Group::scripting, .since = "2.6.0", .complexity = "Depends on the script",
  .summary = "Runs a script in Lua.", .categories = "scripting", .key_use = "RW access update")
COMMAND(eval_ro, "eval_ro", "script numkeys [key [key ...]] [arg [arg ...]]", -3,
  kReadonly | kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kLongRunning, Routing::slot,
  .search = {Search::count, 2}, .group = Group::scripting, .since = "7.0.0", .complexity = "Depends on the script",
  .summary = "Runs a script in Lua that may only read.", .categories = "scripting", .key_use = "RO access")
COMMAND(evalsha, "evalsha", "sha1 numkeys [key [key ...]] [arg [arg ...]]", -3,
  kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kMayWrite | kLongRunning, Routing::slot,
  .search = {Search::count, 2}, .group = Group::scripting, .since = "2.6.0", .complexity = "Depends on the script",
  .summary = "Runs a cached script by its SHA1.", .categories = "scripting", .key_use = "RW access update")
COMMAND(evalsha_ro, "evalsha_ro", "sha1 numkeys [key [key ...]] [arg [arg ...]]", -3,
  kReadonly | kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kLongRunning, Routing::slot,
  .search = {Search::count, 2}, .group = Group::scripting, .since = "7.0.0", .complexity = "Depends on the script",
  .summary = "Runs a cached script by its SHA1. The script may only read.", .categories = "scripting",
  .key_use = "RO access")
COMMAND(fcall, "fcall", "function numkeys [key [key ...]] [arg [arg ...]]", -3,
  kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kMayWrite | kLongRunning, Routing::slot,
  .search = {Search::count, 2}, .group = Group::scripting, .since = "7.0.0", .complexity = "Depends on the function",
  .summary = "Calls a function of a library.", .categories = "scripting", .key_use = "RW access update")
COMMAND(fcall_ro, "fcall_ro", "function numkeys [key [key ...]] [arg [arg ...]]", -3,
  kReadonly | kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kLongRunning, Routing::slot,
  .search = {Search::count, 2}, .group = Group::scripting, .since = "7.0.0", .complexity = "Depends on the function",
  .summary = "Calls a function of a library that may only read.", .categories = "scripting", .key_use = "RO access")
COMMAND(function, "function", "", -2, kContainer, Routing::session, .group = Group::scripting, .since = "7.0.0",
  .complexity = "Depends on subcommand.", .summary = "Commands about libraries of functions.")
COMMAND(function_delete, "function|delete", "library-name", 3, kWrite | kNoScript | kManagesScripts,
  Routing::coordinator, .group = Group::scripting, .since = "7.0.0", .complexity = "O(1)",
  .summary = "Deletes a library and its functions.", .categories = "scripting",
  .tips = "request_policy:all_shards response_policy:all_succeeded")
COMMAND(function_dump, "function|dump", "", 2, kNoScript | kManagesScripts, Routing::coordinator,
  .group = Group::scripting, .since = "7.0.0", .complexity = "O(N) where N is the number of functions",
  .summary = "Returns all libraries as bytes for FUNCTION RESTORE.", .categories = "scripting")
COMMAND(function_flush, "function|flush", "[ASYNC | SYNC]", -2, kWrite | kNoScript | kManagesScripts,
  Routing::coordinator, .group = Group::scripting, .since = "7.0.0",
  .complexity = "O(N) where N is the number of functions", .summary = "Deletes all libraries.",
  .categories = "scripting", .tips = "request_policy:all_shards response_policy:all_succeeded")
COMMAND(function_help, "function|help", "", 2, kLoading | kStale, Routing::session, .group = Group::scripting,
  .since = "7.0.0", .complexity = "O(1)", .summary = "Lists the subcommands.", .categories = "scripting")
COMMAND(function_kill, "function|kill", "", 2, kNoScript | kAllowBusy | kManagesScripts, Routing::all_slots,
  .group = Group::scripting, .since = "7.0.0", .complexity = "O(1)",
  .summary = "Stops a long-running function and rolls it back, even if it has written.", .categories = "scripting",
  .tips = "request_policy:all_shards response_policy:one_succeeded")
COMMAND(function_list, "function|list", "[LIBRARYNAME library-name-pattern] [WITHCODE]", -2,
  kNoScript | kManagesScripts, Routing::coordinator, .group = Group::scripting, .since = "7.0.0",
  .complexity = "O(N) where N is the number of functions", .summary = "Describes libraries and their functions.",
  .categories = "scripting", .tips = "nondeterministic_output_order")
COMMAND(function_load, "function|load", "[REPLACE] function-code", -3, kWrite | kDenyOom | kNoScript | kManagesScripts,
  Routing::coordinator, .group = Group::scripting, .since = "7.0.0",
  .complexity = "O(N) where N is the length of the code", .summary = "Creates a library from its code.",
  .categories = "scripting", .tips = "request_policy:all_shards response_policy:all_succeeded")
COMMAND(function_restore, "function|restore", "serialized-value [FLUSH | APPEND | REPLACE]", -3,
  kWrite | kDenyOom | kNoScript | kManagesScripts, Routing::coordinator, .group = Group::scripting, .since = "7.0.0",
  .complexity = "O(N) where N is the number of functions",
  .summary = "Creates libraries from the bytes that FUNCTION DUMP returned.", .categories = "scripting",
  .tips = "request_policy:all_shards response_policy:all_succeeded")
COMMAND(function_stats, "function|stats", "", 2, kNoScript | kAllowBusy | kManagesScripts, Routing::coordinator,
  .group = Group::scripting, .since = "7.0.0", .complexity = "O(1)",
  .summary = "Returns the running function and the number of functions.", .categories = "scripting",
  .tips = "nondeterministic_output request_policy:all_shards response_policy:special")
COMMAND(script, "script", "", -2, kContainer, Routing::session, .group = Group::scripting, .since = "2.6.0",
  .complexity = "Depends on subcommand.", .summary = "Commands about scripts.")
COMMAND(script_exists, "script|exists", "sha1 [sha1 ...]", -3, kNoScript | kManagesScripts, Routing::coordinator,
  .group = Group::scripting, .since = "2.6.0", .complexity = "O(N) where N is the number of scripts asked for",
  .summary = "Checks by SHA1 which scripts are in the script cache.", .categories = "scripting",
  .tips = "request_policy:all_shards response_policy:agg_logical_and")
COMMAND(script_flush, "script|flush", "[ASYNC | SYNC]", -2, kNoScript | kMayWrite | kManagesScripts,
  Routing::coordinator, .group = Group::scripting, .since = "2.6.0",
  .complexity = "O(N) where N is the number of scripts", .summary = "Removes all scripts from the script cache.",
  .categories = "scripting", .tips = "request_policy:all_nodes response_policy:all_succeeded")
COMMAND(script_help, "script|help", "", 2, kLoading | kStale, Routing::session, .group = Group::scripting,
  .since = "5.0.0", .complexity = "O(1)", .summary = "Lists the subcommands.", .categories = "scripting")
COMMAND(script_kill, "script|kill", "", 2, kNoScript | kAllowBusy | kManagesScripts, Routing::all_slots,
  .group = Group::scripting, .since = "2.6.0", .complexity = "O(1)",
  .summary = "Stops a long-running script and rolls it back, even if it has written.", .categories = "scripting",
  .tips = "request_policy:all_shards response_policy:one_succeeded")
COMMAND(script_load, "script|load", "script", 3, kNoScript | kStale | kMayWrite | kManagesScripts, Routing::coordinator,
  .group = Group::scripting, .since = "2.6.0", .complexity = "O(N) where N is the length of the script",
  .summary = "Adds a script to the script cache, and returns its SHA1.", .categories = "scripting",
  .tips = "request_policy:all_nodes response_policy:all_succeeded")
