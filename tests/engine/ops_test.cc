#include <array>
#include <set>
#include <string>

#include "base/bytes.h"
#include "engine/ops.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

std::string encoded(OpCode code, std::string_view key, std::string_view payload = {}, uint8_t db = 0) {
  std::string bytes;
  append_op(bytes, {code, db, key, payload});
  return bytes;
}
// A payload: numbers and types as ByteWriter writes them, then the text.
template <class... Numbers>
std::string payload(std::string_view text, Numbers... numbers) {
  std::string bytes;
  ByteWriter{bytes}(numbers...);
  return bytes.append(text);
}
std::string put(std::string_view key, std::string_view text, Millis deadline) {
  return encoded(OpCode::put, key, payload(text, deadline, ValueType::string));
}

TEST_CASE("Ops.clear: keeps the memory of short ops and not that of long ones, and none of their bytes") {
  Ops ops;
  for (const size_t size : {size_t{1000}, size_t{1} << 20}) {
    ops.add(1, {OpCode::set, 0, "a", std::string(size, 'x')});
    ops.clear();
    CHECK(ops.empty());
    CHECK(ops.bytes_of(2).empty());
    CHECK((ops.bytes_of(2).capacity() >= size) == (size == 1000));
    ops.clear();
  }
}

TEST_CASE("Ops: one entry for each slot, in order of first touch, for few slots and for all") {
  Ops ops;
  CHECK(ops.empty());
  ops.add(7, {OpCode::set, 0, "a", "1"});
  ops.add(3, {OpCode::drop, 2, "b", {}});
  ops.add(7, {OpCode::drop, 1, "c", {}});
  REQUIRE(ops.slots().size() == 2);
  CHECK(ops.slots()[0].slot == 7);
  CHECK(op_lines(ops.slots()[0].bytes) == "0 set a 1\n1 del c\n");
  CHECK(op_lines(ops.slots()[1].bytes) == "2 del b\n");
  ops.clear();
  CHECK(ops.empty());

  const Op flush{OpCode::clear_database, 0, {}, {}};
  for (int round = 0; round < 2; ++round) {
    for (uint32_t i = 0; i < kSlotCount; ++i) ops.add(static_cast<Slot>(kSlotCount - 1 - i), flush);
  }
  REQUIRE(ops.slots().size() == kSlotCount);
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    REQUIRE(ops.slots()[i].slot == kSlotCount - 1 - i);
    REQUIRE(op_lines(ops.slots()[i].bytes) == "0 flushdb\n0 flushdb\n");
  }
  ops.clear();
  ops.add(5, flush);
  CHECK(ops.slots().size() == 1);
}

TEST_CASE("Ops: the bytes are as the header says") {
  CHECK(encoded(OpCode::set, "k", "v", 4) == std::string("\1\4\1k\1v"));
}

TEST_CASE("Database.apply: takes an op on a key whose deadline has passed") {
  Session session;
  const Slot slot = protocol::slot_of("k");
  REQUIRE(session.database.apply(slot, put("k", "5", 1000)));
  REQUIRE(session.database.apply(slot, encoded(kStringWrite, "k", "\0016")));
  REQUIRE(session.database.apply(slot, encoded(OpCode::expire_at, "k", payload({}, Millis{2000}))));
  CHECK(session.database.counts(kAllSlots, 0).keys == 1);
  CHECK(session.database.earliest_deadline() == 2000);
  session.now = 1999;
  CHECK(session.Line("get k") == "$2\r\n56\r\n");
  REQUIRE(session.database.apply(slot, encoded(OpCode::drop, "k")));
  CHECK(session.database.counts(kAllSlots, 0).keys == 0);
}

TEST_CASE("Database.apply: a key is in the slot that the head says, whatever Redis' rule says", "[agreed-slot]") {
  Session session;
  const auto slot = static_cast<Slot>(protocol::slot_of("k") + 1);
  REQUIRE(session.database.apply(slot, encoded(OpCode::set, "k", "5")));
  CHECK(session.database.keys_in(slot, 0, 10) == std::vector<std::string_view>{"k"});
  ExecContext context;
  context.slot = slot;
  std::string reply;
  protocol::ReplyWriter writer(reply, protocol::RespVersion::resp2);
  Ops ops;
  const std::array<std::string_view, 2> args = {"get", "k"};
  session.database.execute(*protocol::find_command(args), args, context, writer, ops);
  CHECK(reply == "$1\r\n5\r\n");
  CHECK(session.Line("get k") == "$-1\r\n");
}

TEST_CASE("Database.walk: visits each key of a slot once, in all databases") {
  Session session;
  const Slot slot = protocol::slot_of("{w}");
  std::set<std::string> expected;
  for (int i = 0; i < 1000; ++i) {
    const std::string key = "{w}" + std::to_string(i);
    session.Run({"set", key, "v"});
    expected.insert(key);
  }
  session.db = 3;
  session.Run({"set", "{w}in3", "v"});
  expected.insert("{w}in3");
  std::vector<std::string> visited;
  CopyCursor cursor;
  while (!cursor.at_end()) {
    session.database.walk(slot, cursor, 10, [&](std::string_view key) { visited.emplace_back(key); });
  }
  CHECK(visited.size() == expected.size());
  CHECK(std::set<std::string>(visited.begin(), visited.end()) == expected);
}

TEST_CASE("Database.apply: refuses what is malformed or does not fit") {
  Session session;
  session.Line("set k 5");
  session.Line("set {k}2 5");
  const Slot slot = protocol::slot_of("k");
  const auto refused = [&](std::string_view bytes) {
    const Status status = session.database.apply(slot, bytes);
    return !status.ok() && status.code() == ErrorCode::corrupt && !status.message().empty();
  };
  CHECK(session.database.apply(slot, "").ok());
  CHECK_FALSE(session.database.apply(kSlotCount, encoded(OpCode::clear_database, {})).ok());
  CHECK(refused(encoded(OpCode::clear_database, {}, {}, kKeyspaceCount)));

  const std::string good = encoded(OpCode::set, "k", "value");
  for (size_t size = 1; size < good.size(); ++size) CHECK(refused(good.substr(0, size)));
  CHECK(refused(std::string("\1\0\xff\xff\xff\xff\xff\xff\xff\xff\x7f", 11)));
  CHECK(refused(good + "x"));  // what comes before the fault is done
  CHECK(session.Line("set k 5") == "+OK\r\n");

  CHECK(refused(encoded(static_cast<OpCode>(0), "k")));
  CHECK(refused(encoded(static_cast<OpCode>(15), "k")));
  CHECK(refused(encoded(element_op(ValueType::string, 2), "k")));
  CHECK(refused(encoded(element_op(ValueType::hash, 0), "k")));
  CHECK(refused(put("k", "v", -5)));
  CHECK(refused(encoded(OpCode::put, "k", "short")));
  CHECK(refused(encoded(OpCode::put, "k", payload({}, Millis{5}, uint8_t{6}))));
  CHECK(refused(encoded(OpCode::drop, "{k}none")));
  CHECK(refused(encoded(OpCode::drop, "elsewhere")));
  CHECK(refused(encoded(OpCode::expire_at, "{k}none", payload({}, Millis{5}))));
  CHECK(refused(encoded(OpCode::expire_at, "k", "x")));
  CHECK(refused(encoded(OpCode::expire_at, "k", payload({}, Millis{-1}))));
  CHECK(refused(encoded(kStringWrite, "{k}none", payload("x", uint8_t{0}))));
  CHECK(refused(encoded(kStringWrite, "k", {})));
  CHECK(refused(encoded(kStringWrite, "k", "\x80\x80\x80\x80\x02x")));  // at 512 MiB
  CHECK(refused(encoded(OpCode::rename, "{k}none", payload("k", uint8_t{0}))));
  CHECK(refused(encoded(OpCode::rename, "k", payload("k", uint8_t{0}))));
  CHECK(refused(encoded(OpCode::rename, "k", {})));
  CHECK(refused(encoded(OpCode::copy, "k", payload("k", uint8_t{0}))));
  CHECK(refused(encoded(OpCode::copy, "k", payload("k", uint8_t{16}))));

  CHECK(session.Line("mget k {k}2") == "*2\r\n$1\r\n5\r\n$1\r\n5\r\n");
}

}  // namespace
}  // namespace chainring::engine
