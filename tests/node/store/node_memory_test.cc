// What a node near its memory limit says to its predecessors, and what a head does that was told so
// [memory-backpressure].
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

constexpr std::string_view kOutOfMemory = "-OOM command not allowed when used memory > 'maxmemory'.\r\n";

// What acknowledgements of the slot say of memory.
std::vector<bool> said_of(Slot slot, const std::vector<Frame>& frames) {
  std::vector<bool> said;
  for (const Frame& frame : frames) {
    if (frame.type != protocol::FrameType::ack) continue;
    const auto ack = decode<protocol::Ack>(frame.payload);
    REQUIRE(ack);
    for (const protocol::AckItem& item : ack->items) {
      if (item.slot == slot) said.push_back(item.memory_pressure);
    }
  }
  return said;
}

}  // namespace

TEST_CASE("Node: says to its predecessors when it is near maxmemory, and when it is not any more",
          "[memory-backpressure]") {
  Middle middle;
  Scene& scene = middle.scene;
  const std::string key(1, 'a');
  const Slot slot = protocol::slot_of(key);
  middle.replicate(1, key, std::string(100'000, 'x'));
  scene.acknowledge(middle.successor, slot, 1);
  scene.advance(2 * Acknowledgements::kWait);
  CHECK(said_of(slot, scene.frames(middle.head)) == std::vector<bool>{false});
  const uint64_t used = scene.node.store().memory.used_bytes();

  const auto set_max = [&](uint64_t max) {
    CHECK(scene.say(middle.client, concat("CONFIG SET maxmemory ", max)) == "+OK\r\n");
    return said_of(slot, scene.frames(middle.head));
  };
  CHECK(set_max(used + used / 20).empty());
  CHECK(set_max(used + used / 40) == std::vector<bool>{true});
  CHECK(set_max(used + used / 20).empty());  // so little makes no difference
  CHECK(set_max(used + used / 10) == std::vector<bool>{false});
  CHECK(set_max(used) == std::vector<bool>{true});

  CHECK(said_of(slot, scene.predecessor_and_frames().second) == std::vector<bool>{true});  // that has dialled again
}

TEST_CASE("Node: says with a heartbeat at once when it has no room for copies any more", "[memory-backpressure]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  CHECK(scene.say(client, concat("SET a ", std::string(60'000, 'x'))) == "+OK\r\n");
  const uint64_t used = scene.node.store().memory.used_bytes();
  using protocol::CopyRoom;
  const auto room = [&] {
    std::vector<CopyRoom> said;
    for (const Frame& frame : scene.frames(scene.coordinator)) {
      if (frame.type == protocol::FrameType::heartbeat)
        said.push_back(decode<protocol::Heartbeat>(frame.payload, frame.version)->room);
    }
    return said;
  };
  room();
  CHECK(scene.say(client, concat("CONFIG SET maxmemory ", used + used / 10)) == "+OK\r\n");
  CHECK(room() == std::vector{CopyRoom::own});
  CHECK(scene.say(client, concat("CONFIG SET maxmemory ", used + used / 40)) == "+OK\r\n");
  CHECK(room() == std::vector{CopyRoom::none});
  CHECK(scene.say(client, "SET b 1") == "+OK\r\n");
  CHECK(scene.say(client, concat("CONFIG SET maxmemory ", 2 * used)) == "+OK\r\n");
  scene.pass(2 * kSecond);
  CHECK(room().back() == CopyRoom::any);
}

TEST_CASE("Node: a head takes no writes that need memory while its successor says that there is none",
          "[memory-backpressure]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId client = scene.client();
  const ConnId router = scene.router();
  const Slot slot = protocol::slot_of("a");
  const auto tell = [&](bool memory_pressure, Sequence committed) {
    scene.send(successor, protocol::FrameType::ack, protocol::Ack{{{slot, 1, committed, memory_pressure}}});
  };
  tell(true, 0);
  CHECK(scene.say(client, "SET a 1") == kOutOfMemory);
  CHECK(scene.say(client, "SET b 1").empty());  // of another slot; it waits for its commit
  CHECK(scene.say(client, "MULTI") == "");
  scene.acknowledge(successor, protocol::slot_of("b"), 1);
  CHECK(scene.net.take_output(client) == "+OK\r\n+OK\r\n");
  CHECK(scene.say(client, "SET a 1") == kOutOfMemory);
  CHECK(scene.say(client, "EXEC") == "-EXECABORT Transaction discarded because of previous errors.\r\n");
  scene.ask(router, 1, {"SET", "a", "1"}, 1);
  CHECK(scene.replies(router) == Said{concat("1 0 1 ", kOutOfMemory)});
  CHECK(scene.say(client, "DEL a") == ":0\r\n");
  CHECK(scene.say(client, "GET a") == "$-1\r\n");
  tell(false, 0);
  CHECK(scene.say(client, "SET a 1").empty());
  tell(true, 1);
  CHECK(scene.net.take_output(client) == "+OK\r\n");
  CHECK(scene.say(client, "SET a 2") == kOutOfMemory);
}

TEST_CASE("Node: what a successor has said by an old maxmemory does not count when the head knows the new one",
          "[shared-settings]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  int keys = 0;  // those of one slot, so that no answer waits for another one's commit
  const auto is_refused = [&] { return scene.say(scene.client(), concat("SET {a}", ++keys, " 1")) == kOutOfMemory; };
  const auto say_short = [&](uint64_t revision) {
    scene.send(successor, protocol::FrameType::ack, protocol::Ack{{{protocol::slot_of("a"), 1, 0, true}}, revision});
    return is_refused();
  };
  const auto share = [&](uint64_t revision) {
    scene.send(scene.coordinator, protocol::FrameType::shared, protocol::Shared{.revision = revision});
    return is_refused();
  };
  CHECK(say_short(1));
  CHECK(say_short(3));  // it knows more than this node
  CHECK(share(3));
  CHECK_FALSE(share(4));
  CHECK_FALSE(say_short(3));
  CHECK(say_short(4));
}

TEST_CASE("Node: rests while it frees a large value, unless memory is short") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  const uint64_t empty = scene.node.store().memory.used_bytes();
  const auto make_and_delete = [&] {
    std::string members;
    for (int i = 0; i < 5000; ++i) members += concat(" m", i);
    CHECK(scene.say(client, concat("SADD s", members)) == ":5000\r\n");
    CHECK(scene.say(client, "DEL s") == ":1\r\n");
  };
  make_and_delete();
  const uint64_t before = scene.node.store().memory.used_bytes();
  CHECK(scene.node.next_wake() > scene.now.mono);
  scene.settle();
  CHECK(scene.node.store().memory.used_bytes() == before);
  scene.pass(kSecond);
  const uint64_t after = scene.node.store().memory.used_bytes();
  CHECK(after < empty + (before - empty) / 10);

  make_and_delete();
  CHECK(scene.say(client, "CONFIG SET maxmemory 1000") == "+OK\r\n");
  CHECK(scene.node.next_wake() <= scene.now.mono);
  scene.settle();
  CHECK(scene.node.store().memory.used_bytes() == after);
}

}  // namespace chainring::node::test
