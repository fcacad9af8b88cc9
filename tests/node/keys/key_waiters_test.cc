#include "node/keys/key_waiters.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/ops.h"
#include "engine/stream/changes.h"
#include "protocol/waiter_id.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

using engine::OpCode;
using engine::ValueType;
using Called = std::vector<uint64_t>;
using WaiterVerdict = KeyWaiters::Verdict;

constexpr Slot kPlace = 7;
constexpr ConnId kLink = 3;

struct World {
  void wait(uint64_t id, std::vector<std::string> keys, ValueType type = ValueType::list, bool needs_keys = false) {
    const bool added = waiters.add({kLink, id}, {kPlace, 0, type, std::move(keys), needs_keys});
    REQUIRE(added);
  }
  // Elements come to the key, or go.
  void set(const std::string& key, uint64_t count, OpCode code = engine::element_op(ValueType::list, 0)) {
    elements[key] = count;
    std::string ops;
    engine::append_op(ops, {code, 0, key, {}});
    waiters.changed(kPlace, ops);
  }
  [[nodiscard]] KeyWaiters::Count count() {
    return [this](const KeyWaiters::Wish&, std::string_view key) { return elements[std::string(key)]; };
  }
  // A waiter that was called comes.
  WaiterVerdict comes(uint64_t id, const std::vector<std::string>& keys = {"q"}) {
    wait(id, keys);
    return waiters.tries({kLink, id}, kPlace, count());
  }
  // It takes an element.
  void takes(uint64_t id, const std::string& key = "q") {
    REQUIRE(comes(id, {key}) == WaiterVerdict::takes);
    --elements[key];
    served(id);
  }
  Called call() {
    Called ids;
    const auto until_idle = [this](const KeyWaiters::Wish&, std::string_view) {
      return idle_at == kNever ? kNever : std::max<Micros>(idle_at - now, 0);
    };
    for (const KeyWaiters::Turn& turn : waiters.call(now, count(), until_idle)) ids.push_back(turn.waiter.id);
    return ids;
  }
  void served(uint64_t id) { waiters.remove({kLink, id}, kPlace); }

  KeyWaiters waiters;
  std::map<std::string, uint64_t> elements;
  Micros now = kMicrosPerSecond;
  Micros idle_at = kNever;  // when a pending entry can be claimed
};

}  // namespace

TEST_CASE("KeyWaiters: as many are called as there are elements, in the order in which they came", "[waiters-queue]") {
  World world;
  for (const uint64_t id : {11, 12, 13, 14}) world.wait(id, {"q"});
  CHECK(world.call().empty());
  world.set("q", 2);
  CHECK(world.call() == Called{11, 12});
  CHECK(world.call().empty());
  world.takes(11);
  CHECK(world.call().empty());
  world.set("q", 2);
  CHECK(world.call() == Called{13});
}

TEST_CASE("KeyWaiters: those that come before their turn wait for the ones that were there earlier", "[waiter-turn]") {
  World world;
  for (const uint64_t id : {11, 12, 13, 14}) world.wait(id, {"q"});
  world.set("q", 4);
  CHECK(world.call() == Called{11, 12, 13, 14});
  CHECK(world.comes(12) == WaiterVerdict::early);
  CHECK(world.comes(14) == WaiterVerdict::early);
  CHECK(world.call().empty());
  world.takes(11);
  CHECK(world.call() == Called{12});
  world.takes(12);
  CHECK(world.call().empty());  // 13 is on its way
  world.takes(13);
  CHECK(world.call() == Called{14});
  world.takes(14);
  CHECK(world.waiters.size() == 0);
}

TEST_CASE("KeyWaiters: who comes later does not take what others were called for", "[waiter-turn]") {
  World world;
  world.wait(11, {"q"});
  world.set("q", 1);
  CHECK(world.call() == Called{11});
  CHECK(world.comes(12) == WaiterVerdict::waits);
  world.set("q", 2);
  CHECK(world.call() == Called{12});
  CHECK(world.comes(13) == WaiterVerdict::waits);
  CHECK(world.comes(12) == WaiterVerdict::early);
  world.takes(11);
  CHECK(world.call() == Called{12});
}

TEST_CASE("KeyWaiters: those that came early hear that nothing is left for them") {
  World world;
  for (const uint64_t id : {11, 12, 13}) world.wait(id, {"q"});
  world.set("q", 3);
  CHECK(world.call() == Called{11, 12, 13});
  CHECK(world.comes(12) == WaiterVerdict::early);
  CHECK(world.comes(13) == WaiterVerdict::early);
  world.elements["q"] = 0;  // another client has taken them
  CHECK(world.comes(11) == WaiterVerdict::takes);
  world.waiters.tried_in_vain({kLink, 11}, kPlace);
  CHECK(world.call() == Called{12, 13});
  CHECK(world.comes(12) == WaiterVerdict::takes);
  CHECK(world.comes(13) == WaiterVerdict::takes);
  world.set("q", 1);
  CHECK(world.call() == Called{11});
}

TEST_CASE("KeyWaiters: one that comes early for a key is called when another of its keys has something") {
  World world;
  world.wait(11, {"a"});
  world.wait(12, {"a", "b"});
  world.set("a", 1);
  CHECK(world.call() == Called{11});
  world.set("b", 1);
  CHECK(world.call() == Called{12});
  // It would take from the first key.
  CHECK(world.comes(12, {"a", "b"}) == WaiterVerdict::early);
  CHECK(world.call().empty());
  world.takes(11, "a");
  CHECK(world.call() == Called{12});
  CHECK(world.comes(12, {"a", "b"}) == WaiterVerdict::takes);
}

TEST_CASE("KeyWaiters: one that does not come when it is called is passed over, but keeps its place", "[waiter-turn]") {
  World world;
  world.wait(11, {"q"});
  world.wait(12, {"q"});
  world.set("q", 1);
  CHECK(world.call() == Called{11});
  CHECK(world.waiters.next_call() == world.now + KeyWaiters::kComesWithin);
  world.now += KeyWaiters::kComesWithin;
  CHECK(world.call() == Called{12});
  world.set("q", 2);
  world.takes(11);
  CHECK(world.comes(12) == WaiterVerdict::takes);
}

TEST_CASE("KeyWaiters: one that waits for several keys is called once") {
  World world;
  world.wait(11, {"a", "b", "a"});
  world.wait(12, {"b"});
  world.set("a", 1);
  world.set("b", 1);
  CHECK(world.call() == Called{11});
  world.served(11);
  CHECK(world.call() == Called{12});
  world.served(12);
  CHECK_FALSE(world.waiters.any(kPlace));
  CHECK(world.waiters.size() == 0);
}

TEST_CASE("KeyWaiters: all who read a stream are called for an entry, and none for what a group does") {
  World world;
  world.wait(11, {"s"}, ValueType::stream);
  world.wait(12, {"s"}, ValueType::stream);
  world.set("s", 1, engine::stream_op(engine::StreamOp::acknowledge));
  CHECK(world.call().empty());
  world.set("s", 1, engine::stream_op(engine::StreamOp::append));
  CHECK(world.call() == Called{11, 12});
  // A try in vain is no reason for the next.
  world.wait(11, {"s"}, ValueType::stream);
  CHECK(world.call().empty());
}

TEST_CASE("KeyWaiters: when a stream goes, those are called who read in a group, and the others wait on") {
  World world;
  world.wait(11, {"s"}, ValueType::stream);
  world.wait(12, {"s"}, ValueType::stream, true);
  world.set("s", 0, OpCode::drop);
  CHECK(world.call() == Called{12});
  world.set("s", 1, engine::stream_op(engine::StreamOp::append));
  CHECK(world.call() == Called{11});
}

TEST_CASE("KeyWaiters: keys that are renamed, copied or swapped in may end waiting") {
  World world;
  world.wait(11, {"q"});
  world.elements["q"] = 1;
  std::string ops;
  engine::append_op(ops, {OpCode::rename, 0, "p", std::string(1, '\0') + "q"});
  world.waiters.changed(kPlace, ops);
  CHECK(world.call() == Called{11});
  world.wait(11, {"q"});
  static_cast<void>(world.call());
  world.wait(11, {"q"});
  ops.clear();
  engine::append_op(ops, {OpCode::swap_databases, 0, {}, std::string(1, '\1')});
  world.waiters.changed(kPlace, ops);
  CHECK(world.call() == Called{11});
}

TEST_CASE("KeyWaiters: what a link or a slot leaves behind is forgotten, and own clients hear of it") {
  World world;
  world.wait(11, {"q"});
  REQUIRE(world.waiters.add({kNoConn, 5}, {kPlace, 0, ValueType::list, {"q"}}));
  world.waiters.forget_link(kLink);
  CHECK(world.waiters.size() == 1);
  static_cast<void>(world.call());
  world.set("q", 2);
  CHECK(world.comes(11) == WaiterVerdict::early);
  CHECK(world.call() == Called{5});
  world.waiters.forget_slot(kPlace);
  CHECK(world.waiters.size() == 0);
  CHECK(world.call() == Called{5, 11});  // it came early, so it waits for an answer
}

TEST_CASE("KeyWaiters: who claims is called when a pending entry is idle enough, and not before", "[waiters-queue]") {
  World world;
  const bool added =
      world.waiters.add({kLink, 1}, {kPlace, 0, ValueType::stream, {"s"}, true, KeyWaiters::Claim{"g", 100}});
  REQUIRE(added);
  world.wait(2, {"s"}, ValueType::stream, true);
  world.idle_at = world.now + 500;
  world.waiters.tried_in_vain({kLink, 1}, kPlace);
  CHECK(world.call().empty());
  CHECK(world.waiters.next_call() == world.idle_at);

  SECTION("the time comes") {
    world.now = world.idle_at;
    CHECK(world.call() == Called{1});
  }
  SECTION("the entry was acknowledged meanwhile") {
    world.now = std::exchange(world.idle_at, kNever);
    CHECK(world.call().empty());
    CHECK(world.waiters.next_call() == kNever);
  }
  SECTION("an entry is released, it is claimed with an earlier time, or its acknowledgement is rolled back") {
    world.idle_at = 0;
    world.set("s", 1,
              engine::stream_op(
                  GENERATE(engine::StreamOp::release, engine::StreamOp::deliver, engine::StreamOp::acknowledge)));
    CHECK(world.call() == Called{1});
  }
  SECTION("it stops waiting") {
    world.served(1);
    CHECK(world.waiters.next_call() == kNever);
  }
}

TEST_CASE("KeyWaiters: a client with many keys leaves room for others", "[state-has-room]") {
  constexpr int64_t kBudget = 1 << 20;
  KeyWaiters waiters;
  waiters.set_budget({.clients = kBudget, .is_strict = true});
  const auto add = [&](uint64_t client, size_t part, size_t name_bytes) {
    return waiters.add({kLink, protocol::waiter_id(client, part)},
                       {static_cast<Slot>(part), 0, ValueType::list, {concat(client, std::string(name_bytes, 'k'))}});
  };
  size_t parts = 0;
  while (parts < 4096 && add(1, parts, 100)) ++parts;
  CHECK(waiters.bytes() < kBudget * 2 / 3);
  for (uint64_t client = 2; add(client, 0, 10'000); ++client) REQUIRE(waiters.bytes() < kBudget);
  CHECK(add(1000, 0, 10));
  waiters.forget_link(kLink);
  while (waiters.size() > 0) static_cast<void>(waiters.call(0, [](const auto&, auto) { return uint64_t{0}; }, nullptr));
  CHECK(waiters.bytes() == 0);
}

TEST_CASE("KeyWaiters: many waiters are forgotten in steps, but not one that has come again", "[state-in-steps]") {
  constexpr uint64_t kWaiters = 3 * KeyWaiters::kStepsMax;
  World world;
  for (uint64_t id = 1; id <= kWaiters; ++id) world.wait(id, {concat('q', id)});
  switch (GENERATE(0, 1, 2, 3)) {
    case 0:
      world.waiters.forget_link(kLink);
      break;
    case 1:
      world.waiters.forget_slot(kPlace);
      break;
    case 2:
      world.waiters.dismiss_if([](const KeyWaiters::Wish&) { return true; });
      break;
    default:
      for (uint64_t id = 1; id <= kWaiters; ++id) world.waiters.leave({kLink, id}, kPlace);
  }
  CHECK(world.waiters.size() >= kWaiters - KeyWaiters::kStepsMax);
  world.wait(kWaiters, {concat('q', kWaiters)});
  while (world.waiters.next_call() <= world.now) static_cast<void>(world.call());
  CHECK(world.waiters.size() == 1);
  world.set(concat('q', kWaiters), 1);
  CHECK(world.call() == Called{kWaiters});
}

TEST_CASE("KeyWaiters: many waiters are called in steps, each once and in their order", "[state-in-steps]") {
  constexpr uint64_t kWaiters = 3 * KeyWaiters::kStepsMax;
  const ValueType type = GENERATE(ValueType::list, ValueType::stream);
  World world;
  for (uint64_t id = 1; id <= kWaiters; ++id) world.wait(id, {"q"}, type);
  world.set("q", kWaiters, OpCode::drop);
  Called all;
  while (world.waiters.next_call() <= world.now) {
    const Called called = world.call();
    REQUIRE(called.size() <= KeyWaiters::kStepsMax);
    all.insert(all.end(), called.begin(), called.end());
    if (type != ValueType::stream) continue;
    for (const uint64_t id : called) world.wait(id, {"q"}, type);  // it has read the entry, and waits for the next
  }
  CHECK(all.size() == kWaiters);
  CHECK(std::ranges::is_sorted(all));
}

}  // namespace chainring::node
