// Requests travel to a node in batches, and the answers to writes come back in batches.
#include "protocol/wire/batch.h"
#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {

TEST_CASE("Router: each head gets the keys of an MSET in one frame, and one frame may answer them all") {
  test::Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = rig.connect();
  const std::vector<std::string> keys = {test::key_in(1), test::key_in(9000), test::key_in(2), test::key_in(9001)};
  rig.split_commands("mget,mset");
  rig.request(client, {"MSET", keys[0], "a", keys[1], "b", keys[2], "c", keys[3], "d"});
  for (const MemberId head : {1u, 2u}) {
    const std::vector<test::Arrived> arrived = rig.requests(head);
    REQUIRE(arrived.size() == 2);
    CHECK(rig.request_frames(head) == 1);
    CHECK(rig.read(client).empty());
    rig.commit(head, arrived, "+OK\r\n");
  }
  CHECK(rig.read(client) == "+OK\r\n");
}

TEST_CASE("Router: a request that is too long for a batch keeps its place in the order", "[client-order]") {
  test::Rig rig;
  rig.publish(rig.table({1}));
  const std::string value(protocol::Batch::kFullBytes, 'x');
  std::string pipeline;
  for (const std::string_view one : {std::string_view("first"), std::string_view(value), std::string_view("last")}) {
    protocol::append_request(pipeline, std::vector<std::string_view>{"SET", "a", one});
  }
  rig.send(rig.connect(), pipeline);
  const std::vector<test::Arrived> arrived = rig.requests(1);
  REQUIRE(arrived.size() == 3);
  CHECK(arrived[0].args[2] == "first");
  CHECK(arrived[2].args[2] == "last");
}

TEST_CASE("Router: a reply waits for the rest of its pipeline, but not for a later request or a blocking one") {
  test::Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = rig.connect();
  rig.send(client, "SET a 1\r\nSET b 1\r\n");
  rig.advance(1);
  rig.send(client, "SET c 1\r\n");
  std::vector<test::Arrived> arrived = rig.requests(1);
  REQUIRE(arrived.size() == 3);
  rig.reply(1, arrived[0].header.id, "+OK\r\n");
  CHECK(rig.transport.is_delayed(client));
  rig.reply(1, arrived[1].header.id, "+OK\r\n");
  CHECK_FALSE(rig.transport.is_delayed(client));
  rig.reply(1, arrived[2].header.id, "+OK\r\n");

  rig.send(client, "SET a 2\r\nBLPOP list 0\r\n");
  arrived = rig.requests(1);
  rig.reply(1, arrived.at(0).header.id, "+OK\r\n");
  CHECK_FALSE(rig.transport.is_delayed(client));
}

TEST_CASE("Router: the replies to requests that run one by one wait for the last complete one") {
  test::Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = rig.connect();
  const std::string_view rest = GENERATE("", "GET incomplete");
  rig.send(client, concat("WATCH a\r\nWATCH b\r\nWATCH c\r\n", rest));
  for (const bool is_last : {false, false, true}) {
    const std::vector<test::Arrived> arrived = rig.requests(1);
    REQUIRE(arrived.size() == 1);
    rig.reply(1, arrived[0].header.id, "$4\r\nmark\r\n");
    CHECK(rig.transport.is_delayed(client) == !is_last);
  }
  CHECK(rig.read(client) == "+OK\r\n+OK\r\n+OK\r\n");
}

}  // namespace chainring::router
