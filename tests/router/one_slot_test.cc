// A router of a cluster without sharding.
#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

// Node 1 heads the slot of all keys.
struct OneSlotRig : test::Rig {
  OneSlotRig() {
    protocol::TableMessage map = table({1, 2});
    map.rules = {std::string(protocol::kHomeRule)};
    publish(map);
    client = connect();
  }
  test::Arrived only_request() {
    const std::vector<test::Arrived> arrived = requests(1);
    REQUIRE(arrived.size() == 1);
    CHECK(arrived[0].header.slot == protocol::kHomeSlot);
    CHECK(requests(2).empty());
    return arrived[0];
  }

  ConnId client = kNoConn;
};

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: a command on many keys is one request", "[one-redis]") {
  send(client, concat(GENERATE("FLUSHALL", "SWAPDB 0 1", "DEL a b", "MGET a b", "MSET a 1 b 2", "EVAL x 0"), "\r\n"));
  reply(1, only_request().header.id, "+OK\r\n");
  CHECK(read(client) == "+OK\r\n");
}

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: a flush that meets other rules becomes a transaction",
                 "[one-redis]") {
  send(client, "FLUSHALL\r\n");
  const test::Arrived first = only_request();
  CHECK((first.header.flags & protocol::kOnlySlot) != 0);
  reply(1, first.header.id, {}, 1, protocol::ReplyStatus::misplaced);
  publish(table({1, 2}));
  advance(20);
  const test::Arrived second = only_request();
  CHECK((second.header.flags & protocol::kRequestSpans) != 0);
  reply(1, second.header.id, "+OK\r\n");
  CHECK(read(client) == "+OK\r\n");
}

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: a walk asks only the home and the locks", "[one-redis]") {
  const auto [command, of_home, of_locks, all] =
      GENERATE(Catch::Generators::table<const char*, const char*, const char*, const char*>(
          {{"DBSIZE\r\n", ":2\r\n", ":1\r\n", ":3\r\n"},
           {"KEYS *\r\n", "*1\r\n$1\r\na\r\n", "*0\r\n", "*1\r\n$1\r\na\r\n"},
           {"SCAN 0\r\n", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n", "*2\r\n$1\r\n0\r\n*0\r\n",
            "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n"}}));
  send(client, command);
  const test::ArrivedCall call = calls(1).at(0);
  CHECK(call.header.slots == std::vector<protocol::SlotRange>{{0, 0}});
  CHECK((call.header.flags & protocol::kOnlySlot) != 0);
  answer(1, call, of_home);
  reply(kNoMember, requests(kNoMember).at(0).header.id, of_locks, 0);
  CHECK(read(client) == all);
  CHECK(calls(2).empty());
}

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: a walk that meets other rules asks all heads", "[one-redis]") {
  send(client, "DBSIZE\r\n");
  reply(kNoMember, requests(kNoMember).at(0).header.id, ":0\r\n", 0);
  answer(1, calls(1).at(0), "", std::vector<protocol::SlotRange>());
  publish(table({1, 2}));
  for (const MemberId node : {1u, 2u}) answer(node, calls(node).at(0), ":2\r\n");
  CHECK(read(client) == ":4\r\n");
}

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: writes and messages stream in their order",
                 "[messages-in-line]") {
  send(client, "SET a 1\r\nPUBLISH b 1\r\nSET c 1\r\nPUBLISH d 1\r\nGET e\r\n");
  std::string names;
  for (const test::Arrived& one : requests(1)) append_text(names, one.args[1], one.header.slot);
  CHECK(names == "a0b0c0d0e0");
}

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: a write that waits for a read stops no other client",
                 "[clients-wait-apart]") {
  send(client, "GET a\r\nSET a 1\r\n");
  const test::Arrived first = only_request();
  send(connect(), "SET b 1\r\n");
  const test::Arrived other = only_request();
  CHECK(other.header.flow.client != first.header.flow.client);
  reply(1, first.header.id, "$-1\r\n");
  CHECK(only_request().header.flow.client == first.header.flow.client);
}

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: a request that comes back stops only its own client",
                 "[clients-wait-apart]") {
  send(client, "SET a 1\r\nSET a 2\r\n");
  const std::vector<test::Arrived> own = requests(1);
  CHECK(own.at(1).header.flow.since == own.at(0).header.id);
  reply(1, own[0].header.id, {}, 1, protocol::ReplyStatus::deferred);
  send(connect(), "SET b 1\r\n");
  CHECK(only_request().args[1] == "b");
  advance(100);
  CHECK(requests(1).empty());
  reply(1, own[1].header.id, {}, 1, protocol::ReplyStatus::deferred);
  const test::Arrived again = only_request();
  CHECK(again.args[2] == "1");
  CHECK(again.header.flow.since == 0);
}

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: after a bounce, no client waits for the replies to another",
                 "[clients-wait-apart]") {
  send(connect(), "SET slow 1\r\n");
  only_request();
  send(connect(), "SET a 1\r\n");
  bounce(1, only_request().header.id, 1);
  send(client, "SET b 1\r\n");
  advance(10);
  const test::Arrived probe = only_request();
  CHECK(probe.header.flow.flags == protocol::InFlow::kProbe);
  reply(1, probe.header.id, {}, 1, protocol::ReplyStatus::in_line);
  CHECK(only_request().args[1] == "b");
}

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: reads get no numbers after a long reply", "[numbered-reads]") {
  const size_t bytes = GENERATE(10u, 100'000u);
  send(client, "GET a\r\nSET b 1\r\nGET a\r\nSET b 2\r\n");
  reply(1, only_request().header.id, concat('$', bytes, "\r\n", std::string(bytes, 'x'), "\r\n"));
  const std::vector<test::Arrived> next = requests(1);
  REQUIRE(next.size() == (bytes == 10 ? 3 : 2));
  CHECK((next[1].header.number != 0) == (bytes == 10));
}

TEST_CASE_METHOD(OneSlotRig, "Router without sharding: nothing passes a write that has timed out",
                 "[clients-wait-apart]") {
  send(client, "SET a 1\r\n");
  only_request();
  advance(3000);
  REQUIRE(read(client) == test::kUnknown);
  send(connect(), "GET b\r\n");
  CHECK(only_request().header.flow.flags == protocol::InFlow::kBehindAll);
}

}  // namespace
}  // namespace chainring::router
