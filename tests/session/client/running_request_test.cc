// Which request the session blames for a crash, and which it refuses afterwards.
#include "base/bytes.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

// Returns the request that would be blamed if the process crashed over the last reply.
RequestDigest blamed_for(Rig& rig, std::string_view requests) {
  RequestDigest blamed;
  const ConnId conn = rig.connect();
  rig.transport.on_output = [&](ConnId) { blamed = Activity::request(); };
  rig.send(conn, requests);
  rig.transport.on_output = nullptr;
  return blamed;
}

void put_in_quarantine(Rig& rig, const RequestDigest& digest) {
  const protocol::CrashReport report{7, "router r1", std::string(digest.command), digest.hash, protocol::kQuarantineMs};
  REQUIRE(rig.quarantine.add(encode(report)));
}

}  // namespace

TEST_CASE("Clients: a request that was blamed is refused before it runs again", "[router-crash-once]") {
  Rig rig;
  const std::string requests =
      GENERATE(request("GET a"), "mget a b\r\n", "CLIENT LIST\r\n", "INFO\r\n", "COMMAND GETKEYS GET a\r\n", "GET\r\n",
               "BLPOP a 0\r\n", "MULTI\r\nGET a\r\n", "MULTI\r\nGET a\r\nTTL a\r\nEXEC\r\n");
  CAPTURE(requests);
  put_in_quarantine(rig, blamed_for(rig, requests));
  rig.backend.seen.clear();
  rig.backend.transactions.clear();
  CHECK_THAT(rig.send(rig.connect(), requests), Catch::Contains("-QUARANTINED"));
  CHECK(rig.backend.seen.size() + rig.backend.transactions.size() == 0);
  CHECK(rig.ask(rig.connect(), "GET b") == bulk("b"));
}

TEST_CASE("Clients: the commands that every client needs are neither blamed nor refused", "[router-crash-once]") {
  Rig rig;
  const std::string bytes = request(
      GENERATE("PING", "AUTH secret", "HELLO 3", "SELECT 1", "MULTI", "DISCARD", "EXEC", "RESET", "RING LIFT ALL"));
  CHECK(blamed_for(rig, bytes).command.empty());
  put_in_quarantine(rig, digest_of_requests(bytes));
  CHECK_THAT(rig.send(rig.connect(), bytes), !Catch::Contains("QUARANTINED"));
}

TEST_CASE("Clients: no transaction runs without a part that the quarantine has refused", "[router-crash-once]") {
  Rig rig;
  const std::string first = request("INCR a"), own = request("ECHO x"), last = request("GET a");
  const auto [poison, ending] = GENERATE_COPY(table<std::string, std::string>({{request("WATCH a"), "*-1"},
                                                                               {last, "-EXECABORT"},
                                                                               {first + last, "-QUARANTINED"},
                                                                               {first + own + last, "-QUARANTINED"}}));
  put_in_quarantine(rig, digest_of_requests(poison));
  const ConnId conn = rig.connect();
  rig.send(conn, "WATCH a\r\nMULTI\r\n" + first + own + last);
  CHECK_THAT(rig.ask(conn, "EXEC"), Catch::StartsWith(ending));
  CHECK(rig.backend.transactions.empty());
  CHECK(rig.ask(conn, "PING") == "+PONG\r\n");
}

TEST_CASE("Clients: a blocked command is not tried again once it is in the quarantine", "[router-crash-once]") {
  Rig rig;
  rig.backend.answer = [](const ClientRequest&) { return "*-1\r\n"; };
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, "BLPOP a b 0").empty());
  put_in_quarantine(rig, digest_of_requests(request("BLPOP a b 0")));
  rig.pass(kMicrosPerSecond);
  CHECK_THAT(rig.transport.take_output(conn), Catch::StartsWith("-QUARANTINED"));
  CHECK(rig.backend.seen.size() == 1);
}

}  // namespace chainring::session
