// Single long elements: they are staged in short pieces, shared instead of copied, and copied only in parts.
#include <string>
#include <vector>

#include "base/shared_bytes.h"
#include "base/text.h"
#include "engine/change/pieces.h"
#include "engine/change/staging.h"
#include "engine/hash/hash_value.h"
#include "engine/keyspace/key_store.h"
#include "engine/keyspace/undo.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

constexpr Slot kElementSlot = 7629;  // of {k}
constexpr size_t kElementBytes = 3'000'000;
constexpr size_t kAroundPieceBytes = 100;

const std::string& long_element(char first) {
  static const std::vector<std::string> texts = [] {
    std::string text;
    while (text.size() < kElementBytes) append_text(text, text.size());
    text.resize(kElementBytes - 1);
    return std::vector<std::string>{'A' + text, 'B' + text};
  }();
  return texts[first == 'A' ? 0 : 1];
}

// A head whose commands are paced, and a member that applies its ops in pieces.
class LongElements final : public Pacer {
 public:
  LongElements() {
    head.slot = kElementSlot;
    head.pacer = this;
  }
  void pace(size_t) override {
    if (++paces >= gives_up_at) throw GivenUp();
  }

  // A and B are two long texts, and DUMPED is what DUMP returns for k.
  std::string run(std::string_view line) {
    std::string dumped;
    std::vector<std::string_view> args = words(line);
    for (std::string_view& word : args) {
      if (word == "A" || word == "B") word = long_element(word[0]);
      if (word != "DUMPED") continue;
      const size_t later = std::exchange(gives_up_at, SIZE_MAX);
      dumped = head.Line("dump k");
      gives_up_at = later;
      word = std::string_view(dumped).substr(dumped.find('\n') + 1);
      word.remove_suffix(2);
    }
    paces = 0;
    head.random = SeededRandom(1);
    return head.run(args);
  }
  // Runs commands that are separated by semicolons. Calls applied(piece) after the member has applied each piece.
  template <class Applied>
  void replicate(std::string_view lines, const Applied& applied) {
    while (!lines.empty()) {
      const size_t end = std::min(lines.find(';'), lines.size());
      REQUIRE_FALSE(run(lines.substr(0, end)).starts_with('-'));
      lines.remove_prefix(std::min(end + 1, lines.size()));
      if (head.ops.empty()) continue;
      for (PieceCutter cutter(head.ops.slots().front().bytes, kPieceBytes, "s1"); !cutter.done();) {
        std::string piece;
        cutter.next(piece);
        REQUIRE(piece.size() < kPieceBytes + kAroundPieceBytes);
        REQUIRE(member.apply(kElementSlot, piece).ok());
        applied(piece);
      }
    }
    REQUIRE(member.digest(kElementSlot) == digest());
  }
  void replicate(std::string_view lines) {
    replicate(lines, [](std::string_view) {});
  }
  [[nodiscard]] uint64_t digest() const { return head.database.digest(kElementSlot); }

  Session head;
  Database member{DatabaseOptions{.hash_seed = 7}};
  size_t paces = 0;
  size_t gives_up_at = SIZE_MAX;
};

struct ElementCase {
  std::string_view before;
  std::string_view command;
  std::string_view read;   // afterwards
  std::string_view reply;  // the bulk strings in the reply to `read`
};
constexpr ElementCase kElementCases[] = {
    {"hset k a b", "hset k f A g B", "hmget k a f g", "b A B"},
    {"hset k f A", "hset k f B", "hgetall k", "f B"},
    {"hset k f A g v", "hdel k f", "hgetall k", "g v"},
    {"hset k f A", "hpexpire k 5000 fields 1 f", "hget k f", "A"},
    {"hset k f v", "hsetex k px 5000 fields 1 A B", "hget k A", "B"},
    {"hset k A 1", "hincrby k A 2", "hgetall k", "A 3"},
    {"hset k A B", "copy k to", "hgetall to", "A B"},
    {"hset k A B", "restore to 0 DUMPED", "hgetall to", "A B"},
    {"rpush k a b", "lpush k A c B", "lrange k 0 -1", "B c A a b"},
    {"rpush k a b", "linsert k before b A", "lrange k 0 -1", "a A b"},
    {"rpush k a", "lset k 0 A", "lrange k 0 -1", "A"},
    {"rpush k A", "lset k 0 B", "lrange k 0 -1", "B"},
    {"rpush k a A b", "lset k 1 c", "lrange k 0 -1", "a c b"},
    {"rpush k A a B", "rpop k 2", "lrange k 0 -1", "A"},
    {"rpush k A a", "lmove k k left right", "lrange k 0 -1", "a A"},
    {"rpush k A a", "lmove k to left right", "lrange to 0 -1", "A"},
    {"rpush k a A b A", "lrem k 0 A", "lrange k 0 -1", "a b"},
    {"rpush k a A b", "copy k to", "lrange to 0 -1", "a A b"},
    {"rpush k a A b", "restore to 0 DUMPED", "lrange to 0 -1", "a A b"},
    {"sadd k 1", "sadd k A B", "sort k alpha", "1 A B"},
    {"sadd k a A B", "srem k A a", "smembers k", "B"},
    {"sadd k A", "spop k", "smembers k", ""},
    {"sadd k A", "sunionstore to k", "smembers to", "A"},
    {"sadd k A", "restore to 0 DUMPED", "smembers to", "A"},
    {"zadd k 1 a", "zadd k 2 B 2 A", "zrange k 0 -1", "a A B"},
    {"zadd k 1 A 2 b", "zincrby k 5 A", "zrange k 0 -1", "b A"},
    {"zadd k 1 A 2 B", "zpopmin k", "zrange k 0 -1", "B"},
    {"zadd k 1 A 2 b 3 c 4 d 5 B 6 f", "zremrangebyrank k 0 4", "zrange k 0 -1", "f"},
    {"zadd k 1 A 2 b", "restore to 0 DUMPED", "zrange to 0 -1", "A b"},
    {"xadd k 1 f v", "xadd k 2 f A B 7", "xrange k - +", "1-0 f v 2-0 f A B 7"},
    {"xadd k 1 f A;xadd k 2 f v", "xdel k 1", "xrange k - +", "2-0 f v"},
    {"xadd k 1 f A;xadd k 2 f B", "xtrim k maxlen 1", "xrange k - +", "2-0 f B"},
    {"xadd k 1 A B;xadd k 2 f v", "copy k to", "xrange to - +", "1-0 A B 2-0 f v"},
    {"xadd k 1 A B;xadd k 2 f v", "restore to 0 DUMPED", "xrange to - +", "1-0 A B 2-0 f v"},
};

// The bulk strings of a reply, with A and B for the long texts.
std::string bulks_of(std::string_view reply) {
  std::string all;
  while (!reply.empty()) {
    const std::string_view line = reply.substr(0, reply.find('\r'));
    reply.remove_prefix(line.size() + 2);
    if (line[0] != '$') continue;
    const std::string_view text = reply.substr(0, *parse_uint(line.substr(1)));
    reply.remove_prefix(text.size() + 2);
    const bool is_known = text == long_element('A') || text == long_element('B');
    append_text(all, all.empty() ? "" : " ", text.substr(0, is_known ? 1 : 20));
  }
  return all;
}

TEST_CASE("PieceCutter: a long element is staged in short pieces, and arrives whole", "[long-elements]") {
  const ElementCase one = GENERATE(from_range(std::begin(kElementCases), std::end(kElementCases)));
  CAPTURE(one.before, one.command);
  const uint64_t stored = stored_long_text_bytes();
  {
    LongElements rig;
    rig.replicate(one.before);
    rig.replicate(one.command);
    CHECK(bulks_of(rig.run(one.read)) == one.reply);
    CHECK(rig.member.keys_in(kElementSlot, kNotesDatabase, 1).empty());
    // Both count each long element as memory.
    CHECK(rig.head.database.memory_bytes() + rig.member.memory_bytes() >= stored_long_text_bytes() - stored);
  }
  CHECK(stored_long_text_bytes() == stored);
}

TEST_CASE("a command on a long element can be undone, also when it is given up half way", "[long-elements]") {
  const ElementCase one = GENERATE(from_range(std::begin(kElementCases), std::end(kElementCases)));
  CAPTURE(one.before, one.command);
  const uint64_t stored = stored_long_text_bytes();
  {
    LongElements rig;
    rig.replicate(one.before);
    const uint64_t before = rig.digest();
    Database& database = rig.head.database;
    Undo undo;
    const auto roll_back = [&] {
      database.record(nullptr);
      database.roll_back(undo);
      CHECK(undo.bytes() == 0);
      CHECK(rig.digest() == before);
    };
    database.record(&undo);
    rig.run(one.command);
    roll_back();
    const size_t paces = rig.paces;
    for (size_t fifth = 1; fifth <= 5 && paces > 0; ++fifth) {
      rig.gives_up_at = paces * fifth / 5;
      database.record(&undo);
      CHECK_THROWS_AS(rig.run(one.command), GivenUp);
      roll_back();
    }
  }
  CHECK(stored_long_text_bytes() == stored);
}

TEST_CASE("a long element is copied in parts by its command and by the undo log", "[long-elements]") {
  constexpr size_t kParts = kElementBytes / kBytesPerPace;
  LongElements rig;
  rig.replicate("hset k f A");
  Undo undo;
  rig.head.database.record(&undo);
  rig.run("hset k f B");
  rig.head.database.record(nullptr);
  CHECK(rig.paces >= 3 * kParts);  // into the payload, into memory that the hash shares, and into the ops
  size_t calls = 1;
  while (rig.head.database.roll_back_some(undo, 128)) ++calls;
  CHECK(calls > kParts);
  CHECK(bulks_of(rig.run("hget k f")) == "A");
}

TEST_CASE("a value shares the staged text instead of copying it", "[long-elements]") {
  LongElements rig;
  rig.replicate(GENERATE("hset k f A", "hset k A v", "rpush k A", "rpush k a;lset k 0 A", "sadd k A", "zadd k 1 A",
                         "xadd k 1 f A"));
  const std::weak_ptr<const OfferedMemory> staged = OfferedMemory::owner_of(rig.member.unstaged());
  rig.member.free_some(SIZE_MAX);
  CHECK_FALSE(staged.expired());
  rig.replicate("del k");
  CHECK(staged.expired());
}

TEST_CASE("copy_out: long elements go in short pieces while their keys are written", "[long-elements][copy-stream]") {
  constexpr std::string_view kLongWrites[] = {
      "hset h f B g A", "lpush l B", "lset l 1 A",  "srem s A", "zadd z 0 B",    "xadd x 3 f B", "rpop l",
      "xdel x 1",       "hdel h f",  "rename z z2", "sadd s B", "rpush l A c d", "swapdb 0 1",   "hset h f A"};
  const size_t pieces_between = GENERATE(size_t{1}, size_t{2}, size_t{5}, size_t{11}, size_t{1000});
  LongElements rig;
  rig.replicate("hset h f A;rpush l a A b B;sadd s a A;zadd z 1 A 2 b;xadd x 1 f A;xadd x 2 f v");
  Database learner{DatabaseOptions{.hash_seed = 7}};
  CopyCursor cursor;
  const auto send = [&](std::string_view ops) {
    REQUIRE(ops.size() < 2 * kCopyPieceBytes);
    REQUIRE(learner.apply(kElementSlot, ops).ok());
  };
  const auto walk = [&] {
    std::string ops;
    static_cast<void>(rig.member.copy_out(kElementSlot, cursor, 64 << 10, ops));
    send(ops);
  };
  walk();
  size_t pieces = 0;
  for (const std::string_view write : kLongWrites) {
    rig.replicate(write, [&](std::string_view piece) {
      std::string ops;
      rig.member.copy_ops(kElementSlot, cursor, piece, ops);
      send(ops);
      if (++pieces % pieces_between == 0) walk();
    });
  }
  while (!cursor.at_end()) walk();
  CHECK(learner.digest(kElementSlot) == rig.digest());
}

TEST_CASE("Database.apply: a staged op needs its note, and an op that can be staged") {
  Database database{DatabaseOptions{.hash_seed = 7}};
  const auto staged = [&](OpCode code) {
    return database.apply(kElementSlot, encode(Op{OpCode::staged, 0, "k", concat(static_cast<char>(code), "s")})).ok();
  };
  CHECK_FALSE(staged(OpCode::set));
  REQUIRE(database.apply(kElementSlot, encode(Op{OpCode::set, kNotesDatabase, "s", "12"})).ok());
  CHECK_FALSE(database.apply(kElementSlot, encode(Op{OpCode::staged, 0, "k", {}})).ok());
  CHECK_FALSE(staged(OpCode::staged));
  CHECK_FALSE(staged(OpCode::clear_slot));
  CHECK(staged(OpCode::set));
  TextScratch scratch;
  CHECK(database.view(kElementSlot, "k", 0, scratch)->text == "12");
}

TEST_CASE("Database.apply: a note can hold the payload for an element of the greatest length") {
  Database database{DatabaseOptions{.hash_seed = 7}};
  std::string ops;
  size_t offset = 0;
  CHECK_FALSE(StagedOp{OpCode::set, 0, "k", 2 * kStringBytesMax + 100, "s"}.append_next("a", offset, ops));
  CHECK(database.apply(kElementSlot, ops).ok());
}

TEST_CASE("Listpack: a shared text is written in Redis' format, and a pointer from elsewhere is refused") {
  Listpack plain(Listpack::make());
  Listpack sharing(Listpack::make());
  for (const std::string_view text :
       {std::string_view("7"), std::string_view(long_element('A')), std::string_view("b")}) {
    plain.append(text);
    sharing.append_or_share(text);
  }
  CHECK(sharing.total_bytes() == plain.total_bytes());
  Rope rope;
  sharing.write_to(rope);
  CHECK(rope.shares());
  std::string written;
  rope.for_each_run([&](std::string_view run) { written.append(run); });
  CHECK((written == plain.bytes()));

  // The header, the first element, the pointer with its size, and the terminator.
  std::string forged(static_cast<const char*>(sharing.data()), 6 + 2 + 10);
  forged.push_back('\xff');
  forged.replace(0, 6, encode(static_cast<uint32_t>(forged.size())) + encode(uint16_t{2}));
  CHECK(Listpack::make(forged) == nullptr);

  sharing.erase(sharing.at(1));
  plain.erase(plain.at(1));
  CHECK(sharing.bytes() == plain.bytes());
  Listpack::free(plain.data());
  Listpack::free(sharing.data());
}

}  // namespace
TEST_CASE("Ops.borrow: ops that borrow a string are completed to the ops that copy it") {
  const auto [line, ends_with_text] = GENERATE(table<std::string_view, bool>({{"set k V", true},
                                                                              {"setex k 100 V", true},
                                                                              {"mset {k}a 1 k V", true},
                                                                              {"mset k V {k}a 1", false},
                                                                              {"set k V nx px 100", false}}));
  CAPTURE(line);
  const std::string_view text = std::string_view(long_element('A')).substr(0, 100'000);
  std::vector<std::string_view> args = words(line);
  std::ranges::replace(args, std::string_view("V"), text);
  Session copying, borrowing;
  copying.slot = borrowing.slot = kElementSlot;
  borrowing.lent = text.data();
  REQUIRE(borrowing.run(args) == copying.run(args));
  const std::string& expected = copying.ops.slots().front().bytes;

  Ops& ops = borrowing.ops;
  CHECK((ops.borrowed().data() == text.data()));
  CHECK(ops.slots().front().bytes.size() < kAroundPieceBytes);
  const std::optional<std::string> before = ops.before_borrowed();
  REQUIRE(before.has_value() == ends_with_text);
  if (before) CHECK((concat(*before, text) == expected));
  ops.copy_borrowed();
  CHECK(ops.borrowed().empty());
  CHECK((ops.slots().front().bytes == expected));
}

}  // namespace chainring::engine
