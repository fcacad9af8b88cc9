#include "tests/sim/clients/container_calls.h"

#include <algorithm>
#include <array>

#include "base/text.h"

namespace chainring::sim {
namespace {

using Command = Operation::Command;

const std::vector<std::string> kGroups = {"{key1}list", "{key2}hash", "{key4}set", "{key5}zset", "{count0}stream"};
// Longer than a piece of a copy, and more elements than a node looks at in a turn.
const std::vector<std::string> kLongGroups = {"{key1}long-list", "{key1}long-hash"};
constexpr std::string_view kLongElements = "2500";
constexpr std::string_view kLongElementBytes = "450";

// The first line of a script tells what it does when the judge shows it.
constexpr std::string_view kMoveElement = R"(-- moves an element
local element = redis.call('LPOP', KEYS[1])
if element then redis.call('RPUSH', KEYS[2], element) end
return element)";
constexpr std::string_view kCompareAndSet = R"(-- compares and sets
if (redis.call('HGET', KEYS[1], ARGV[1]) or '0') ~= ARGV[2] then return 0 end
redis.call('HSET', KEYS[1], ARGV[1], ARGV[3])
return 1)";
constexpr std::string_view kCountInBoth = R"(-- counts in both
local count = redis.call('HINCRBY', KEYS[1], 'n', 1)
redis.call('HSET', KEYS[2], 'last', count)
return count)";
constexpr std::string_view kSwapSets = R"(-- swaps smallest and greatest
local least = redis.call('ZPOPMIN', KEYS[1])
local most = redis.call('ZPOPMAX', KEYS[2])
if least[1] then redis.call('ZADD', KEYS[2], least[2], least[1]) end
if most[1] then redis.call('ZADD', KEYS[1], most[2], most[1]) end
return {least[1], most[1]})";
constexpr std::string_view kFillList = R"(-- fills a list
redis.call('DEL', KEYS[1])
local rest = string.rep('.', ARGV[3])
for i = 1, ARGV[2] do redis.call('RPUSH', KEYS[1], ARGV[1] .. ' ' .. i .. rest) end
return redis.call('LLEN', KEYS[1]))";
constexpr std::string_view kFillHash = R"(-- fills a hash
local rest = string.rep('.', ARGV[3])
for i = 1, ARGV[2] do redis.call('HSET', KEYS[1], 'f' .. i, ARGV[1] .. ' ' .. i .. rest) end
return redis.call('HLEN', KEYS[1]))";

bool is_in_groups(const std::vector<std::string>& groups, const std::string& group) {
  return std::find(groups.begin(), groups.end(), group) != groups.end();
}

Command eval(std::string_view script, const std::string& a, const std::string& b, std::vector<std::string> args = {}) {
  Command command = {"EVAL", std::string(script), "2", a, b};
  std::move(args.begin(), args.end(), std::back_inserter(command));
  return command;
}

// What is drawn for one command: two keys of the group, a word that is used once, and small numbers.
struct Draw {
  std::string a, b;
  std::string value;
  uint64_t number = 0;    // below 6
  std::string some = {};  // a member, field or score that others use, too
};

// Each has as many chances as rows.
template <size_t kCount>
Command one_of(const std::array<Command, kCount>& commands, Random& random) {
  return commands[random.below(kCount)];
}

Command draw_for_list(const Draw& draw, Random& random) {
  const auto& [a, b, value, number, some] = draw;
  if (random.percent(12)) return eval(kMoveElement, a, b);
  return one_of(std::array<Command, 16>{{{"RPUSH", a, value},
                                         {"RPUSH", a, value},
                                         {"RPUSH", a, value, value + "+"},
                                         {"LPUSH", a, value},
                                         {"LPOP", a},
                                         {"LPOP", a},
                                         {"LPOP", a, "2"},
                                         {"RPOP", a},
                                         {"LMOVE", a, b, "LEFT", "RIGHT"},
                                         {"LMOVE", a, b, "RIGHT", "LEFT"},
                                         {"LTRIM", a, "-6", "-1"},
                                         {"LSET", a, some, value},
                                         {"LRANGE", a, "0", "-1"},
                                         {"LRANGE", a, "0", "-1"},
                                         {"LLEN", b},
                                         {"RENAME", a, b}}},
                random);
}

Command draw_for_hash(const Draw& draw, Random& random) {
  const auto& [a, b, value, number, some] = draw;
  if (random.percent(20))
    return eval(kCompareAndSet, a, b, {"state", concat(number / 2), concat((number / 2 + 1) % 3)});
  if (random.percent(10)) return eval(kCountInBoth, a, b);
  return one_of(std::array<Command, 10>{{{"HSET", a, some, value},
                                         {"HSET", a, some, value, "other", value},
                                         {"HSETNX", a, some, value},
                                         {"HINCRBY", a, "n", "1"},
                                         {"HINCRBY", a, "n", "1"},
                                         {"HDEL", a, some, "other"},
                                         {"HGETALL", a},
                                         {"HGETALL", a},
                                         {"HGET", a, "n"},
                                         {"COPY", a, b, "REPLACE"}}},
                random);
}

Command draw_for_set(const Draw& draw, Random& random) {
  const auto& [a, b, value, number, some] = draw;
  return one_of(std::array<Command, 12>{{{"SADD", a, value},
                                         {"SADD", a, value},
                                         {"SADD", a, some, value},
                                         {"SADD", a, some},
                                         {"SREM", a, some},
                                         {"SPOP", a},
                                         {"SPOP", a},
                                         {"SPOP", a},
                                         {"SRANDMEMBER", a},
                                         {"SMOVE", a, b, some},
                                         {"SMEMBERS", a},
                                         {"SINTERSTORE", a, a, b}}},
                random);
}

Command draw_for_sorted_set(const Draw& draw, Random& random) {
  const auto& [a, b, value, number, some] = draw;
  if (random.percent(10)) return eval(kSwapSets, a, b);
  return one_of(std::array<Command, 10>{{{"ZADD", a, some, value},
                                         {"ZADD", a, some, value},
                                         {"ZADD", a, "GT", "CH", some, "m"},
                                         {"ZINCRBY", a, "1.5", "m"},
                                         {"ZPOPMIN", a},
                                         {"ZPOPMIN", a, "2"},
                                         {"ZREM", a, "m"},
                                         {"ZRANGE", a, "0", "-1", "WITHSCORES"},
                                         {"ZRANGE", a, "0", "-1", "WITHSCORES"},
                                         {"ZRANGESTORE", b, a, "0", "3"}}},
                random);
}

Command draw_for_stream(const Draw& draw, Random& random) {
  const auto& [a, b, value, number, some] = draw;
  return one_of(std::array<Command, 16>{{{"XADD", a, "1-*", "f", value},  // the next sequence number, not the time
                                         {"XADD", a, "1-*", "f", value},
                                         {"XADD", a, "MAXLEN", "8", "1-*", "f", value},
                                         {"XGROUP", "CREATE", a, "g", "0", "MKSTREAM"},
                                         {"XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", a, ">"},
                                         {"XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", a, ">"},
                                         {"XACK", a, "g", "1-" + some, "1-1"},
                                         {"XDEL", a, "1-" + some},
                                         {"XNACK", a, "g", "FAIL", "IDS", "1", "1-" + some},
                                         {"XACKDEL", a, "g", "ACKED", "IDS", "2", "1-" + some, "1-1"},
                                         {"XTRIM", a, "MAXLEN", "4", "DELREF"},
                                         {"XREAD", "STREAMS", a, "+"},
                                         {"XRANGE", a, "-", "+"},
                                         {"XRANGE", a, "-", "+"},
                                         {"XPENDING", a, "g"},
                                         {"XLEN", a}}},
                random);
}

Command draw_for_long(const Draw& draw, bool list, Random& random) {
  const auto& [a, b, value, number, some] = draw;
  if (random.percent(25)) {
    return eval(list ? kFillList : kFillHash, a, b,
                {value, std::string(kLongElements), std::string(kLongElementBytes)});
  }
  const std::string place = concat(random.below(2500));
  if (list) {
    return one_of(std::array<Command, 8>{{{"LPOP", a, "50"},
                                          {"RPUSH", a, value},
                                          {"LSET", a, place, value},
                                          {"LTRIM", a, "100", "-100"},
                                          {"LMOVE", a, b, "RIGHT", "LEFT"},
                                          {"LRANGE", a, "0", "-1"},
                                          {"RENAME", a, b},
                                          {"COPY", a, b, "REPLACE"}}},
                  random);
  }
  return one_of(std::array<Command, 8>{{{"HSET", a, "f" + place, value},
                                        {"HINCRBY", a, "n", "1"},
                                        {"HDEL", a, "f" + place},
                                        {"HDEL", a, "f1", "f2", "f3"},
                                        {"HGETALL", a},
                                        {"HGET", b, "f" + place},
                                        {"RENAME", a, b},
                                        {"COPY", a, b, "REPLACE"}}},
                random);
}

}  // namespace

std::vector<std::string> container_groups() { return kGroups; }
std::vector<std::string> long_container_groups() { return kLongGroups; }

bool is_container_group(const std::string& group) {
  return is_in_groups(kGroups, group) || is_long_container_group(group);
}

bool is_long_container_group(const std::string& group) { return is_in_groups(kLongGroups, group); }

Command draw_container_command(const std::string& group, const std::string& value, Random& random) {
  Draw draw = {.a = group + ":a", .b = group + ":b", .value = value, .number = random.below(6)};
  if (random.percent(30)) std::swap(draw.a, draw.b);
  draw.some = concat(draw.number);
  if (is_in_groups(kLongGroups, group)) return draw_for_long(draw, group.ends_with("list"), random);
  if (random.percent(2)) return {"DEL", draw.a};
  if (group.ends_with("list")) return draw_for_list(draw, random);
  if (group.ends_with("hash")) return draw_for_hash(draw, random);
  if (group.ends_with("zset")) return draw_for_sorted_set(draw, random);
  if (group.ends_with("set")) return draw_for_set(draw, random);
  return draw_for_stream(draw, random);
}

std::vector<Command> container_reads(const std::string& group) {
  std::vector<Command> reads;
  for (const std::string_view half : {":a", ":b"}) {
    const std::string key = concat(group, half);
    if (group.ends_with("list")) {
      reads.push_back({"LRANGE", key, "0", "-1"});
    } else if (group.ends_with("hash")) {
      reads.push_back({"HGETALL", key});
    } else if (group.ends_with("zset")) {
      reads.push_back({"ZRANGE", key, "0", "-1", "WITHSCORES"});
    } else if (group.ends_with("set")) {
      reads.push_back({"SMEMBERS", key});
    } else {
      reads.push_back({"XRANGE", key, "-", "+"});
    }
  }
  return reads;
}

bool always_changes(const Command& command) {
  static const std::vector<std::string> names = {"RPUSH", "LPUSH", "HINCRBY", "ZINCRBY", "XADD"};
  return is_in_groups(names, command[0]);
}

}  // namespace chainring::sim
