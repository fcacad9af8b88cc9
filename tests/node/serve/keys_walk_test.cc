// KEYS over more keys than one turn may walk over [short-turns].
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::node::test;

namespace {

constexpr size_t kKeysOfSlot = node::Store::kKeysPerSlice * 5 / 8;  // two slots hold more than a slice

// This node alone, with so many keys in each of two slots.
struct ManyKeys {
  ManyKeys() {
    scene.serve({kSelf});
    client = scene.client();
    for (const std::string_view tag : {"a", "b"}) {
      std::string request = concat("*", 2 * kKeysOfSlot + 1, "\r\n$4\r\nMSET\r\n");
      for (size_t i = 0; i < kKeysOfSlot; ++i) {
        const std::string key = concat("{", tag, "}", 10000 + i);
        append_text(request, "$", key.size(), "\r\n", key, "\r\n$1\r\nv\r\n");
      }
      scene.net.receive(client, request);
      scene.settle();
      REQUIRE(scene.net.take_output(client) == "+OK\r\n");
    }
  }
  Scene scene;
  ConnId client;
};

const std::string kAllOfThem = concat("*", 2 * kKeysOfSlot, "\r\n");

}  // namespace

TEST_CASE("Node clients: KEYS of more than a turn can walk over takes several, and others are served between them",
          "[short-turns]") {
  ManyKeys many;
  CHECK(many.scene.say(many.client, "KEYS *\r\nGET {a}10000").empty());
  CHECK(many.scene.node.next_wake() <= many.scene.now.mono);
  const ConnId other = many.scene.client();
  many.scene.net.receive(other, "GET {b}10000\r\n");
  many.scene.turn();
  CHECK(many.scene.net.take_output(other) == "$1\r\nv\r\n");
  many.scene.turn();
  const std::string reply = many.scene.net.take_output(many.client);
  CHECK(reply.substr(0, kAllOfThem.size()) == kAllOfThem);
  CHECK(reply.ends_with("$1\r\nv\r\n"));  // of the GET behind it
  CHECK(many.scene.say(many.client, "KEYS {a}10000").empty());
  many.scene.turn();
  CHECK(many.scene.net.take_output(many.client) == "*1\r\n$8\r\n{a}10000\r\n");
}

TEST_CASE("Node clients: KEYS waits for a lease that ran out in the midst of it, as long as requests do") {
  ManyKeys many;
  many.scene.advance(99 * kSecond);
  CHECK(many.scene.say(many.client, "KEYS *").empty());
  SECTION("and goes on with it") {
    many.scene.advance(2 * kSecond);
    CHECK(many.scene.net.take_output(many.client).empty());
    many.scene.relink();
    many.scene.lease();
    many.scene.turn();
    CHECK(many.scene.net.take_output(many.client).starts_with(kAllOfThem));
  }
  SECTION("and is refused without") {
    many.scene.advance(4 * kSecond);
    CHECK(many.scene.net.take_output(many.client).starts_with("-TRYAGAIN "));
  }
}

TEST_CASE("Node clients: KEYS in the midst of a walk waits for what a slice rests on", "[reply-waits]") {
  ManyKeys many;
  many.scene.table(1, {kSelf}, 2, {kSelf, kOther});
  many.scene.table(2, {kSelf, kOther});
  const ConnId successor = many.scene.successor();
  const Slot first = std::min(protocol::slot_of("a"), protocol::slot_of("b"));
  const std::string_view tag = first == protocol::slot_of("a") ? "a" : "b";
  const Sequence before = many.scene.node.store().chains().committed(first);  // the MSET went in pieces
  const ConnId writer = many.scene.client();
  CHECK(many.scene.say(writer, concat("SET {", tag, "}new 1")).empty());
  CHECK(many.scene.say(many.client, "KEYS *").empty());
  many.scene.turn();
  many.scene.turn();
  CHECK(many.scene.net.take_output(many.client).empty());
  CHECK(many.scene.node.next_wake() > many.scene.now.mono);
  SECTION("and goes on when it is committed") {
    many.scene.acknowledge(successor, first, before + 1, 2);
    many.scene.turn();
    const std::string reply = many.scene.net.take_output(many.client);
    CHECK(reply.starts_with(concat("*", 2 * kKeysOfSlot + 1, "\r\n")));
  }
  SECTION("and is given up when that takes too long") {
    many.scene.pass(3 * kSecond);
    CHECK(many.scene.net.take_output(many.client).starts_with("-TRYAGAIN "));
    CHECK(many.scene.say(many.client, "GET {a}10000") == "$1\r\nv\r\n");
  }
}

TEST_CASE("Node: answers a router's KEYS for as many slots as it can walk over in a turn, and says which") {
  ManyKeys many;
  const ConnId router = many.scene.router();
  const auto ask = [&](std::vector<protocol::SlotRange> slots) {
    many.scene.ask_slots(router, {"KEYS", "*"}, std::move(slots));
    const auto answers = many.scene.slots_answers(router);
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].body.starts_with(concat("*", kKeysOfSlot, "\r\n")));
    return answers[0].slots;
  };
  const Slot second = std::max(protocol::slot_of("a"), protocol::slot_of("b"));
  CHECK(ask({{0, kSlotCount - 1}}) == std::vector<protocol::SlotRange>{{0, static_cast<Slot>(second - 1)}});
  CHECK(ask({{second, kSlotCount - 1}}) == std::vector<protocol::SlotRange>{{second, kSlotCount - 1}});
}

TEST_CASE("Node clients: KEYS and RANDOMKEY walk a large slot in pages", "[paged-keys]") {
  constexpr size_t kKeys = engine::kKeysPerPage + 5000;
  Scene scene;
  scene.rules = {std::string(protocol::kHomeRule)};
  scene.serve({kSelf});
  const ConnId client = scene.client();
  engine::Database& database = *const_cast<node::Store&>(scene.node.store()).database();
  const auto apply_to_all = [&](engine::OpCode code, std::string_view payload) {
    std::string ops;
    for (size_t i = 0; i < kKeys; ++i) engine::append_op(ops, {code, 0, concat(i), payload});
    REQUIRE(database.apply(protocol::kHomeSlot, ops).ok());
  };
  const auto finish = [&] {
    for (int i = 0; i < 4; ++i) scene.turn();
    return scene.net.take_output(client);
  };
  apply_to_all(engine::OpCode::set, "v");
  CHECK(scene.say(client, "KEYS *").empty());
  CHECK(finish().starts_with(concat("*", kKeys, "\r\n")));

  const ConnId router = scene.router();
  scene.send(router, protocol::FrameType::slots_request,
             protocol::SlotsRequest{9, 0, protocol::SlotsRequest::kHasPage, {{0, 0}}},
             "*2\r\n$4\r\nKEYS\r\n$1\r\nx\r\n");
  const auto answers = scene.slots_answers(router);
  std::string_view page = answers.at(0).body;
  CHECK(engine::take_next_page(page).has_value());
  CHECK(page == "*0\r\n");

  apply_to_all(engine::OpCode::expire_at, encode(Millis{1}));
  CHECK(scene.say(client, "RANDOMKEY").empty());
  CHECK(finish() == "$-1\r\n");
}

TEST_CASE("SlotWalk: ends with an error, or when it has found more than a reply may have") {
  const auto up_to = [](Slot last) { return std::vector<protocol::SlotRange>{{0, last}}; };
  node::SlotWalk walk({{0, 100}, {200, 300}});
  walk.add("*1\r\n$1\r\na\r\n", up_to(100));
  CHECK_FALSE(walk.ended());
  SECTION("an error of a slice") {
    walk.add("-ERR no\r\n", up_to(250));
    CHECK(walk.ended());
    CHECK(walk.reply() == "-ERR no\r\n");
  }
  SECTION("slices that are too long together") {
    const std::string_view slice("*1\r\n", protocol::kReplyBytesMax);  // more bytes than there are: refused unread
    walk.add(slice, up_to(250));
    CHECK(walk.ended());
    CHECK(walk.reply() == concat("-", protocol::errors::kReplyTooLong, "\r\n"));
  }
  SECTION("or with the last slot") {
    walk.add("*0\r\n", up_to(300));
    CHECK(walk.ended());
    CHECK(walk.reply() == "*1\r\n$1\r\na\r\n");
  }
}
