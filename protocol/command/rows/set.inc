// Commands about sets. protocol/command/command.h explains the fields.
COMMAND(sadd, "sadd", "key member [member ...]", -3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::set, .since = "1.0.0", .complexity = "O(1) for each member",
  .summary = "Adds members to a set. Creates the key when it is missing.", .key_use = "RW insert")
COMMAND(scard, "scard", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::set, .since = "1.0.0", .complexity = "O(1)", .summary = "Returns the number of members.",
  .key_use = "RO")
COMMAND(sdiff, "sdiff", "key [key ...]", -2, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = -1,
  .step = 1, .group = Group::set, .since = "1.0.0", .complexity = "O(N) where N is the number of members of all sets",
  .summary = "Returns the members of the first set that no other set has.", .key_use = "RO access",
  .tips = "nondeterministic_output_order")
COMMAND(sdiffstore, "sdiffstore", "destination key [key ...]", -3, kWrite | kDenyOom | kLongRunning | kStoresResult,
  Routing::slot, .first_key = 1, .last_key = -1, .step = 1, .group = Group::set, .since = "1.0.0",
  .complexity = "O(N) where N is the number of members of all sets",
  .summary = "Stores the members of the first set that no other set has.", .key_use = "OW update; RO access")
COMMAND(sinter, "sinter", "key [key ...]", -2, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = -1,
  .step = 1, .group = Group::set, .since = "1.0.0",
  .complexity = "O(N*M) where N is the size of the smallest set and M the number of sets",
  .summary = "Returns the members that all sets have.", .key_use = "RO access", .tips = "nondeterministic_output_order")
COMMAND(sintercard, "sintercard", "numkeys key [key ...] [LIMIT limit]", -3, kReadonly | kMovableKeys | kLongRunning,
  Routing::slot, .search = {Search::count, 1}, .group = Group::set, .since = "7.0.0",
  .complexity = "O(N*M) where N is the size of the smallest set and M the number of sets",
  .summary = "Counts the members that all sets have, up to a limit.", .key_use = "RO access")
COMMAND(sinterstore, "sinterstore", "destination key [key ...]", -3, kWrite | kDenyOom | kLongRunning | kStoresResult,
  Routing::slot, .first_key = 1, .last_key = -1, .step = 1, .group = Group::set, .since = "1.0.0",
  .complexity = "O(N*M) where N is the size of the smallest set and M the number of sets",
  .summary = "Stores the members that all sets have.", .key_use = "RW update; RO access")
COMMAND(sismember, "sismember", "key member", 3, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::set, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Tells whether a set has a member.", .key_use = "RO")
COMMAND(smembers, "smembers", "key", 2, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::set, .since = "1.0.0", .complexity = "O(N) where N is the number of members",
  .summary = "Returns all members.", .key_use = "RO access", .tips = "nondeterministic_output_order")
COMMAND(smismember, "smismember", "key member [member ...]", -3, kReadonly | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::set, .since = "6.2.0",
  .complexity = "O(N) where N is the number of members named", .summary = "Tells which of several members a set has.",
  .key_use = "RO access")
COMMAND(smove, "smove", "source destination member", 4, kWrite | kFast | kApartPass, Routing::slot, .first_key = 1,
  .last_key = 2, .step = 1, .group = Group::set, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Moves a member to another set.", .key_use = "RW access delete; RW insert")
COMMAND(spop, "spop", "key [count]", -2, kWrite | kFast | kLongWithCount, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::set, .since = "1.0.0", .complexity = "O(N) where N is the number of members returned",
  .summary = "Takes random members from a set.", .key_use = "RW access delete", .tips = "nondeterministic_output")
COMMAND(srandmember, "srandmember", "key [count]", -2, kReadonly | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::set, .since = "1.0.0",
  .complexity = "O(N) where N is the number of members returned", .summary = "Returns random members.",
  .key_use = "RO access", .tips = "nondeterministic_output")
COMMAND(srem, "srem", "key member [member ...]", -3, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::set, .since = "1.0.0", .complexity = "O(N) where N is the number of members named",
  .summary = "Removes members, and the key with the last of them.", .key_use = "RW delete")
COMMAND(sscan, "sscan", "key cursor [MATCH pattern] [COUNT count]", -3, kReadonly | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::set, .since = "2.8.0",
  .complexity = "O(1) for each call; O(N) for a whole walk over N members",
  .summary = "Iterates over the members of a set.", .key_use = "RO access", .tips = "nondeterministic_output")
COMMAND(sunion, "sunion", "key [key ...]", -2, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = -1,
  .step = 1, .group = Group::set, .since = "1.0.0", .complexity = "O(N) where N is the number of members of all sets",
  .summary = "Returns the members that any of the sets has.", .key_use = "RO access",
  .tips = "nondeterministic_output_order")
COMMAND(sunionstore, "sunionstore", "destination key [key ...]", -3, kWrite | kDenyOom | kLongRunning | kStoresResult,
  Routing::slot, .first_key = 1, .last_key = -1, .step = 1, .group = Group::set, .since = "1.0.0",
  .complexity = "O(N) where N is the number of members of all sets",
  .summary = "Stores the members that any of the sets has.", .key_use = "OW update; RO access")
