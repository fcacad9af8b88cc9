// Clients that close their sending side: `printf ... | nc`, shutdown(SHUT_WR).
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

using State = test::FakeTransport::State;

}  // namespace

TEST_CASE("Clients: a connection may fail in the midst of a request, while it has events waiting") {
  Rig rig;
  const ConnId conn = rig.connect();
  rig.transport.receive(conn, "*3\r\n$3\r\nSET\r\n");
  rig.turn();
  rig.transport.disconnect(conn);
  rig.clients.on_event({GENERATE(NetEvent::Kind::input, NetEvent::Kind::ended), conn}, {});
  rig.turn();
  CHECK(rig.backend.seen.empty());
  CHECK(rig.clients.count() == 0);
}

TEST_CASE("Clients: a client that has closed its sending side gets every reply, and then the end") {
  Rig rig;
  rig.backend.at_once = false;
  const ConnId conn = rig.connect();
  rig.transport.receive(conn, request("GET a") + request("PING") + request("GET b") + "*2\r\n$3\r\nGET");
  rig.transport.end_input(conn);
  rig.turn();
  REQUIRE(rig.backend.seen.size() == 2);
  CHECK(rig.open(conn));
  rig.clients.complete(rig.backend.seen[1].ticket, "$1\r\nB\r\n");
  rig.turn();
  CHECK(rig.open(conn));
  rig.clients.complete(rig.backend.seen[0].ticket, "$1\r\nA\r\n");
  rig.turn();
  CHECK(rig.transport.take_output(conn) == "$1\r\nA\r\n+PONG\r\n$1\r\nB\r\n");
  CHECK(rig.transport.state(conn) == State::closed);
  CHECK(rig.clients.count() == 0);
}

TEST_CASE("Clients: requests that had to wait when the sending side was closed are executed, too") {
  Rig rig;
  rig.backend.at_once = false;
  const ConnId conn = rig.connect();
  std::string pipeline;
  for (int i = 0; i < 5000; ++i) pipeline += request(concat("GET ", i));
  rig.transport.receive(conn, pipeline);
  rig.transport.end_input(conn);
  std::string expected, received;
  for (size_t answered = 0; answered < 5000;) {
    rig.turn();
    REQUIRE(answered < rig.backend.seen.size());
    for (; answered < rig.backend.seen.size(); ++answered) {
      const std::string reply = bulk(rig.backend.seen[answered].args[1]);
      expected += reply;
      rig.clients.complete(rig.backend.seen[answered].ticket, reply);
    }
    received += rig.transport.take_output(conn);
  }
  rig.turn();
  CHECK((received == expected));
  CHECK(rig.transport.state(conn) == State::closed);
}

TEST_CASE("Clients: long replies stay under the client's limits until they have left") {
  const bool quits = GENERATE(false, true);
  Rig rig;
  rig.backend.answer = [](const ClientRequest&) { return bulk(std::string(1 << 20, 'v')); };
  const ConnId conn = rig.connect();
  rig.transport.receive(conn, request("GET a"));
  if (quits) rig.transport.receive(conn, request("QUIT"));
  if (!quits) rig.transport.end_input(conn);
  rig.turn();
  CHECK(rig.clients.count() == 1);
  size_t received = rig.transport.take_output(conn, 100'000).size();
  SECTION("it reads them") {
    rig.pass(100 * kMicrosPerSecond);
    CHECK(rig.clients.count() == 1);
    received += rig.transport.take_output(conn).size();
    rig.turn();
    CHECK(received >= (1 << 20));
  }
  SECTION("it never reads them") {
    rig.set(Setting::timeout, "10");
    rig.pass(11 * kMicrosPerSecond);
    rig.pass(2 * kMicrosPerSecond);
  }
  CHECK(rig.transport.state(conn) == State::closed);
  CHECK(rig.clients.count() == 0);
}

TEST_CASE("Clients: one that vanishes after it has closed its sending side is forgotten at once") {
  Rig rig;
  rig.backend.at_once = false;
  const ConnId conn = rig.connect();
  rig.transport.receive(conn, request("GET a"));
  rig.transport.end_input(conn);
  rig.turn();
  CHECK(rig.clients.count() == 1);
  rig.transport.disconnect(conn);
  rig.turn();
  CHECK(rig.clients.count() == 0);
  CHECK(rig.backend.gone.size() == 1);
}

TEST_CASE("Clients: a peer's connection closes as a whole") {
  Rig rig;
  const ConnId conn = rig.connect();
  rig.transport.receive(conn, request("PEER 1 2 node n1 3 secret"));
  rig.turn();
  REQUIRE(rig.peers.size() == 1);
  rig.transport.end_input(conn);
  CHECK(rig.transport.state(conn) == State::closed);
}

TEST_CASE("Clients: what a held client has sent before a reset runs, up to a command that waits",
          "[sent-requests-run]") {
  const std::string_view last = GENERATE("BLPOP list 0", "LOCK ACQUIRE lock:a me TTL 1000 WAIT 1000", "SYNC");
  const std::string_view stopped_by = GENERATE("", "kill", "pause");
  Rig rig(stopped_by.empty() ? kRouterTraits : kLoneRouter);  // only the first passes SYNC on, but KILL and PAUSE too
  const ConnId conn = rig.connect();
  rig.ask(conn, "GET a");
  const ClientId id = rig.backend.seen.at(0).ticket.client;
  rig.clients.hold(id, HoldReason::execution);
  rig.send(conn, request("MULTI") + request("INCR a") + request("EXEC") + request(last) + request("INCR b"));
  rig.clients.on_event({NetEvent::Kind::broken, conn}, rig.now);
  rig.turn();
  CHECK(rig.clients.has(id));
  const size_t expected = stopped_by.empty() ? 1 : 0;
  if (stopped_by == "kill") CHECK(rig.ask(rig.connect(), concat("CLIENT KILL ID ", id)) == ":1\r\n");
  if (stopped_by == "pause") CHECK(rig.ask(rig.connect(), "CLIENT PAUSE 1000 WRITE") == "+OK\r\n");
  rig.clients.release(id, HoldReason::execution);
  rig.turn();
  rig.turn();
  CHECK(rig.backend.transactions.size() == expected);
  CHECK(rig.backend.seen.size() == 1);
  CHECK_FALSE(rig.clients.has(id));
}

TEST_CASE("Clients: a reset ends a blocking command at once", "[sent-requests-run]") {
  Rig rig;
  rig.backend.at_once = false;
  const ConnId conn = rig.connect();
  rig.ask(conn, "BLPOP list 0");
  rig.clients.on_event({NetEvent::Kind::broken, conn}, rig.now);
  CHECK(rig.backend.gone.size() == 1);
}

}  // namespace chainring::session
