// A Replica on a disk that has no free space.
#include "raft/raft.h"
#include "raft/storage/reservation.h"
#include "tests/raft/replica_fixture.h"

namespace chainring::raft::testing {
namespace {

// Three servers that have moved their logs to reserved space before their disks became full.
struct FullTrio : Trio {
  FullTrio() {
    for (Server* server : all) server->replica->allow_reserved_log();
    add_entries(4);
    for (Server* server : all) server->disk.set_full(true);
  }
  void restart_all() {
    for (Server* server : all) server->crash_and_restart();
    one.pass(2 * kElection);
    settle(all);
    REQUIRE(one.replica->leading());
  }
};

const std::vector<std::string> kReservedFiles = {"log.0", "log.1", "snapshot.0", "snapshot.1"};

}  // namespace

TEST_CASE("Replica: on full disks it starts, votes, compacts and receives snapshots", "[owned-space]") {
  FullTrio trio;
  for (int round = 0; round < 4; ++round) {
    trio.up = {&trio.one, &trio.two};
    trio.add_entries(200);  // they would fill the log twice
    trio.up = trio.all;
    trio.restart_all();
    trio.pass(kElection);
    for (Server* server : trio.all) {
      CHECK(server->machine.state == std::string(204 + 200 * round, 'x'));
      CHECK(server->replica->core()->stable() == trio.one.replica->committed());
      CHECK(server->replica->disk_space().is_full);
      CHECK(*server->disk.list() == kReservedFiles);
    }
  }
}

TEST_CASE("Replica: a log that is full of entries still has room for an election", "[owned-space]") {
  FullTrio trio;
  for (Server* server : trio.all) server->snapshot_disk.set_slow(true);
  trio.add_entries(200);
  const size_t committed = trio.one.machine.state.size();
  REQUIRE(committed < 200);
  CHECK(trio.one.replica->next_tick() > trio.one.now);
  for (int round = 0; round < 3; ++round) trio.restart_all();
  for (Server* server : trio.all) server->snapshot_disk.set_slow(false);
  trio.add_entries(200);
  CHECK(trio.one.machine.state.size() == committed + 200);
}

TEST_CASE("Replica: a snapshot takes the place of entries that a follower has no room for", "[owned-space]") {
  FullTrio trio;
  trio.three.snapshot_disk.set_slow(true);
  trio.add_entries(400);
  REQUIRE(trio.three.replica->core()->stable() < 200);
  trio.three.snapshot_disk.set_slow(false);
  trio.pass(kElection);
  CHECK(trio.three.replica->core()->stable() == trio.one.replica->committed());
  trio.three.crash_and_restart();
  CHECK(trio.three.replica->core()->stable() == trio.one.replica->committed());
}

TEST_CASE("Replica: an entry that is larger than the log waits until the files can grow", "[owned-space]") {
  FullTrio trio;
  REQUIRE(trio.one.propose(std::string(3 * kReservedUnitBytes, 'y')).ok());
  trio.pass(kElection);
  CHECK(trio.one.machine.state == "xxxx");
  for (Server* server : trio.all) server->disk.set_full(false);
  trio.pass(2 * kNoSpaceRetryInterval);
  CHECK(trio.one.machine.state.ends_with('y'));
}

TEST_CASE("Replica: a new leader does not wait for an entry that it had no room for", "[owned-space]") {
  FullTrio trio;
  REQUIRE(trio.one.propose(std::string(3 * kReservedUnitBytes, 'y')).ok());
  trio.pass(kElection);
  trio.up = {&trio.two, &trio.three};
  trio.pass(10 * kElection);
  CHECK((trio.two.replica->leading() || trio.three.replica->leading()));
  CHECK(trio.two.machine.state == "xxxx");
}

TEST_CASE("Replica: followers with full logs compact them after a restart of all servers", "[owned-space]") {
  FullTrio trio;
  trio.one.disk.set_full(false);
  for (Server* server : trio.all) server->snapshot_disk.set_slow(true);
  trio.add_entries(100);
  trio.pass(kElection);
  REQUIRE(trio.one.replica->core()->stable() > trio.two.replica->core()->stable());
  for (Server* server : trio.all) {
    server->crash_and_restart();
    server->snapshot_disk.set_slow(false);
  }
  trio.one.pass(2 * kElection);
  trio.pass(kElection);
  CHECK(trio.one.replica->leading());
  CHECK(trio.two.machine.state == std::string(104, 'x'));
}

TEST_CASE("Replica: a follower without room for a snapshot votes, and takes the snapshot later", "[owned-space]") {
  FullTrio trio;
  trio.up = {&trio.one, &trio.two};
  for (Server* server : trio.up) server->disk.set_full(false);
  REQUIRE(trio.one.propose(std::string(3 * kReservedUnitBytes, 'y')).ok());
  trio.pass(kElection);
  trio.up = trio.all;
  trio.pass(kElection);
  CHECK(trio.three.machine.state == "xxxx");
  trio.up = {&trio.two, &trio.three};
  trio.pass(10 * kElection);
  CHECK(trio.two.replica->core()->role() == Role::leader);
  trio.three.disk.set_full(false);
  trio.pass(2 * kNoSpaceRetryInterval);
  CHECK(trio.two.replica->leading());
  CHECK(trio.three.machine.state.ends_with('y'));
}

TEST_CASE("Replica: a leader sends no snapshot while it moves that snapshot to reserved space", "[owned-space]") {
  Trio trio(3);
  trio.up = {&trio.one, &trio.two};
  trio.add_entries(10);
  trio.one.replica->allow_reserved_log();
  trio.pass(kElection);
  trio.one.snapshot_disk.set_slow(true);
  trio.add_entries(1);
  REQUIRE(trio.one.replica->core()->stable() < trio.two.replica->core()->stable());
  trio.up = trio.all;
  trio.pass(kElection);
  CHECK(trio.three.machine.state.empty());
  trio.one.snapshot_disk.set_slow(false);
  trio.pass(kElection);
  CHECK(trio.three.machine.state == std::string(11, 'x'));
}

TEST_CASE("Replica: where reserved space does not help, writes and starts wait", "[writes-await-space]") {
  Trio trio(3);
  const bool is_reserved = GENERATE(false, true);
  for (Server* server : trio.all) {
    if (is_reserved) server->replica->allow_reserved_log();
    server->disk.set_copy_on_write(is_reserved);
  }
  trio.add_entries(4);
  for (Server* server : trio.all) server->disk.set_full(true);
  trio.add_entries(1);
  trio.three.crash_and_restart();
  trio.pass(3 * kNoSpaceRetryInterval);
  CHECK(trio.three.replica->disk_space().is_full);
  CHECK(trio.one.machine.state == "xxxx");
  REQUIRE(trio.one.replica->read(9).ok());
  settle(trio.all);
  CHECK(trio.one.machine.calls.back() == "ready 9");
  for (Server* server : trio.all) server->disk.set_full(false);
  trio.pass(2 * kNoSpaceRetryInterval);
  for (Server* server : trio.all) {
    CHECK(server->machine.state == "xxxxx");
    server->crash_and_restart();
    CHECK(server->replica->core()->log().last_index() == 7);
  }
}

TEST_CASE("Replica: a power cut at any step of the move to reserved space loses nothing", "[owned-space]") {
  for (uint64_t seed = 0; seed < 600; ++seed) {
    CAPTURE(seed);
    Alone server(3);
    const auto add_entry = [&] { return server.propose("x").ok() && server.replica->flush().ok(); };
    for (int i = 0; i < 5; ++i) REQUIRE(add_entry());
    REQUIRE(parse_segment_name(server.disk.list()->front()));
    server.replica->allow_reserved_log();
    server.disk.cut_power_after(seed % 60);
    while (add_entry()) continue;
    if (seed % 60 == 59) REQUIRE(*server.disk.list() == kReservedFiles);
    const std::string committed = server.machine.state;
    SeededRandom random(seed);
    server.disk.crash(random);
    server.crash_and_restart();
    server.lead();
    REQUIRE(server.machine.state.starts_with(committed));
  }
}

}  // namespace chainring::raft::testing
