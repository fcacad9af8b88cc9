// Commands about sorted sets. protocol/command/command.h explains the fields.
COMMAND(bzmpop, "bzmpop", "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]", -5,
  kWrite | kBlocking | kMovableKeys | kApartFirst | kLongRunning, Routing::slot, .search = {Search::count, 2},
  .group = Group::sorted_set, .since = "7.0.0",
  .complexity = "O(K+M*log(N)) where K is the number of keys, M that of the members returned and N the size of the set",
  .summary = "Takes the lowest or highest members of the first sorted set that has any, and waits for some when there "
    "are none.", .key_use = "RW access delete")
COMMAND(bzpopmax, "bzpopmax", "key [key ...] timeout", -3, kWrite | kBlocking | kFast | kApartFirst, Routing::slot,
  .first_key = 1, .last_key = -2, .step = 1, .group = Group::sorted_set, .since = "5.0.0",
  .complexity = "O(log(N)) where N is the number of members",
  .summary = "Takes the highest member of the first sorted set that has any, and waits for one when there is none.",
  .key_use = "RW access delete")
COMMAND(bzpopmin, "bzpopmin", "key [key ...] timeout", -3, kWrite | kBlocking | kFast | kApartFirst, Routing::slot,
  .first_key = 1, .last_key = -2, .step = 1, .group = Group::sorted_set, .since = "5.0.0",
  .complexity = "O(log(N)) where N is the number of members",
  .summary = "Takes the lowest member of the first sorted set that has any, and waits for one when there is none.",
  .key_use = "RW access delete")
COMMAND(zadd, "zadd", "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]", -4,
  kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::sorted_set,
  .since = "1.2.0", .complexity = "O(log(N)) for each member, where N is the number of members",
  .summary = "Adds members with their scores, or changes scores. Creates the key when it is missing.",
  .key_use = "RW update")
COMMAND(zcard, "zcard", "key", 2, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::sorted_set, .since = "1.2.0", .complexity = "O(1)", .summary = "Returns the number of members.",
  .key_use = "RO")
COMMAND(zcount, "zcount", "key min max", 4, kReadonly | kFast | kScoreRange, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "2.0.0",
  .complexity = "O(log(N)) where N is the number of members", .summary = "Counts the members within a range of scores.",
  .key_use = "RO access")
COMMAND(zdiff, "zdiff", "numkeys key [key ...] [WITHSCORES]", -3, kReadonly | kMovableKeys | kLongRunning,
  Routing::slot, .search = {Search::count, 1}, .group = Group::sorted_set, .since = "6.2.0",
  .complexity = "O(L+(N-K)*log(N)) where L is the number of members of all sets, N that of the first and K that of the "
    "result", .summary = "Returns the members of the first sorted set that no other has.", .key_use = "RO access")
COMMAND(zdiffstore, "zdiffstore", "destination numkeys key [key ...]", -4,
  kWrite | kDenyOom | kMovableKeys | kLongRunning | kStoresResult, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .search = {Search::count, 2}, .group = Group::sorted_set, .since = "6.2.0",
  .complexity = "O(L+(N-K)*log(N)) where L is the number of members of all sets, N that of the first and K that of the "
    "result", .summary = "Stores the members of the first sorted set that no other has.",
  .key_use = "OW update; RO access")
COMMAND(zincrby, "zincrby", "key increment member", 4, kWrite | kDenyOom | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "1.2.0",
  .complexity = "O(log(N)) where N is the number of members",
  .summary = "Adds a number to the score of a member. A missing member counts as 0.", .key_use = "RW access update")
COMMAND(zinter, "zinter",
  "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]", -3,
  kReadonly | kMovableKeys | kLongRunning, Routing::slot, .search = {Search::count, 1}, .group = Group::sorted_set,
  .since = "6.2.0",
  .complexity = "O(N*K+M*log(M)) where N is the size of the smallest set, K the number of sets and M the size of the "
    "result", .summary = "Returns the members that all sorted sets have.", .key_use = "RO access")
COMMAND(zintercard, "zintercard", "numkeys key [key ...] [LIMIT limit]", -3, kReadonly | kMovableKeys | kLongRunning,
  Routing::slot, .search = {Search::count, 1}, .group = Group::sorted_set, .since = "7.0.0",
  .complexity = "O(N*K) where N is the size of the smallest set and K the number of sets",
  .summary = "Counts the members that all sorted sets have, up to a limit.", .key_use = "RO access")
COMMAND(zinterstore, "zinterstore",
  "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]", -4,
  kWrite | kDenyOom | kMovableKeys | kLongRunning | kStoresResult, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .search = {Search::count, 2}, .group = Group::sorted_set, .since = "2.0.0",
  .complexity = "O(N*K+M*log(M)) where N is the size of the smallest set, K the number of sets and M the size of the "
    "result", .summary = "Stores the members that all sorted sets have.", .key_use = "OW update; RO access")
COMMAND(zlexcount, "zlexcount", "key min max", 4, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::sorted_set, .since = "2.8.9", .complexity = "O(log(N)) where N is the number of members",
  .summary = "Counts the members within a range in the order of their bytes.", .key_use = "RO access")
COMMAND(zmpop, "zmpop", "numkeys key [key ...] <MIN | MAX> [COUNT count]", -4,
  kWrite | kMovableKeys | kApartFirst | kLongRunning, Routing::slot, .search = {Search::count, 1},
  .group = Group::sorted_set, .since = "7.0.0",
  .complexity = "O(K+M*log(N)) where K is the number of keys, M that of the members returned and N the size of the set",
  .summary = "Takes the lowest or highest members of the first sorted set that has any.", .key_use = "RW access delete")
COMMAND(zmscore, "zmscore", "key member [member ...]", -3, kReadonly | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "6.2.0",
  .complexity = "O(N) where N is the number of members named", .summary = "Returns the scores of several members.",
  .key_use = "RO access")
COMMAND(zpopmax, "zpopmax", "key [count]", -2, kWrite | kFast | kLongWithCount, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "5.0.0",
  .complexity = "O(M*log(N)) where M is the number of members returned and N that of all",
  .summary = "Takes the members with the highest scores.", .key_use = "RW access delete")
COMMAND(zpopmin, "zpopmin", "key [count]", -2, kWrite | kFast | kLongWithCount, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "5.0.0",
  .complexity = "O(M*log(N)) where M is the number of members returned and N that of all",
  .summary = "Takes the members with the lowest scores.", .key_use = "RW access delete")
COMMAND(zrandmember, "zrandmember", "key [count [WITHSCORES]]", -2, kReadonly | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "6.2.0",
  .complexity = "O(N) where N is the number of members returned", .summary = "Returns random members.",
  .key_use = "RO access", .tips = "nondeterministic_output")
COMMAND(zrange, "zrange", "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]", -4,
  kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::sorted_set,
  .since = "1.2.0", .complexity = "O(log(N)+M) where N is the number of members and M that of those returned",
  .summary = "Returns the members within a range of ranks, scores or bytes.", .key_use = "RO access")
COMMAND(zrangebylex, "zrangebylex", "key min max [LIMIT offset count]", -4, kReadonly | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "2.8.9",
  .complexity = "O(log(N)+M) where N is the number of members and M that of those returned",
  .summary = "Returns the members within a range in the order of their bytes.", .key_use = "RO access",
  .deprecated = "6.2.0 ZRANGE with BYLEX")
COMMAND(zrangebyscore, "zrangebyscore", "key min max [WITHSCORES] [LIMIT offset count]", -4,
  kReadonly | kLongRunning | kScoreRange, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::sorted_set, .since = "1.0.5",
  .complexity = "O(log(N)+M) where N is the number of members and M that of those returned",
  .summary = "Returns the members within a range of scores.", .key_use = "RO access",
  .deprecated = "6.2.0 ZRANGE with BYSCORE")
COMMAND(zrangestore, "zrangestore", "destination source min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]", -5,
  kWrite | kDenyOom | kLongRunning | kStoresResult, Routing::slot, .first_key = 1, .last_key = 2, .step = 1,
  .group = Group::sorted_set, .since = "6.2.0",
  .complexity = "O(log(N)+M) where N is the number of members and M that of those stored",
  .summary = "Stores the members within a range of ranks, scores or bytes in another key.",
  .key_use = "OW update; RO access")
COMMAND(zrank, "zrank", "key member [WITHSCORE]", -3, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::sorted_set, .since = "2.0.0", .complexity = "O(log(N)) where N is the number of members",
  .summary = "Returns the rank of a member, counted from the lowest score.", .key_use = "RO access")
COMMAND(zrem, "zrem", "key member [member ...]", -3, kWrite | kFast, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .group = Group::sorted_set, .since = "1.2.0",
  .complexity = "O(M*log(N)) where M is the number of members named and N that of all",
  .summary = "Removes members, and the key with the last of them.", .key_use = "RW delete")
COMMAND(zremrangebylex, "zremrangebylex", "key min max", 4, kWrite | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "2.8.9",
  .complexity = "O(log(N)+M) where N is the number of members and M that of those removed",
  .summary = "Removes the members within a range in the order of their bytes.", .key_use = "RW delete")
COMMAND(zremrangebyrank, "zremrangebyrank", "key start stop", 4, kWrite | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "2.0.0",
  .complexity = "O(log(N)+M) where N is the number of members and M that of those removed",
  .summary = "Removes the members within a range of ranks.", .key_use = "RW delete")
COMMAND(zremrangebyscore, "zremrangebyscore", "key min max", 4, kWrite | kLongRunning | kScoreRange, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "1.2.0",
  .complexity = "O(log(N)+M) where N is the number of members and M that of those removed",
  .summary = "Removes the members within a range of scores.", .key_use = "RW delete")
COMMAND(zrevrange, "zrevrange", "key start stop [WITHSCORES]", -4, kReadonly | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "1.2.0",
  .complexity = "O(log(N)+M) where N is the number of members and M that of those returned",
  .summary = "Returns the members within a range of ranks, the highest first.", .key_use = "RO access",
  .deprecated = "6.2.0 ZRANGE with REV")
COMMAND(zrevrangebylex, "zrevrangebylex", "key max min [LIMIT offset count]", -4, kReadonly | kLongRunning,
  Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "2.8.9",
  .complexity = "O(log(N)+M) where N is the number of members and M that of those returned",
  .summary = "Returns the members within a range in the reverse order of their bytes.", .key_use = "RO access",
  .deprecated = "6.2.0 ZRANGE with REV and BYLEX")
COMMAND(zrevrangebyscore, "zrevrangebyscore", "key max min [WITHSCORES] [LIMIT offset count]", -4,
  kReadonly | kLongRunning | kScoreRange, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::sorted_set, .since = "2.2.0",
  .complexity = "O(log(N)+M) where N is the number of members and M that of those returned",
  .summary = "Returns the members within a range of scores, the highest first.", .key_use = "RO access",
  .deprecated = "6.2.0 ZRANGE with REV and BYSCORE")
COMMAND(zrevrank, "zrevrank", "key member [WITHSCORE]", -3, kReadonly | kFast, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "2.0.0",
  .complexity = "O(log(N)) where N is the number of members",
  .summary = "Returns the rank of a member, counted from the highest score.", .key_use = "RO access")
COMMAND(zscan, "zscan", "key cursor [MATCH pattern] [COUNT count]", -3, kReadonly | kLongRunning, Routing::slot,
  .first_key = 1, .last_key = 1, .step = 1, .group = Group::sorted_set, .since = "2.8.0",
  .complexity = "O(1) for each call; O(N) for a whole walk over N members",
  .summary = "Iterates over the members and scores of a sorted set.", .key_use = "RO access",
  .tips = "nondeterministic_output")
COMMAND(zscore, "zscore", "key member", 3, kReadonly | kFast, Routing::slot, .first_key = 1, .last_key = 1, .step = 1,
  .group = Group::sorted_set, .since = "1.2.0", .complexity = "O(1)", .summary = "Returns the score of a member.",
  .key_use = "RO access")
COMMAND(zunion, "zunion",
  "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]", -3,
  kReadonly | kMovableKeys | kLongRunning, Routing::slot, .search = {Search::count, 1}, .group = Group::sorted_set,
  .since = "6.2.0", .complexity = "O(N+M*log(M)) where N is the number of members of all sets and M that of the result",
  .summary = "Returns the members that any of the sorted sets has.", .key_use = "RO access")
COMMAND(zunionstore, "zunionstore",
  "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]", -4,
  kWrite | kDenyOom | kMovableKeys | kLongRunning | kStoresResult, Routing::slot, .first_key = 1, .last_key = 1,
  .step = 1, .search = {Search::count, 2}, .group = Group::sorted_set, .since = "2.0.0",
  .complexity = "O(N+M*log(M)) where N is the number of members of all sets and M that of the result",
  .summary = "Stores the members that any of the sorted sets has.", .key_use = "OW update; RO access")
