// Commands about HyperLogLogs, which are strings. protocol/command/command.h explains the fields.
COMMAND(pfadd, "pfadd", "key [element [element ...]]", -2, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::hyperloglog, .since = "2.8.9", .complexity = "O(1) for each element",
  .summary = "Adds elements to a HyperLogLog. Creates the key when it is missing.", .key_use = "RW insert")
COMMAND(pfcount, "pfcount", "key [key ...]", -2, kReadonly | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = -1, .step = 1, .group = Group::hyperloglog, .since = "2.8.9",
  .complexity = "O(N) where N is the number of keys",
  .summary = "Estimates how many different elements were added to HyperLogLogs.", .key_use = "RW access")
COMMAND(pfmerge, "pfmerge", "destkey [sourcekey [sourcekey ...]]", -2, kWrite | kDenyOom | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = -1, .step = 1, .group = Group::hyperloglog, .since = "2.8.9",
  .complexity = "O(N) where N is the number of keys", .summary = "Merges HyperLogLogs into one.",
  .key_use = "RW access insert; RO access")
