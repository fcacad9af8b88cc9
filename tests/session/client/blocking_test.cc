// Blocking commands at the session: who waits, and what ends it. The test plays the Backend.
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>
#include "session/client/blocked_clients.h"

namespace chainring::session {
namespace {

constexpr std::string_view kNothing = "*-1\r\n";

struct Scene : Rig {
  Scene() {
    backend.answer = [this](const ClientRequest& request) { return request.blocks ? present : looked_up; };
    backend.polls = false;
  }
  ClientId id(ConnId conn) {
    const std::string reply = ask(conn, "CLIENT ID");
    return std::stoull(reply.substr(1));
  }
  size_t tries() { return std::exchange(backend.seen, {}).size(); }

  std::string present = std::string(kNothing);
  std::string looked_up;
};

}  // namespace

TEST_CASE("Clients: a blocking command is answered when there is something") {
  Scene scene;
  const ConnId client = scene.connect();
  const ClientId id = scene.id(client);
  CHECK(scene.send(client, request("BLPOP q 0") + request("PING")).empty());
  CHECK(scene.tries() == 1);
  CHECK(scene.ask(scene.connect(), "INFO clients").find("blocked_clients:1\r\n") != std::string::npos);
  scene.pass(3600 * kMicrosPerSecond);
  CHECK(scene.tries() == 0);

  CHECK(scene.clients.blocked().try_again(id));  // in vain
  scene.turn();
  CHECK(scene.tries() == 1);
  CHECK(scene.transport.take_output(client).empty());
  scene.present = "*2\r\n$1\r\nq\r\n$1\r\nx\r\n";
  CHECK(scene.clients.blocked().try_again(id));
  scene.turn();
  CHECK(scene.transport.take_output(client) == scene.present + "+PONG\r\n");
  CHECK_FALSE(scene.clients.blocked().try_again(id));
}

TEST_CASE("Clients: what came while a try was under way leads to the next one") {
  Scene scene;
  const ConnId client = scene.connect();
  const ClientId id = scene.id(client);
  scene.backend.at_once = false;
  scene.ask(client, "BLPOP q 0");
  const Ticket ticket = scene.backend.seen.back().ticket;
  CHECK(scene.tries() == 1);
  CHECK(scene.clients.blocked().try_again(id));
  scene.turn();
  CHECK(scene.tries() == 0);
  scene.clients.complete(ticket, kNothing);
  scene.turn();
  CHECK(scene.tries() == 1);
}

TEST_CASE("Clients: a blocking command ends with its time, and by CLIENT UNBLOCK, but not while a try is under way",
          "[waiter-retries]") {
  Scene scene;
  const ConnId client = scene.connect();
  const ConnId other = scene.connect();
  const std::string unblock = concat("CLIENT UNBLOCK ", scene.id(client));
  CHECK(scene.ask(other, unblock) == ":0\r\n");
  scene.ask(client, "BLPOP q 0.2");
  scene.pass(199'000);
  CHECK(scene.transport.take_output(client).empty());
  scene.pass(1'000);
  CHECK(scene.transport.take_output(client) == kNothing);
  CHECK(scene.backend.stopped.size() == 1);

  scene.ask(client, "BLPOP q 0");
  CHECK(scene.ask(other, unblock + " ERROR") == ":1\r\n");
  CHECK(scene.transport.take_output(client) == "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");

  // An element that is on its way counts [waiter-retries].
  scene.backend.at_once = false;
  for (const std::string_view reply : {"*2\r\n$1\r\nq\r\n$1\r\nx\r\n", "*-1\r\n"}) {
    scene.ask(client, "BLPOP q 0.2");
    const Ticket ticket = scene.backend.seen.back().ticket;
    scene.pass(kMicrosPerSecond);
    CHECK(scene.transport.take_output(client).empty());
    scene.clients.complete(ticket, reply);
    scene.turn();
    CHECK(scene.transport.take_output(client) == reply);
  }
}

TEST_CASE("Clients: one that closes while it waits is gone at once") {
  Scene scene;
  const ConnId client = scene.connect();
  scene.ask(client, "BLPOP q 0");
  scene.transport.end_input(client);
  scene.turn();
  CHECK_FALSE(scene.open(client));
  CHECK(scene.backend.gone.size() == 1);
}

TEST_CASE("Clients: a $ of XREAD stands for the last id at the beginning") {
  Scene scene;
  scene.looked_up = "*1\r\n*2\r\n$3\r\n5-1\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n";
  const ConnId client = scene.connect();
  const ClientId id = scene.id(client);
  scene.ask(client, "XREAD BLOCK 0 STREAMS s t 7 $");
  REQUIRE(scene.backend.seen.size() == 2);
  CHECK(scene.backend.seen[0].args == std::vector<std::string>{"XREVRANGE", "t", "+", "-", "COUNT", "1"});
  CHECK(scene.backend.seen[1].args == std::vector<std::string>{"XREAD", "BLOCK", "0", "STREAMS", "s", "t", "7", "5-1"});
  CHECK(scene.clients.blocked().try_again(id));
  scene.turn();
  CHECK(scene.backend.seen.size() == 3);

  scene.looked_up = "*0\r\n";
  const ConnId other = scene.connect();
  scene.ask(other, "XREAD BLOCK 0 STREAMS s $");
  CHECK(scene.backend.seen.back().args.back() == "0-0");
  scene.looked_up = "-WRONGTYPE no stream\r\n";
  CHECK(scene.ask(scene.connect(), "XREAD BLOCK 0 STREAMS s $") == scene.looked_up);
}

TEST_CASE("Clients: where nobody tells that there is something, the command is tried again and again") {
  Scene scene;
  scene.backend.polls = true;
  const ConnId client = scene.connect();
  scene.ask(client, "BLPOP q 0");
  CHECK(scene.tries() == 1);
  for (int i = 0; i < 10; ++i) scene.pass(100'000);
  const size_t tries = scene.tries();
  CHECK(tries >= 5);
  CHECK(tries <= 12);
  scene.present = "$1\r\nx\r\n";
  scene.pass(200'000);
  CHECK(scene.transport.take_output(client) == scene.present);
}

}  // namespace chainring::session
