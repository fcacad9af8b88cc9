#include "peer/operator_handshake.h"

#include "tests/session/users/users_rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

using Catch::StartsWith;

constexpr uint16_t kOperatorsPort = 7379;

struct OperatorRig : UsersRig {
  explicit OperatorRig(const RoleTraits& role = kLoneRouter) : UsersRig(role) {
    set(Setting::peer_secret, "secret");
    clients.set_port(kOperatorsPort);
  }

  // Returns the reply without its first byte and its line end.
  std::string say(ConnId conn, const std::vector<std::string>& words) {
    std::string bytes;
    protocol::append_request(bytes, std::vector<std::string_view>(words.begin(), words.end()));
    const std::string reply = send(conn, bytes);
    return reply.size() < 3 ? reply : reply.substr(1, reply.size() - 3);
  }
  // Returns "OK", or the acceptor's error.
  std::string shake_hands(ConnId conn, std::vector<std::string> secrets = {"secret"}, uint16_t port = kOperatorsPort) {
    peer::OperatorHandshake handshake(std::move(secrets), {"127.0.0.1", port}, "nonce");
    std::string answer = say(conn, handshake.first_request());
    const Result<std::vector<std::string>> proofs = handshake.on_challenge(answer);
    if (!proofs) return answer;
    last_proofs = *proofs;
    answer = say(conn, *proofs);
    return handshake.is_proved_by(answer) ? "OK" : answer;
  }

  std::vector<std::string> last_proofs;
};

}  // namespace

TEST_CASE_METHOD(OperatorRig, "Operator: the secret makes a client the built-in user, and no peer", "[built-in-user]") {
  const ConnId early = connect();
  CHECK(shake_hands(early) == "OK");
  tell({"default off"});
  const ConnId late = connect();
  CHECK(shake_hands(late, {"stale", "secret"}) == "OK");
  for (const ConnId conn : {early, late}) {
    CHECK(ask(conn, "ACL WHOAMI") == bulk("chainring"));
    CHECK(ask(conn, "GET a") == bulk("a"));
  }
  CHECK(peers.empty());
}

TEST_CASE_METHOD(OperatorRig, "Operator: a wrong, missing or old proof closes the connection", "[built-in-user]") {
  const ConnId wrong = connect();
  CHECK(shake_hands(wrong, {"guess"}) == protocol::phrases::kWrongPeerSecret);
  CHECK_FALSE(open(wrong));
  REQUIRE(shake_hands(connect()) == "OK");
  const std::vector<std::string> second = GENERATE(0, 1) == 0 ? last_proofs : std::vector<std::string>{"PING"};
  const ConnId conn = connect();
  REQUIRE_THAT(ask(conn, "PEER operator nonce 127.0.0.1:7379"), StartsWith("+PEER "));
  CHECK(say(conn, second) == protocol::phrases::kWrongPeerSecret);
  CHECK_FALSE(open(conn));
  CHECK_THAT(ask(connect(), "PEER operator"), StartsWith("-ERR operator refused: expected"));
  CHECK(peers.empty());
}

TEST_CASE_METHOD(OperatorRig, "Operator: one that has dialled another port is not challenged", "[built-in-user]") {
  const ConnId conn = connect();
  CHECK(shake_hands(conn, {"secret"}, kOperatorsPort + 1) == peer::kOperatorNeedsKey);
  CHECK_FALSE(open(conn));
}

TEST_CASE("Operator: it needs the peers' key unless it comes directly from this machine", "[built-in-user]") {
  const auto is_challenged = [](const char* dialled, ConnOrigin origin, const char* bind) {
    const peer::OperatorHandshake handshake({"secret"}, {dialled, kOperatorsPort}, "nonce");
    return peer::challenge_operator(handshake.first_request(), origin, {bind, kOperatorsPort}, "theirs").ok();
  };
  CHECK(is_challenged("10.0.0.1", {.is_local = true}, "10.0.0.1"));
  CHECK_FALSE(is_challenged("127.0.0.1", {.is_local = true}, "10.0.0.1"));
  CHECK_FALSE(is_challenged("127.0.0.1", {.is_local = true}, "0.0.0.0"));
  CHECK_FALSE(is_challenged("10.0.0.1", {.is_local = false}, "10.0.0.1"));
  CHECK_FALSE(is_challenged("10.0.0.1", {.is_local = false, .is_tls = true}, "10.0.0.1"));
  CHECK(is_challenged("10.0.0.9", {.is_local = false, .is_tls = true, .has_peer_key = true}, "0.0.0.0"));
}

TEST_CASE("Operator: its own proof does not pass for the acceptor's", "[built-in-user]") {
  peer::OperatorHandshake handshake({"secret"}, {"127.0.0.1", kOperatorsPort}, "nonce");
  CHECK_FALSE(handshake.on_challenge("PONG").ok());
  const Result<std::vector<std::string>> proofs = handshake.on_challenge("PEER theirs");
  REQUIRE(proofs.ok());
  CHECK_FALSE(handshake.is_proved_by(concat("PEER ", proofs->back())));
  CHECK_FALSE(handshake.is_proved_by("PEER "));
}

// The command of a later release has to log in at this one. The digest is from Python's hmac.
TEST_CASE("Operator: the words of the handshake never change") {
  peer::OperatorHandshake handshake({"secret"}, {"127.0.0.1", kOperatorsPort}, "ours");
  CHECK(handshake.first_request() == std::vector<std::string>{"PEER", "operator", "ours", "127.0.0.1:7379"});
  CHECK(handshake.on_challenge("PEER theirs")->back() ==
        "89b8d98decdeb01d3f68e33d803baffa5335fef6a1188dc18533e7de268698b8");
  CHECK(handshake.is_proved_by("PEER 85c4cf51bceab8bd3c1d8bd64c4eddb9f5f1627db587724032fab54394eac017"));
}

TEST_CASE_METHOD(OperatorRig, "Operator: a limited number get in beyond maxclients, and stay", "[built-in-user]") {
  set(Setting::maxclients, "1");
  tell({});
  REQUIRE(ask(connect(), "PING") == "+PONG\r\n");
  REQUIRE_THAT(ask(connect(), "PING"), StartsWith("-ERR max number of clients"));
  ConnId last = kNoConn;
  for (int i = 0; i < 32; ++i) REQUIRE(shake_hands(last = connect()) == "OK");
  CHECK(shake_hands(connect()) == "ERR max number of clients reached");
  pass(5 * kMicrosPerSecond);
  CHECK(ask(last, "PING") == "+PONG\r\n");
}

}  // namespace chainring::session
