// What a session refuses in a standby, and to a follower outside one. The test plays the Backend and the leader.
#include "protocol/standby.h"
#include "base/text.h"
#include "session/client/connections.h"
#include "session/settings/pause.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

const std::string kStandbyRefuses = protocol::error_reply(protocol::kReadOnlyError);

struct StandbyRig : Rig {
  void tell(std::string of) {
    clients.follow({.revision = ++revision, .settings = {{"standby-of", std::move(of)}}});
    turn();
  }
  ClientId mark(ConnId conn) {
    const ClientId id = std::stoull(ask(conn, "CLIENT ID").substr(1));
    clients.connections().marks().set(id, protocol::kFollowerInDb, true);
    clients.pauses().follow_standby();
    return id;
  }

  uint64_t revision = 0;
  ConnId client = connect();
};

}  // namespace

TEST_CASE_METHOD(StandbyRig, "Standby: a session refuses writes when Redis does", "[standby-state]") {
  const ConnId queued = connect();
  REQUIRE(send(queued, request("MULTI") + request("SET a 1")) == "+OK\r\n+QUEUED\r\n");
  tell("nobody");
  CHECK(ask(queued, "EXEC") == protocol::error_reply(protocol::exec_refusal(protocol::kReadOnlyError)));
  for (const char* const write : {"SET a 1", "BLPOP q 0", "FLUSHALL", "FUNCTION FLUSH", "LOCK RENEW lock:a me TTL 1"})
    CHECK(ask(client, write) == kStandbyRefuses);
  CHECK(send(client, request("MULTI") + request("DEL a") + request("EXEC")) ==
        concat("+OK\r\n", kStandbyRefuses, "-EXECABORT Transaction discarded because of previous errors.\r\n"));
  CHECK(backend.seen.empty());
  CHECK(backend.transactions.empty());
  for (const char* const other : {"GET a", "PUBLISH c m", "SCRIPT LOAD x", "EVAL x 0", "RING TOKENS"})
    CHECK_FALSE(ask(client, other).starts_with('-'));
  tell("");
  CHECK_FALSE(ask(client, "SET a 1").starts_with('-'));
  CHECK_FALSE(clients.pauses().any());
}

TEST_CASE_METHOD(StandbyRig, "Standby: clients that are blocked in a write get the error, and readers wait on",
                 "[standby-state]") {
  backend.answer = [](const ClientRequest&) { return "*-1\r\n"; };
  backend.polls = false;
  const ConnId reader = connect();
  REQUIRE(ask(client, "BLPOP q 0").empty());
  REQUIRE(ask(reader, "XREAD BLOCK 0 STREAMS s 0").empty());
  tell("nobody");
  CHECK(transport.take_output(client) == kStandbyRefuses);
  CHECK(transport.take_output(reader).empty());
}

TEST_CASE_METHOD(StandbyRig, "Standby: a follower writes only while the cluster is one", "[standby-state]") {
  tell("redis://a1");
  const ClientId id = mark(client);
  CHECK_FALSE(ask(client, "SET a 1").starts_with('-'));
  tell("");
  CHECK(ask(client, "SET a 1") == protocol::error_reply(protocol::kNotStandbyError));
  CHECK_FALSE(ask(client, "GET a").starts_with('-'));
  CHECK_FALSE(ask(connect(), "SET a 1").starts_with('-'));
  SECTION("RESET takes the mark back") { REQUIRE(ask(client, "RESET") == "+RESET\r\n"); }
  SECTION("the mark outlasts the connection for a while") {
    REQUIRE(ask(client, "QUIT") == "+OK\r\n");
    pass(kMicrosPerSecond);
    REQUIRE_FALSE(clients.has(id));
    CHECK(clients.connections().marks().is_follower(id));
  }
  pass(ClientMarks::kFollowerKeptFor);
  CHECK_FALSE(clients.pauses().any());
}

TEST_CASE_METHOD(StandbyRig, "Standby: a process leaves the verdict to the heads until it has heard the leader",
                 "[standby-state]") {
  set(Setting::standby_of, "nobody");
  clients.settings_changed();
  CHECK_FALSE(ask(client, "SET a 1").starts_with('-'));
  clients.follow(protocol::Shared{});
  CHECK(ask(client, "SET a 1") == kStandbyRefuses);
}

TEST_CASE("Standby: standby-of takes nobody or a URL without a password", "[standby-state]") {
  Settings settings(kRouterRole);
  for (const char* const good : {"", "nobody", "redis://a1", "rediss://a1,a-2.example:7380,[::1],[::1]:7379/"})
    CHECK(settings.set(Setting::standby_of, good).ok());
  for (const char* const bad : {"a1", "yes", "http://a1", "redis://", "redis://a1,", "redis://a1:0", "redis://a1/3",
                                "redis://::1", "redis://a 1", "redis://:hunter2@a1", "redis://a1?password=hunter2"}) {
    const Status set = settings.set(Setting::standby_of, bad);
    CAPTURE(bad);
    CHECK_FALSE(set.ok());
    CHECK_FALSE(set.message().contains("hunter2"));
  }
}

}  // namespace chainring::session
