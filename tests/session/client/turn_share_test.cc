// What one client may have done in a turn, counted.
#include <algorithm>
#include <string>

#include "base/text.h"
#include "session/client/turn_share.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

std::string gets(size_t count) {
  std::string pipeline;
  for (size_t i = 0; i < count; ++i) pipeline += request(concat("GET ", i));
  return pipeline;
}

}  // namespace

TEST_CASE("Clients: a long pipeline has its share of each turn, and others are served between") {
  Rig rig;
  const ConnId filler = rig.connect();
  const ConnId reader = rig.connect();
  rig.transport.receive(filler, gets(1000));
  size_t served = 0;
  for (int turn = 1; served < 1000; ++turn) {
    rig.transport.receive(reader, request("PING"));
    rig.one_turn();
    CHECK(rig.transport.take_output(reader) == "+PONG\r\n");
    REQUIRE(rig.backend.seen.size() == std::min<size_t>(turn * kTurnRequestsMax, 1000));
    served = rig.backend.seen.size();
    if (served < 1000) {
      CHECK(rig.clients.next_tick() <= rig.now.mono);
      CHECK_FALSE(rig.transport.reading(filler));  // else its input would grow faster than it is handled
    }
  }
  rig.one_turn();
  CHECK(rig.transport.reading(filler));
}

TEST_CASE("Clients: long requests and long replies use up a share by their bytes") {
  Rig rig;
  const std::string value(kTurnBytesMax / 4, 'v');
  const ConnId conn = rig.connect();
  std::string pipeline;
  SECTION("requests") {
    for (int i = 0; i < 20; ++i) pipeline += request({"SET", "k", value});
    rig.backend.answer = [](const ClientRequest&) { return "+OK\r\n"; };
  }
  SECTION("replies") {
    pipeline = gets(20);
    rig.backend.answer = [&](const ClientRequest&) { return bulk(value); };
  }
  rig.transport.receive(conn, pipeline);
  rig.one_turn();
  CHECK(rig.backend.seen.size() == 4);
  rig.turn();
  CHECK(rig.backend.seen.size() == 20);
}

}  // namespace chainring::session
