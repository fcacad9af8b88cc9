// Commands about locks. protocol/command/command.h explains the fields.
COMMAND(lock, "lock", "", -2, kContainer | kLockCommand, Routing::coordinator, .group = Group::lock, .since = "0.1.0",
  .complexity = "Depends on subcommand.",
  .summary = "Commands for locks with fencing tokens, which the coordinators replicate with Raft.")
COMMAND(lock_acquire, "lock|acquire",
  "key owner TTL milliseconds [WAIT timeout] [WITH name [name ...]] [SHARED [MOST count]]", -6,
  kWrite | kNoScript | kLockCommand, Routing::coordinator, .first_key = 2, .last_key = 2, .step = 1,
  .group = Group::lock, .since = "0.1.0", .complexity = "O(1)",
  .summary = "Acquires a lock, and with WAIT waits for it. Returns the fencing token and the validity in milliseconds, "
    "or null if another owner holds the lock.", .key_use = "RW access insert")
COMMAND(lock_break, "lock|break", "key", 3, kWrite | kNoScript | kLockCommand, Routing::coordinator, .first_key = 2,
  .last_key = 2, .step = 1, .group = Group::lock, .since = "0.2.0", .complexity = "O(1)",
  .summary = "Releases a lock by force, whoever holds it, and logs this. Returns 1, or 0 if the lock was free.",
  .categories = "admin dangerous", .key_use = "RW delete")
COMMAND(lock_flush, "lock|flush", "", 2, kWrite | kNoScript | kOnLocks | kLockCommand, Routing::coordinator,
  .group = Group::lock, .since = "0.1.0", .complexity = "O(1)",
  .summary = "Deletes all locks of all databases, whoever holds them, and returns their number. Meant for test suites. "
    "Fencing tokens are not reset.", .categories = "dangerous")
COMMAND(lock_guard, "lock|guard", "key owner [TOKEN token]", -4, kReadonly | kNoScript | kLockCommand,
  Routing::coordinator, .first_key = 2, .last_key = 2, .step = 1, .group = Group::lock, .since = "0.2.0",
  .complexity = "O(1)", .summary = "Inside MULTI, makes EXEC fail unless the owner still holds the lock.",
  .key_use = "RO access")
COMMAND(lock_help, "lock|help", "", 2, kLoading | kStale | kLockCommand, Routing::coordinator, .group = Group::lock,
  .since = "0.2.0", .complexity = "O(1)", .summary = "Lists the subcommands.")
COMMAND(lock_info, "lock|info", "key", 3, kReadonly | kNoScript | kLockCommand, Routing::coordinator, .first_key = 2,
  .last_key = 2, .step = 1, .group = Group::lock, .since = "0.1.0", .complexity = "O(1)",
  .summary = "Returns the owner, token, remaining time, client and waiters of a lock.", .key_use = "RO access")
COMMAND(lock_list, "lock|list", "[MATCH pattern]", -2, kReadonly | kNoScript | kOnLocks | kLockCommand,
  Routing::coordinator, .group = Group::lock, .since = "0.1.0", .complexity = "O(N) where N is the number of locks",
  .summary = "Returns the locks that are held.")
COMMAND(lock_release, "lock|release", "key owner [WITH name [name ...]]", -4, kWrite | kNoScript | kLockCommand,
  Routing::coordinator, .first_key = 2, .last_key = 2, .step = 1, .group = Group::lock, .since = "0.1.0",
  .complexity = "O(1)", .summary = "Releases locks that the given owner holds, and returns their number.",
  .key_use = "RW delete")
COMMAND(lock_renew, "lock|renew", "key owner TTL milliseconds [WITH name [name ...]]", -6,
  kWrite | kNoScript | kLockCommand, Routing::coordinator, .first_key = 2, .last_key = 2, .step = 1,
  .group = Group::lock, .since = "0.1.0", .complexity = "O(1)",
  .summary = "Extends the TTL of a lock. Returns the fencing token and the validity, or null if the owner does not "
    "hold the lock.", .key_use = "RW access update")
COMMAND(lock_token, "lock|token", "key owner", 4, kReadonly | kNoScript | kLockCommand, Routing::coordinator,
  .first_key = 2, .last_key = 2, .step = 1, .group = Group::lock, .since = "0.1.0", .complexity = "O(1)",
  .summary = "Returns the fencing token of a lock, or null if the owner does not hold it.", .key_use = "RO access")
