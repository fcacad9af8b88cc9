// A node that evicts keys: for its own maxmemory, and for a member behind it [heads-evict, room-for-copies].
#include "tests/node/scene.h"

#include <catch2/catch.hpp>
#include <cstring>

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
  // The reply, after the turns in which the node makes room for the command.
  std::string write(std::string_view line) {
    const std::string reply = say(user, line);
    settle();
    return reply + net.take_output(user);
  }
  // Writes values of 10 kB into one slot, which the successor acknowledges.
  void fill(ConnId successor, Sequence keys) {
    for (Sequence i = 1; i <= keys; ++i) {
      CHECK(say(user, concat("SET {t}", i, " ", std::string(10'000, 'x'))).empty());
      acknowledge(successor, protocol::slot_of("{t}"), i);
      CHECK(net.take_output(user) == "+OK\r\n");
    }
  }
  void state_level(ConnId member, const protocol::MemoryLevel& level) {
    send(member, protocol::FrameType::memory_level, level);
  }
  [[nodiscard]] uint64_t evicted() const { return node.store().database()->statistics().evicted; }
  ConnId user = kNoConn;
  uint64_t max = 0;
};

}  // namespace

TEST_CASE("Node: a cache goes on to take writes at maxmemory, and stays below it", "[heads-evict]") {
  FullScene scene("allkeys-lru");
  scene.limit_memory(60'000);
  for (int i = 0; i < 3000; ++i) {
    scene.advance(100);
    REQUIRE(scene.write(concat("SET {t}", i, " some-value")) == "+OK\r\n");
  }
  CHECK(scene.evicted() > 500);
  CHECK(scene.node.store().memory.used_bytes() <= scene.max);
  CHECK(scene.say(scene.user, "GET {t}2999") == "$10\r\nsome-value\r\n");
}

TEST_CASE("Node: a claim keeps only its own key from eviction", "[upkeep-by-key]") {
  FullScene scene("allkeys-lru");
  scene.limit_memory(60'000);
  REQUIRE(scene.write("SET {t}claimed v") == "+OK\r\n");
  const uint64_t hash = scene.node.store().database()->hash_of("{t}claimed");
  const_cast<node::Store&>(scene.node.store()).locks().claim(protocol::slot_of("{t}"), {}, {&hash, 1});
  for (int i = 0; i < 3000; ++i) {
    scene.advance(100);
    REQUIRE(scene.write(concat("SET {t}", i, " some-value")) == "+OK\r\n");
  }
  CHECK(scene.evicted() > 500);
  CHECK(scene.say(scene.user, "GET {t}claimed") == "$1\r\nv\r\n");
}

TEST_CASE("Node: a full cache compresses strings, so that it has to evict fewer keys", "[compress-first]") {
  const auto fill = [](std::string_view compresses) {
    FullScene scene("allkeys-lru");
    CHECK(scene.say(scene.user, concat("CONFIG SET compress-strings ", compresses)) == "+OK\r\n");
    scene.limit_memory(5'000'000);
    for (int i = 0; i < 30'000; ++i) {
      const std::string page =
          concat("<html><title>Page-", i * 7919, "</title><body>", std::string(200, 'x'), "</body>");
      REQUIRE(scene.write(concat("SET {t}", i, " ", page)) == "+OK\r\n");
    }
    CHECK(scene.node.store().memory.used_bytes() <= scene.max);
    return scene.evicted();
  };
  const uint64_t without = fill("no");
  CHECK(without > 10'000);
  CHECK(fill("yes") < without / 2);
}

TEST_CASE("Node: a large value does not make a full cache evict more than is missing") {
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
    REQUIRE(scene.write(concat("SET {t}", i, " ", text(500))) == "+OK\r\n");
    if (i % 20 == 0) scene.pass(kMicrosPerMilli);  // if no time passed, all keys would be equally cold
    if (i % 100 == 0) REQUIRE(scene.say(scene.user, "GET {t}large").size() > 3'000'000);
    if (i > 25'000) least = std::min(least, scene.node.store().memory.used_bytes());
  }
  CHECK(least > scene.max * 3 / 4);
}

TEST_CASE("Node: a full cache has room for copies, since it can evict keys", "[room-for-copies]") {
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
  for (int i = 0; i < 5000 && reply == "+OK\r\n"; ++i) reply = scene.write(concat("SET {t}", i, " some-value"));
  CHECK(reply == "-OOM command not allowed when used memory > 'maxmemory'.\r\n");
  CHECK(scene.evicted() == 0);
  CHECK(scene.say(scene.user, "DEL {t}1") == ":1\r\n");
}

TEST_CASE("Node: kept keys stop copies and then their own writes, by their plain size", "[kept-fits]") {
  FullScene scene("allkeys-lru");
  const MemoryLimit& memory = scene.node.store().memory;
  CHECK(scene.write("CONFIG SET evict-only prefix=cache:") == "+OK\r\n");
  scene.limit_memory(GENERATE(500'000U, 5'000'000U));  // only the second one is compressed
  const std::string value(1000, 'x');
  std::set<protocol::CopyRoom> rooms;
  std::string reply = "+OK\r\n";
  for (int i = 0; i < 6000 && reply == "+OK\r\n"; ++i) {
    rooms.insert(memory.copy_room());
    reply = scene.write(concat("SET job:{t}", i, " ", value));
    REQUIRE(scene.write(concat("SET cache:{t}", i, " ", value)) == "+OK\r\n");
  }
  CHECK(rooms.size() == 3);
  CHECK(memory.refuses_writes());
  CHECK(memory.kept_bytes() > scene.max / 100 * 96);
  CHECK_THAT(reply, Catch::Contains("maxmemory-policy allkeys-lru") && Catch::Contains("evict-only"));
  CHECK_THAT(scene.write("MSET cache:{t} v job:{t} v"), Catch::StartsWith("-OOM"));
  CHECK_THAT(scene.write("EVAL \"redis.call('set','job:{t}','v')\" 1 cache:{t}"), Catch::Contains("evict-only"));
  CHECK(scene.say(scene.user, "STRLEN job:{t}0") == ":1000\r\n");
  CHECK(scene.write("CONFIG SET evict-only prefix=cache:,prefix=job:") == "+OK\r\n");
  CHECK(scene.write("SET job:{t} v") == "+OK\r\n");
}

TEST_CASE("Node: kept keys stay when a member asks for evictions, whatever the node's own value", "[kept-agreed]") {
  FullScene scene("allkeys-lru", {kSelf, kOther});
  const ConnId successor = scene.successor();
  scene.fill(successor, 10);
  const std::string name(GENERATE(std::string_view("evict-only"), kEvictOnlyOfNodes));
  scene.send(scene.coordinator, protocol::FrameType::shared,
             protocol::Shared{.revision = 2, .settings = {{name, "db=1"}}});
  CHECK(scene.write("CONFIG SET evict-only db=0,db=1") == "+OK\r\n");
  scene.state_level(successor, {.excess = 50'000, .share = protocol::MemoryLevel::kWhole});
  CHECK(scene.evicted() == 0);
  CHECK(scene.node.store().memory.stored_bytes().evictable == 0);
  CHECK_THAT(scene.write("INFO memory"), Catch::Contains("maxmemory_policy:noeviction"));
  CHECK_THAT(scene.write("SELECT 1\r\nINFO memory"), Catch::Contains("maxmemory_policy:allkeys-lru"));
}

TEST_CASE("Node: a head evicts its share of a member's excess, once", "[heads-evict]") {
  FullScene scene("allkeys-lru", {kSelf, kOther});
  const ConnId successor = scene.successor();
  scene.fill(successor, 100);
  REQUIRE(scene.evicted() == 0);
  const protocol::MemoryLevel level{.excess = 190'000, .share = protocol::MemoryLevel::kWhole / 2};
  scene.state_level(successor, level);
  CHECK(scene.evicted() == 10);
  CHECK(scene.node.store().chains().applied(protocol::slot_of("{t}")) > 100);  // evictions are records like any other
  const std::vector<Frame> frames = scene.frames(successor);
  CHECK(std::ranges::count(frames, protocol::FrameType::eviction_offer, &Frame::type) == 1);
  scene.state_level(successor, level);  // the member has not applied them yet
  CHECK(scene.evicted() == 10);
}

TEST_CASE("Node: a head spares keys that are warmer than another head's", "[heads-evict]") {
  FullScene scene("allkeys-lru", {kSelf, kOther});
  const ConnId successor = scene.successor();
  scene.fill(successor, 20);
  scene.state_level(successor,
                    {.excess = 50'000, .share = protocol::MemoryLevel::kWhole, .least_coldness = UINT32_MAX});
  CHECK(scene.evicted() == 0);
  CHECK(scene.node.next_wake() > scene.now.mono);
}

TEST_CASE("Node: requests wait while a member is above its limit, and are not refused", "[writes-wait]") {
  FullScene scene("allkeys-lru", {kSelf, kOther});
  const ConnId successor = scene.successor();
  const Slot slot = protocol::slot_of("{t}");
  scene.state_level(successor, {.need = protocol::MemoryNeed::wait});
  CHECK(scene.write("SET {t} value").empty());
  CHECK(scene.node.store().chains().applied(slot) == 0);
  scene.state_level(successor, {});
  scene.settle();
  scene.acknowledge(successor, slot, 1);
  CHECK(scene.net.take_output(scene.user) == "+OK\r\n");
}

TEST_CASE("Node: no request waits for the evictions that pay for the history", "[writes-wait]") {
  FullScene scene("allkeys-lru");
  const MemoryLimit& memory = scene.node.store().memory;
  int keys = 0;
  const auto add_keys = [&] {
    std::string line = "MSET";
    for (const int end = keys + 200; keys < end; ++keys) append_text(line, " {t}", keys, " v");
    REQUIRE(scene.say(scene.user, line) == "+OK\r\n");
  };
  while (keys < 150'000) add_keys();
  scene.limit_memory(memory.used_bytes() / 50);
  while (scene.evicted() == 0) {
    add_keys();
    scene.advance(1000);
  }
  REQUIRE(memory.level() > scene.max);
  CHECK_FALSE(memory.holds_requests());
  scene.advance(1000);
  scene.settle();
  CHECK(memory.level() <= scene.max);
}

TEST_CASE("Node: a head refuses what a member can never hold, or has no room for", "[fits-or-refused]") {
  FullScene scene("allkeys-lru", {kSelf, kOther});
  const ConnId successor = scene.successor();
  scene.state_level(successor, {.capacity = 5000});
  CHECK(scene.write(concat("SET {t} ", std::string(5000, 'x'))).starts_with("-OOM "));
  scene.state_level(successor, {.need = protocol::MemoryNeed::refuse});
  CHECK(scene.write("SET {t} x").starts_with("-OOM "));
  CHECK(scene.node.store().memory.refused().chain_memory == 2);
}

TEST_CASE("Node: slots whose chain is about to change evict nothing", "[stop-promise]") {
  FullScene scene("allkeys-lru", {kSelf, kOther});
  const ConnId successor = scene.successor();
  CHECK(scene.say(scene.user, "SET {t} value").empty());
  scene.acknowledge(successor, protocol::slot_of("{t}"), 1);
  scene.table(1, {kSelf, kOther}, 2, {kSelf, kOther});
  scene.state_level(successor, {.excess = 95'000, .share = protocol::MemoryLevel::kWhole});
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
    if (frame.type != protocol::FrameType::keys_read) continue;
    const auto report = decode<protocol::KeysRead>(frame.payload, kWireVersion);
    protocol::ReadHint hint;
    REQUIRE(report->hints.size() == sizeof hint);
    std::memcpy(&hint, report->hints.data(), sizeof hint);
    if (hint.slot == slot) told.push_back(hint.hash);
  }
  CHECK(told == std::vector<uint64_t>{engine::hash_key("a", kHashSeed)});
}

TEST_CASE("Node: a full cache keeps its locks, while they take at most a sixteenth of maxmemory", "[protected-keys]") {
  FullScene scene(GENERATE("allkeys-lru", "volatile-ttl"));
  scene.limit_memory(100'000);
  const auto held = [&] { return scene.node.store().database()->protected_keys(); };
  for (int i = 0; i < 50; ++i) REQUIRE(scene.write(concat("SET {t}held", i, " me NX EX 100")) == "+OK\r\n");
  for (int i = 0; i < 5000; ++i) {
    scene.advance(100);
    REQUIRE(scene.write(concat("SET {t}", i, " some-value EX 900")) == "+OK\r\n");
  }
  CHECK(scene.evicted() > 1000);
  CHECK(held().keys == 50);
  CHECK(scene.say(scene.user, "INFO memory").find("protected_keys:50\r\n") != std::string::npos);

  // A cache that is filled by SET NX goes on taking writes.
  for (int i = 0; i < 5000; ++i) {
    scene.advance(100);
    REQUIRE(scene.write(concat("SET {t}new", i, " some-value NX EX 900")) == "+OK\r\n");
  }
  CHECK(held().keys < 5000);
  CHECK(held().bytes > scene.max / engine::kProtectedParts);
  CHECK(scene.node.store().memory.used_bytes() <= scene.max);
}

}  // namespace chainring::node::test
