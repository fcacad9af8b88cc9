// What ends with a leader's term, and what outlasts it [state-of-a-term].
#include "raft/raft.h"
#include "tests/coordinator/cluster/direct_client.h"
#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct Elections : Group {
  Elections() : Group(Options()) {
    start_coordinators();
    for (const char* name : {"n1", "n2", "n3"}) node(name);
    REQUIRE(within(5 * kMicrosPerSecond, [&] { return all_served(); }));
  }

  // Its process keeps running.
  void depose_leader() {
    const size_t old = leader_index();
    for (const size_t other : {(old + 1) % 3, (old + 2) % 3}) {
      world.cut(host(old), host(other), true);
      world.cut(host(other), host(old), true);
    }
    REQUIRE(within(5 * kMicrosPerSecond, [&] { return !coordinator(old)->leads() && leader() != nullptr; }));
    world.heal_all();
    pass(kMicrosPerSecond);
    REQUIRE(has_leader());
  }
};

}  // namespace

TEST_CASE_METHOD(Elections, "Terms: a coordinator that leads again has its counters, but not its leases",
                 "[state-of-a-term]") {
  const size_t first = leader_index();
  const MemberId dead = running("n1").self();
  REQUIRE(leader()->leases().was_granted(dead));
  kill_node("n1");
  depose_leader();
  for (int elections = 0; leader_index() != first; ++elections) {
    REQUIRE(elections < 30);
    depose_leader();
  }
  CHECK_FALSE(leader()->leases().was_granted(dead));
  MetricsWriter out;
  leader()->metrics(world.local_now(host(first)), out);
  CHECK_THAT(out.text(), Catch::Contains("\nchainring_coordinator_leaderships_total 2\n"));
}

TEST_CASE_METHOD(Elections, "Terms: a request that waits is answered when the term ends", "[state-of-a-term]") {
  DirectClient& client = DirectClient::connect(world, leader()->port());
  REQUIRE(client.ask(world, "LOCK ACQUIRE lock:a me TTL 60000").starts_with("*2"));
  client.send("LOCK ACQUIRE lock:a you TTL 60000 WAIT 60000");
  pass(100 * kMicrosPerMilli);
  depose_leader();
  CHECK_THAT(client.received(), Catch::Contains("-NOTLEADER"));
}

TEST_CASE_METHOD(Elections, "Terms: a read of the scripts takes no entry, but a majority", "[shared-scripts]") {
  DirectClient& client = DirectClient::connect(world, leader()->port());
  const auto last_index = [&] { return leader()->replica()->core()->log().last_index(); };
  const raft::Index before = last_index();
  for (int i = 0; i < 20; ++i) REQUIRE(client.ask(world, "SCRIPT EXISTS abc") == "*1\r\n:0\r\n");
  CHECK(last_index() < before + 10);
  client.send("SCRIPT EXISTS abc");
  depose_leader();
  CHECK_THAT(client.received(), Catch::Contains("-NOTLEADER"));
}

TEST_CASE_METHOD(Elections, "Terms: a follower gives help, and refers other requests to the leader") {
  DirectClient& client = DirectClient::connect(world, coordinator((leader_index() + 1) % 3)->port());
  CHECK_THAT(client.ask(world, "RING HELP"), Catch::Contains("\r\n+STATUS"));
  const std::string help = client.ask(world, "LOCK HELP");
  for (const char* name : {"ACQUIRE", "RENEW", "RELEASE", "GUARD", "TOKEN", "INFO", "LIST", "BREAK", "FLUSH", "HELP"}) {
    CHECK_THAT(help, Catch::Contains(concat("\r\n+", name)));
  }
  for (const char* line : {"RING RECOVER PLAN x", "RING STATUS", "GET lock:a", "SCRIPT FLUSH"}) {
    CHECK_THAT(client.ask(world, line), Catch::StartsWith("-NOTLEADER"));
  }
}

}  // namespace chainring::coordinator
