// Keys and hash fields at a node while an import holds expiry. The test plays the coordinators.
#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

void tell_expiry_stop(Scene& scene, Millis stops_at) {
  scene.send(scene.coordinator, FrameType::shared, protocol::Shared{.revision = 1, .expiry_stops_at = stops_at});
}

// The router's question whether the slot of "a" has been purged.
void ask_purged(Scene& scene, ConnId router) {
  protocol::Request request;
  request.slot = protocol::slot_of("a");
  request.id = request.epoch = request.attempt = 1;
  std::string command;
  protocol::append_request(command, Words{"RING", "EXPORT", concat(request.slot), "PURGED"});
  scene.send(router, FrameType::request, request, command);
}

struct HeldExpiry : Part {
  std::string say(std::string_view line) {
    const std::string at_once = scene.say(client, line);
    scene.settle();
    return at_once + scene.net.take_output(client);
  }
  // Copies the key to "{key}2", which gets this deadline.
  std::string copy_by_dump(std::string_view key, Millis deadline) {
    const std::string_view script = "return redis.call('restore',KEYS[2],ARGV[1],redis.call('dump',KEYS[1]),'absttl')";
    return say(concat("EVAL \"", script, "\" 2 ", key, " {", key, "}2 ", deadline));
  }
  void hold() { tell_expiry_stop(scene, 0); }
  void resume() { tell_expiry_stop(scene, INT64_MAX); }
  bool is_purged() {
    ask_purged(scene, router);
    const Said replies = scene.replies(router);
    REQUIRE(replies.size() == 1);
    return replies.front().ends_with("+OK\r\n");
  }
  [[nodiscard]] uint64_t keys() const { return scene.node.store().count_keys(protocol::kAllSlots); }

  ConnId router = scene.router();
};

}  // namespace

TEST_CASE_METHOD(HeldExpiry, "Hold: keys whose deadlines have passed stay until it ends", "[import-holds-expiry]") {
  say("SET soon 1 PX 100");
  hold();
  CHECK_THAT(say("INFO persistence"), Catch::Contains("expiry_held:1"));
  CHECK(say("SET past 1 PXAT 1000") == "+OK\r\n");
  say("RPUSH list x");
  CHECK(say("PEXPIREAT list 1000") == ":1\r\n");
  CHECK(copy_by_dump("list", 1000) == "+OK\r\n");
  scene.pass(kSecond);
  CHECK(keys() == 4);
  CHECK(say("INCR past") == ":2\r\n");
  CHECK(say("KEYS s*") == "*1\r\n$4\r\nsoon\r\n");
  CHECK(say("PTTL soon") == ":0\r\n");
  CHECK(say("PEXPIRETIME {list}2") == ":1000\r\n");
  CHECK(say("PERSIST past") == ":1\r\n");
  resume();
  scene.pass(kSecond);
  CHECK(keys() == 1);
  CHECK(say("GET past") == "$1\r\n2\r\n");
  CHECK_THAT(say("INFO persistence"), Catch::Contains("expiry_held:0"));
}

TEST_CASE_METHOD(HeldExpiry, "Hold: hash fields whose deadlines have passed stay", "[import-holds-expiry]") {
  hold();
  say("HSET h a 1");
  CHECK(say("HPEXPIREAT h 1000 FIELDS 1 a") == "*1\r\n:1\r\n");
  CHECK(say("HSETEX h PXAT 2000 FIELDS 1 b 2") == ":1\r\n");
  scene.pass(kSecond);
  CHECK(say("HINCRBY h a 1") == ":2\r\n");
  CHECK(say("HLEN h") == ":2\r\n");
  CHECK(say("HVALS h") == "*2\r\n$1\r\n2\r\n$1\r\n2\r\n");
  CHECK(say("HPTTL h FIELDS 1 b") == "*1\r\n:0\r\n");
  CHECK(copy_by_dump("h", 0) == "+OK\r\n");
  CHECK(say("HPEXPIRETIME {h}2 FIELDS 2 a b") == "*2\r\n:1000\r\n:2000\r\n");
  resume();
  CHECK(say("EXISTS h {h}2") == ":0\r\n");
}

TEST_CASE_METHOD(HeldExpiry, "Hold: relative times and stream ids go by the real time", "[import-holds-expiry]") {
  hold();
  scene.pass(kSecond);
  say("SET a 1 PX 5000");
  CHECK(say("PEXPIRETIME a") == concat(':', scene.now.wall + 5000, "\r\n"));
  CHECK_THAT(say("XADD s * f v"), Catch::Contains(concat(scene.now.wall, "-0")));
  CHECK(say("EXPIRE a 0") == ":1\r\n");
  say("HSET h f 1");
  CHECK(say("HEXPIRE h 0 FIELDS 1 f") == "*1\r\n:2\r\n");
  CHECK(keys() == 1);
}

TEST_CASE_METHOD(HeldExpiry, "Hold: transactions see held keys, and their deadlines fail none",
                 "[import-holds-expiry]") {
  hold();
  say("SET a 1 PX 100");
  say("WATCH a");
  scene.pass(kSecond);
  say("MULTI");
  say("INCR a");
  CHECK(say("EXEC") == "*1\r\n:2\r\n");
  CHECK(step(1, {"GET", "a"}) == "$1\r\n2\r\n");
  CHECK(results.valid_until == INT64_MAX);
  resume();
  CHECK(step(1, {"GET", "a"}) == "$1\r\n2\r\n");
}

TEST_CASE_METHOD(HeldExpiry, "Hold: a slot is purged only when all that has expired is removed", "[hold-purges]") {
  say("HSET a gone 1 kept 1");
  say("HPEXPIRE a 100 FIELDS 1 gone");
  say("HPEXPIRE a 600 FIELDS 1 kept");
  CHECK_FALSE(is_purged());
  // The pause keeps the node from removing the field.
  scene.send(scene.coordinator, FrameType::shared,
             protocol::Shared{.revision = 1, .pause_ms = 2000, .expiry_stops_at = scene.now.wall + 500});
  scene.pass(kSecond);
  CHECK(say("HKEYS a") == "*1\r\n$4\r\nkept\r\n");
  CHECK_FALSE(is_purged());
  scene.pass(2 * kSecond);
  CHECK(is_purged());
  hold();
  CHECK(say("HKEYS a") == "*1\r\n$4\r\nkept\r\n");
}

TEST_CASE_METHOD(HeldExpiry, "Hold: no slot is purged before expiry has stopped, or while it has locked keys",
                 "[hold-purges]") {
  tell_expiry_stop(scene, scene.now.wall + 500);
  CHECK_FALSE(is_purged());
  scene.pass(kSecond);
  CHECK(is_purged());
  step(1, {"GET", "a"});
  CHECK_FALSE(is_purged());
}

TEST_CASE_METHOD(HeldExpiry, "Hold: a node that hears late of the stop does not go back to it", "[hold-purges]") {
  say("SET a 1 PX 10");
  scene.advance(20 * kMicrosPerMilli);
  CHECK(say("KEYS *") == "*0\r\n");
  REQUIRE(keys() == 1);
  tell_expiry_stop(scene, scene.now.wall - 15);
  CHECK(say("KEYS *") == "*0\r\n");
}

TEST_CASE("Hold: a slot counts as purged when its removals are committed", "[hold-purges]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId router = scene.router();
  scene.say(scene.client(), "SET a 1 PX 100");
  scene.acknowledge(successor, protocol::slot_of("a"), 1);
  tell_expiry_stop(scene, scene.now.wall + 200);
  scene.pass(kSecond / 3);  // less than a lease, after which the link to a silent successor is closed
  ask_purged(scene, router);
  CHECK(scene.replies(router).empty());
  scene.acknowledge(successor, protocol::slot_of("a"), 2);
  CHECK(scene.replies(router) == Said{"1 0 1 +OK\r\n"});
}

TEST_CASE("Node: RING TABLE tells the generation of the fencing tokens", "[tokens-go-on]") {
  Scene scene;
  scene.serve({kSelf});
  scene.send(scene.coordinator, FrameType::shared, protocol::Shared{.revision = 1, .token_generation = 5});
  protocol::ReplyValue reply;
  const std::string bytes = scene.say(scene.client(), "RING TABLE");
  REQUIRE(protocol::parse_reply(bytes, reply).state == protocol::ReplyExtent::State::ready);
  CHECK(protocol::decode_statement(reply.text).value().token_generation == 5);
}

}  // namespace chainring::node::test
