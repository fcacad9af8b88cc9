// Transactions. protocol/command/command.h explains the fields.
COMMAND(discard, "discard", "", 1, kNoScript | kLoading | kStale | kFast | kAllowBusy, Routing::session,
  .group = Group::transactions, .since = "2.0.0", .complexity = "O(N) where N is the number of queued commands",
  .summary = "Discards the transaction.", .categories = "transaction")
COMMAND(exec, "exec", "", 1, kNoScript | kLoading | kStale, Routing::session, .group = Group::transactions,
  .since = "1.2.0", .complexity = "Depends on the commands of the transaction",
  .summary = "Runs the commands queued since MULTI atomically.", .categories = "transaction")
COMMAND(multi, "multi", "", 1, kNoScript | kLoading | kStale | kFast | kAllowBusy, Routing::session,
  .group = Group::transactions, .since = "1.2.0", .complexity = "O(1)",
  .summary = "Starts a transaction. The following commands are queued until EXEC.", .categories = "transaction")
COMMAND(unwatch, "unwatch", "", 1, kNoScript | kLoading | kStale | kFast | kAllowBusy, Routing::session,
  .group = Group::transactions, .since = "2.2.0", .complexity = "O(1)", .summary = "Forgets the keys that are watched.",
  .categories = "transaction")
COMMAND(watch, "watch", "key [key ...]", -2, kNoScript | kLoading | kStale | kFast | kAllowBusy, Routing::slot,
  .first_key = 1, .last_key = -1, .step = 1, .group = Group::transactions, .since = "2.2.0",
  .complexity = "O(1) for each key", .summary = "Lets the next EXEC run only if the keys have not changed.",
  .categories = "transaction", .key_use = "RO")
