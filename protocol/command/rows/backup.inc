// Commands that export all data as one RDB file. protocol/command/command.h explains the fields.
COMMAND(bgsave, "bgsave", "[SCHEDULE]", -1, kAdmin | kNoScript, Routing::session, .group = Group::server,
  .since = "1.0.0", .complexity = "O(1)",
  .summary = "Starts writing all data to the router's dump.rdb in the background.")
COMMAND(lastsave, "lastsave", "", 1, kLoading | kStale | kFast, Routing::session, .group = Group::server,
  .since = "1.0.0", .complexity = "O(1)", .summary = "Returns the Unix time at which this router last wrote dump.rdb.",
  .categories = "admin dangerous", .tips = "nondeterministic_output")
COMMAND(psync, "psync", "replicationid offset", -3, kAdmin | kNoScript | kNoMulti, Routing::session,
  .group = Group::server, .since = "2.8.0", .complexity = "O(N) where N is the number of keys",
  .summary = "Sends all data and then every change, for a replica or a standby.")
COMMAND(replconf, "replconf", "[option value [option value ...]]", -1,
  kAdmin | kNoScript | kLoading | kStale | kAllowBusy, Routing::session, .group = Group::server, .since = "3.0.0",
  .complexity = "O(1)", .summary = "Sets options for a following SYNC or PSYNC.")
COMMAND(ring_export, "ring|export", "slot cursor", 4,
  kAdmin | kNoScript | kReadonly | kHeadOnly | kLongRunning | kRingCommand, Routing::slot, .group = Group::ring,
  .since = "0.1.0", .complexity = "O(N) where N is the size of the keys returned",
  .summary = "Returns the next batch of a slot's keys in RDB format.")
COMMAND(save, "save", "", 1, kAdmin | kNoScript | kNoMulti, Routing::session, .group = Group::server, .since = "1.0.0",
  .complexity = "O(N) where N is the number of keys", .summary = "Writes all data into the router's dump.rdb.")
COMMAND(sync, "sync", "", 1, kAdmin | kNoScript | kNoMulti, Routing::session, .group = Group::server, .since = "1.0.0",
  .complexity = "O(N) where N is the number of keys", .summary = "Sends all data as an RDB file, for redis-cli --rdb.")
