// A database that runs the translated ops of another one must have the same keys.
#include "engine/translation/op_commands.h"

#include <filesystem>
#include <fstream>

#include "engine/change/staging.h"
#include "engine/list/list_ops.h"
#include "engine/stream/changes.h"
#include "tests/engine/translation/following.h"
#include "tests/support/source_path.h"

namespace chainring::engine {
namespace {

constexpr size_t kTinyPieceBytes = 1;

void follow_transcript(const std::filesystem::path& path, size_t piece_bytes) {
  Following following(piece_bytes);
  std::ifstream in(path);
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("~ ")) following.source.now += parse_int(line.substr(2)).value();
    if (!line.starts_with("> ")) continue;
    INFO(path.filename().string() << " " << line);
    each_request(line.substr(2) + "\r\n", [&](std::span<const std::string_view> args) {
      if (!equals_ignoring_case(args[0], "select")) return following.run(args);
      following.source.db = static_cast<uint8_t>(parse_uint(args[1]).value());
    });
  }
  following.compare_all();
}

TEST_CASE("OpCommands.add: the transcripts leave the same keys") {
  int count = 0;
  for (const auto& entry : std::filesystem::directory_iterator(testing::source_path("tests/engine/testdata"))) {
    if (entry.path().extension() != ".txt") continue;
    for (const size_t piece_bytes : {kPieceBytes, kTinyPieceBytes}) follow_transcript(entry.path(), piece_bytes);
    ++count;
  }
  CHECK(count >= 12);
}

// K is a key and D a database. M is an element, T a text that may be long, and F a score. N and I are numbers below 10
// and 100, and X is the id of a recent stream entry.
struct RandomLines {
  std::vector<std::string_view> filling;
  std::vector<std::string_view> changing;
};
// clang-format off
const RandomLines kRandomLinesOfTypes[] = {
    {{"append K T", "set K T px I1"}, {"setrange K II M", "setbit K III 1", "bitfield K incrby u8 III 0", "incr K",
      "pfadd K M", "set K I keepttl", "getex K persist", "bitop xor K K K", "mset K T K M"}},
    {{"rpush K M M T", "lpush K M I M"}, {"lpop K", "rpop K", "lpop K N", "rpop K N", "lset K N T", "lset K -N M",
      "linsert K before M M", "linsert K after M T", "lrem K 0 M", "lrem K -2 M", "lrem K 1 M", "ltrim K N -2",
      "ltrim K 0 I", "lmove K K left right", "lmove K K right left", "sort K alpha store K",
      "rpush K da39a3ee5e6b4b0d3255bfef95601890afd80709 M"}},
    {{"sadd K M M T", "sadd K I I"},
     {"srem K M M I", "spop K N", "smove K K M", "sunionstore K K K", "sdiffstore K K K"}},
    {{"zadd K F M F M I T", "zadd K N I N I"}, {"zincrby K F M", "zrem K M M", "zpopmin K N", "zpopmax K N",
      "zremrangebyrank K N 1N", "zremrangebyscore K N I", "zunionstore K 2 K K weights 0.1 3"}},
    {{"hset K M T I I", "hsetex K px I1 fields 2 M I M T"}, {"hdel K M M", "hincrby K M 1", "hincrbyfloat K I 0.1",
      "hpexpire K I fields 2 M M", "hpersist K fields 2 M M", "hsetex K keepttl fields 1 M T",
      "hgetdel K fields 1 M"}},
    {{"xadd K * a T", "xadd K * M M b M", "xgroup create K gD 0 mkstream",
      "xreadgroup group gD cD count 3 streams K >"},
     {"xdel K X X", "xtrim K minid X", "xadd K maxlen ~ 1I * a M", "xsetid K X", "xadd K X-* a M", "xack K gD X X X",
      "xclaim K gD cD 0 X X force", "xautoclaim K gD cD 0 X count 3", "xgroup setid K gD X", "xgroup destroy K gN",
      "xgroup delconsumer K gD cN", "xackdel K gD delref ids 2 X X", "xnack K gD fail ids 2 X X force",
      "xreadgroup group gD cD streams K 0", "xreadgroup group gD cD claim N streams K >", "xtrim K maxlen N acked"}},
};
const std::vector<std::string_view> kRandomLinesOfKeys = {
    "rename K K", "copy K K replace", "copy K K db D replace", "move K D", "del K", "pexpire K II", "persist K",
    "pexpire K 900000", "pexpire K 900000", "swapdb D D",
};
constexpr std::string_view kRandomScores[] = {
    "0.1", "-7", "inf", "-inf", "5e-324", "1.7976931348623157e308", "0.30000000000000004", "9007199254740994", "1e22",
};
// clang-format on

// The value travels as a whole, as it does between slots.
void restore_as(Following& following, std::string_view from, std::string_view to) {
  const std::string reply = following.source.Run({"dump", from});
  if (reply.starts_with("$-1")) return;
  const size_t begin = reply.find('\n') + 1;
  const std::string payload = reply.substr(begin, reply.size() - begin - 2);
  following.run(std::vector<std::string_view>{"restore", to, "800000", payload, "replace"});
}

std::string random_word(char placeholder, Session& source) {
  Random& random = source.random;
  if (placeholder == 'K') return concat('k', random.below(3));
  if (placeholder == 'D') return concat(random.below(2));
  if (placeholder == 'M') return concat('m', random.below(12));
  if (placeholder == 'T') return concat(random.below(99), std::string(random.percent(4) ? 1500 : 3, 't'));
  if (placeholder == 'F') return std::string(kRandomScores[random.below(std::size(kRandomScores))]);
  if (placeholder == 'N') return concat(random.below(10));
  if (placeholder == 'I') return concat(random.below(100));
  if (placeholder == 'X') return concat(source.now - static_cast<Millis>(random.below(40)));
  return std::string(1, placeholder);
}

void follow_random_step(Following& following, const RandomLines& lines) {
  Session& source = following.source;
  Random& random = source.random;
  ++source.now;
  source.db = random.percent(95) ? 0 : 1;
  if (random.percent(5)) following.begin_segment();
  if (random.percent(3)) following.expire();
  if (random.percent(2)) restore_as(following, random_word('K', source), random_word('K', source));
  const auto& forms = random.percent(3) ? kRandomLinesOfKeys : random.percent(55) ? lines.filling : lines.changing;
  std::string line;
  for (const char c : forms[random.below(forms.size())]) line += random_word(c, source);
  INFO(line);
  following.line(random.below(1000) == 0 ? "flushdb" : line);
}

TEST_CASE("OpCommands.add: random commands of each type leave the same keys", "[stream-by-cuts]") {
  for (uint64_t seed = 0; seed < 4 * std::size(kRandomLinesOfTypes); ++seed) {
    INFO("seed " << seed);
    const uint64_t round = seed / std::size(kRandomLinesOfTypes);
    Following following(round % 2 == 0 ? kPieceBytes : kTinyPieceBytes, seed + 1);
    for (int i = 0; i < 1000; ++i)
      follow_random_step(following, kRandomLinesOfTypes[seed % std::size(kRandomLinesOfTypes)]);
    following.compare_all();
  }
}

std::string numbered(std::string_view head, std::string_view before, std::string_view after, int count) {
  std::string line(head);
  for (int i = 1; i <= count; ++i) append_text(line, ' ', before, i, after);
  return line;
}

TEST_CASE("OpCommands.add: an op may have more elements than Lua can unpack", "[stream-by-cuts]") {
  constexpr int kMany = 9000;
  Following following;
  for (const std::string& line :
       {std::string("rpush list first"), numbered("rpush list", "x ", "", kMany), numbered("lpush list", "", "", kMany),
        std::string("lrem list 0 x"), numbered("sadd set", "m", "", kMany), numbered("zadd zset", "1 ", "", kMany),
        std::string("zremrangebyrank zset 5 8000"), numbered("hsetex hash px 900 fields 9000", "", " v", kMany),
        numbered("hsetex hash keepttl fields 9000", "", " w", kMany),
        numbered("hpersist hash fields 8500", "", "", 8500)}) {
    INFO(line.substr(0, 40));
    following.line(line);
    CHECK(!following.sent.empty());
  }
  for (const std::string_view key : {"list", "set", "zset", "hash"}) restore_as(following, key, concat(key, 2));
  following.compare_all();
}

TEST_CASE("OpCommands.add: a stream of many blocks arrives whole") {
  Following following;
  for (int i = 1; i <= 9000; ++i) following.source.Line(concat("xadd long 0-", i, " f v"));
  for (const std::string_view line :
       {"xgroup create long g 0", "xreadgroup group g c count 8800 streams long >", "xack long g 0-8950 0-77",
        "xnack long g fail ids 2 0-9 0-3", "xdel long 0-77 0-8950", "xsetid long 5-5", "pexpire long 5000"})
    following.source.Line(line);
  following.line("copy long copied");
  following.line("xadd copied 6-0 f v");
  following.line("del long");
  following.compare_all();
}

TEST_CASE("OpCommands.add: common commands become few commands") {
  Following following;
  for (const std::string_view line : {"rpush list a b c", "xgroup create stream g 0 mkstream", "hset hash f 1"})
    following.line(line);
  for (const auto& [line, sent] : std::vector<std::pair<std::string_view, std::string_view>>{
           {"set string v px 100", "SET "},
           {"lpush list a b", "LPUSH "},
           {"lpop list", "LTRIM "},
           {"rpush list a b", "EVAL "},
           {"rpop list", "EVAL "},
           {"hset hash f 2", "HSET "},
           {"xadd stream 1-1 f v", "XADD "},
           {"xreadgroup group g c streams stream >", "XGROUP XGROUP XCLAIM "},
           {"xack stream g 1-1", "XACK "}}) {
    following.begin_segment();
    following.line(line);
    CHECK(following.sent == sent);
  }
}

// The requests with spaces between their words, or the error.
std::string translated(OpCommands& commands, const Op& op, Slot slot = 0) {
  std::string ops;
  append_op(ops, op);
  std::string requests;
  if (const Status status = commands.add(slot, ops, requests); !status.ok()) return std::string(status.message());
  std::string text;
  each_request(requests, [&](std::span<const std::string_view> args) {
    for (const std::string_view arg : args) append_text(text, arg, ' ');
  });
  return text;
}

TEST_CASE("OpCommands.add: each slot has its own staged payloads") {
  OpCommands commands;
  const std::string runs_set = concat(static_cast<char>(OpCode::set), "s1");
  CHECK(translated(commands, {OpCode::set, kNotesDatabase, "s1", "one"}, 1).empty());
  CHECK(translated(commands, {OpCode::set, kNotesDatabase, "s1", "two"}, 2).empty());
  CHECK(translated(commands, {OpCode::staged, 3, "a", runs_set}, 1) == "SELECT 3 SET a one ");
  CHECK(translated(commands, {OpCode::staged, 3, "b", runs_set}, 2) == "SET b two ");
  CHECK(translated(commands, {OpCode::staged, 3, "b", runs_set}, 2) == "the payload of a long op is missing");
}

TEST_CASE("OpCommands.add: a key may leave the databases of clients, but not enter them") {
  OpCommands commands;
  CHECK(translated(commands, {OpCode::rename, 0, "k", concat(static_cast<char>(kFallbackDatabase), "k")}) ==
        "SELECT 0 DEL k ");
  CHECK(translated(commands, {OpCode::rename, kFallbackDatabase, "k", concat('\0', "k")}) ==
        "a key has got a value that was prepared outside the stream");
}

TEST_CASE("OpCommands.add: a malformed op is an error") {
  for (const OpCode code : {OpCode::put, OpCode::expire_at, OpCode::rename, OpCode::staged, OpCode::swap_databases,
                            kStringWrite, kListInsert, stream_op(StreamOp::append), stream_op(StreamOp::deliver)}) {
    OpCommands commands;
    CHECK(translated(commands, {code, 0, "k", {}}) == "an op is malformed");
  }
}

}  // namespace
}  // namespace chainring::engine
