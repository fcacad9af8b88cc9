// A slot is copied while it is written to [copy-stream]: at the end of the walk the copy is exact.
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/change/copying.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// K and L are keys of one slot, V a value, D a database.
constexpr std::string_view kWrites[] = {
    "set K V",          "set K V px 100000",
    "set K V nx",       "append K V",
    "setrange K 5 V",   "del K",
    "incr K",           "rename K L",
    "copy K L replace", "copy K L db D replace",
    "pexpire K 90000",  "persist K",
    "getdel K",         "mset K V L V",
    "move K D",
};

struct Copying {
  explicit Copying(uint64_t seed) : random(seed), source(seed), slot(protocol::slot_of("{t}")) {}

  std::string line() {
    std::string text;
    const uint64_t kind = random.below(200);
    const std::string_view rare = kind == 0 ? "flushall" : "swapdb D D";
    for (const char c : kind < 3 ? rare : kWrites[random.below(std::size(kWrites))]) {
      if (c == 'K' || c == 'L') {
        append_text(text, "{t}", random.below(keys));
      } else if (c == 'V') {
        append_text(text, "value", random.below(1000));
      } else if (c == 'D') {
        append_text(text, random.below(3));
      } else {
        text.push_back(c);
      }
    }
    return text;
  }
  // One command at the source; the copy is told what it has to know.
  void write() {
    source.db = static_cast<uint8_t>(random.below(3));
    write(line());
  }
  void write(const std::string& command) {
    source.Line(command);
    if (source.ops.empty()) return;
    std::string told;
    source.database.copy_ops(slot, cursor, source.ops.slots()[0].bytes, told);
    REQUIRE(copy.apply(slot, told).ok());
  }
  void walk(size_t bytes) {
    std::string ops;
    (void)source.database.copy_out(slot, cursor, bytes, ops);
    REQUIRE(copy.apply(slot, ops).ok());
  }

  SeededRandom random;
  Session source;
  Database copy{DatabaseOptions{.hash_seed = 7}};
  Slot slot;
  CopyCursor cursor;
  uint64_t keys = 60;
};

}  // namespace

TEST_CASE("copy_out: a copy made while keys are written, renamed and flushed is exact at its end",
          "[copy-stream][whole-key-ops][half-copied]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 60));
  CAPTURE(seed);
  Copying f(seed);
  f.keys = 1 + f.random.below(400);
  for (int i = 0; i < 300; ++i) f.write();
  f.cursor = {};
  f.cursor.piece_bytes = f.random.percent(50) ? 1 + f.random.below(20) : kCopyPieceBytes;
  f.copy.clear_slot(f.slot);
  while (!f.cursor.at_end()) {
    f.walk(1 + f.random.below(400));
    for (uint64_t i = f.random.below(8); i > 0; --i) f.write();
  }
  REQUIRE(f.copy.digest(f.slot) == f.source.database.digest(f.slot));
  for (int i = 0; i < 100; ++i) f.write();  // and stays so: all keys are passed
  REQUIRE(f.copy.digest(f.slot) == f.source.database.digest(f.slot));
}

TEST_CASE("copy_out: ends although databases are swapped all the time", "[half-copied]") {
  Copying f(1);
  f.cursor.piece_bytes = 4;
  for (int i = 0; i < 60; ++i) {
    f.source.db = static_cast<uint8_t>(i % 3);
    f.source.Line(concat("set {t}", i / 3, " 0123456789", i));
  }
  for (int steps = 0; !f.cursor.at_end(); ++steps) {
    REQUIRE(steps < 1000);
    f.walk(1);
    f.write(concat("swapdb ", f.random.below(4), ' ', f.random.below(4)));
  }
  CHECK(f.copy.digest(f.slot) == f.source.database.digest(f.slot));
}

TEST_CASE("copy_out: the rest of a half-copied key follows under its new name", "[half-copied]") {
  Copying f(1);
  f.cursor.piece_bytes = 4;
  f.source.Line("set {t}old 0123456789abcdef");
  while (f.copy.keys_in(f.slot, 0, 1).empty()) f.walk(1);
  REQUIRE(f.copy.digest(f.slot) != f.source.database.digest(f.slot));
  f.write(concat("rename {t}old {t}", GENERATE(range(0, 10))));  // before and behind the walk
  while (!f.cursor.at_end()) f.walk(1);
  CHECK(f.copy.digest(f.slot) == f.source.database.digest(f.slot));
}

TEST_CASE("copy_out: a long string goes in pieces, a turn's worth at a time, and whole_ops() parts them") {
  Copying f(1);
  const std::string text(3 * kCopyPieceBytes + 17, 'x');
  f.source.Run({"set", "{t}long", text, "px", "100000"});
  int turns = 0;
  for (; !f.cursor.at_end(); ++turns) {
    REQUIRE(turns < 10);
    std::string ops;
    (void)f.source.database.copy_out(f.slot, f.cursor, 1, ops);
    REQUIRE(ops.size() <= kCopyPieceBytes + 100);
    REQUIRE(whole_ops(ops, kCopyPieceBytes) == ops.size());
    REQUIRE(f.copy.apply(f.slot, ops).ok());
  }
  REQUIRE(turns >= 4);
  REQUIRE(f.copy.digest(f.slot) == f.source.database.digest(f.slot));
}

TEST_CASE("copy_out: a long string is sent once although the table shrinks behind the walk") {
  Copying f(1);
  f.cursor.piece_bytes = 4;
  for (int i = 0; i < 40; ++i) f.source.Line(concat("set {t}", i, " 0123456789abcdef"));
  while (f.cursor.position < kEndPosition / 2) f.walk(1);
  const std::string first(f.copy.keys_in(f.slot, 0, 1).at(0));
  for (int i = 0; i < 40; ++i) {
    if (concat("{t}", i) != first) f.write(concat("del {t}", i));
  }
  std::string ops;
  CHECK(f.source.database.copy_out(f.slot, f.cursor, 1000, ops) == 0);
  CHECK(f.cursor.at_end());
  CHECK(f.copy.digest(f.slot) == f.source.database.digest(f.slot));
}

TEST_CASE("copy_ops: a long string that is written to while its pieces are sent arrives whole") {
  const std::string_view write =
      GENERATE("append {t}long tail", "setrange {t}long 2 XY", "setrange {t}long 14 XY", "setrange {t}long 30 XY",
               "set {t}long new", "getdel {t}long", "pexpire {t}long 5000", "rename {t}long {t}other",
               "copy {t}long {t}other", "flushall");
  CAPTURE(write);
  Copying f(1);
  f.cursor.piece_bytes = 4;
  f.source.Line("set {t}long 0123456789abcdef");
  f.walk(1);
  f.walk(1);
  REQUIRE_FALSE(f.cursor.parts.empty());
  f.source.Line(write);
  std::string told;
  f.source.database.copy_ops(f.slot, f.cursor, f.source.ops.slots()[0].bytes, told);
  REQUIRE(f.copy.apply(f.slot, told).ok());
  while (!f.cursor.at_end()) f.walk(1);
  REQUIRE(f.copy.digest(f.slot) == f.source.database.digest(f.slot));
}

}  // namespace chainring::engine
