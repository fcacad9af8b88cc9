#include <algorithm>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/command/command.h"
#include "protocol/command/command_docs.h"
#include "protocol/command/differences.h"
#include "protocol/command/words.h"

#include <catch2/catch.hpp>

#include "tests/support/source_path.h"

namespace chainring::protocol {
namespace {

using Args = std::vector<std::string_view>;

// Lines of testdata/record_redis_commands.py by command, from a server's COMMAND INFO.
using Lines = std::map<std::string, std::string>;

Lines redis_lines() {
  Lines lines;
  std::ifstream file(chainring::testing::source_path("tests/protocol/testdata/redis-7.0-commands.txt"));
  for (std::string line; std::getline(file, line);) lines[line.substr(0, line.find(' '))] = line;
  return lines;
}

std::string texts(const ReplyValue& list, bool sorted) {
  std::vector<std::string> items;
  for (const ReplyValue& item : list.items) items.push_back(item.text);
  if (sorted) std::sort(items.begin(), items.end());
  std::string out;
  for (const std::string& item : items) append_text(out, out.empty() ? "" : " ", item);
  return out;
}

const ReplyValue& field(const ReplyValue& map, std::string_view name) {
  for (size_t i = 0; i < map.items.size(); i += 2) {
    if (map.items[i].text == name) return map.items[i + 1];
  }
  FAIL("no field " << name);
  static const ReplyValue kNone;
  return kNone;
}

// As record_redis_commands.py writes them.
std::string begin_of(const ReplyValue& search) {
  const std::string& type = field(search, "type").text;
  const ReplyValue& spec = field(search, "spec");
  if (type == "keyword") return concat(field(spec, "keyword").text, " from ", field(spec, "startfrom").integer);
  return type == "index" ? std::to_string(field(spec, "index").integer) : "unknown";
}
std::string find_of(const ReplyValue& search) {
  const std::string& type = field(search, "type").text;
  if (type != "range") return type == "keynum" ? ", counted" : "";
  const ReplyValue& spec = field(search, "spec");
  const int64_t limit = field(spec, "limit").integer;
  return concat(", ", field(spec, "lastkey").integer, ", ", field(spec, "keystep").integer,
                limit == 0 ? "" : concat(", 1/", limit));
}

void add_line(const ReplyValue& command, Lines& lines) {
  const std::vector<ReplyValue>& parts = command.items;
  REQUIRE(parts.size() == 10);
  const std::string name = parts[0].text;
  std::string line =
      concat(name, ' ', parts[1].integer, " [", texts(parts[2], true), "] ", parts[3].integer, ' ', parts[4].integer,
             ' ', parts[5].integer, " [", texts(parts[6], true), "] [", texts(parts[7], false), ']');
  for (const ReplyValue& spec : parts[8].items) {
    append_text(line, " [", texts(field(spec, "flags"), false), ", ", begin_of(field(spec, "begin_search")),
                find_of(field(spec, "find_keys")), ']');
  }
  lines[name] = line;
  for (const ReplyValue& sub : parts[9].items) add_line(sub, lines);
}

Lines our_lines() {
  std::string out;
  ReplyWriter reply(out, RespVersion::resp3);
  const Args args = {"COMMAND"};
  answer_command(*find_command(args), args, reply);
  ReplyValue value;
  REQUIRE(parse_reply(out, value).state == ReplyExtent::State::ready);
  Lines lines;
  for (const ReplyValue& command : value.items) add_line(command, lines);
  return lines;
}

std::vector<size_t> keys_of(const Args& args) {
  std::vector<size_t> positions;
  key_positions(*find_command(args), args, positions);
  return positions;
}

// The names of the rows for which `wanted` is true, separated by spaces.
template <class Predicate>
std::string names_if(Predicate wanted) {
  std::string names;
  for (const CommandSpec& row : command_table()) {
    if (wanted(row)) append_text(names, names.empty() ? "" : " ", row.name);
  }
  return names;
}

std::string names_with(uint64_t flag) {
  return names_if([flag](const CommandSpec& row) { return row.has(flag); });
}

}  // namespace

TEST_CASE("command_table: says of Redis' commands what Redis says of them") {
  // What Redis 7.2 or Chainring has in another way than the Redis 7.0 that was recorded.
  const std::map<std::string, std::string> known = {
      {"wait",
       "wait 3 [blocking] 0 0 0 [@blocking @connection @slow] "
       "[request_policy:all_shards response_policy:agg_min]"},  // 7.2: allowed in scripts
      {"command|getkeys", "command|getkeys -3 [loading stale] 0 0 0 [@connection @slow] []"},  // 7.2: keyless commands
      {"command|getkeysandflags", "command|getkeysandflags -3 [loading stale] 0 0 0 [@connection @slow] []"},
      {"zrank", "zrank -3 [fast readonly] 1 1 1 [@fast @read @sortedset] [] [RO access, 1, 0, 1]"},  // 7.2: WITHSCORE
      {"zrevrank", "zrevrank -3 [fast readonly] 1 1 1 [@fast @read @sortedset] [] [RO access, 1, 0, 1]"},
      {"blmove",
       "blmove 6 [blocking denyoom write] 1 2 1 [@blocking @list @slow @write] [] [RW access delete, 1, 0, 1] [RW "
       "insert, 2, 0, 1]"},  // 7.2: allowed in scripts
      {"blpop", "blpop -3 [blocking write] 1 -2 1 [@blocking @list @slow @write] [] [RW access delete, 1, -2, 1]"},
      {"brpop", "brpop -3 [blocking write] 1 -2 1 [@blocking @list @slow @write] [] [RW access delete, 1, -2, 1]"},
      {"brpoplpush",
       "brpoplpush 4 [blocking denyoom write] 1 2 1 [@blocking @list @slow @write] [] [RW access delete, 1, 0, 1] [RW "
       "insert, 2, 0, 1]"},
      {"bzpopmax",
       "bzpopmax -3 [blocking fast write] 1 -2 1 [@blocking @fast @sortedset @write] [] [RW access delete, 1, -2, 1]"},
      {"bzpopmin",
       "bzpopmin -3 [blocking fast write] 1 -2 1 [@blocking @fast @sortedset @write] [] [RW access delete, 1, -2, 1]"},
      {"exec", "exec 1 [loading noscript stale] 0 0 0 [@slow @transaction] []"},  // the slow log shows it
      // Without no_async_loading: nothing is loaded beside data that is served.
      {"bgsave", "bgsave -1 [admin noscript] 0 0 0 [@admin @dangerous @slow] []"},
      {"save", "save 1 [admin no_multi noscript] 0 0 0 [@admin @dangerous @slow] []"},
      {"psync", "psync -3 [admin no_multi noscript] 0 0 0 [@admin @dangerous @slow] []"},
      {"sync", "sync 1 [admin no_multi noscript] 0 0 0 [@admin @dangerous @slow] []"},
  };
  const Lines redis = redis_lines();
  size_t compared = 0;
  for (const auto& [name, line] : our_lines()) {
    const auto expected = redis.find(name);
    if (expected == redis.end()) continue;
    const auto changed = known.find(name);
    CHECK(line == (changed == known.end() ? expected->second : changed->second));
    ++compared;
  }
  CHECK(compared > 250);
}

TEST_CASE("absent_commands: with the table, all commands of Redis") {
  std::vector<std::string_view> absent;
  for (const Difference& group : absent_commands()) {
    for (const std::string_view name : split_words(group.command, ' ')) {
      CHECK(find_command(name) == nullptr);
      absent.push_back(name);
    }
  }
  for (const auto& [name, line] : redis_lines()) {
    INFO(name);
    const std::string_view container = std::string_view(name).substr(0, name.find('|'));
    const bool explained = std::find(absent.begin(), absent.end(), name) != absent.end() ||
                           std::find(absent.begin(), absent.end(), container) != absent.end();
    CHECK(explained == (find_command(name) == nullptr));
  }
}

TEST_CASE("unknown_command: begins as in Redis, and names the feature that is not implemented") {
  const auto error = [](std::string_view name) { return unknown_command(std::vector<std::string_view>{name, "k"}); };
  CHECK(error("Ft.Search") ==
        "ERR unknown command 'Ft.Search', with args beginning with: 'k' (Chainring does not implement search.)");
  for (const std::string_view name :
       {"JSON.GET", "ts.add", "BF.ADD", "CF.ADD", "CMS.QUERY", "TOPK.ADD", "TDIGEST.ADD", "VADD", "ARSET"}) {
    INFO(name);
    CHECK(error(name).find("(Chainring does not implement ") != std::string::npos);
  }
  for (const std::string_view name : {"json", "jsonget", "xjson.get", "vaddx", "ar"})
    CHECK(error(name).ends_with("'k' "));
}

TEST_CASE("differences: are those of commands that exist") {
  for (const Difference& difference : differences()) {
    for (const std::string_view name : split_words(difference.command, ' ')) CHECK(find_command(name) != nullptr);
  }
}

TEST_CASE("command_table: our own commands are marked by their version") {
  const Lines redis = redis_lines();
  const std::vector<std::string_view> newer = {"client|no-touch",
                                               "client|setinfo",
                                               "cluster|myshardid",
                                               "cluster|slot-stats",
                                               "delex",
                                               "delifeq",
                                               "digest",
                                               "hexpire",
                                               "hexpireat",
                                               "hexpiretime",
                                               "hgetdel",
                                               "hgetex",
                                               "hpersist",
                                               "hpexpire",
                                               "hpexpireat",
                                               "hpexpiretime",
                                               "hpttl",
                                               "hsetex",
                                               "httl",
                                               "increx",
                                               "msetex",
                                               "waitaof",
                                               "xackdel",
                                               "xdelex",
                                               "xnack"};
  for (const CommandSpec& row : command_table()) {
    if (redis.contains(std::string(row.name))) continue;
    INFO(row.name);
    const bool newer_redis =
        std::find(newer.begin(), newer.end(), row.name) != newer.end() || row.name.starts_with("hotkeys");
    const bool of_sentinel = row.name.starts_with("sentinel");  // a server that is no Sentinel does not list them
    CHECK((newer_redis || of_sentinel || row.since.starts_with("0.")));
  }
}

TEST_CASE("command_table: rows are sorted and consistent") {
  const auto table = command_table();
  REQUIRE(table.size() == kCommandCount);
  for (size_t i = 0; i < table.size(); ++i) {
    const CommandSpec& row = table[i];
    INFO(row.name);
    if (i > 0) CHECK(table[i - 1].name < row.name);
    CHECK(&command(row.id) == &row);
    CHECK(row.arity != 0);
    CHECK((row.first_key != 0 || row.search.kind != KeySearch::Kind::none) == !row.key_use.empty());
    CHECK((row.search.kind != KeySearch::Kind::none) == ((row.flags & kMovableKeys) != 0));
    CHECK((row.first_key == 0) == (row.step == 0));
    const bool by_key = row.routing == Routing::slot || row.routing == Routing::split_sum ||
                        row.routing == Routing::split_values || row.routing == Routing::split_ok;
    if (by_key && row.id != CommandId::ring_export) CHECK(takes_keys(row));  // that one names its slot
    if (row.routing != Routing::slot && by_key) CHECK(row.first_key > 0);
    if ((row.flags & kContainer) != 0) CHECK(row.name.find('|') == std::string_view::npos);
    CHECK_FALSE(row.summary.empty());
    CHECK(row.summary.back() == '.');
  }
}

TEST_CASE("command_table: a command in one slot is fast, is flagged as long, or is listed here as short") {
  // A new command that fails this test needs kLongRunning, unless it takes little time whatever its keys hold.
  const auto is_unflagged = [](const CommandSpec& row) {
    return row.routing == Routing::slot && !row.has(kFast | kLongRunning | kLongWithCount | kLongWithString);
  };
  CHECK(names_if(is_unflagged) ==
        "blmove brpoplpush geodist lmove msetex msetnx object|encoding object|refcount "
        "psetex rename rpoplpush set setbit setex setrange substr xgroup|create xgroup|createconsumer xgroup|setid");
  CHECK(names_if([](const CommandSpec& row) { return row.has(kFast) && row.has(kLongRunning); }) == "xautoclaim");
  CHECK(names_with(kLongWithCount) == "lpop rpop spop zpopmax zpopmin");
  CHECK(names_with(kLongWithString) == "digest get getdel getex getrange getset mget");
}

TEST_CASE("command_table: the internal flags are on the commands that need them") {
  CHECK(names_with(kStoresResult) ==
        "geosearchstore sdiffstore sinterstore sunionstore zdiffstore zinterstore zrangestore zunionstore");
  CHECK(names_with(kScoreRange) == "zcount zrangebyscore zremrangebyscore zrevrangebyscore");
  CHECK(names_with(kNamesChannels) == "spublish ssubscribe sunsubscribe");
  CHECK(names_if(is_function) == "fcall fcall_ro");
}

TEST_CASE("command_table: flags and types agree with the documentation") {
  const std::map<Group, ValueType> types = {
      {Group::string, ValueType::string}, {Group::bitmap, ValueType::string}, {Group::hyperloglog, ValueType::string},
      {Group::list, ValueType::list},     {Group::set, ValueType::set},       {Group::sorted_set, ValueType::zset},
      {Group::geo, ValueType::zset},      {Group::hash, ValueType::hash},     {Group::stream, ValueType::stream}};
  for (const CommandSpec& row : command_table()) {
    INFO(row.name);
    CHECK(row.type == (types.contains(row.group) ? std::optional(types.at(row.group)) : std::nullopt));
    CHECK(row.has(kLockCommand) == (row.group == Group::lock));
    CHECK(row.has(kRingCommand) == row.name.starts_with("ring|"));
    CHECK(takes_keys(row) == (!row.key_use.empty() && row.key_use != "not_key"));
    // COMMAND describes PFCOUNT as Redis does, where it stores its count in the value.
    if (reads_named_keys(row) && row.id != CommandId::pfcount) CHECK(row.key_use.starts_with("RO"));
  }
}

TEST_CASE("find_command: by name in any case, of containers the subcommand") {
  CHECK(find_command(Args{"get"})->id == CommandId::get);
  CHECK(find_command(Args{"GeT", "k"})->id == CommandId::get);
  CHECK(find_command(Args{"CLIENT", "ID"})->id == CommandId::client_id);
  CHECK(find_command(Args{"client", "no-EVICT", "on"})->id == CommandId::client_no_evict);
  CHECK(find_command(Args{"CLIENT", "NOSUCH"})->id == CommandId::client);
  CHECK(find_command(Args{"CLIENT"})->id == CommandId::client);
  CHECK(find_command(Args{"COMMAND"})->id == CommandId::command);
  CHECK(find_command(Args{"GET", "ID"})->id == CommandId::get);
  CHECK(find_command(Args{"LOCK", "acquire", "k", "o", "TTL", "1"})->id == CommandId::lock_acquire);
  for (const CommandSpec& row : command_table()) CHECK(find_command(row.name) == &row);
}

TEST_CASE("find_command: what is not there is not found") {
  for (const std::string_view name : {"", "nosuch", "ge", "gett", "client|id", "bgrewriteaof", "|", "CLIENT|"}) {
    CHECK(find_command(Args{name}) == nullptr);
  }
  CHECK(find_command(Args{std::string_view("get\0", 4)}) == nullptr);
  CHECK(find_command("client|nosuch") == nullptr);
  CHECK(find_command(Args{"CLIENT", ""})->id == CommandId::client);
  CHECK(find_command(Args{"CLIENT", "ID|"})->id == CommandId::client);
}

TEST_CASE("arity_fits: exactly, or at least") {
  CHECK(arity_fits(command(CommandId::get), 2));
  CHECK_FALSE(arity_fits(command(CommandId::get), 3));
  CHECK_FALSE(arity_fits(command(CommandId::get), 1));
  CHECK(arity_fits(command(CommandId::set), 3));
  CHECK(arity_fits(command(CommandId::set), 7));
  CHECK_FALSE(arity_fits(command(CommandId::set), 2));
}

TEST_CASE("key_positions: first, last and step") {
  CHECK(keys_of({"GET", "a"}) == std::vector<size_t>{1});
  CHECK(keys_of({"SET", "a", "b", "EX", "1"}) == std::vector<size_t>{1});
  CHECK(keys_of({"MGET", "a", "b", "c"}) == std::vector<size_t>{1, 2, 3});
  CHECK(keys_of({"MSET", "a", "1", "b", "2"}) == std::vector<size_t>{1, 3});
  CHECK(keys_of({"RENAME", "a", "b"}) == std::vector<size_t>{1, 2});
  CHECK(keys_of({"OBJECT", "ENCODING", "a"}) == std::vector<size_t>{2});
  CHECK(keys_of({"LOCK", "TOKEN", "a", "owner"}) == std::vector<size_t>{2});
  CHECK(keys_of({"MEMORY", "USAGE", "a", "SAMPLES", "5"}) == std::vector<size_t>{2});
  CHECK(keys_of({"BLPOP", "a", "b", "0"}) == std::vector<size_t>{1, 2});
  CHECK(keys_of({"BITOP", "AND", "a", "b", "c"}) == std::vector<size_t>{2, 3, 4});
  CHECK(keys_of({"PING"}).empty());
  CHECK(keys_of({"CLUSTER", "KEYSLOT", "a"}).empty());
}

TEST_CASE("key_positions: behind their number") {
  CHECK(keys_of({"EVAL", "return 1", "2", "a", "b", "c"}) == std::vector<size_t>{3, 4});
  CHECK(keys_of({"EVAL", "return 1", "0", "a"}).empty());
  CHECK(keys_of({"LMPOP", "1", "a", "LEFT"}) == std::vector<size_t>{2});
  CHECK(keys_of({"BZMPOP", "0", "2", "a", "b", "MIN"}) == std::vector<size_t>{3, 4});
  CHECK(keys_of({"ZUNIONSTORE", "to", "2", "a", "b", "WEIGHTS", "1", "2"}) == std::vector<size_t>{1, 3, 4});
}

TEST_CASE("key_positions: pairs after their number") {
  CHECK(keys_of({"MSETEX", "2", "a", "1", "b", "2", "EX", "5"}) == std::vector<size_t>{2, 4});
  std::vector<size_t> positions;
  for (const std::string_view number : {"0", "2", "9223372036854775807"}) {
    const Args args = {"MSETEX", number, "a", "1", "b"};
    CHECK_FALSE(key_positions(*find_command(args), args, positions));
    CHECK(positions.empty());
  }
}

TEST_CASE("key_positions: a number that does not fit leaves the rest to the handler") {
  std::vector<size_t> positions;
  for (const std::string_view number : {"4", "-1", "x", "", "9223372036854775807", "99999999999999999999"}) {
    const Args args = {"ZUNIONSTORE", "to", number, "a", "b", "c"};
    CHECK_FALSE(key_positions(*find_command(args), args, positions));
    CHECK(positions == std::vector<size_t>{1});
  }
}

TEST_CASE("key_positions: behind STREAMS, the first half") {
  CHECK(keys_of({"XREAD", "COUNT", "1", "streams", "a", "b", "0", "0"}) == std::vector<size_t>{4, 5});
  CHECK(keys_of({"XREADGROUP", "GROUP", "STREAMS", "x", "STREAMS", "a", ">"}) == std::vector<size_t>{5});
  std::vector<size_t> positions;
  for (const Args& args : {Args{"XREAD", "STREAMS", "a", "b", "0"}, Args{"XREAD", "COUNT", "1", "BLOCK"}}) {
    CHECK_FALSE(key_positions(*find_command(args), args, positions));
  }
}

TEST_CASE("key_positions: behind STORE") {
  CHECK(keys_of({"SORT", "a"}) == std::vector<size_t>{1});
  CHECK(keys_of({"SORT", "a", "BY", "STORE", "GET", "STORE", "STORE", "b"}) == std::vector<size_t>{1, 7});
  CHECK(keys_of({"SORT", "a", "STORE", "b", "STORE", "c"}) == std::vector<size_t>{1, 5});
  CHECK(keys_of({"SORT_RO", "a", "STORE", "b"}) == std::vector<size_t>{1});
  CHECK(keys_of({"GEORADIUS", "a", "1", "1", "1", "m", "STORE", "b"}) == std::vector<size_t>{1, 7});
  CHECK(keys_of({"GEORADIUSBYMEMBER", "a", "x", "1", "m", "STOREDIST", "b"}) == std::vector<size_t>{1, 6});
  CHECK(keys_of({"GEORADIUS", "a", "1", "1", "1", "m", "STORE"}) == std::vector<size_t>{1});
}

TEST_CASE("reads_named_keys: not what may touch other keys, or write") {
  for (const CommandId id :
       {CommandId::get, CommandId::zunion, CommandId::hgetall, CommandId::pfcount, CommandId::xread}) {
    CHECK(reads_named_keys(command(id)));
  }
  for (const CommandId id :
       {CommandId::set, CommandId::eval_ro, CommandId::sort_ro, CommandId::dbsize, CommandId::watch}) {
    CHECK_FALSE(reads_named_keys(command(id)));
  }
}

}  // namespace chainring::protocol
