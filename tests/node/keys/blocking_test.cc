// Blocking commands at a node: of its own clients, and of routers'.
#include <string>
#include <vector>

#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

using namespace test;

constexpr std::string_view kNothing = "*-1\r\n";

std::string got(std::string_view element) { return concat("*2\r\n$1\r\nq\r\n$1\r\n", element, "\r\n"); }

struct Alone {
  Alone() { scene.serve({kSelf}); }
  void ask(ConnId router, uint64_t id, uint64_t number, uint64_t waiter, uint16_t flags,
           const std::vector<std::string_view>& words) {
    protocol::Request request;
    request.epoch = 1;
    request.id = id;
    request.slot = protocol::slot_of("q");
    request.attempt = 1;
    request.number = number;
    request.client = waiter;
    request.flags = protocol::kRequestWaits | flags;
    std::string command;
    protocol::append_request(command, words);
    scene.send(router, protocol::FrameType::request, request, command);
  }
  void block(ConnId router, uint64_t id, uint64_t number, uint64_t waiter, uint16_t flags = 0) {
    ask(router, id, number, waiter, protocol::kRequestWrite | flags, {"BLPOP", "q", "0"});
  }
  // As for BLMOVE to another slot.
  void look(ConnId router, uint64_t id, uint64_t waiter) { ask(router, id, 0, waiter, 0, {"LINDEX", "q", "0"}); }
  void stop(ConnId router, uint64_t waiter) {
    scene.send(router, protocol::FrameType::stop_waiting, protocol::StopWaiting{protocol::slot_of("q"), waiter});
    scene.settle();
  }
  // The waiters whose turn has come, and the bodies of replies.
  std::vector<std::string> heard(ConnId router) {
    std::vector<std::string> said;
    for (const Frame& frame : scene.frames(router)) {
      if (const auto turns = decode<protocol::TryAgain>(frame.payload);
          frame.type == protocol::FrameType::try_again && turns) {
        for (const auto& turn : turns->turns) said.push_back(concat("turn ", turn.waiter));
        continue;
      }
      protocol::Reply reply;
      std::string_view body;
      REQUIRE(protocol::split_payload(frame.payload, reply, body));
      said.emplace_back(body);
    }
    return said;
  }
  Scene scene;
};

}  // namespace

TEST_CASE("Node: a client that waits in a blocking command gets the next element") {
  Alone alone;
  const ConnId waits = alone.scene.client();
  const ConnId other = alone.scene.client();
  CHECK(alone.scene.say(waits, "BLPOP q 0").empty());
  CHECK(alone.scene.say(other, "RPUSH q x") == ":1\r\n");
  alone.scene.settle();
  CHECK(alone.scene.net.take_output(waits) == "*2\r\n$1\r\nq\r\n$1\r\nx\r\n");
  CHECK(alone.scene.say(other, "LLEN q") == ":0\r\n");
  CHECK(alone.scene.say(waits, "BLPOP q 0.1").empty());
  alone.scene.advance(100'000);
  CHECK(alone.scene.net.take_output(waits) == kNothing);
  CHECK(alone.scene.node.store().blocking.waiters().size() == 0);
}

TEST_CASE("Node: when a key goes or gets another type, who reads it in a group is told, and others wait on") {
  constexpr std::string_view kWrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";
  constexpr std::string_view kNoGroup =
      "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n";
  const std::pair<std::string_view, std::string_view> changes[] = {
      {"DEL s", kNoGroup},         {"SET s x", kWrongType}, {"RENAME s {s}t", kNoGroup},     {"FLUSHALL", kNoGroup},
      {"PEXPIREAT s 1", kNoGroup}, {"MOVE s 1", kNoGroup},  {"XGROUP DESTROY s g", kNoGroup}};
  for (const auto& [change, error] : changes) {
    INFO(change);
    Alone alone;
    Scene& scene = alone.scene;
    const ConnId other = scene.client();
    scene.say(other, "XGROUP CREATE s g $ MKSTREAM");
    const ConnId in_group = scene.client();
    const ConnId reads = scene.client();
    CHECK(scene.say(in_group, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >").empty());
    CHECK(scene.say(reads, "XREAD BLOCK 0 STREAMS s 0").empty());
    scene.say(other, change);
    scene.settle();
    CHECK(scene.net.take_output(in_group) == error);
    CHECK(scene.net.take_output(reads).empty());
    scene.say(other, "DEL s");
    scene.say(other, "XADD s 1-1 f v");
    scene.settle();
    CHECK(scene.net.take_output(reads).starts_with("*1\r\n*2\r\n$1\r\ns\r\n"));
  }
  // Lists: nobody is served from another type, and an earlier key of another type is an error once the command runs.
  Alone alone;
  Scene& scene = alone.scene;
  const ConnId other = scene.client();
  const ConnId waits = scene.client();
  CHECK(scene.say(waits, "BLPOP {q}a {q}b 0").empty());
  scene.say(other, "SADD {q}a x");
  scene.settle();
  CHECK(scene.net.take_output(waits).empty());
  scene.say(other, "RPUSH {q}b x");
  scene.settle();
  CHECK(scene.net.take_output(waits) == kWrongType);
}

TEST_CASE("Node: clients that wait are told when their slot is another node's") {
  Alone alone;
  const ConnId waits = alone.scene.client();
  CHECK(alone.scene.say(waits, "BLPOP q 0").empty());
  alone.scene.table(1, {kSelf}, 2, {kOther});
  alone.scene.table(2, {kOther});
  alone.scene.settle();
  CHECK(alone.scene.net.take_output(waits).starts_with("-MOVED "));
}

TEST_CASE("Node: a router's clients are called in their order, and the next one when the first does not wait any more",
          "[waiters-queue]") {
  Alone alone;
  const ConnId router = alone.scene.router();
  alone.block(router, 1, 1, 71);
  alone.block(router, 2, 2, 72);
  CHECK(alone.heard(router) == Said{std::string(kNothing), std::string(kNothing)});
  alone.scene.say(alone.scene.client(), "RPUSH q x");
  CHECK(alone.heard(router) == Said{"turn 71"});
  alone.block(router, 3, 3, 72);  // not its turn
  CHECK(alone.heard(router) == Said{std::string(kNothing)});
  alone.stop(router, 71);
  CHECK(alone.heard(router) == Said{"turn 72"});
  alone.block(router, 4, 4, 72);
  CHECK(alone.heard(router) == Said{got("x")});
  CHECK(alone.scene.node.store().blocking.waiters().size() == 0);
}

TEST_CASE("Node: clients of different routers get elements in the order in which they came, whoever comes first now") {
  Alone alone;
  const ConnId one = alone.scene.router();
  const ConnId other = alone.scene.router(0xdef);
  alone.block(one, 1, 1, 71);
  alone.block(other, 1, 1, 72);
  alone.block(one, 2, 2, 73);
  static_cast<void>(alone.heard(one));
  static_cast<void>(alone.heard(other));
  alone.scene.say(alone.scene.client(), "RPUSH q x y z");
  CHECK(alone.heard(one) == Said{"turn 71", "turn 73"});
  CHECK(alone.heard(other) == Said{"turn 72"});
  alone.block(one, 3, 3, 73);
  alone.block(other, 3, 3, 72);
  CHECK(alone.heard(one).empty());
  CHECK(alone.heard(other).empty());
  alone.block(one, 4, 4, 71);
  alone.scene.settle();
  CHECK(alone.heard(one) == Said{got("x"), got("z")});
  CHECK(alone.heard(other) == Said{got("y")});
}

TEST_CASE("Node: a client that has only looked for an element keeps its turn until it has taken it") {
  Alone alone;
  const ConnId router = alone.scene.router();
  alone.look(router, 1, 71);
  alone.block(router, 2, 2, 72);
  alone.scene.say(alone.scene.client(), "RPUSH q x y");
  static_cast<void>(alone.heard(router));
  alone.block(router, 3, 3, 72);
  alone.look(router, 4, 71);
  alone.scene.settle();
  CHECK(alone.heard(router) == Said{"$1\r\nx\r\n"});
  CHECK(alone.scene.say(alone.scene.client(), "LPOP q") == "$1\r\nx\r\n");
  alone.stop(router, 71);
  CHECK(alone.heard(router) == Said{got("y")});
}

TEST_CASE("Node: a blocking command that came before its turn is not kept for long") {
  Alone alone;
  const ConnId router = alone.scene.router();
  alone.block(router, 1, 1, 71);
  alone.block(router, 2, 2, 72);
  alone.scene.say(alone.scene.client(), "RPUSH q x y");
  static_cast<void>(alone.heard(router));
  alone.block(router, 3, 3, 72);
  CHECK(alone.heard(router).empty());
  alone.scene.advance(100'000);
  CHECK(alone.heard(router) == Said{std::string(kNothing)});
  alone.block(router, 4, 4, 71);
  alone.scene.settle();
  CHECK(alone.heard(router) == Said{got("x"), "turn 72"});
}

TEST_CASE("Node: a blocking command that came before its turn is sent back when its slot goes") {
  Alone alone;
  const ConnId router = alone.scene.router();
  alone.block(router, 1, 1, 71);
  alone.block(router, 2, 2, 72);
  alone.scene.say(alone.scene.client(), "RPUSH q x y");
  alone.block(router, 3, 3, 72);
  static_cast<void>(alone.heard(router));
  alone.scene.table(1, {kSelf}, 2, {kOther});
  alone.scene.table(2, {kOther});
  alone.scene.settle();
  CHECK(alone.heard(router).size() == 1);
}

TEST_CASE("Node: a blocking command whose answer was lost waits again, by the new link") {
  Alone alone;
  const ConnId router = alone.scene.router();
  alone.block(router, 1, 1, 71);
  const ConnId again = alone.scene.router();
  CHECK(alone.scene.node.store().blocking.waiters().size() == 0);
  alone.block(again, 1, 1, 71, protocol::kRequestResent);
  alone.scene.settle();
  CHECK(alone.heard(again) == Said{std::string(kNothing)});
  alone.scene.say(alone.scene.client(), "RPUSH q x");
  CHECK(alone.heard(again) == Said{"turn 71"});
}

namespace {

// Leaves the entry 1-1 of the stream `s` pending for the consumer `first` of the group `g`.
void deliver_one_entry(Scene& scene, ConnId client) {
  scene.say(client, "XGROUP CREATE s g $ MKSTREAM");
  scene.say(client, "XADD s 1-1 f v");
  scene.say(client, "XREADGROUP GROUP g first STREAMS s >");
}

}  // namespace

TEST_CASE("Node: a reader with CLAIM wakes when an entry has been idle for long enough, or is released") {
  Alone alone;
  Scene& scene = alone.scene;
  const ConnId other = scene.client();
  const ConnId claims = scene.client();
  deliver_one_entry(scene, other);
  CHECK(scene.say(claims, "XREADGROUP GROUP g second BLOCK 0 CLAIM 300 STREAMS s >").empty());
  scene.advance(200'000);
  scene.say(other, "XCLAIM s g first 0 1-1");  // its idle time begins again
  scene.advance(200'000);
  CHECK(scene.net.take_output(claims).empty());
  scene.advance(110'000);
  CHECK(scene.net.take_output(claims).ends_with(":2\r\n"));

  CHECK(scene.say(claims, "XREADGROUP GROUP g third BLOCK 0 CLAIM 100000 STREAMS s >").empty());
  scene.say(other, "XNACK s g FAIL IDS 1 1-1");
  scene.settle();
  CHECK(scene.net.take_output(claims).ends_with(":3\r\n"));
  CHECK(scene.node.store().blocking.waiters().size() == 0);
}

TEST_CASE("Node: a pending entry that is not in its stream any more does not keep waking a reader with CLAIM") {
  Alone alone;
  Scene& scene = alone.scene;
  const ConnId other = scene.client();
  const ConnId claims = scene.client();
  deliver_one_entry(scene, other);
  CHECK(scene.say(claims, "XREADGROUP GROUP g second BLOCK 0 CLAIM 100 STREAMS s >").empty());
  scene.say(other, "XDEL s 1-1");
  scene.advance(110'000);
  const std::string tried = scene.say(other, "XINFO STREAM s FULL");  // tells when the consumer last asked
  scene.advance(200'000);
  CHECK(scene.say(other, "XINFO STREAM s FULL") == tried);
  CHECK(scene.net.take_output(claims).empty());
}

}  // namespace chainring::node
