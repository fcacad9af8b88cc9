// Commands that are split by place.
#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/resp.h"
#include "protocol/slot.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using test::Arrived;
using test::kDown;
using test::key_in;
using test::kUnknown;
using test::Rig;

TEST_CASE("Router.MGET: one request for each declined slot, the values in the keys' order, lock keys among them") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  rig.split_commands("mget");
  const ConnId client = rig.connect();
  const std::string low = key_in(5);
  const std::string high = key_in(16000);
  rig.request(client, {"MGET", high, low, "lock:a", low, key_in(6)});
  const auto at_low = rig.requests(1);
  const auto at_high = rig.requests(2);
  const auto at_leader = rig.requests(kNoMember);
  REQUIRE(at_low.size() == 2);
  REQUIRE(at_high.size() == 1);
  REQUIRE(at_leader.size() == 1);
  CHECK(at_low[0].args == std::vector<std::string>{"MGET", low, low});
  rig.reply(kNoMember, at_leader[0].header.id, "*1\r\n$1\r\nc\r\n", 0);
  rig.reply(1, at_low[1].header.id, "*1\r\n$1\r\ne\r\n");
  rig.reply(2, at_high[0].header.id, "*1\r\n$-1\r\n");
  CHECK(rig.read(client).empty());
  rig.reply(1, at_low[0].header.id, "*2\r\n$1\r\nb\r\n$1\r\nd\r\n");
  CHECK(rig.read(client) == "*5\r\n$-1\r\n$1\r\nb\r\n$1\r\nc\r\n$1\r\nd\r\n$1\r\ne\r\n");
}

TEST_CASE("Router.MSET: pairs stay together, numbered writes, OK when all are") {
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = rig.connect();
  rig.split_commands("mget,mset");
  rig.request(client, {"MSET", key_in(1), "a", key_in(2), "b", key_in(1), "c"});
  const auto arrived = rig.requests(1);
  REQUIRE(arrived.size() == 2);
  CHECK(arrived[0].args == std::vector<std::string>{"MSET", key_in(1), "a", key_in(1), "c"});
  CHECK(arrived[1].args == std::vector<std::string>{"MSET", key_in(2), "b"});
  CHECK(arrived[0].header.number == 1);
  CHECK(own_flags(arrived[0].header) == protocol::kRequestWrite);
  for (const Arrived& one : arrived) rig.reply(1, one.header.id, "+OK\r\n");
  CHECK(rig.read(client) == "+OK\r\n");
}

TEST_CASE("Router.DEL: adds up, and keeps its place among the client's replies") {
  Rig rig;
  rig.publish(rig.table({1}));
  rig.split_commands("del");
  const ConnId client = rig.connect();
  rig.request(client, {"DEL", key_in(1), key_in(2), "lock:a"});
  rig.request(client, {"PING"});
  rig.reply(kNoMember, rig.requests(kNoMember)[0].header.id, ":1\r\n", 0);
  for (const Arrived& one : rig.requests(1)) rig.reply(1, one.header.id, ":1\r\n");
  CHECK(rig.read(client) == ":3\r\n+PONG\r\n");
}

TEST_CASE("Router: a split command whose keys share a slot is forwarded unchanged") {
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = rig.connect();
  rig.request(client, {"MGET", "{t}a", "{t}b"});
  const auto arrived = rig.requests(1);
  REQUIRE(arrived.size() == 1);
  CHECK(arrived[0].args == std::vector<std::string>{"MGET", "{t}a", "{t}b"});
}

TEST_CASE("Router: a leg's error is the reply, when all legs have ended") {
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = rig.connect();
  rig.split_commands("mget,mset");
  rig.request(client, {"MSET", key_in(1), "a", key_in(2), "b"});
  const auto arrived = rig.requests(1);
  rig.reply(1, arrived[1].header.id, "-OOM no\r\n");
  CHECK(rig.read(client).empty());
  rig.reply(1, arrived[0].header.id, "+OK\r\n");
  CHECK(rig.read(client) == "-OOM no\r\n");
}

TEST_CASE("Router: a lost leg of a write is outcome unknown, one of a read CLUSTERDOWN") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  rig.split_commands("del,exists");
  const ConnId client = rig.connect();
  rig.request(client, {"DEL", key_in(1), key_in(16000)});
  rig.request(client, {"EXISTS", key_in(1), key_in(16000)});
  for (const Arrived& one : rig.requests(1)) rig.reply(1, one.header.id, ":1\r\n");
  rig.advance(3000);
  CHECK(rig.read(client) == kUnknown + kDown);
  CHECK(rig.router->outstanding() == 0);
}

TEST_CASE("Router: a write of which one leg ran and another was never sent is outcome unknown") {
  Rig rig;
  rig.publish(rig.table({1, kNoMember}));
  const ConnId client = rig.connect();
  rig.split_commands("mget,mset");
  rig.request(client, {"MSET", key_in(1), "a", key_in(16000), "b"});
  rig.reply(1, rig.requests(1)[0].header.id, "+OK\r\n");
  rig.advance(3000);
  CHECK(rig.read(client) == kUnknown);
}

TEST_CASE("Router: legs keep the order of their slot with the client's other requests") {
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = rig.connect();
  rig.request(client, {"SET", key_in(1), "1"});
  rig.split_commands("mget,mset");
  rig.request(client, {"MSET", key_in(1), "2", key_in(2), "2"});
  rig.request(client, {"SET", key_in(1), "3"});
  std::vector<std::string> of_slot;
  for (const Arrived& one : rig.requests(1)) {
    if (one.header.slot == 1) of_slot.push_back(one.args.back());
  }
  CHECK(of_slot == std::vector<std::string>{"1", "2", "3"});
}

TEST_CASE("Router: a client that goes while its legs are out leaves nothing behind") {
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = rig.connect();
  rig.request(client, {"MGET", key_in(1), key_in(2)});
  rig.transport.disconnect(client);
  rig.turn();
  for (const Arrived& one : rig.requests(1)) rig.reply(1, one.header.id, "*1\r\n$-1\r\n");
  CHECK(rig.router->outstanding() == 0);
}

TEST_CASE("Router.MGET: many keys over all slots", "[splits-yield]") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  rig.split_commands("mget");
  const ConnId client = rig.connect();
  const int keys = GENERATE(40'000, 70'000);  // merged in parts, and also routed in parts
  std::vector<std::string> words = {"MGET"};
  for (int i = 0; i < keys; ++i) words.push_back(concat(i));
  rig.request(client, {words.begin(), words.end()});
  for (const MemberId node : {1u, 2u}) {
    for (const Arrived& one : rig.requests(node)) {
      std::string body = concat('*', one.args.size() - 1, "\r\n");
      for (size_t i = 1; i < one.args.size(); ++i) append_text(body, '+', one.args[i], "\r\n");
      rig.reply(node, one.header.id, body);
    }
  }
  std::string expected = concat('*', keys, "\r\n");
  for (int i = 0; i < keys; ++i) append_text(expected, '+', i, "\r\n");
  CHECK(rig.read(client) == expected);
}

// A DEL of 70,000 keys in 100 slots.
struct LongDel {
  LongDel() {
    rig.publish(rig.table({1}));
    client = rig.connect();
    for (int i = 0; i < 70'000; ++i) words.push_back(concat("bull:q:", i % 100));
  }
  // Runs single iterations until the first leg has left.
  void begin() {
    rig.transport.receive(
        client, protocol::request_bytes(std::vector<std::string_view>(words.begin(), words.end())) + "GET k\r\n");
    for (int turns = 0; rig.router->outstanding() == 0; ++turns) {
      REQUIRE(turns < 100);
      rig.router->turn({rig.now(), 0}, rig.transport.take_events());
    }
  }
  void finish(const std::vector<Arrived>& legs) {
    for (const Arrived& leg : legs) rig.reply(1, leg.header.id, concat(':', leg.args.size() - 1, "\r\n"));
    CHECK(rig.read(client) == ":70000\r\n");
    CHECK(rig.requests(1).at(0).args[0] == "GET");
  }

  Rig rig;
  ConnId client;
  std::vector<std::string> words = {"DEL"};
};

TEST_CASE_METHOD(LongDel, "LongSplit: sends one leg to each slot, over several iterations", "[splits-yield]") {
  begin();
  CHECK(rig.router->outstanding() < 50);
  rig.turn();
  const auto legs = rig.requests(1);
  CHECK(legs.size() == 100);
  finish(legs);
}

TEST_CASE_METHOD(LongDel, "LongSplit: new rules apply to the keys that are not sent yet", "[agreed-slot]") {
  begin();
  protocol::TableMessage table = rig.table({1});
  table.rules = {"bull:(*):**"};
  rig.publish(std::move(table));
  const auto legs = rig.requests(1);
  CHECK(legs.back().header.slot == protocol::slot_of("q"));
  finish(legs);
}

TEST_CASE_METHOD(LongDel, "LongSplit: too many locks are refused before anything runs") {
  words.insert(words.end(), protocol::kLockKeysMax + 1, "lock:a");
  rig.request(client, {words.begin(), words.end()});
  CHECK(rig.read(client) == protocol::error_reply(protocol::too_many_lock_keys()));
  CHECK(rig.requests(1).empty());
}

}  // namespace
}  // namespace chainring::router
