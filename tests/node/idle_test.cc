// What a node does when nobody asks it for anything.

#include "tests/node/scene.h"

namespace chainring::node::test {
namespace {

// Gives the node only the turns that it asks for, as an event loop does. Returns their number.
int idle_for(Scene& scene, Micros time) {
  int turns = 0;
  for (const Micros end = scene.now.mono + time; scene.node.next_wake() <= end; ++turns) {
    REQUIRE(turns < 1000);
    scene.advance(std::max<Micros>(0, scene.node.next_wake() - scene.now.mono));
    scene.lease();
  }
  return turns;
}

protocol::Heartbeat heartbeat_after_idling(Scene& scene, Micros time = 2 * kSecond) {
  static_cast<void>(idle_for(scene, time));
  std::optional<protocol::Heartbeat> last;
  for (const Frame& frame : scene.frames(scene.coordinator)) {
    if (frame.type == protocol::FrameType::heartbeat) last = decode<protocol::Heartbeat>(frame.payload, frame.version);
  }
  REQUIRE(last.has_value());
  return last.value_or(protocol::Heartbeat());
}

}  // namespace

TEST_CASE("Node.next_wake: an idle node wakes only for its heartbeats, and still removes expired keys") {
  Scene scene;
  scene.other_state = scene.third_state = protocol::MemberState::gone;  // or the node would keep dialling them
  scene.serve({kSelf});
  const ConnId client = scene.client();
  scene.advance(130'000);
  REQUIRE(scene.say(client, "SET far 1 EX 100000") == "+OK\r\n");
  REQUIRE(scene.say(client, "SET near 1 PX 1500") == "+OK\r\n");
  CHECK(idle_for(scene, kSecond) <= 11);
  CHECK(scene.node.store().database()->counts().keys == 2);
  CHECK(idle_for(scene, kSecond) <= 11);
  CHECK(scene.node.store().database()->counts().keys == 1);
}

TEST_CASE("Node: no heartbeat reports 0 keys once the node serves some") {
  Scene scene;
  scene.serve({kSelf});
  REQUIRE(heartbeat_after_idling(scene, kSecond / 4).load.keys == 0);
  REQUIRE(scene.say(scene.client(), "SET a 1") == "+OK\r\n");
  CHECK(heartbeat_after_idling(scene, kSecond / 4).load.keys == 1);
}

TEST_CASE("Node: heartbeats follow changes of the keys, the cluster map and the secrets") {
  Scene scene;
  scene.serve({kSelf});
  const protocol::Heartbeat first = heartbeat_after_idling(scene);
  CHECK(first.load.keys == 0);
  const ConnId client = scene.client();
  REQUIRE(scene.say(client, "SET a 1") == "+OK\r\n");
  CHECK(heartbeat_after_idling(scene).load.keys == 1);
  REQUIRE(scene.say(client, "SET b 1\r\nSET c 1\r\nDEL a") == "+OK\r\n+OK\r\n:1\r\n");
  CHECK(heartbeat_after_idling(scene).load.keys == 2);
  REQUIRE(scene.say(client, "CONFIG SET requirepass secret") == "+OK\r\n");
  CHECK(heartbeat_after_idling(scene).secrets != first.secrets);
  scene.table(1, {kSelf}, 2, {kOther, kSelf});
  CHECK(heartbeat_after_idling(scene).load.keys == 0);
}

}  // namespace chainring::node::test
