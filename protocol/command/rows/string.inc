// Commands about strings. protocol/command/command.h explains the fields.
COMMAND(append, "append", "key value", 3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "2.0.0", .complexity = "O(1) amortized",
  .summary = "Appends to the string of a key. Creates the key when it is missing.", .key_use = "RW insert")
COMMAND(decr, "decr", "key", 2, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::string, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Subtracts one from the integer of a key. A missing key counts as 0.", .key_use = "RW access update")
COMMAND(decrby, "decrby", "key decrement", 3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Subtracts a number from the integer of a key. A missing key counts as 0.", .key_use = "RW access update")
COMMAND(delex, "delex", "key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]", -2, kWrite | kFast,
  Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::string, .since = "8.4.0",
  .complexity = "O(1); with a digest O(N) where N is the length of the string",
  .summary = "Deletes a key. A condition compares its string with a value or a digest first.",
  .key_use = "RW delete variable_flags")
COMMAND(delifeq, "delifeq", "key value", 3, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::string, .since = "9.0.0", .complexity = "O(1)", .summary = "Deletes a key when it holds this string.",
  .key_use = "RM delete")
COMMAND(digest, "digest", "key", 2, kReadonly | kFast | kLongWithString, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "8.4.0", .complexity = "O(N) where N is the length of the string",
  .summary = "Returns the XXH3 hash of the string of a key, as 16 hexadecimal digits.", .key_use = "RO access")
COMMAND(get, "get", "key", 2, kReadonly | kFast | kLongWithString, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "1.0.0", .complexity = "O(1)", .summary = "Returns the string of a key.",
  .key_use = "RO access")
COMMAND(getdel, "getdel", "key", 2, kWrite | kFast | kLongWithString, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "6.2.0", .complexity = "O(1)",
  .summary = "Returns the string of a key and deletes the key.", .key_use = "RW access delete")
COMMAND(getex, "getex",
  "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]", -2,
  kWrite | kFast | kLongWithString, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::string,
  .since = "6.2.0", .complexity = "O(1)", .summary = "Returns the string of a key and sets or removes its expiry.",
  .key_use = "RW access update")
COMMAND(getrange, "getrange", "key start end", 4, kReadonly | kLongWithString, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::string, .since = "2.4.0",
  .complexity = "O(N) where N is the length of the part", .summary = "Returns a part of the string of a key.",
  .key_use = "RO access")
COMMAND(getset, "getset", "key value", 3, kWrite | kDenyOom | kFast | kLongWithString, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::string, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Sets the string of a key and returns the one before.", .key_use = "RW access update",
  .deprecated = "6.2.0 SET with the GET option")
COMMAND(incr, "incr", "key", 2, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::string, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Adds one to the integer of a key. A missing key counts as 0.", .key_use = "RW access update")
COMMAND(incrby, "incrby", "key increment", 3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Adds a number to the integer of a key. A missing key counts as 0.", .key_use = "RW access update")
COMMAND(incrbyfloat, "incrbyfloat", "key increment", 3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::string, .since = "2.6.0", .complexity = "O(1)",
  .summary = "Adds a floating-point number to the number of a key. A missing key counts as 0.",
  .key_use = "RW access update")
COMMAND(increx, "increx",
  "key [BYFLOAT float | BYINT integer] [SATURATE] [LBOUND lowerbound] [UBOUND upperbound] [EX seconds | PX "
    "milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]", -2,
  kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::string,
  .since = "8.8.0", .complexity = "O(1)",
  .summary = "Adds to the number of a key within bounds, and sets its expiry. Returns the number and what was added.",
  .key_use = "RW access update")
COMMAND(lcs, "lcs", "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]", -3,
  kReadonly | kNotOnLocks | kLongRunning, Routing::slot, .first_key = 1, .last_key = 2, .step = 1,
  .group = Group::string, .since = "7.0.0", .complexity = "O(N*M) where N and M are the lengths of the strings",
  .summary = "Finds the longest common subsequence of two strings.", .key_use = "RO access")
COMMAND(mget, "mget", "key [key ...]", -2, kReadonly | kFast | kApartEach | kLongWithString, Routing::split_values,
  .first_key = 1, .last_key = -1, .step = 1, .group = Group::string, .since = "1.0.0",
  .complexity = "O(N) where N is the number of keys", .summary = "Returns the strings of several keys.",
  .key_use = "RO access", .tips = "request_policy:multi_shard")
COMMAND(mset, "mset", "key value [key value ...]", -3, kWrite | kDenyOom | kApartEach, Routing::split_ok,
  .first_key = 1, .last_key = -1, .step = 2, .group = Group::string, .since = "1.0.1",
  .complexity = "O(N) where N is the number of keys", .summary = "Sets the strings of several keys.",
  .key_use = "OW update", .tips = "request_policy:multi_shard response_policy:all_succeeded")
COMMAND(msetex, "msetex",
  "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
    "unix-time-milliseconds | KEEPTTL]", -4, kWrite | kDenyOom | kMovableKeys | kApartEach, Routing::slot,
  .search = {Search::pairs, 1}, .group = Group::string, .since = "8.4.0",
  .complexity = "O(N) where N is the number of keys",
  .summary = "Atomically sets the strings of several keys, and gives them one expiry.", .key_use = "OW update",
  .tips = "request_policy:multi_shard response_policy:all_succeeded")
COMMAND(msetnx, "msetnx", "key value [key value ...]", -3, kWrite | kDenyOom | kApartEach, Routing::slot,
  .first_key = 1, .last_key = -1, .step = 2, .group = Group::string, .since = "1.0.1",
  .complexity = "O(N) where N is the number of keys",
  .summary = "Sets the strings of several keys when none of them exists.", .key_use = "OW insert",
  .tips = "request_policy:multi_shard response_policy:agg_min")
COMMAND(psetex, "psetex", "key milliseconds value", 4, kWrite | kDenyOom, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "2.6.0", .complexity = "O(1)",
  .summary = "Sets the string of a key and its expiry in milliseconds.", .key_use = "OW update",
  .deprecated = "2.6.12 SET with the PX option")
COMMAND(set, "set",
  "key value [NX | XX | IFEQ comparison-value | IFNE comparison-value | IFDEQ digest | IFDNE digest] [GET] [EX seconds "
    "| PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]", -3, kWrite | kDenyOom,
  Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::string, .since = "1.0.0",
  .complexity = "O(1); with a digest O(N) where N is the length of the old string",
  .summary = "Sets the string of a key, whatever it held; conditions and expiry are options.",
  .key_use = "RW access update variable_flags")
COMMAND(setex, "setex", "key seconds value", 4, kWrite | kDenyOom, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "2.0.0", .complexity = "O(1)",
  .summary = "Sets the string of a key and its expiry in seconds.", .key_use = "OW update",
  .deprecated = "2.6.12 SET with the EX option")
COMMAND(setnx, "setnx", "key value", 3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "1.0.0", .complexity = "O(1)",
  .summary = "Sets the string of a key when the key does not exist.", .key_use = "OW insert",
  .deprecated = "2.6.12 SET with the NX option")
COMMAND(setrange, "setrange", "key offset value", 4, kWrite | kDenyOom, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::string, .since = "2.2.0", .complexity = "O(M) where M is the length of the value",
  .summary = "Overwrites a part of the string of a key, filling a gap with zero bytes.", .key_use = "RW update")
COMMAND(strlen, "strlen", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::string, .since = "2.2.0", .complexity = "O(1)",
  .summary = "Returns the length of the string of a key.", .key_use = "RO")
COMMAND(substr, "substr", "key start end", 4, kReadonly, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::string, .since = "1.0.0", .complexity = "O(N) where N is the length of the part",
  .summary = "Returns a part of the string of a key.", .key_use = "RO access", .deprecated = "2.0.0 GETRANGE")
