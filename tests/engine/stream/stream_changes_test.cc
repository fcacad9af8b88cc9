// Random commands on streams. Members that apply their ops stay equal to the head, copies made meanwhile are exact, and
// what is undone leaves no trace.
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/change/apply.h"
#include "engine/change/copying.h"
#include "protocol/slot.h"
#include "tests/engine/rdb/slot_files.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// K and L are keys of one slot, I an id, N a small number, G a group, C a consumer, V a value, D a database.
// clang-format off
constexpr std::string_view kStreamLines[] = {
    "xadd K * a V", "xadd K * a V b V", "xadd K * a V", "xadd K * V V", "xadd K I-* a V", "xadd K maxlen N * a V",
    "xadd K maxlen ~ N * a V", "xadd K minid I * a V", "xdel K I", "xdel K I I I", "xtrim K maxlen N",
    "xtrim K minid I", "xtrim K minid ~ I", "xtrim K maxlen ~ N", "xsetid K I", "xsetid K I maxdeletedid 1",
    "xsetid K I entriesadded N", "xgroup create K G 0 mkstream", "xgroup create K G $ mkstream entriesread N",
    "xgroup setid K G I", "xgroup createconsumer K G C", "xgroup delconsumer K G C", "xgroup destroy K G",
    "xreadgroup group G C count N streams K >", "xreadgroup group G C streams K >", "xreadgroup group G C streams K 0",
    "xreadgroup group G C noack count N streams K >", "xreadgroup group G C streams K L > >", "xack K G I I I",
    "xack K G I", "xclaim K G C 0 I I", "xclaim K G C 0 I I force", "xclaim K G C 0 I I I I justid retrycount N",
    "xclaim K G C 0 I lastid I", "xautoclaim K G C 0 - count N", "xautoclaim K G C 20 I justid",
    "xnack K G fail ids 3 I I I", "xnack K G silent ids 4 I I I I force", "xnack K G fatal ids 2 I I force",
    "xreadgroup group G C claim 20 count N streams K >", "xreadgroup group G C claim 900 count 1 streams K >",
    "xackdel K G acked ids 3 I I I", "xackdel K G delref ids 2 I I", "xdelex K delref ids 2 I I",
    "xdelex K acked ids 3 I I I", "xadd K acked maxlen N * a V", "xtrim K minid I delref", "xtrim K maxlen ~ N acked",
};
constexpr std::string_view kKeyLines[] = {
    "rename K L", "copy K L", "copy K L replace", "copy K L db D replace", "pexpire K 90000", "persist K", "del K",
    "set K V",
};
// clang-format on

class StreamCommands {
 public:
  explicit StreamCommands(uint64_t seed) : random(seed) {}

  std::string line() {
    std::string_view form = kStreamLines[random.below(std::size(kStreamLines))];
    if (random.below(15) == 0) form = kKeyLines[random.below(std::size(kKeyLines))];
    if (random.below(800) == 0) form = "flushall";
    std::string text;
    for (const char c : form) {
      if (c == 'K' || c == 'L') {
        append_text(text, "{t}", random.below(keys));
      } else if (c == 'I') {
        append_text(text, now - static_cast<Millis>(random.below(60)));
      } else if (c == 'N') {
        append_text(text, random.below(12));
      } else if (c == 'G' || c == 'C') {
        append_text(text, c, random.below(3));
      } else if (c == 'V') {
        append_text(text, random.percent(50) ? "v" : "", random.below(300), std::string(random.below(30), 'x'));
      } else if (c == 'D') {
        append_text(text, random.below(3));
      } else {
        text.push_back(c);
      }
    }
    return text;
  }

  SeededRandom random;
  uint64_t keys = 4;
  Millis now = 1'000'000;
};

// A head that runs random commands on streams.
struct StreamHead {
  explicit StreamHead(uint64_t seed) : commands(seed), head(seed), slot(protocol::slot_of("{t}")) {}

  void step() {
    commands.now += static_cast<Millis>(commands.random.below(3));
    head.now = commands.now;
    head.db = commands.random.percent(90) ? 0 : static_cast<uint8_t>(commands.random.below(3));
    line = commands.line();
    head.Line(line);
  }
  [[nodiscard]] std::string_view ops() const {
    return head.ops.empty() ? std::string_view() : std::string_view(head.ops.slots()[0].bytes);
  }

  StreamCommands commands;
  Session head;
  Slot slot;
  std::string line;
};

}  // namespace

TEST_CASE("Stream: a member that applies the ops of random commands stays equal to the head") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 30));
  CAPTURE(seed);
  StreamHead f(seed);
  Database member{DatabaseOptions{.hash_seed = 7}};
  for (int i = 0; i < 1500; ++i) {
    f.step();
    INFO(f.line);
    REQUIRE(member.apply(f.slot, f.ops()).ok());
    if (i % 10 == 0) REQUIRE(member.digest(f.slot) == f.head.database.digest(f.slot));
  }
  REQUIRE(member.digest(f.slot) == f.head.database.digest(f.slot));
  for (Database* database : {&member, &f.head.database}) {
    database->clear_slot(f.slot);
    while (database->free_some(10)) continue;
    CHECK(database->memory_bytes() == 0);
  }
}

TEST_CASE("Stream: a member that has loaded it from a file stays equal to the head") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 15));
  CAPTURE(seed);
  StreamHead f(seed);
  for (int round = 0; round < 15; ++round) {
    Database loaded({.hash_seed = 7});
    REQUIRE(load_slots(loaded, source_of(saved_slots(f.head.database, {&f.slot, 1}))).ok());
    for (int i = 0; i < 100; ++i) {
      if (i % 33 == 0) REQUIRE(loaded.digest(f.slot) == f.head.database.digest(f.slot));
      f.step();
      REQUIRE(loaded.apply(f.slot, f.ops()).ok());
    }
  }
}

TEST_CASE("Stream: DUMP and RESTORE lose nothing of it") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 40));
  CAPTURE(seed);
  StreamHead f(seed);
  f.commands.keys = 1;
  for (uint64_t i = 20 + f.commands.random.below(700); i > 0; --i) f.step();
  f.head.db = 0;
  f.head.now += 1000;
  const std::string dumped = f.head.Line("dump {t}0");
  if (dumped == "$-1\r\n") return;
  const size_t begin = dumped.find('\n') + 1;
  const std::string_view payload = std::string_view(dumped).substr(begin, dumped.size() - begin - 2);
  REQUIRE(f.head.Run({"restore", "{t}new", "0", payload, "replace"}) == "+OK\r\n");
  const auto ask = [&](std::string_view line, std::string_view key) {
    const size_t place = line.find('K');
    return f.head.Line(concat(line.substr(0, place), key, line.substr(place + 1)));
  };
  for (const std::string_view line : {"type K", "xrange K - +", "xinfo groups K", "xpending K G0 - + 1000",
                                      "xpending K G1 - + 1000", "xpending K G2 - + 1000"}) {
    const std::string restored = ask(line, "{t}new");
    if (!restored.starts_with("-NOGROUP")) CHECK(restored == ask(line, "{t}0"));
  }
}

TEST_CASE("Stream: a copy that is made while streams are written to, read and trimmed is exact at its end",
          "[copy-stream]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 80));
  CAPTURE(seed);
  StreamHead f(seed);
  f.commands.keys = 1 + f.commands.random.below(6);
  for (uint64_t i = f.commands.random.below(1000); i > 0; --i) f.step();
  CopyCursor cursor;
  cursor.piece_bytes = 1 + f.commands.random.below(f.commands.random.percent(50) ? 30 : 3000);
  Database copy{DatabaseOptions{.hash_seed = 7}};
  const auto write = [&] {
    f.step();
    std::string told;
    f.head.database.copy_ops(f.slot, cursor, f.ops(), told);
    INFO(f.line);
    REQUIRE(copy.apply(f.slot, told).ok());
  };
  const uint64_t writes_max = 1 + f.commands.random.below(8);
  for (int turns = 0; !cursor.at_end(); ++turns) {
    std::string ops;
    (void)f.head.database.copy_out(f.slot, cursor, 1 + f.commands.random.below(500), ops);
    REQUIRE(copy.apply(f.slot, ops).ok());
    if (turns > 20'000) continue;  // writers may be faster than a walk by single entries
    for (uint64_t i = f.commands.random.below(writes_max); i > 0; --i) write();
  }
  REQUIRE(copy.digest(f.slot) == f.head.database.digest(f.slot));
  for (int i = 0; i < 200; ++i) write();
  REQUIRE(copy.digest(f.slot) == f.head.database.digest(f.slot));
}

namespace {

// A member that applies a head's ops, and can take them back.
struct UndoneStreams {
  explicit UndoneStreams(uint64_t seed) : head(seed) {}

  void step() {
    head.step();
    INFO(head.line);
    REQUIRE(apply_ops(store, head.slot, head.ops()).ok());
  }
  std::vector<uint64_t> digests() {
    std::vector<uint64_t> all;
    for (uint64_t i = 0; i < head.commands.keys; ++i) {
      const std::string name = concat("{t}", i);
      const Entry* entry = store.find(store.key(name, 0));
      const bool is_stream = entry != nullptr && entry->type() == ValueType::stream;
      all.push_back(is_stream ? type_ops(ValueType::stream).digest(entry->value()) : entry == nullptr ? 0 : 1);
    }
    return all;
  }

  StreamHead head;
  KeyStore store{7};
};

}  // namespace

TEST_CASE("Stream: what random commands changed can be undone") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 40));
  CAPTURE(seed);
  // Each round has a head of its own, since that one keeps what the member takes back.
  for (uint64_t round = 0; round < 20; ++round) {
    UndoneStreams f(100 * seed + round);
    for (uint64_t i = f.head.commands.random.below(300); i > 0; --i) f.step();
    const std::vector<uint64_t> before = f.digests();
    Undo undo;
    f.store.record(&undo);
    for (uint64_t i = f.head.commands.random.below(60); i > 0; --i) f.step();
    f.store.record(nullptr);
    f.store.roll_back(undo);
    REQUIRE(f.digests() == before);
  }
}

}  // namespace chainring::engine
