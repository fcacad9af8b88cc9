// Commands about lists. protocol/command/command.h explains the fields.
COMMAND(blmove, "blmove", "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout", 6,
  kWrite | kDenyOom | kBlocking | kApartPass, Routing::slot, .first_key = 1, .last_key = 2, .step = 1,
  .group = Group::list, .since = "6.2.0", .complexity = "O(1)",
  .summary = "Moves an element to another list, and waits for one when there is none.",
  .key_use = "RW access delete; RW insert")
COMMAND(blmpop, "blmpop", "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", -5,
  kWrite | kBlocking | kMovableKeys | kApartFirst | kLongRunning, Routing::slot, .search = {Search::count, 2},
  .group = Group::list, .since = "7.0.0",
  .complexity = "O(N+M) where N is the number of keys and M that of the elements returned",
  .summary = "Takes elements from the first list that has any, and waits for some when there are none.",
  .key_use = "RW access delete")
COMMAND(blpop, "blpop", "key [key ...] timeout", -3, kWrite | kBlocking | kApartFirst | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = -2, .step = 1, .group = Group::list, .since = "2.0.0",
  .complexity = "O(N) where N is the number of keys",
  .summary = "Takes the first element of the first list that has any, and waits for one when there is none.",
  .key_use = "RW access delete")
COMMAND(brpop, "brpop", "key [key ...] timeout", -3, kWrite | kBlocking | kApartFirst | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = -2, .step = 1, .group = Group::list, .since = "2.0.0",
  .complexity = "O(N) where N is the number of keys",
  .summary = "Takes the last element of the first list that has any, and waits for one when there is none.",
  .key_use = "RW access delete")
COMMAND(brpoplpush, "brpoplpush", "source destination timeout", 4, kWrite | kDenyOom | kBlocking | kApartPass,
  Routing::slot, .first_key = 1, .last_key = 2, .step = 1, .group = Group::list, .since = "2.2.0", .complexity = "O(1)",
  .summary = "Moves the last element of a list to the front of another, and waits for one when there is none.",
  .key_use = "RW access delete; RW insert", .deprecated = "6.2.0 BLMOVE with RIGHT and LEFT")
COMMAND(lindex, "lindex", "key index", 3, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::list, .since = "1.0.0", .complexity = "O(N) where N is the distance from the nearer end",
  .summary = "Returns the element at an index.", .key_use = "RO access")
COMMAND(linsert, "linsert", "key <BEFORE | AFTER> pivot element", 5, kWrite | kDenyOom | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::list, .since = "2.2.0",
  .complexity = "O(N) where N is the number of elements before the pivot",
  .summary = "Inserts an element before or after another one.", .key_use = "RW insert")
COMMAND(llen, "llen", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::list, .since = "1.0.0", .complexity = "O(1)", .summary = "Returns the length of a list.",
  .key_use = "RO")
COMMAND(lmove, "lmove", "source destination <LEFT | RIGHT> <LEFT | RIGHT>", 5, kWrite | kDenyOom | kApartPass,
  Routing::slot, .first_key = 1, .last_key = 2, .step = 1, .group = Group::list, .since = "6.2.0", .complexity = "O(1)",
  .summary = "Moves an element from an end of a list to an end of another one, and returns it.",
  .key_use = "RW access delete; RW insert")
COMMAND(lmpop, "lmpop", "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", -4,
  kWrite | kMovableKeys | kApartFirst | kLongRunning, Routing::slot, .search = {Search::count, 1}, .group = Group::list,
  .since = "7.0.0", .complexity = "O(N+M) where N is the number of keys and M that of the elements returned",
  .summary = "Takes elements from the first list that has any.", .key_use = "RW access delete")
COMMAND(lpop, "lpop", "key [count]", -2, kWrite | kFast | kLongWithCount, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::list, .since = "1.0.0", .complexity = "O(N) where N is the number of elements returned",
  .summary = "Takes elements from the front of a list.", .key_use = "RW access delete")
COMMAND(lpos, "lpos", "key element [RANK rank] [COUNT num-matches] [MAXLEN len]", -3, kReadonly | kLongRunning,
  Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::list, .since = "6.0.6",
  .complexity = "O(N) where N is the number of elements compared",
  .summary = "Returns the index of elements that are equal to a value.", .key_use = "RO access")
COMMAND(lpush, "lpush", "key element [element ...]", -3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::list, .since = "1.0.0", .complexity = "O(1) for each element",
  .summary = "Adds elements at the front of a list. Creates the key when it is missing.", .key_use = "RW insert")
COMMAND(lpushx, "lpushx", "key element [element ...]", -3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::list, .since = "2.2.0", .complexity = "O(1) for each element",
  .summary = "Adds elements at the front of a list that exists.", .key_use = "RW insert")
COMMAND(lrange, "lrange", "key start stop", 4, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::list, .since = "1.0.0",
  .complexity = "O(S+N) where S is the distance of the start from the nearer end and N the number of elements returned",
  .summary = "Returns a range of elements.", .key_use = "RO access")
COMMAND(lrem, "lrem", "key count element", 4, kWrite | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::list, .since = "1.0.0",
  .complexity = "O(N+M) where N is the length of the list and M the number of elements removed",
  .summary = "Removes elements that are equal to a value.", .key_use = "RW delete")
COMMAND(lset, "lset", "key index element", 4, kWrite | kDenyOom | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::list, .since = "1.0.0",
  .complexity = "O(N) where N is the distance from the nearer end", .summary = "Replaces the element at an index.",
  .key_use = "RW update")
COMMAND(ltrim, "ltrim", "key start stop", 4, kWrite | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::list, .since = "1.0.0", .complexity = "O(N) where N is the number of elements removed",
  .summary = "Removes all elements outside a range.", .key_use = "RW delete")
COMMAND(rpop, "rpop", "key [count]", -2, kWrite | kFast | kLongWithCount, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::list, .since = "1.0.0", .complexity = "O(N) where N is the number of elements returned",
  .summary = "Takes elements from the end of a list.", .key_use = "RW access delete")
COMMAND(rpoplpush, "rpoplpush", "source destination", 3, kWrite | kDenyOom | kApartPass, Routing::slot, .first_key = 1,
  .last_key = 2, .step = 1, .group = Group::list, .since = "1.2.0", .complexity = "O(1)",
  .summary = "Moves the last element of a list to the front of another one, and returns it.",
  .key_use = "RW access delete; RW insert", .deprecated = "6.2.0 LMOVE with RIGHT and LEFT")
COMMAND(rpush, "rpush", "key element [element ...]", -3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::list, .since = "1.0.0", .complexity = "O(1) for each element",
  .summary = "Adds elements at the end of a list. Creates the key when it is missing.", .key_use = "RW insert")
COMMAND(rpushx, "rpushx", "key element [element ...]", -3, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::list, .since = "2.2.0", .complexity = "O(1) for each element",
  .summary = "Adds elements at the end of a list that exists.", .key_use = "RW insert")
