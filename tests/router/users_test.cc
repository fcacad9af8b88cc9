// A router that holds requests while their users lose rights [requests-state-revision].
#include "tests/router/rig.h"
#include "tests/session/user_list.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

// One node, and a client of the user `app`.
struct AppAtRouter {
  AppAtRouter() {
    rig.publish(rig.table({1}));
    rig.tell(kNoMember, session::user_list(1, {"app on >pw ~{s}a ~{s}b ~x +@all"}));
    rig.share({.revision = 2});
    rig.request(client, {"AUTH", "app", "pw"});
    REQUIRE(rig.read(client) == "+OK\r\n");
  }
  // The node has heard of a revocation that the router has missed.
  void revoke(const std::string& rules) { rig.tell(1, session::user_list(2, {concat("app on >pw ", rules)})); }
  // Answers all that comes to the node, and returns the first argument of each request.
  std::vector<std::string> serve() {
    std::vector<std::string> keys;
    for (rig.advance(100); true; rig.advance(100)) {
      const std::vector<test::Arrived> arrived = rig.requests(1);
      if (arrived.empty()) return keys;
      for (const test::Arrived& one : arrived) {
        CHECK(one.header.judgement().revision == 2);
        keys.push_back(one.args.empty() ? "EXEC" : one.args.at(1));
        rig.reply(1, one.header.id, "+OK\r\n");
      }
    }
  }
  void bounce_all() {
    for (const test::Arrived& one : rig.requests(1)) rig.bounce(1, one.header.id);
  }

  test::Rig rig;
  ConnId client = rig.connect();
};

using Keys = std::vector<std::string>;
const std::string kRevoked = protocol::error_reply(protocol::errors::kRightRevoked);

}  // namespace

TEST_CASE("Router: a bounced request is judged again, and only the allowed ones are sent again",
          "[requests-state-revision]") {
  AppAtRouter at;
  at.rig.send(at.client, "SET {s}a 1\r\nSET {s}b 1\r\nGET {s}a\r\nMULTI\r\nSET {s}a 2\r\nEXEC\r\n");
  at.revoke("~{s}b +@all");
  at.bounce_all();
  CHECK(at.serve() == Keys{"{s}b"});
  CHECK(at.rig.read(at.client) == concat(kRevoked, "+OK\r\n", kRevoked, "+OK\r\n+QUEUED\r\n", kRevoked));
}

TEST_CASE("Router: a forbidden write that may have run is answered as one of unknown outcome",
          "[requests-state-revision]") {
  AppAtRouter at;
  at.rig.request(at.client, {"SET", "{s}a", "1"});
  const uint64_t id = at.rig.requests(1).at(0).header.id;
  at.revoke("+@all");
  at.rig.reply(1, id, {}, 1, protocol::ReplyStatus::unsettled);
  CHECK(at.serve().empty());
  CHECK(at.rig.read(at.client) == test::kUnknown);
}

TEST_CASE("Router: a command that waits for its client's earlier ones is judged when it begins",
          "[requests-state-revision]") {
  AppAtRouter at;
  const std::string_view command =
      GENERATE("MSET {s}a 1 x 1", "KEYS {s}a", "DBSIZE", "LOCK ACQUIRE x me TTL 1000 WAIT 1000");
  at.rig.split_commands(GENERATE("mset", ""));
  at.rig.send(at.client, concat("SET {s}b 1\r\n", command, "\r\n"));
  at.revoke("~{s}b +@all -dbsize");
  at.bounce_all();
  CHECK(at.serve() == Keys{"{s}b"});
  CHECK(at.rig.calls(1).empty());
  CHECK(at.rig.lock_frames().empty());
  CHECK_THAT(at.rig.read(at.client), Catch::StartsWith("+OK\r\n-NOPERM"));
}

TEST_CASE("Router: nothing is sent again for a user who is off, or for a client that is gone",
          "[requests-state-revision]") {
  AppAtRouter at;
  at.rig.request(at.client, {"SET", "{s}a", "1"});
  SECTION("off") { at.revoke("off ~* +@all"); }
  SECTION("gone") {
    at.rig.transport.disconnect(at.client);
    at.rig.turn();
    at.revoke("+@all");
  }
  at.bounce_all();
  CHECK(at.serve().empty());
  CHECK(at.rig.router->outstanding() == 0);
}

TEST_CASE("Router: a part of a command counts as that command", "[requests-state-revision]") {
  AppAtRouter at;
  at.rig.send(at.client, "XREAD BLOCK 0 STREAMS {s}a $\r\n");  // it begins by an XREVRANGE
  const bool keeps_xread = GENERATE(true, false);
  at.revoke(keeps_xread ? "~{s}a +xread" : "~{s}a +xrevrange");
  at.bounce_all();
  at.rig.advance(100);
  CHECK(at.rig.requests(1).size() == (keeps_xread ? 1 : 0));
}

}  // namespace chainring::router
