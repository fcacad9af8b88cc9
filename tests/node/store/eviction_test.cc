// A node that gives up keys: for its own maxmemory, and for a member behind it [heads-evict, room-for-copies].
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

// A node with a small maxmemory.
struct FullScene : Scene {
  explicit FullScene(std::string_view policy, const std::vector<MemberId>& chain = {kSelf}) {
    serve(chain);
    user = client();
    CHECK(say(user, concat("CONFIG SET maxmemory-policy ", policy)) == "+OK\r\n");
  }
  void limit_memory(uint64_t more) {
    max = node.store().memory.used_bytes() + more;
    CHECK(say(user, concat("CONFIG SET maxmemory ", max)) == "+OK\r\n");
  }
  [[nodiscard]] uint64_t evicted() const { return node.store().database()->statistics().evicted; }
  ConnId user = kNoConn;
  uint64_t max = 0;
};

}  // namespace

TEST_CASE("Node: a cache goes on to take writes at maxmemory, and stays below it", "[heads-evict]") {
  FullScene scene("allkeys-lru");
  scene.limit_memory(60'000);
  for (int i = 0; i < 3000; ++i) REQUIRE(scene.say(scene.user, concat("SET {t}", i, " some-value")) == "+OK\r\n");
  CHECK(scene.evicted() > 500);
  CHECK(scene.node.store().memory.used_bytes() <= scene.max);
  CHECK(scene.say(scene.user, "GET {t}2999") == "$10\r\nsome-value\r\n");
}

TEST_CASE("Node: a full cache compresses strings, so that it has to give up fewer keys") {
  const auto fill = [](std::string_view compresses) {
    FullScene scene("allkeys-lru");
    CHECK(scene.say(scene.user, concat("CONFIG SET compress-strings ", compresses)) == "+OK\r\n");
    scene.limit_memory(5'000'000);
    for (int i = 0; i < 30'000; ++i) {
      const std::string page =
          concat("<html><title>Page-", i * 7919, "</title><body>", std::string(200, 'x'), "</body>");
      REQUIRE(scene.say(scene.user, concat("SET {t}", i, " ", page)) == "+OK\r\n");
    }
    CHECK(scene.node.store().memory.used_bytes() <= scene.max);
    return scene.evicted();
  };
  const uint64_t without = fill("no");
  CHECK(without > 10'000);
  CHECK(fill("yes") < without / 2);
}

TEST_CASE("Node: a large value does not make a full cache give up more than is missing") {
  FullScene scene("allkeys-lru");
  scene.limit_memory(12'000'000);
  SeededRandom random(1);
  const auto text = [&random](size_t size) {  // with little that could be compressed
    std::string made;
    while (made.size() < size) append_text(made, random.next());
    return made;
  };
  for (int i = 0; i < 60; ++i) REQUIRE(scene.say(scene.user, concat("APPEND {t}large ", text(50'000)))[0] == ':');
  uint64_t least = UINT64_MAX;
  for (int i = 0; i < 30'000; ++i) {
    REQUIRE(scene.say(scene.user, concat("SET {t}", i, " ", text(500))) == "+OK\r\n");
    if (i % 100 == 0) REQUIRE(scene.say(scene.user, "GET {t}large").size() > 3);
    if (i > 25'000) least = std::min(least, scene.node.store().memory.used_bytes());
  }
  CHECK(least > scene.max * 3 / 4);
}

TEST_CASE("Node: a full cache has room for copies, since it can give up keys", "[room-for-copies]") {
  const auto [policy, has_room] = GENERATE(table<std::string, bool>({{"allkeys-lru", true}, {"noeviction", false}}));
  FullScene scene(policy);
  scene.limit_memory(200'000);
  const uint64_t full = scene.max - scene.max / 16;
  for (int i = 0; i < 10'000 && scene.node.store().memory.used_bytes() < full; ++i) {
    CHECK(scene.say(scene.user, concat("SET {t}", i, " ", std::string(1000, 'x'))) == "+OK\r\n");
  }
  scene.turn();
  CHECK((scene.node.store().memory.copy_room() == protocol::CopyRoom::any) == has_room);
}

TEST_CASE("Node: where the policy spares all keys, writes that need memory are refused") {
  FullScene scene("volatile-lru");
  scene.limit_memory(50'000);
  std::string reply = "+OK\r\n";
  for (int i = 0; i < 5000 && reply == "+OK\r\n"; ++i)
    reply = scene.say(scene.user, concat("SET {t}", i, " some-value"));
  CHECK(reply == "-OOM command not allowed when used memory > 'maxmemory'.\r\n");
  CHECK(scene.evicted() == 0);
  CHECK(scene.say(scene.user, "DEL {t}1") == ":1\r\n");
}

TEST_CASE("Node: a head gives up keys for a member that asks for room, as much as it asks for", "[heads-evict]") {
  FullScene scene("allkeys-lru", {kSelf, kOther});
  const ConnId successor = scene.successor();
  const Slot slot = protocol::slot_of("{t}");
  for (Sequence i = 1; i <= 100; ++i) {
    CHECK(scene.say(scene.user, concat("SET {t}", i, " ", std::string(10'000, 'x'))).empty());
    scene.acknowledge(successor, slot, i);
    CHECK(scene.net.take_output(scene.user) == "+OK\r\n");
  }
  REQUIRE(scene.evicted() == 0);
  scene.send(successor, protocol::FrameType::room_wanted, protocol::RoomWanted{95'000});
  CHECK(scene.evicted() == 10);
  CHECK(scene.node.store().chains().applied(slot) > 100);  // what was given up is a record like any other
  scene.turn();
  CHECK(scene.evicted() == 10);
}

TEST_CASE("RoomRequests: all heads of a member's slots are asked, and each answers in those that it heads",
          "[heads-evict]") {
  protocol::TableMessage message;
  message.version = 1;
  for (MemberId id = 1; id <= 4; ++id) {
    protocol::TableMember member;
    member.id = id;
    member.name = concat("n", id);
    member.incarnation = id;
    member.host = "127.0.0.1";
    member.port = static_cast<uint16_t>(7400 + id);
    member.state = protocol::MemberState::up;
    message.members.push_back(member);
  }
  const auto add = [&](Slot first, Slot last, const std::vector<MemberId>& chain) {
    message.ranges.push_back({first, last, 1, chain, 0, {}, {}});
  };
  add(0, 99, {1, 2});
  add(100, 199, {2, 3});
  add(200, 299, {3, 4});
  add(300, kSlotCount - 1, {1, 2});
  const Result<ring::Table> table = ring::Table::from_message(message);
  REQUIRE(table.ok());
  using Heads = std::map<MemberId, uint64_t>;
  CHECK(RoomRequests::heads(*table, 2) == Heads{{1, kSlotCount - 200}, {2, 100}});
  CHECK(RoomRequests::heads(*table, 3) == Heads{{2, 100}, {3, 100}});
  CHECK(RoomRequests::slots(table->message().ranges, 1, 2) ==
        std::vector<protocol::SlotRange>{{0, 99}, {300, kSlotCount - 1}});
  CHECK(RoomRequests::slots(table->message().ranges, 1, 3).empty());
}

TEST_CASE("RoomRequests: members get their share in turn, and one for which there is nothing holds up nobody") {
  RoomRequests requests;
  CHECK(requests.next(0) == kNoMember);
  requests.ask(1, 1000);
  requests.ask(1, 500);  // it has heard of some removals meanwhile
  requests.ask(2, 100);
  REQUIRE(requests.next(0) == 1);
  CHECK(requests.bytes(1) == 500);
  requests.met(1, 400, 0);
  REQUIRE(requests.next(0) == 2);
  requests.met(2, 0, 0);
  requests.ask(2, 100);
  CHECK(requests.next(0) == 1);
  requests.met(1, 400, 0);
  CHECK(requests.next(0) == kNoMember);
  CHECK(requests.next_at() == RoomRequests::kPauseAfterNothing);
  CHECK(requests.next(RoomRequests::kPauseAfterNothing) == 2);
}

TEST_CASE("Node: slots whose chain is about to change give up nothing", "[stop-promise]") {
  FullScene scene("allkeys-lru", {kSelf, kOther});
  const ConnId successor = scene.successor();
  CHECK(scene.say(scene.user, "SET {t} value").empty());
  scene.acknowledge(successor, protocol::slot_of("{t}"), 1);
  scene.table(1, {kSelf, kOther}, 2, {kSelf, kOther});
  scene.send(successor, protocol::FrameType::room_wanted, protocol::RoomWanted{95'000});
  CHECK(scene.evicted() == 0);
}

TEST_CASE("Node: a member tells the head which keys it answered reads for, and the head spares them", "[read-hints]") {
  Middle middle;
  Scene& scene = middle.scene;
  CHECK(scene.say(middle.client, "CONFIG SET maxmemory-policy allkeys-lru") == "+OK\r\n");
  middle.replicate(1, "a", "1");
  const Slot slot = protocol::slot_of("a");
  scene.acknowledge(middle.successor, slot, 1);
  scene.frames(middle.head);
  const ConnId router = scene.router();
  scene.ask_any(router, 1, {"GET", "a"});
  CHECK(scene.replies(router) == Said{"1 0 1 $1\r\n1\r\n"});
  scene.pass(kSecond);
  std::vector<uint64_t> told;
  for (const Frame& frame : scene.frames(middle.head)) {
    if (frame.type != protocol::FrameType::ack) continue;
    const auto ack = decode<protocol::Ack>(frame.payload);
    for (const protocol::AckItem& item : ack->items) {
      if (item.slot == slot) told.insert(told.end(), item.used_keys.begin(), item.used_keys.end());
    }
  }
  CHECK(told == std::vector<uint64_t>{engine::hash_key("a", kHashSeed)});
}

}  // namespace chainring::node::test
