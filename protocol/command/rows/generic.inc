// Commands about keys of any type. protocol/command/command.h explains the fields.
COMMAND(copy, "copy", "source destination [DB destination-db] [REPLACE]", -3,
  kWrite | kDenyOom | kApartMove | kLongRunning, Routing::slot, .first_key = 1, .last_key = 2, .step = 1,
  .group = Group::generic, .since = "6.2.0", .complexity = "O(N) for collections of N elements, O(1) for strings",
  .summary = "Copies the value of a key to another key.", .categories = "keyspace", .key_use = "RO access; OW update")
COMMAND(del, "del", "key [key ...]", -2, kWrite | kApartEach, Routing::split_sum, .first_key = 1, .last_key = -1,
  .step = 1, .group = Group::generic, .since = "1.0.0",
  .complexity = "O(N) where N is the number of keys, and of elements in them", .summary = "Deletes keys.",
  .categories = "keyspace", .key_use = "RM delete", .tips = "request_policy:multi_shard response_policy:agg_sum")
COMMAND(dump, "dump", "key", 2, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::generic, .since = "2.6.0", .complexity = "O(N) where N is the size of the value",
  .summary = "Returns the value of a key as bytes for RESTORE, in Redis' format.", .categories = "keyspace",
  .key_use = "RO access", .tips = "nondeterministic_output")
COMMAND(exists, "exists", "key [key ...]", -2, kReadonly | kFast | kApartEach, Routing::split_sum,
  .first_key = 1, .last_key = -1, .step = 1, .group = Group::generic, .since = "1.0.0",
  .complexity = "O(N) where N is the number of keys", .summary = "Counts the keys that exist.",
  .categories = "keyspace", .key_use = "RO", .tips = "request_policy:multi_shard response_policy:agg_sum")
COMMAND(expire, "expire", "key seconds [NX | XX | GT | LT]", -3, kWrite | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::generic, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Sets the expiry of a key, in seconds from now.", .categories = "keyspace", .key_use = "RW update")
COMMAND(expireat, "expireat", "key unix-time-seconds [NX | XX | GT | LT]", -3, kWrite | kFast, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::generic, .since = "1.2.0", .complexity = "O(1)",
  .summary = "Sets the expiry of a key to a Unix time in seconds.", .categories = "keyspace", .key_use = "RW update")
COMMAND(expiretime, "expiretime", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::generic, .since = "7.0.0", .complexity = "O(1)",
  .summary = "Returns the expiry of a key as a Unix time in seconds.", .categories = "keyspace", .key_use = "RO access")
COMMAND(keys, "keys", "pattern", 2, kReadonly | kOnLocks, Routing::all_slots, .group = Group::generic, .since = "1.0.0",
  .complexity = "O(N) where N is the number of keys in the database",
  .summary = "Returns the names of all keys that match a pattern.", .categories = "keyspace dangerous",
  .tips = "request_policy:all_shards nondeterministic_output_order")
COMMAND(move, "move", "key db", 3, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::generic, .since = "1.0.0", .complexity = "O(1)", .summary = "Moves a key to another database.",
  .categories = "keyspace", .key_use = "RW access update")
COMMAND(object, "object", "", -2, kContainer, Routing::session, .group = Group::generic, .since = "2.2.3",
  .complexity = "Depends on subcommand.", .summary = "Commands that inspect how values are stored.")
COMMAND(object_encoding, "object|encoding", "key", 3, kReadonly | kHeadOnly, Routing::slot, .first_key = 2,
  .last_key = 2, .step = 1, .group = Group::generic, .since = "2.2.3", .complexity = "O(1)",
  .summary = "Returns how the value of a key is represented.", .categories = "keyspace", .key_use = "RO",
  .tips = "nondeterministic_output")
COMMAND(object_freq, "object|freq", "key", 3, kReadonly | kHeadOnly | kLongRunning, Routing::slot, .first_key = 2,
  .last_key = 2, .step = 1, .group = Group::generic, .since = "4.0.0", .complexity = "O(1)",
  .summary = "Returns how often a key is used, on a logarithmic scale.", .categories = "keyspace", .key_use = "RO",
  .tips = "nondeterministic_output")
COMMAND(object_help, "object|help", "", 2, kLoading | kStale, Routing::session, .group = Group::generic,
  .since = "6.2.0", .complexity = "O(1)", .summary = "Lists the subcommands.", .categories = "keyspace")
COMMAND(object_idletime, "object|idletime", "key", 3, kReadonly | kHeadOnly | kLongRunning, Routing::slot,
  .first_key = 2, .last_key = 2, .step = 1, .group = Group::generic, .since = "2.2.3", .complexity = "O(1)",
  .summary = "Returns the seconds since a key was last used.", .categories = "keyspace", .key_use = "RO",
  .tips = "nondeterministic_output")
COMMAND(object_refcount, "object|refcount", "key", 3, kReadonly | kHeadOnly, Routing::slot, .first_key = 2,
  .last_key = 2, .step = 1, .group = Group::generic, .since = "2.2.3", .complexity = "O(1)",
  .summary = "Returns the number of references to the value of a key.", .categories = "keyspace", .key_use = "RO",
  .tips = "nondeterministic_output")
COMMAND(persist, "persist", "key", 2, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::generic, .since = "2.2.0", .complexity = "O(1)", .summary = "Removes the expiry of a key.",
  .categories = "keyspace", .key_use = "RW update")
COMMAND(pexpire, "pexpire", "key milliseconds [NX | XX | GT | LT]", -3, kWrite | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::generic, .since = "2.6.0", .complexity = "O(1)",
  .summary = "Sets the expiry of a key, in milliseconds from now.", .categories = "keyspace", .key_use = "RW update")
COMMAND(pexpireat, "pexpireat", "key unix-time-milliseconds [NX | XX | GT | LT]", -3, kWrite | kFast, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::generic, .since = "2.6.0", .complexity = "O(1)",
  .summary = "Sets the expiry of a key to a Unix time in milliseconds.", .categories = "keyspace",
  .key_use = "RW update")
COMMAND(pexpiretime, "pexpiretime", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::generic, .since = "7.0.0", .complexity = "O(1)",
  .summary = "Returns the expiry of a key as a Unix time in milliseconds.", .categories = "keyspace",
  .key_use = "RO access")
COMMAND(pttl, "pttl", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::generic, .since = "2.6.0", .complexity = "O(1)",
  .summary = "Returns the milliseconds until a key expires.", .categories = "keyspace", .key_use = "RO access",
  .tips = "nondeterministic_output")
COMMAND(randomkey, "randomkey", "", 1, kReadonly | kOnLocks, Routing::all_slots, .group = Group::generic,
  .since = "1.0.0", .complexity = "O(1)", .summary = "Returns the name of a random key.", .categories = "keyspace",
  .tips = "request_policy:all_shards nondeterministic_output")
COMMAND(rename, "rename", "key newkey", 3, kWrite | kApartMove, Routing::slot, .first_key = 1, .last_key = 2, .step = 1,
  .group = Group::generic, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Renames a key, and overwrites any key that has the new name.", .categories = "keyspace",
  .key_use = "RW access delete; OW update")
COMMAND(renamenx, "renamenx", "key newkey", 3, kWrite | kFast | kApartMove, Routing::slot, .first_key = 1,
  .last_key = 2, .step = 1, .group = Group::generic, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Renames a key when no key has the new name.", .categories = "keyspace",
  .key_use = "RW access delete; OW insert")
COMMAND(restore, "restore", "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]", -4,
  kWrite | kDenyOom | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::generic,
  .since = "2.6.0", .complexity = "O(N) where N is the size of the value; O(N*log(N)) for sorted sets",
  .summary = "Creates a key from the bytes that DUMP returned.", .categories = "keyspace dangerous",
  .key_use = "OW update")
COMMAND(scan, "scan", "cursor [MATCH pattern] [COUNT count] [TYPE type]", -2, kReadonly | kOnLocks, Routing::scan,
  .group = Group::generic, .since = "2.8.0", .complexity = "O(1) for every call, O(N) for all N keys",
  .summary = "Iterates over the names of the keys.", .categories = "keyspace",
  .tips = "nondeterministic_output request_policy:special")
COMMAND(sort, "sort",
  "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA] [STORE destination]", -2,
  kWrite | kDenyOom | kMovableKeys | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .search = {Search::sort, 2}, .group = Group::generic, .since = "1.0.0",
  .complexity = "O(N+M*log(M)) where N is the number of elements and M that of those returned",
  .summary = "Sorts the elements of a list, set or sorted set, and returns or stores them.",
  .categories = "set sortedset list dangerous", .key_use = "RO access; RO access; OW update")
COMMAND(sort_ro, "sort_ro",
  "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]", -2,
  kReadonly | kMovableKeys | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .search = {Search::sort, 2}, .group = Group::generic, .since = "7.0.0",
  .complexity = "O(N+M*log(M)) where N is the number of elements and M that of those returned",
  .summary = "Sorts the elements of a list, set or sorted set, and returns them.",
  .categories = "set sortedset list dangerous", .key_use = "RO access; RO access")
COMMAND(touch, "touch", "key [key ...]", -2, kReadonly | kFast | kApartEach | kHeadOnly, Routing::split_sum,
  .first_key = 1, .last_key = -1, .step = 1, .group = Group::generic, .since = "3.2.1",
  .complexity = "O(N) where N is the number of keys",
  .summary = "Updates the last access time of keys, and returns how many exist.", .categories = "keyspace",
  .key_use = "RO", .tips = "request_policy:multi_shard response_policy:agg_sum")
COMMAND(ttl, "ttl", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::generic, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Returns the seconds until a key expires.", .categories = "keyspace", .key_use = "RO access",
  .tips = "nondeterministic_output")
COMMAND(type, "type", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::generic, .since = "1.0.0", .complexity = "O(1)", .summary = "Returns the type of the value of a key.",
  .categories = "keyspace", .key_use = "RO")
COMMAND(unlink, "unlink", "key [key ...]", -2, kWrite | kFast | kApartEach, Routing::split_sum, .first_key = 1,
  .last_key = -1, .step = 1, .group = Group::generic, .since = "4.0.0", .complexity = "O(1) for each key",
  .summary = "Deletes keys; their memory is freed later.", .categories = "keyspace", .key_use = "RM delete",
  .tips = "request_policy:multi_shard response_policy:agg_sum")
COMMAND(wait, "wait", "numreplicas timeout", 3, kBlocking | kInScripts, Routing::session, .group = Group::generic,
  .since = "3.0.0", .complexity = "O(1)", .summary = "Returns how many replicas have the writes of this connection.",
  .categories = "connection", .tips = "request_policy:all_shards response_policy:agg_min")
COMMAND(waitaof, "waitaof", "numlocal numreplicas timeout", 4, kBlocking | kNoScript, Routing::session,
  .group = Group::generic, .since = "7.2.0", .complexity = "O(1)",
  .summary = "Returns how many append-only logs have synced the writes of this connection.",
  .categories = "connection", .tips = "request_policy:all_shards response_policy:agg_min")
