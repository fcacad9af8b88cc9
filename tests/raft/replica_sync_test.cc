// A Replica whose log is synced beside the event loop, on a disk that is slow.
#include "raft/raft.h"
#include "tests/raft/replica_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::raft::testing {

TEST_CASE("Replica.flush: it does not wait for the sync, and next_tick() tells when that is done", "[sync-beside]") {
  Alone server;
  server.flush();
  server.log_disk.set_slow(true);
  const uint64_t syncs = server.disk.syncs();
  REQUIRE(server.propose("a").ok());
  server.flush();
  server.flush();
  CHECK(server.disk.syncs() == syncs);
  CHECK(server.machine.calls.empty());
  CHECK(server.replica->next_tick() > server.now);
  server.log_disk.run();
  CHECK(server.replica->next_tick() <= server.now);
  server.flush();
  CHECK(server.machine.take() == Calls{"apply a"});
}

TEST_CASE("Replica.flush: the proposals that come during a sync share the next one", "[sync-beside]") {
  Alone server;
  server.log_disk.set_slow(true);
  const uint64_t syncs = server.disk.syncs();
  for (const char* text : {"a", "b", "c"}) {
    REQUIRE(server.propose(text).ok());
    server.flush();
  }
  CHECK(server.log_disk.waiting() == 1);
  server.log_disk.run();
  server.flush();
  CHECK(server.machine.take() == Calls{"apply a"});
  server.log_disk.run();
  server.flush();
  CHECK(server.machine.take() == Calls{"apply b", "apply c"});
  CHECK(server.disk.syncs() == syncs + 2);
}

TEST_CASE("Replica.flush: a sync that fails later is an error, and commits nothing", "[sync-beside]") {
  Alone server;
  server.log_disk.set_slow(true);
  REQUIRE(server.propose("a").ok());
  server.flush();
  server.disk.fail_sync_after(0);
  server.log_disk.run();
  CHECK(server.replica->flush().code() == ErrorCode::io_error);
  CHECK(server.machine.calls.empty());
}

TEST_CASE("Replica: the group commits while the leader's disk hangs, and keeps it in a crash", "[send-before-sync]") {
  Trio group;
  group.one.log_disk.set_slow(true);
  group.add_entries(3);
  group.pass(5 * kElection);
  CHECK(group.one.replica->leading());
  CHECK(group.one.machine.state == "xxx");

  const Index last = group.one.replica->committed();
  group.one.log_disk.drop_jobs();
  group.one.log_disk.set_slow(false);
  for (Server* server : group.all) server->crash_and_restart();
  CHECK(group.one.replica->core()->log().last_index() == last - 3);
  group.pass(10 * kElection);
  for (const Server* server : group.all) CHECK(server->machine.state == "xxx");
}

TEST_CASE("Replica: followers whose disks hang keep their leader and confirm its reads", "[sync-beside]") {
  Trio group;
  for (Server* follower : {&group.two, &group.three}) follower->log_disk.set_slow(true);
  group.one.machine.take();
  group.add_entries(1);
  group.pass(5 * kElection);
  REQUIRE(group.one.replica->read(4).ok());
  settle(group.all);
  CHECK(group.one.machine.take() == Calls{"ready 4"});
  group.two.log_disk.run();
  settle(group.all);
  CHECK(group.one.machine.take() == Calls{"apply x"});
}

TEST_CASE("Replica.applied: it names the machine's state while a snapshot waits for a sync", "[sync-beside]") {
  Trio group(10);
  Server& behind = group.three;
  behind.log_disk.set_slow(true);
  group.add_entries(1);
  const Index applied = behind.replica->applied();
  group.up = {&group.one, &group.two};
  group.add_entries(40);
  group.up = group.all;
  group.pass(5 * kHeartbeat);
  REQUIRE(behind.replica->core()->log().base() > applied);
  CHECK(behind.machine.state == "x");
  CHECK(behind.replica->applied() == applied);

  behind.log_disk.run();
  group.pass(kHeartbeat);
  CHECK(behind.machine.state.size() > 30);
  CHECK(group.one.replica->core()->leadership()->progress(3)->match == applied);  // the snapshot is not synced yet
  behind.log_disk.set_slow(false);
  group.pass(2 * kHeartbeat);
  CHECK(behind.machine.state == group.one.machine.state);
  CHECK(behind.replica->applied() == group.one.replica->applied());
}

}  // namespace chainring::raft::testing
