// Commands about hashes. protocol/command/command.h explains the fields.
COMMAND(hdel, "hdel", "key field [field ...]", -3, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::hash, .since = "2.0.0", .complexity = "O(N) where N is the number of fields named",
  .summary = "Deletes fields of a hash, and the key with the last of them.", .key_use = "RW delete")
COMMAND(hexists, "hexists", "key field", 3, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::hash, .since = "2.0.0", .complexity = "O(1)", .summary = "Tells whether a hash has a field.",
  .key_use = "RO")
COMMAND(hexpire, "hexpire", "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]", -6, kWrite | kFast,
  Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "7.4.0",
  .complexity = "O(N) where N is the number of fields named", .summary = "Sets the TTL of fields in seconds.",
  .key_use = "RW update")
COMMAND(hexpireat, "hexpireat", "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]", -6,
  kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "7.4.0",
  .complexity = "O(N) where N is the number of fields named",
  .summary = "Sets fields to expire at a Unix time in seconds.", .key_use = "RW update")
COMMAND(hexpiretime, "hexpiretime", "key FIELDS numfields field [field ...]", -5, kReadonly | kFast, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "7.4.0",
  .complexity = "O(N) where N is the number of fields named",
  .summary = "Returns when fields expire, as a Unix time in seconds.", .key_use = "RO access")
COMMAND(hget, "hget", "key field", 3, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::hash, .since = "2.0.0", .complexity = "O(1)", .summary = "Returns the value of a field.",
  .key_use = "RO access")
COMMAND(hgetall, "hgetall", "key", 2, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::hash, .since = "2.0.0", .complexity = "O(N) where N is the number of fields",
  .summary = "Returns all fields and values of a hash.", .key_use = "RO access",
  .tips = "nondeterministic_output_order")
COMMAND(hgetdel, "hgetdel", "key FIELDS numfields field [field ...]", -5, kWrite | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::hash, .since = "8.0.0",
  .complexity = "O(N) where N is the number of fields named",
  .summary = "Returns the values of fields, and deletes them.", .key_use = "RW access delete")
COMMAND(hgetex, "hgetex",
  "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] FIELDS "
    "numfields field [field ...]", -5, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::hash, .since = "8.0.0", .complexity = "O(N) where N is the number of fields named",
  .summary = "Returns the values of fields, and sets or removes their expiry.", .key_use = "RW access update")
COMMAND(hincrby, "hincrby", "key field increment", 4, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::hash, .since = "2.0.0", .complexity = "O(1)",
  .summary = "Adds a number to the integer of a field. A missing field counts as 0.", .key_use = "RW access update")
COMMAND(hincrbyfloat, "hincrbyfloat", "key field increment", 4, kWrite | kDenyOom | kFast, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "2.6.0", .complexity = "O(1)",
  .summary = "Adds a floating-point number to the number of a field. A missing field counts as 0.",
  .key_use = "RW access update")
COMMAND(hkeys, "hkeys", "key", 2, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::hash, .since = "2.0.0", .complexity = "O(N) where N is the number of fields",
  .summary = "Returns all fields of a hash.", .key_use = "RO access", .tips = "nondeterministic_output_order")
COMMAND(hlen, "hlen", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::hash, .since = "2.0.0", .complexity = "O(1)", .summary = "Returns the number of fields.",
  .key_use = "RO")
COMMAND(hmget, "hmget", "key field [field ...]", -3, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::hash, .since = "2.0.0", .complexity = "O(N) where N is the number of fields named",
  .summary = "Returns the values of several fields.", .key_use = "RO access")
COMMAND(hmset, "hmset", "key field value [field value ...]", -4, kWrite | kDenyOom | kFast, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "2.0.0",
  .complexity = "O(N) where N is the number of fields named", .summary = "Sets the values of several fields.",
  .key_use = "RW update", .deprecated = "4.0.0 HSET with several fields")
COMMAND(hpersist, "hpersist", "key FIELDS numfields field [field ...]", -5, kWrite | kFast, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "7.4.0",
  .complexity = "O(N) where N is the number of fields named", .summary = "Removes the expiry of fields.",
  .key_use = "RW update")
COMMAND(hpexpire, "hpexpire", "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]", -6,
  kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "7.4.0",
  .complexity = "O(N) where N is the number of fields named", .summary = "Sets the TTL of fields in milliseconds.",
  .key_use = "RW update")
COMMAND(hpexpireat, "hpexpireat", "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
  -6, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "7.4.0",
  .complexity = "O(N) where N is the number of fields named",
  .summary = "Sets fields to expire at a Unix time in milliseconds.", .key_use = "RW update")
COMMAND(hpexpiretime, "hpexpiretime", "key FIELDS numfields field [field ...]", -5, kReadonly | kFast, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "7.4.0",
  .complexity = "O(N) where N is the number of fields named",
  .summary = "Returns when fields expire, as a Unix time in milliseconds.", .key_use = "RO access")
COMMAND(hpttl, "hpttl", "key FIELDS numfields field [field ...]", -5, kReadonly | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::hash, .since = "7.4.0",
  .complexity = "O(N) where N is the number of fields named",
  .summary = "Returns how many milliseconds fields have left.", .key_use = "RO access",
  .tips = "nondeterministic_output")
COMMAND(hrandfield, "hrandfield", "key [count [WITHVALUES]]", -2, kReadonly | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "6.2.0",
  .complexity = "O(N) where N is the number of fields returned", .summary = "Returns random fields of a hash.",
  .key_use = "RO access", .tips = "nondeterministic_output")
COMMAND(hscan, "hscan", "key cursor [MATCH pattern] [COUNT count] [NOVALUES]", -3, kReadonly | kLongRunning,
  Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "2.8.0",
  .complexity = "O(1) for each call; O(N) for a whole walk over N fields",
  .summary = "Iterates over the fields and values of a hash.", .key_use = "RO access",
  .tips = "nondeterministic_output")
COMMAND(hset, "hset", "key field value [field value ...]", -4, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::hash, .since = "2.0.0",
  .complexity = "O(N) where N is the number of fields named",
  .summary = "Sets fields of a hash, and returns how many are new. Creates the key when it is missing.",
  .key_use = "RW update")
COMMAND(hsetex, "hsetex",
  "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | "
    "KEEPTTL] FIELDS numfields field value [field value ...]", -6, kWrite | kDenyOom | kFast, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::hash, .since = "8.0.0",
  .complexity = "O(N) where N is the number of fields named", .summary = "Sets fields and their expiry.",
  .key_use = "RW update")
COMMAND(hsetnx, "hsetnx", "key field value", 4, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::hash, .since = "2.0.0", .complexity = "O(1)",
  .summary = "Sets a field when the hash does not have it.", .key_use = "RW insert")
COMMAND(hstrlen, "hstrlen", "key field", 3, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::hash, .since = "3.2.0", .complexity = "O(1)", .summary = "Returns the length of a field's value.",
  .key_use = "RO")
COMMAND(httl, "httl", "key FIELDS numfields field [field ...]", -5, kReadonly | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::hash, .since = "7.4.0",
  .complexity = "O(N) where N is the number of fields named", .summary = "Returns how many seconds fields have left.",
  .key_use = "RO access", .tips = "nondeterministic_output")
COMMAND(hvals, "hvals", "key", 2, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::hash, .since = "2.0.0", .complexity = "O(N) where N is the number of fields",
  .summary = "Returns all values of a hash.", .key_use = "RO access", .tips = "nondeterministic_output_order")
