// What a node answers to a read of several slots, and what it declines.
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

struct SnapshotAsker {
  // Sends a transaction of one command on the keys `a` and `b`. The result is empty if the node declines.
  std::string ask(const std::vector<std::string_view>& words = {"MGET", "a", "b"}) {
    std::string body = encode(joint) + encode(protocol::TransactionHead{{}, {}, 1});
    protocol::append_request(body, words);
    scene.send(router, protocol::FrameType::slots_request, protocol::SlotsRequest{9, 0, flags, {}}, body);
    return scene.slots_answers(router).at(0).body;
  }

  Scene& scene;
  ConnId router = scene.router();
  protocol::JointRead joint{{{protocol::slot_of("b"), 1}, {protocol::slot_of("a"), 1}}};
  uint16_t flags =
      protocol::kRequestSpans | protocol::kRequestTransaction | protocol::kRequestSingle | protocol::kRequestAnyMember;
};

uint64_t ask_quiet_time(Scene& scene, ConnId router, std::string_view key, uint64_t answered_below = 0) {
  std::string body = encode(protocol::JointRead{{{protocol::slot_of(key), 1, answered_below}}});
  protocol::append_request(body, std::vector<std::string_view>{"GET", key});
  constexpr uint16_t kFlags =
      protocol::kRequestSpans | protocol::kRequestAnyMember | protocol::SlotsRequest::kWantsQuiet;
  scene.send(router, protocol::FrameType::slots_request, protocol::SlotsRequest{9, 0, kFlags, {}}, body);
  const std::string answer = scene.slots_answers(router).at(0).body;
  std::string_view reply;
  ByteReader reader(answer);
  reader(reply);
  REQUIRE_FALSE(reply.empty());
  return reader.varint();
}

TEST_CASE("JointReader: a member answers only with values that are committed now", "[snapshot-read][lease-check]") {
  Middle middle;
  Scene& scene = middle.scene;
  SnapshotAsker asker{scene};
  middle.replicate(1, "a", "1", scene.now.wall + 1000);
  scene.acknowledge(middle.successor, protocol::slot_of("a"), 1);
  REQUIRE(asker.ask() == "*2\r\n$1\r\n1\r\n$-1\r\n");
  SECTION("a key is pending") { middle.replicate(1, "b", "2"); }
  SECTION("a key is about to expire") { scene.advance(980'000); }
  SECTION("the next epoch is promised") { scene.table(1, {kOther, kSelf, kThird}, 2, {kSelf, kThird}); }
  SECTION("the router knows another epoch") { asker.joint.slots[0].epoch = 2; }
  SECTION("the router knows other rules") { asker.joint.slots[0].slot = 0; }
  SECTION("a slot does not exist") { asker.joint.slots[1].slot = kSlotCount; }
  SECTION("only heads may read") { asker.flags ^= protocol::kRequestAnyMember; }
  SECTION("the router has missed a revocation") {
    protocol::UserList users;
    users.revision = users.revoked_at = 2;
    scene.send(scene.coordinator, protocol::FrameType::users, users);
  }
  SECTION("the lease is over") {
    scene.advance(101 * kSecond);
    CHECK(asker.ask({"GET", "b"}).empty());
  }
  CHECK(asker.ask().empty());
  CHECK(scene.node.store().database()->statistics().hits == 1);
  CHECK(scene.node.store().database()->statistics().misses == 1);
}

TEST_CASE("JointReader: a key is never quiet while it moves", "[quiet-snapshot]") {
  Scene scene;
  scene.serve({kSelf});
  REQUIRE(scene.say(scene.client(), "SET moves:1 x") == "+OK\r\n");
  scene.edit_table = [](protocol::TableMessage& map) {
    map.rules_change = map.version;
    map.move = {.phase = protocol::RulesPhase::move, .era = 1, .previous_rules = {"(moves):*"}};
  };
  scene.table(1, {kSelf});
  const ConnId router = scene.router();
  const auto quiet_time = [&](std::string_view key) { return ask_quiet_time(scene, router, key); };
  CHECK(quiet_time("stays:1") == 0);  // the first question starts the table
  scene.pass(100'000);
  CHECK(quiet_time("stays:1") > 0);
  CHECK(quiet_time("moves:1") == 0);
}

TEST_CASE("JointReader: a write that only its router knows as committed is new to others", "[quiet-snapshot]") {
  Middle middle;
  Scene& scene = middle.scene;
  const ConnId writer = scene.router(), other = scene.router(kRouter + 1);
  ask_quiet_time(scene, other, "a");
  scene.pass(100'000);
  const std::string ops = set_op("a", "1");
  protocol::Record written = record(protocol::slot_of("a"), 1, "a", ops);
  written.sender = kRouter;
  written.number = 1;
  scene.send(middle.head, protocol::FrameType::records, protocol::Records{{written}});
  CHECK(ask_quiet_time(scene, writer, "a", 2) > 0);
  CHECK(ask_quiet_time(scene, other, "a") == 0);
}

TEST_CASE("JointReader: declines what writes or takes long", "[short-turns]") {
  Scene scene;
  scene.serve({kSelf});
  SnapshotAsker asker{scene};
  REQUIRE(scene.say(scene.client(), "SADD a x") == ":1\r\n");
  CHECK(asker.ask({"DEL", "a", "b"}).empty());
  CHECK(asker.ask({"SRANDMEMBER", "a", "-1000000"}).empty());
  CHECK(asker.ask({"SUNION", "a", "b"}) == "*1\r\n$1\r\nx\r\n");
  CHECK(asker.ask({"EXISTS", "a", "b", "a"}) == ":2\r\n");
}

}  // namespace
}  // namespace chainring::node::test
