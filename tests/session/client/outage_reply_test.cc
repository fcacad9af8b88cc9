// The setting outage-reply [fails-as-redis].
#include "base/text.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

struct OutageRig : Rig {
  static constexpr std::string_view kLoadingError = "-LOADING Redis is loading the dataset in memory\r\n";

  OutageRig() {
    REQUIRE(ask(conn, "CONFIG SET outage-reply loading") == "+OK\r\n");
    backend.at_once = false;
  }
  // These return what the client receives.
  std::string finish(size_t index, std::string_view reply) {
    clients.complete(backend.seen.at(index).ticket, reply);
    turn();
    return transport.take_output(conn);
  }
  std::string answered_with(std::string_view words, std::string_view reply) {
    REQUIRE(ask(conn, words).empty());
    return finish(backend.seen.size() - 1, reply);
  }

  const ConnId conn = connect();
  const std::string down = protocol::error_reply(protocol::errors::kClusterDown);
  const std::string unknown = protocol::error_reply(protocol::errors::kOutcomeUnknown);
};

TEST_CASE("outage-reply: a request that did not run gets LOADING", "[fails-as-redis]") {
  OutageRig rig;
  const std::string error =
      protocol::error_reply(GENERATE(protocol::errors::kClusterDown, protocol::errors::kKeysInUse));
  for (const char* words : {"GET k", "MGET a b", "BRPOP k 0", "EVAL s 1 k", "LOCK ACQUIRE lock:a me TTL 9 WAIT 9"})
    CHECK(rig.answered_with(words, error) == OutageRig::kLoadingError);
  rig.backend.at_once = true;
  rig.backend.transaction_reply = error;
  CHECK(rig.send(rig.conn, "MULTI\r\nSET 1 v\r\nEXEC\r\n") == concat("+OK\r\n+QUEUED\r\n", OutageRig::kLoadingError));
  CHECK(rig.open(rig.conn));
}

TEST_CASE("outage-reply: values, the errors of scripts and those for operators stay", "[fails-as-redis]") {
  OutageRig rig;
  CHECK(rig.answered_with("GET k", bulk(rig.unknown)) == bulk(rig.unknown));
  for (const char* own : {"-TIMEOUT of my job\r\n", "-CLUSTERDOWN mine\r\n", "-TRYAGAIN later\r\n"}) {
    CHECK(rig.answered_with("EVAL s 0", own) == own);
    CHECK(rig.answered_with("FCALL f 0", own) == own);
  }
  CHECK(rig.answered_with("RING STATUS", rig.down) == rig.down);
  rig.set(Setting::outage_reply, "clusterdown");
  CHECK(rig.answered_with("SET k v", rig.down) == rig.down);
  CHECK(rig.answered_with("SET k v", rig.unknown) == rig.unknown);
  CHECK(rig.open(rig.conn));
}

TEST_CASE("outage-reply: an unknown outcome closes the connection after the earlier replies", "[fails-as-redis]") {
  std::array<size_t, 4> order = {0, 1, 2, 3};
  do {
    OutageRig rig;
    const std::array<std::string, 4> replies = {":1\r\n", rig.unknown, bulk(std::string(500, 'x')), rig.unknown};
    std::string received = rig.send(rig.conn, "INCR a\r\nEVAL s 0\r\nGET c\r\nINCR d\r\nPING\r\n");
    for (const size_t index : order) {
      CHECK(rig.open(rig.conn));
      received += rig.finish(index, replies.at(index));
      if (index == 1) rig.clients.push(rig.backend.seen[0].ticket.client, "+pushed\r\n");
    }
    CHECK(received == ":1\r\n");
    CHECK_FALSE(rig.open(rig.conn));
  } while (std::ranges::next_permutation(order).found);
}

TEST_CASE("outage-reply: a blocking command after an unknown outcome stops waiting", "[fails-as-redis]") {
  OutageRig rig;
  rig.send(rig.conn, "INCR a\r\nBRPOP k 0\r\nINCR b\r\n");
  if (GENERATE(false, true)) {
    CHECK(rig.finish(0, rig.unknown).empty());
    CHECK(rig.finish(1, "*-1\r\n").empty());
  } else {
    CHECK(rig.finish(1, "*-1\r\n").empty());
    CHECK(rig.finish(0, rig.unknown).empty());
  }
  CHECK_FALSE(rig.open(rig.conn));
  CHECK(rig.backend.seen.size() == 2);
}

}  // namespace
}  // namespace chainring::session
