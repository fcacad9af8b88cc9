// A Replica writes its snapshots in pieces, while it goes on applying entries.
#include <algorithm>

#include "raft/raft.h"
#include "raft/storage/log_format.h"
#include "tests/raft/replica_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::raft::testing {
namespace {

constexpr uint64_t kEvery = 20;

Index snapshot_of(const Server& server) { return server.replica->core()->log().snapshot().index; }

Calls snapshot_files(const Server& server) {
  Calls names = *server.disk.list();
  std::erase_if(names, [](const std::string& name) { return parse_segment_name(name).has_value(); });
  return names;
}

void add_entry(Server& server, const char* text = "x") {
  REQUIRE(server.propose(text).ok());
  server.flush();
}

// Returns the state at which the snapshot began. That is at entry kEvery.
std::string begin_first_snapshot(Server& server) {
  while (server.machine.snapshots_begun == 0) add_entry(server);
  REQUIRE(server.replica->applied() == kEvery);
  return server.machine.state;
}

// Returns the number of flushes.
size_t flush_while_due(Server& server) {
  size_t flushes = 0;
  for (; server.replica->next_tick() <= server.now; ++flushes) {
    REQUIRE(flushes < 1000);
    server.flush();
  }
  return flushes;
}

}  // namespace

TEST_CASE("Replica: a snapshot takes one piece a flush, and has the state at its beginning", "[snapshot-pieces]") {
  Alone server(kEvery);
  server.machine.piece_bytes = 1;
  const std::string at_beginning = begin_first_snapshot(server);
  for (int i = 0; i < 3; ++i) add_entry(server, "y");
  CHECK(server.machine.state == at_beginning + "yyy");
  CHECK(snapshot_of(server) == 0);
  CHECK(flush_while_due(server) == at_beginning.size() - 4);
  CHECK(snapshot_of(server) == kEvery);
  CHECK(server.replica->core()->log().base() == kEvery / 2);
  server.crash_and_restart();
  CHECK(server.machine.state == at_beginning);
  server.lead();
  CHECK(server.machine.state == at_beginning + "yyy");
}

TEST_CASE("Replica: a leader keeps leading and committing while all write snapshots", "[snapshot-pieces]") {
  Trio group(kEvery);
  for (Server* server : group.all) server->machine.piece_bytes = 2;
  for (int i = 0; i < 20; ++i) {
    group.add_entries(10);
    group.pass(kHeartbeat);
  }
  CHECK(group.one.replica->leading());
  CHECK(group.one.replica->term() == 2);
  for (const Server* server : group.all) {
    CHECK(server->machine.state.size() == 200);
    CHECK(snapshot_of(*server) > 100);
  }
}

TEST_CASE("Replica: a snapshot on a hanging disk delays no entry, and shortens no log", "[snapshot-pieces]") {
  Alone server(kEvery);
  server.snapshot_disk.set_slow(true);
  const std::string at_beginning = begin_first_snapshot(server);
  for (uint64_t i = 0; i < 3 * kEvery; ++i) add_entry(server);
  CHECK(server.machine.state.size() == at_beginning.size() + 3 * kEvery);
  CHECK(server.machine.snapshots_begun == 1);
  CHECK(flush_while_due(server) <= 1);
  CHECK(server.replica->core()->log().base() == 0);
  server.snapshot_disk.run();
  REQUIRE(server.replica->next_tick() <= server.now);
  server.flush();
  CHECK(snapshot_of(server) == kEvery);
}

TEST_CASE("Replica: no piece is made while too many bytes wait for the disk", "[snapshot-pieces]") {
  constexpr size_t kBacklog = FileWriter::kBacklogBytesMax;
  Alone server(kEvery);
  server.snapshot_disk.set_slow(true);
  server.machine.state.assign(2 * kBacklog, 's');
  server.machine.piece_bytes = kBacklog / 4;
  const size_t bytes = begin_first_snapshot(server).size();
  flush_while_due(server);
  server.flush();
  CHECK(server.machine.unwritten.value_or("").size() == bytes - kBacklog);
  server.snapshot_disk.set_slow(false);
  flush_while_due(server);
  CHECK(snapshot_of(server) == kEvery);
}

TEST_CASE("Replica: a snapshot gets its name only when the log has its last entry on disk", "[snapshot-pieces]") {
  Trio group(kEvery);
  group.one.log_disk.set_slow(true);
  group.add_entries(kEvery);
  REQUIRE(group.one.machine.snapshots_begun == 1);
  CHECK(snapshot_files(group.one) == Calls{"snapshot.tmp"});
  CHECK(snapshot_of(group.one) == 0);
  group.one.log_disk.set_slow(false);
  flush_while_due(group.one);
  CHECK(snapshot_files(group.one) == Calls{snapshot_name(kEvery)});
  CHECK(snapshot_of(group.one) == kEvery);
}

TEST_CASE("Replica: a snapshot that the machine abandons leaves no file, and is begun again", "[snapshot-pieces]") {
  Alone server(kEvery);
  server.machine.piece_bytes = 1;
  const std::string at_beginning = begin_first_snapshot(server);
  server.machine.abandons = true;
  server.flush();
  CHECK(snapshot_files(server).empty());
  add_entry(server, "y");
  flush_while_due(server);
  CHECK(snapshot_of(server) == kEvery + 1);
  server.crash_and_restart();
  CHECK(server.machine.state == at_beginning + "y");
}

TEST_CASE("Replica: a power cut at any change of the disk during snapshots loses no entry", "[snapshot-pieces]") {
  uint64_t changes = 0;
  for (bool failed = true; failed; ++changes) {
    CAPTURE(changes);
    Alone server(kEvery);
    server.machine.piece_bytes = 8;
    server.disk.cut_power_after(changes);
    while (server.replica->flush().ok() && snapshot_of(server) < 2 * kEvery) REQUIRE(server.propose("x").ok());
    failed = !server.replica->flush().ok();
    const std::string applied = server.machine.state;
    server.replica.reset();
    server.disk.crash(server.random);
    server.machine = RecordingMachine();
    REQUIRE(server.open().ok());
    CHECK(snapshot_files(server).size() <= 1);
    server.lead();
    CHECK(server.machine.state.starts_with(applied));
    CHECK(server.machine.state.size() <= applied.size() + 1);
  }
  CHECK(changes > 4 * kEvery);
}

TEST_CASE("Replica: a snapshot from the leader replaces the one that a follower writes", "[snapshot-pieces]") {
  Trio group(kEvery);
  Server& behind = group.three;
  SECTION("pieces are still to be made") { behind.machine.piece_bytes = 0; }
  SECTION("the disk has not finished the file") { behind.snapshot_disk.set_slow(true); }
  group.add_entries(kEvery);
  REQUIRE(behind.machine.snapshots_begun == 1);
  group.up = {&group.one, &group.two};
  group.add_entries(2 * kEvery);
  group.up = group.all;
  group.pass(5 * kHeartbeat);
  behind.snapshot_disk.set_slow(false);
  flush_while_due(behind);
  CHECK(behind.machine.state == group.one.machine.state);
  CHECK(snapshot_of(behind) == 3 * kEvery);
  CHECK(snapshot_files(behind) == Calls{snapshot_name(3 * kEvery)});
  behind.crash_and_restart();
  group.pass(2 * kHeartbeat);
  CHECK(behind.machine.state == group.one.machine.state);
}

TEST_CASE("Replica: the next snapshot waits for a peer that is being sent one, but not for ever") {
  Trio group(kEvery);
  group.up = {&group.one, &group.two};
  group.add_entries(kEvery);
  REQUIRE(snapshot_of(group.one) == kEvery);
  group.one.pass(kHeartbeat);
  settle(group.all, [](const Message& m) { return m.type != MessageType::snapshot; });
  REQUIRE(group.one.replica->core()->leadership()->sending_snapshot());
  while (snapshot_of(group.one) == kEvery) {
    REQUIRE(group.one.replica->applied() < 10 * kEvery);
    group.add_entries(1);
  }
  CHECK(snapshot_of(group.one) == 5 * kEvery);
}

TEST_CASE("Replica.flush: a snapshot that cannot be synced is an error", "[snapshot-pieces]") {
  Alone server(kEvery);
  server.snapshot_disk.set_slow(true);
  begin_first_snapshot(server);
  server.disk.fail_sync_after(0);
  server.snapshot_disk.run();
  CHECK(server.replica->flush().code() == ErrorCode::io_error);
  CHECK(snapshot_of(server) == 0);
  CHECK(snapshot_files(server).empty());
}

}  // namespace chainring::raft::testing
