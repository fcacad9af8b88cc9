// Elections in a group whose disks or links stay slow, on virtual time.
#include <map>

#include "raft/raft.h"
#include "tests/raft/replica_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::raft::testing {
namespace {

struct SlowTrio : Trio {
  static constexpr Micros kStep = kHeartbeat / 2;

  explicit SlowTrio(uint64_t seed) {
    for (Server* server : all) {
      server->random = SeededRandom(3 * seed + server->id);
      server->log_disk.set_slow(true);
    }
    run_for(kElection);
  }
  void turn(Server& server) {
    Micros& waited = sync_waited[server.id];
    waited = server.log_disk.waiting() == 0 ? 0 : waited + kStep;
    if (waited >= sync_takes[server.id]) {
      server.log_disk.run();
      waited = 0;
    }
    server.pass(kStep);
    auto& inbox = inboxes[server.id];
    for (; !inbox.empty() && inbox.begin()->first <= now; inbox.erase(inbox.begin())) {
      server.replica->step(inbox.begin()->second);
    }
    server.flush();
    for (const Message& m : server.replica->take_messages()) inboxes[m.to].emplace(now + round_trip / 2, m);
  }
  void run_for(Micros time) {
    for (const Micros end = now + time; now < end; now += kStep) {
      for (Server* server : up) turn(*server);
    }
  }
  Server& elect_within(Micros time) {
    for (const Micros end = now + time;; run_for(kStep)) {
      REQUIRE(now < end);
      for (Server* server : up) {
        if (server->replica->leading()) return *server;
      }
    }
  }

  Micros now = 0;
  Micros round_trip = 0;
  std::map<ServerId, Micros> sync_takes, sync_waited;
  std::map<ServerId, std::multimap<Micros, Message>> inboxes;
};

}  // namespace

TEST_CASE("Replica: a slow group elects a leader and keeps it", "[patient-elections]") {
  const uint64_t seed = GENERATE(range(0U, 20U));
  CAPTURE(seed);
  SlowTrio group(seed);
  SECTION("all disks are slow") { group.sync_takes = {{2, 500'000}, {3, 500'000}}; }
  SECTION("one disk is slow") { group.sync_takes = {{2, 500'000}}; }
  SECTION("all links are slow") { group.round_trip = 200'000; }
  group.up = {&group.two, &group.three};
  Server& leader = group.elect_within(5 * kMicrosPerSecond);
  const Term term = leader.replica->term();
  group.run_for(30 * kElection);
  CHECK(leader.replica->leading());
  CHECK(leader.replica->term() == term);

  // The follower would notice the next failure as quickly as ever.
  const Server& follower = &leader == &group.two ? group.three : group.two;
  CHECK(follower.replica->next_tick() <= follower.now + 2 * kElection);
}

TEST_CASE("Replica.transfer_leadership: it outlasts slow syncs", "[patient-elections]") {
  SlowTrio group(0);
  group.sync_takes = {{1, 500'000}, {2, 500'000}, {3, 500'000}};
  REQUIRE(group.one.propose("a").ok());
  group.run_for(kMicrosPerSecond);
  REQUIRE(group.one.propose("b").ok());
  REQUIRE(group.one.replica->transfer_leadership(2).ok());
  group.run_for(3 * kMicrosPerSecond);
  CHECK(group.two.replica->leading());
}

TEST_CASE("Core.sync_time: it includes a sync that hangs, and forgets an old one") {
  Alone server;
  server.log_disk.set_slow(true);
  REQUIRE(server.propose("a").ok());
  server.flush();
  server.pass(700'000);
  CHECK(server.replica->core()->sync_time() == 700'000);
  server.log_disk.run();
  server.flush();
  server.pass(59 * kMicrosPerSecond);
  CHECK(server.replica->core()->sync_time() == 700'000);
  server.pass(kMicrosPerSecond);
  CHECK(server.replica->core()->sync_time() == 0);
}

}  // namespace chainring::raft::testing
