// Commands about streams. protocol/command/command.h explains the fields.
COMMAND(xack, "xack", "key group id [id ...]", -4, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::stream, .since = "5.0.0", .complexity = "O(1) for each entry",
  .summary = "Marks entries as processed by a group.", .key_use = "RW update")
COMMAND(xackdel, "xackdel", "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]", -6, kWrite | kFast,
  Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::stream, .since = "8.2.0",
  .complexity = "O(1) for each entry", .summary = "Marks entries as processed by a group, and removes them.",
  .key_use = "RW update delete")
COMMAND(xadd, "xadd",
  "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> "
    "field value [field value ...]", -5,
  kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::stream,
  .since = "5.0.0", .complexity = "O(1); O(N) when N entries are removed",
  .summary = "Adds an entry to a stream. Creates the key when it is missing.", .key_use = "RW update",
  .tips = "nondeterministic_output")
COMMAND(xautoclaim, "xautoclaim", "key group consumer min-idle-time start [COUNT count] [JUSTID]", -6,
  kWrite | kFast | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::stream,
  .since = "6.2.0", .complexity = "O(N) where N is the number of entries looked at",
  .summary = "Gives a consumer the entries that others have left pending for too long.", .key_use = "RW delete",
  .tips = "nondeterministic_output")
COMMAND(xclaim, "xclaim",
  "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] "
    "[JUSTID] [LASTID lastid]", -6, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::stream, .since = "5.0.0",
  .complexity = "O(log(N)) for each entry, where N is the number of pending entries",
  .summary = "Gives a consumer entries that are pending for others.", .key_use = "RW update",
  .tips = "nondeterministic_output")
COMMAND(xdel, "xdel", "key id [id ...]", -3, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::stream, .since = "5.0.0", .complexity = "O(1) for each entry", .summary = "Removes entries.",
  .key_use = "RW delete")
COMMAND(xdelex, "xdelex", "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]", -5, kWrite | kFast, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::stream, .since = "8.2.0",
  .complexity = "O(1) for each entry",
  .summary = "Removes entries. An option says what happens to those that groups have not processed.",
  .key_use = "RW delete")
COMMAND(xgroup, "xgroup", "", -2, kContainer, Routing::session, .group = Group::stream, .since = "5.0.0",
  .complexity = "Depends on subcommand.", .summary = "Commands about groups of consumers.")
COMMAND(xgroup_create, "xgroup|create", "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]", -5,
  kWrite | kDenyOom, Routing::slot, .first_key = 2, .last_key = 2, .step = 1, .group = Group::stream, .since = "5.0.0",
  .complexity = "O(1)", .summary = "Creates a group.", .key_use = "RW insert")
COMMAND(xgroup_createconsumer, "xgroup|createconsumer", "key group consumer", 5, kWrite | kDenyOom, Routing::slot,
  .first_key = 2, .last_key = 2, .step = 1, .group = Group::stream, .since = "6.2.0", .complexity = "O(1)",
  .summary = "Adds a consumer to a group.", .key_use = "RW insert")
COMMAND(xgroup_delconsumer, "xgroup|delconsumer", "key group consumer", 5, kWrite | kLongRunning, Routing::slot,
  .first_key = 2, .last_key = 2, .step = 1, .group = Group::stream, .since = "5.0.0",
  .complexity = "O(N) where N is the number of its pending entries", .summary = "Removes a consumer from a group.",
  .key_use = "RW delete")
COMMAND(xgroup_destroy, "xgroup|destroy", "key group", 4, kWrite | kLongRunning, Routing::slot, .first_key = 2,
  .last_key = 2, .step = 1, .group = Group::stream, .since = "5.0.0",
  .complexity = "O(N) where N is the number of pending entries", .summary = "Removes a group.", .key_use = "RW delete")
COMMAND(xgroup_help, "xgroup|help", "", 2, kLoading | kStale, Routing::session, .group = Group::stream,
  .since = "5.0.0", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(xgroup_setid, "xgroup|setid", "key group <id | $> [ENTRIESREAD entries-read]", -5, kWrite, Routing::slot,
  .first_key = 2, .last_key = 2, .step = 1, .group = Group::stream, .since = "5.0.0", .complexity = "O(1)",
  .summary = "Sets the last entry that a group was given.", .key_use = "RW update")
COMMAND(xinfo, "xinfo", "", -2, kContainer, Routing::session, .group = Group::stream, .since = "5.0.0",
  .complexity = "Depends on subcommand.", .summary = "Commands that describe streams.")
COMMAND(xinfo_consumers, "xinfo|consumers", "key group", 4, kReadonly | kLongRunning, Routing::slot, .first_key = 2,
  .last_key = 2, .step = 1, .group = Group::stream, .since = "5.0.0",
  .complexity = "O(N) where N is the number of consumers", .summary = "Describes the consumers of a group.",
  .key_use = "RO access", .tips = "nondeterministic_output")
COMMAND(xinfo_groups, "xinfo|groups", "key", 3, kReadonly | kLongRunning, Routing::slot, .first_key = 2, .last_key = 2,
  .step = 1, .group = Group::stream, .since = "5.0.0", .complexity = "O(N) where N is the number of groups",
  .summary = "Describes the groups of a stream.", .key_use = "RO access")
COMMAND(xinfo_help, "xinfo|help", "", 2, kLoading | kStale, Routing::session, .group = Group::stream, .since = "5.0.0",
  .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(xinfo_stream, "xinfo|stream", "key [FULL [COUNT count]]", -3, kReadonly | kLongRunning, Routing::slot,
  .first_key = 2, .last_key = 2, .step = 1, .group = Group::stream, .since = "5.0.0",
  .complexity = "O(N) where N is the number of entries returned", .summary = "Describes a stream.",
  .key_use = "RO access")
COMMAND(xlen, "xlen", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::stream, .since = "5.0.0", .complexity = "O(1)", .summary = "Returns the number of entries.",
  .key_use = "RO")
COMMAND(xnack, "xnack", "key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]", -7,
  kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::stream, .since = "8.8.0",
  .complexity = "O(1) for each entry",
  .summary = "Takes pending entries from their consumers, so that others can claim them at once.",
  .key_use = "RW update")
COMMAND(xpending, "xpending", "key group [[IDLE min-idle-time] start end count [consumer]]", -3,
  kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::stream,
  .since = "5.0.0", .complexity = "O(N) where N is the number of entries looked at",
  .summary = "Describes the entries that a group was given and has not processed.", .key_use = "RO access",
  .tips = "nondeterministic_output")
COMMAND(xrange, "xrange", "key start end [COUNT count]", -4, kReadonly | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::stream, .since = "5.0.0",
  .complexity = "O(N) where N is the number of entries returned",
  .summary = "Returns the entries within a range of ids.", .key_use = "RO access")
COMMAND(xread, "xread", "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]", -4,
  kReadonly | kBlocking | kMovableKeys | kApartEach | kLongRunning, Routing::slot, .search = {Search::streams, 1},
  .group = Group::stream, .since = "5.0.0", .complexity = "O(N) where N is the number of entries returned",
  .summary = "Returns the entries after an id, from one or more streams. With BLOCK, waits if there are none.",
  .key_use = "RO access")
COMMAND(xreadgroup, "xreadgroup",
  "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] "
    "STREAMS key [key ...] id [id ...]", -7,
  kWrite | kBlocking | kMovableKeys | kApartEach | kLongRunning, Routing::slot, .search = {Search::streams, 4},
  .group = Group::stream, .since = "5.0.0", .complexity = "O(N) where N is the number of entries returned",
  .summary = "Gives a consumer entries that its group was not given yet. BLOCK waits for some when there are none.",
  .key_use = "RO access")
COMMAND(xrevrange, "xrevrange", "key end start [COUNT count]", -4, kReadonly | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::stream, .since = "5.0.0",
  .complexity = "O(N) where N is the number of entries returned",
  .summary = "Returns the entries within a range of ids, the newest first.", .key_use = "RO access")
COMMAND(xsetid, "xsetid", "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]", -3,
  kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::stream,
  .since = "5.0.0", .complexity = "O(1)", .summary = "Sets the last id of a stream, and its counters.",
  .key_use = "RW update")
COMMAND(xtrim, "xtrim", "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]", -4,
  kWrite | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::stream,
  .since = "5.0.0", .complexity = "O(N) where N is the number of entries removed",
  .summary = "Removes the oldest entries.", .key_use = "RW delete", .tips = "nondeterministic_output")
