// What one client, and all clients together, may have done in a turn, counted.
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

std::vector<ConnId> connect_many(Rig& rig, size_t count) {
  std::vector<ConnId> conns(count);
  for (ConnId& conn : conns) conn = rig.connect();
  return conns;
}

constexpr size_t kGetsInBudget = TurnLine::kBudgetBytes / (3 * TurnLine::kWordBytes) + kTurnRequestsMax;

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

TEST_CASE("Clients: all clients together have a bounded part of a turn, and none starves", "[clients-yield]") {
  Rig rig;
  const std::vector<ConnId> greedy = connect_many(rig, 200);
  const std::vector<ConnId> late = connect_many(rig, 100);
  const std::string pipeline = gets(kTurnRequestsMax);
  const bool is_first_request = GENERATE(true, false);
  if (!is_first_request) {
    for (const ConnId conn : greedy) rig.ask(conn, "PING");
  }
  for (int turn = 0; turn < 5; ++turn) {
    for (const ConnId conn : greedy) rig.transport.receive(conn, pipeline);
    if (turn == 0) {
      for (const ConnId conn : late) rig.transport.receive(conn, pipeline);
    }
    rig.backend.seen.clear();
    rig.one_turn();
    CHECK(rig.backend.seen.size() <= 2 * kGetsInBudget);
    CHECK(rig.clients.next_tick() <= rig.now.mono);
  }
  for (const ConnId conn : late) CHECK(rig.transport.take_output(conn).ends_with(bulk("63")));
}

TEST_CASE("Clients: ordinary loads fit into one turn", "[clients-yield]") {
  Rig rig;
  const auto [requests, bytes] = GENERATE(table<size_t, size_t>({{16, 64}, {1, 100'000}}));
  rig.backend.answer = [reply = bulk(std::string(bytes, 'v'))](const ClientRequest&) { return reply; };
  for (const ConnId conn : connect_many(rig, 50)) rig.transport.receive(conn, gets(requests));
  rig.one_turn();
  CHECK(rig.backend.seen.size() == 50 * requests);
}

TEST_CASE("Clients: commands that visit all clients or slots use up a turn, but a peer does not wait",
          "[clients-yield]") {
  Rig rig;
  const std::vector<ConnId> conns = connect_many(rig, 300);
  const ConnId peer = rig.connect();
  const std::string costly = request(GENERATE("CLIENT KILL MAXAGE 1000", "MEMORY STATS", "DBSIZE"));
  for (const ConnId conn : conns) rig.transport.receive(conn, costly);
  rig.transport.receive(peer, request("PEER x"));
  const auto is_answered = [&](ConnId conn) { return rig.transport.unsent(conn) > 0; };
  rig.one_turn();
  CHECK(std::ranges::count_if(conns, is_answered) <= 10);
  CHECK(rig.peers.size() == 1);
  rig.turn();
  CHECK(std::ranges::all_of(conns, is_answered));
}

TEST_CASE("Clients: a transaction has no more reports than fit into a turn", "[clients-yield]") {
  Rig rig;
  const ConnId conn = rig.connect();
  rig.ask(conn, "MULTI");
  for (int i = 0; i < 32; ++i) REQUIRE(rig.ask(conn, "COMMAND DOCS") == "+QUEUED\r\n");
  CHECK(rig.ask(conn, "COMMAND DOCS").starts_with("-ERR too many administrative commands"));
  CHECK(rig.ask(conn, "EXEC").starts_with("-EXECABORT"));
}

TEST_CASE("Clients: a connection that has waited for a turn does not become a peer's") {
  Rig rig;
  CHECK(rig.send(rig.connect(), std::string(kTurnRequestsMax, '\n') + request("PEER x")).starts_with('-'));
  CHECK(rig.peers.empty());
}

}  // namespace chainring::session
