// Servers that run a Replica, each on its own disk, with a state machine that records its calls.
//
// Time stands still until a test moves a server's clock; messages are delivered when the test says so. Thread-safety:
// none.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "raft/replica.h"
#include "tests/raft/slow_disk.h"
#include "tests/support/sim_disk.h"

#include <catch2/catch.hpp>

namespace chainring::raft::testing {

using chainring::testing::SimDisk;
using Calls = std::vector<std::string>;

inline constexpr Micros kHeartbeat = 10'000;
inline constexpr Micros kElection = 100'000;
inline constexpr uint64_t kReservedUnitBytes = 4096;

class RecordingMachine final : public StateMachine {
 public:
  void apply(const Entry& entry) override {
    state += entry.data;
    calls.push_back(concat("apply ", entry.data));
    if (on_apply) on_apply();
  }
  void begin_snapshot() override {
    ++snapshots_begun;
    unwritten = state;
  }
  Piece continue_snapshot(std::string& out) override {
    REQUIRE(unwritten.has_value());
    if (std::exchange(abandons, false)) {
      unwritten.reset();
      return Piece::abandoned;
    }
    out += unwritten->substr(0, piece_bytes);
    unwritten->erase(0, piece_bytes);
    if (!unwritten->empty()) return Piece::more;
    unwritten.reset();
    return Piece::last;
  }
  Status restore(std::string_view snapshot) override {
    state = snapshot;
    unwritten.reset();
    calls.push_back(concat("restore ", snapshot));
    return refuses_restore ? Status(ErrorCode::corrupt, "no such state") : Status();
  }
  void read_ready(uint64_t context) override { calls.push_back(concat("ready ", context)); }
  void read_failed(uint64_t context) override { calls.push_back(concat("failed ", context)); }
  void leadership(bool leading, Term term, ServerId leader) override {
    calls.push_back(concat(leading ? "leads" : "follows", " term ", term, " leader ", leader));
  }
  Calls take() { return std::exchange(calls, {}); }

  size_t piece_bytes = SIZE_MAX;
  bool abandons = false;  // at the next piece
  int snapshots_begun = 0;
  std::optional<std::string> unwritten;  // the rest of the snapshot that was begun
  Calls calls;
  std::string state;
  bool refuses_restore = false;
  std::function<void()> on_apply;
};

struct Server {
  explicit Server(ServerId given, uint64_t snapshots_each = 0, const Limits& given_limits = {})
      : id(given), random(given), snapshot_entries(snapshots_each), limits(given_limits) {
    REQUIRE(open().ok());
  }
  Status open() {
    replica.reset();
    log_disk.drop_jobs();
    snapshot_disk.drop_jobs();
    ReplicaOptions options;
    options.id = id;
    options.heartbeat_us = kHeartbeat;
    options.election_us = kElection;
    options.snapshot_entries = snapshot_entries;
    options.limits = limits;
    options.reserved_unit_bytes = kReservedUnitBytes;
    auto opened = Replica::open(options, {disk, log_disk, snapshot_disk}, random, machine, now);
    if (!opened.ok()) return opened.status();
    replica = *std::move(opened);
    return {};
  }
  void pass(Micros us) {
    for (; us > kHeartbeat; us -= kHeartbeat) replica->tick(now += kHeartbeat);
    replica->tick(now += us);
  }
  void flush() { REQUIRE(replica->flush().ok()); }
  // The power fails, and the server starts again with a new state machine.
  void crash_and_restart() {
    disk.crash_keeping(0);
    machine = RecordingMachine();
    REQUIRE(open().ok());
  }
  Status propose(std::string data) { return replica->propose(std::move(data)).status(); }

  const ServerId id;
  SimDisk disk;
  SlowDisk log_disk{disk};
  SlowDisk snapshot_disk{disk};
  SeededRandom random;
  uint64_t snapshot_entries;
  const Limits limits;
  RecordingMachine machine;
  Micros now = 0;
  std::unique_ptr<Replica> replica;
};

// A group of one server that leads already.
struct Alone : Server {
  explicit Alone(uint64_t snapshots_each = 0, const Limits& given_limits = {})
      : Server(7, snapshots_each, given_limits) {
    REQUIRE(replica->found({{7}, {}}, 0).ok());
    lead();
  }
  void lead() {
    pass(2 * kElection);
    REQUIRE(replica->flush().ok());
    REQUIRE(replica->leading());
    machine.take();
  }
};

// Delivers messages until there are none. Messages for which `passes` returns false are lost.
inline void settle(
    const std::vector<Server*>& servers,
    const std::function<bool(const Message&)>& passes = [](const Message&) { return true; }) {
  for (bool quiet = false; !quiet;) {
    quiet = true;
    for (Server* server : servers) {
      REQUIRE(server->replica->flush().ok());
      for (const Message& message : server->replica->take_messages()) {
        quiet = false;
        if (!passes(message)) continue;
        for (Server* to : servers) to->replica->step(message);
      }
    }
  }
}

// Servers 1 to 3, of which 1 leads.
struct Trio {
  explicit Trio(uint64_t snapshots_each = 0, const Limits& limits = {})
      : one(1, snapshots_each, limits), two(2, snapshots_each, limits), three(3, snapshots_each, limits) {
    for (Server* server : all) REQUIRE(server->replica->found({{1, 2, 3}, {}}, 0).ok());
    one.pass(2 * kElection);
    settle(all);
    REQUIRE(one.replica->leading());
  }
  // Server 1 proposes entries of one byte, one after the other.
  void add_entries(uint64_t count) {
    for (; count > 0; --count) {
      REQUIRE(one.propose("x").ok());
      settle(up);
    }
  }
  void pass(Micros us) {
    for (; us > 0; us -= kHeartbeat) {
      for (Server* server : up) server->pass(kHeartbeat);
      settle(up);
    }
  }

  Server one, two, three;
  const std::vector<Server*> all = {&one, &two, &three};
  std::vector<Server*> up = all;  // the others get no messages, and their time stands still
};

}  // namespace chainring::raft::testing
