// Long changes: commands give way while they make them, members apply them in pieces, and they are undone in parts.
#include "engine/change/pieces.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/keyspace/undo.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

constexpr Slot kLongSlot = 7629;  // of {k}
constexpr int kManyElements = 30'000;

// A head whose commands are paced, and a member that follows it in pieces.
class LongChanges final : public Pacer {
 public:
  LongChanges() { head.slot = kLongSlot; }

  void pace(size_t) override {
    if (++paces >= gives_up_at) throw GivenUp();
  }
  void expect_large_change() override {
    CHECK(head.ops.empty());
    ++announced;
  }

  // The words behind a | are repeated for many elements, with their number for #. LONG is a text of 3 MB, and DUMPED
  // what DUMP gives for k.
  std::string run(std::string_view line) {
    const size_t bar = std::min(line.find('|'), line.size());
    std::vector<std::string> args;
    for (const std::string_view word : words(line.substr(0, bar))) {
      args.push_back(word == "LONG" ? long_text() : word == "DUMPED" ? dumped() : std::string(word));
    }
    for (int i = 1; i <= kManyElements && bar < line.size(); ++i) {
      for (const std::string_view word : words(line.substr(bar + 1)))
        args.push_back(word == "#" ? concat(i) : concat(word));
    }
    paces = 0;
    head.random = SeededRandom(1);
    head.pacer = paced ? this : nullptr;
    return head.run(std::vector<std::string_view>(args.begin(), args.end()));
  }

  [[nodiscard]] std::string_view ops() const {
    return head.ops.empty() ? std::string_view() : head.ops.slots().front().bytes;
  }
  [[nodiscard]] uint64_t digest() const { return head.database.digest(kLongSlot); }

  // Returns the number of pieces.
  size_t follow(size_t bytes_max = kPieceBytes) {
    size_t pieces = 0;
    for (PieceCutter cutter(ops(), bytes_max); !cutter.done(); ++pieces) {
      std::string piece;
      cutter.next(piece);
      REQUIRE(piece.size() < bytes_max + 5000);  // a block of a stream stays whole
      REQUIRE_FALSE(is_long(piece));
      REQUIRE(member.apply(kLongSlot, piece).ok());
    }
    REQUIRE(member.digest(kLongSlot) == digest());
    return pieces;
  }

  Session head;
  Database member{DatabaseOptions{.hash_seed = 7}};
  bool paced = false;
  size_t paces = 0;
  size_t gives_up_at = SIZE_MAX;
  int announced = 0;

 private:
  static const std::string& long_text() {
    static std::string text;
    while (text.size() < 3'000'000) append_text(text, text.size());
    return text;
  }
  std::string dumped() {
    head.pacer = nullptr;
    const std::string reply = head.Line("dump k");
    const size_t begin = reply.find('\n') + 1;
    return reply.substr(begin, reply.size() - begin - 2);
  }
};

constexpr std::string_view kPendingStream =
    "eval for\ti=1,30000\tdo\tredis.call('xadd','k',i,'f',('v'):rep(50))end;redis.call('xgroup','create','k','g',0)"
    "redis.call('xreadgroup','group','g','c','streams','k','>') 0";

struct LongCase {
  std::string_view before;
  std::string_view command;
  bool announces = false;
};
constexpr LongCase kLongCases[] = {
    {"sadd k a", "set k LONG"},
    {"set k 1", "set k LONG px 5000"},
    {"set k LONG", "append k LONG"},
    {"set k LONG", "setrange k 9000000 LONG"},
    {"set k LONG", "getdel k"},
    {"set k LONG px 5000", "copy k to", true},
    {"set k LONG", "bitop xor k k k k", true},
    {"set k LONG", "bitop diff1 k none k", true},
    {"set k 1 px 5000", "msetex 2 k LONG to LONG keepttl"},
    {"set k LONG", "restore to 0 DUMPED", true},
    {"set 1 1", "mset | # v"},
    {"mset | # v", "del | #"},
    {"rpush k a b", "lpush k | #"},
    {"rpush k | # x x", "lrem k 0 x", true},
    {"rpush k | #", "ltrim k 12000 12010"},
    {"rpush k | #", "rpop k 29000", true},
    {"rpush k | #", "sort k desc store to", true},
    {"rpush k | # so-many-bytes-that-no-member-clones-the-list", "copy k to", true},
    {"sadd k 7", "sadd k | # 7"},
    {"sadd k a | #", "srem k | #"},
    {"sadd k | #", "spop k 20000", true},
    {"sadd k | #", "sunionstore to k", true},
    {"hset k 1 1", "hset k | # v"},
    {"hset k 1 1", "hsetex k px 5000 fields 30000 | # v"},
    {"hset k | # v", "hpexpire k 5000 fields 30000 | #"},
    {"hset k a b | # v", "hdel k | #"},
    {"hset k | # v", "restore to 0 DUMPED", true},
    {"zadd k 1 a", "zadd k | # #"},
    {"zadd k 1 a", "zadd k ch | # a"},
    {"zadd k 1 a | # #", "zrem k | #"},
    {"zadd k | # #", "zremrangebyrank k 5 -5", true},
    {"zadd k | # #", "copy k to", true},
    {"zadd k | # #", "restore to 0 DUMPED", true},
    {kPendingStream, "xack k g | #"},
    {kPendingStream, "xdel k | #"},
    {kPendingStream, "xclaim k g other 0 | #"},
    {kPendingStream, "xnack k g fail ids 30000 | #"},
    {kPendingStream, "xackdel k g ids 30000 | #"},
    {kPendingStream, "xreadgroup group g other claim 0 streams k >", true},
    {kPendingStream, "xadd k delref maxlen 5 * f v", true},
    {kPendingStream, "xtrim k maxlen 5"},
    {kPendingStream, "xgroup destroy k g", true},
    {kPendingStream, "copy k to", true},
};

TEST_CASE("PieceCutter: short pieces give the state of the whole", "[short-records]") {
  const LongCase one = GENERATE(from_range(std::begin(kLongCases), std::end(kLongCases)));
  CAPTURE(one.before, one.command);
  LongChanges rig;
  rig.run(one.before);
  rig.follow(1000);
  rig.paced = GENERATE(false, true);
  REQUIRE_FALSE(rig.run(one.command).starts_with('-'));
  rig.follow();
  CHECK((rig.announced > 0) == (rig.paced && one.announces));
}

TEST_CASE("Undo: removed elements count as data, and not as memory of the undo log", "[deletes-fit]") {
  const auto [add, removal] = GENERATE(table<std::string, std::string>({{"zadd k 1 ", "zremrangebyrank k 5 -5"},
                                                                        {"zadd k 1 ", "zpopmin k 2900"},
                                                                        {"rpush k ", "ltrim k 5 10"},
                                                                        {"rpush k ", "lpop k 2900"},
                                                                        {"sadd k ", "spop k 2900"},
                                                                        {"hset k", "hdel k | #"},
                                                                        {"xadd k * f ", "xtrim k maxlen 5"}}));
  CAPTURE(removal);
  LongChanges rig;
  for (int i = 0; i < 3000; ++i)
    rig.run(concat(add, add == "hset k" ? concat(' ', i, ' ') : "", i, std::string(900, 'x')));
  Database& database = rig.head.database;
  const uint64_t digest = rig.digest(), bytes = database.memory_bytes();
  rig.paced = true;
  Undo undo;
  database.record(&undo);
  rig.run(removal);
  database.record(nullptr);
  CHECK(undo.bytes() < bytes / 10);
  CHECK(database.memory_bytes() > bytes * 3 / 4);
  if (GENERATE(true, false)) {
    database.roll_back(undo);
    CHECK(rig.digest() == digest);
    CHECK(database.memory_bytes() > bytes * 3 / 4);
  } else {
    database.forget(undo);
    CHECK(database.memory_bytes() < bytes / 4);
  }
  CHECK(database.garbage_bytes() == 0);
}

TEST_CASE("a long command gives way, does what it does at once, and can be given up half way", "[long-command]") {
  const LongCase one = GENERATE(from_range(std::begin(kLongCases), std::end(kLongCases)));
  CAPTURE(one.before, one.command);
  LongChanges at_once;
  at_once.run(one.before);
  const uint64_t before = at_once.digest();
  LongChanges rig;
  rig.run(one.before);
  rig.paced = true;
  Database& database = rig.head.database;
  Undo undo;
  const auto take_back = [&] {
    database.record(nullptr);
    while (database.roll_back_some(undo, 1000)) CHECK_FALSE(undo.empty());
    CHECK(undo.bytes() == 0);
    CHECK(rig.digest() == before);
  };
  database.record(&undo);
  CHECK((rig.run(one.command) == at_once.run(one.command)));
  CHECK(rig.digest() == at_once.digest());
  CHECK(rig.paces >= 7);
  take_back();

  rig.gives_up_at = rig.paces * 9 / 10;
  database.record(&undo);
  CHECK_THROWS_AS(rig.run(one.command), GivenUp);
  take_back();
}

TEST_CASE("is_long: by bytes, by elements, and by what short ops remove", "[short-records]") {
  LongChanges rig;
  for (const std::string_view line : {"set s LONG", "zadd k | # #", "zremrangebyrank k 5 -5"}) {
    rig.run(line);
    CHECK(is_long(rig.ops()));
    CHECK(rig.follow() > 5);
  }
  rig.head.Run({"set", "s", std::string(400'000, 'v')});
  CHECK_FALSE(is_long(rig.ops()));
  CHECK(rig.follow() == 1);
}

TEST_CASE("COPY: the members clone a list of up to 1 MiB, once in a record", "[short-records]") {
  LongChanges rig;
  rig.run("rpush k | #");
  rig.follow();
  rig.run("copy k to");
  CHECK(rig.ops().size() < 20);
  rig.follow();
  rig.run("eval for\ti=1,3\tdo\tredis.call('copy','k','{k}'..i)end 0");
  CHECK(rig.ops().size() > 2 * size_t{kManyElements} * 4);
  rig.follow();
}

TEST_CASE("a command with a limit does not read the rest of a large value") {
  LongChanges rig;
  rig.run("zadd k | # #");
  rig.run("eval for\ti=1,30000\tdo\tredis.call('geoadd','{k}g',i/1e6,0,i)end 0");
  rig.paced = true;
  for (const std::string_view line : {"zintercard 2 k k limit 3", "sort k by nosort desc limit 20000 3",
                                      "geosearch {k}g fromlonlat 0 0 byradius 50 km count 3 any"}) {
    CAPTURE(line);
    CHECK_FALSE(rig.run(line).starts_with('-'));
    CHECK(rig.paces <= 2);
  }
}

TEST_CASE("a gap in a long string has zeros, also where a write was undone") {
  LongChanges rig;
  rig.run("setrange k 9000000 @");
  Undo undo;
  rig.head.database.record(&undo);
  rig.run("append k LONG");
  rig.head.database.record(nullptr);
  rig.head.database.roll_back(undo);
  rig.run("setrange k 20000000 @");
  CHECK(rig.run("bitcount k") == ":2\r\n");
}

TEST_CASE("Database.forget_some: the changes stay, in as many calls as their number needs") {
  LongChanges rig;
  Undo undo;
  rig.head.database.record(&undo);
  rig.run("mset | # v");
  rig.head.database.record(nullptr);
  int calls = 1;
  while (rig.head.database.forget_some(undo, 1000)) ++calls;
  CHECK(calls == kManyElements / 1000);
  rig.follow();
}

TEST_CASE("Database.copy_piece: short pieces make the key anew") {
  LongChanges rig;
  rig.run(
      GENERATE(as<std::string_view>(), "set k LONG px 5000", "set k 1", "zadd k | # #", "rpush k | #", kPendingStream));
  for (CopyCursor::Part part; !part.place.end;) {
    std::string piece;
    LongOps long_ops;
    rig.head.database.copy_piece(kLongSlot, "k", 0, part, kPieceBytes, piece, long_ops);
    CHECK(long_ops.placed.empty());
    CHECK_FALSE(is_long(piece));
    REQUIRE(rig.member.apply(kLongSlot, piece).ok());
  }
  CHECK(rig.member.digest(kLongSlot) == rig.digest());
}

TEST_CASE("guests: commands use them, and other members need nothing of them") {
  LongChanges rig;
  const std::set<std::string, std::less<>> guests = {"guest", "{k}1"};
  rig.head.guests = &guests;
  Database& database = rig.head.database;
  rig.run("sadd guest 1 2");
  rig.run("set {k}1 5 px 1000");
  rig.run("flushall");
  CHECK(rig.digest() == 0);
  CHECK(database.earliest_deadline() == kNoDeadline);
  CHECK(rig.run("sort guest get {k}*") == "*2\r\n$1\r\n5\r\n$-1\r\n");
  CopyCursor cursor;
  std::string copied;
  CHECK(database.copy_out(kLongSlot, cursor, kPieceBytes, copied) == 0);

  Undo undo;
  database.record(&undo);
  rig.run("rename guest k");
  database.record(nullptr);
  database.copy_ops(kLongSlot, cursor, rig.ops(), copied);
  CHECK(rig.member.apply(kLongSlot, copied).ok());
  CHECK(rig.member.elements_of(kLongSlot, "k", 0, ValueType::set) == 2);
  database.forget_guests(undo);
  database.roll_back(undo);
  CHECK(rig.run("exists k guest") == ":0\r\n");
  CHECK(rig.run("exists {k}1") == ":1\r\n");
  database.clear_slot(kLongSlot);
  CHECK(rig.run("exists {k}1") == ":0\r\n");
}

}  // namespace
}  // namespace chainring::engine
