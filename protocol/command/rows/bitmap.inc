// Commands about strings as bitmaps. protocol/command/command.h explains the fields.
COMMAND(bitcount, "bitcount", "key [start [end [BYTE | BIT]]]", -2, kReadonly | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::bitmap, .since = "2.6.0",
  .complexity = "O(N) where N is the number of bytes counted",
  .summary = "Counts the bits that are set in a string, or in a part of it.", .key_use = "RO access")
COMMAND(bitfield, "bitfield",
  "key [<GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY encoding offset "
    "increment>> [<GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY encoding "
    "offset increment>> ...]]", -2, kWrite | kDenyOom | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::bitmap, .since = "3.2.0", .complexity = "O(1) for each operation",
  .summary = "Reads, sets and increments integers of any width within a string.",
  .key_use = "RW access update variable_flags")
COMMAND(bitfield_ro, "bitfield_ro", "key [GET encoding offset [GET encoding offset ...]]", -2, kReadonly | kFast,
  Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::bitmap, .since = "6.0.0",
  .complexity = "O(1) for each operation", .summary = "Reads integers of any width within a string.",
  .key_use = "RO access")
COMMAND(bitop, "bitop", "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]", -4,
  kWrite | kDenyOom | kLongRunning, Routing::slot, .first_key = 2, .last_key = -1, .step = 1, .group = Group::bitmap,
  .since = "2.6.0", .complexity = "O(N) where N is the length of the longest string",
  .summary = "Combines strings bit by bit, and stores the result.", .key_use = "OW update; RO access")
COMMAND(bitpos, "bitpos", "key bit [start [end [BYTE | BIT]]]", -3, kReadonly | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::bitmap, .since = "2.8.7",
  .complexity = "O(N) where N is the number of bytes searched",
  .summary = "Finds the first bit of a string that is set, or that is clear.", .key_use = "RO access")
COMMAND(getbit, "getbit", "key offset", 3, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::bitmap, .since = "2.2.0", .complexity = "O(1)", .summary = "Returns one bit of a string.",
  .key_use = "RO access")
COMMAND(setbit, "setbit", "key offset value", 4, kWrite | kDenyOom, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::bitmap, .since = "2.2.0", .complexity = "O(1)",
  .summary = "Sets or clears one bit of a string, and returns what it was. Creates the key when it is missing.",
  .key_use = "RW access update")
