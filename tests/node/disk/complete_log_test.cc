// The log of a node with `appendfsync always` (docs/design/persistence.md).
#include "tests/node/disk/log_rig.h"

namespace chainring::node::test {
namespace {

using protocol::LogState;

constexpr Micros kShortLease = 450 * kMicrosPerMilli;

// The node is the only member of its chain, and has the lease of a real cluster.
struct SyncingLog {
  explicit SyncingLog(std::string_view appendfsync = "always") {
    node.set(Setting::appendfsync, appendfsync);
    node.serve();
    node.view.lease = {};
    node.view.lease.grant({1, node.view.now.mono, kShortLease, node.view.now.wall, 1}, node.view.now);
    node.short_lease = kShortLease;
    node.pass(7 * kSecond);
  }
  void write() { node.write({"INCR", LogRig::key(0)}); }
  [[nodiscard]] Sequence uncommitted() const {
    return node.store.chains().applied(0) - node.store.chains().committed(0);
  }
  [[nodiscard]] LogState reported() const { return node.log.report().state; }
  // The peer joins the chain as its head, and has a log that is complete.
  void add_peer() {
    node.map.logs.front().state = LogState::complete;
    node.range().next_epoch = 3;
    node.range().next_chain = {LogRig::kPeer, 1};
    node.apply_map();
    node.activate();
  }
  void receive() {
    protocol::Record record;
    record.epoch = 3;
    record.sequence = node.store.chains().applied(0) + 1;
    const std::string frame = encode(protocol::Records{{record}, 0});
    REQUIRE(node.store.chains().on_frame(LogRig::kPeer, protocol::FrameType::records, frame).ok());
  }

  testing::SimDisk disk;
  LogRig node{disk};
};

}  // namespace

TEST_CASE("Complete log: what is committed survives a power cut, and one sync takes all that waits",
          "[sync-in-parallel][logs-are-complete]") {
  SyncingLog f;
  REQUIRE(f.reported() == LogState::complete);
  f.node.run_until([&, before = f.node.log.marks()] { return f.node.log.marks() > before; });
  f.node.pass(kSecond / 10);
  const uint64_t syncs = f.disk.syncs();
  f.node.disk_works = false;
  for (int i = 0; i < 10; ++i, f.node.turn()) f.write();
  CHECK(f.uncommitted() == 10);
  f.node.disk_works = true;
  for (int turns = 0; f.uncommitted() != 0; ++turns, f.node.turn()) REQUIRE(turns < 4);
  CHECK(f.disk.syncs() == syncs + 2);
  f.disk.crash_keeping(0);
  LogRig next(f.disk, 2);
  next.survey();
  next.load(protocol::kAllRecords);
  CHECK(next.digests() == f.node.digests());
}

TEST_CASE("Complete log: a node warns that it has none before the end of an upgrade", "[always-agreed]") {
  const ClusterVersion unfinished({}, kGrowthVersion - 1);
  testing::SimDisk disk;
  LogRig node(disk, 1, unfinished);
  node.set(Setting::appendfsync, "always");
  node.serve();
  node.pass(7 * kSecond);
  CHECK(node.log.report().state == LogState::counts);
  CHECK(node.lines.warnings ==
        std::vector<std::string>{"appendfsync always takes effect only after chainring upgrade finish"});
}

TEST_CASE("Complete log: is reported when the earlier records are synced, and waits until the map shows its end",
          "[always-agreed]") {
  SyncingLog f("everysec");
  f.write();
  CHECK(f.uncommitted() == 0);
  f.node.disk_works = false;
  f.node.set(Setting::appendfsync, "always");
  f.node.pass(kSecond / 10);
  f.write();
  CHECK(f.uncommitted() == 1);
  CHECK(f.reported() == LogState::counts);
  f.node.disk_works = true;
  f.node.pass(kSecond / 10);
  CHECK(f.reported() == LogState::complete);

  f.node.disk_works = f.node.notes_states = false;
  f.node.set(Setting::appendfsync, "everysec");
  f.node.pass(kSecond / 10);
  f.write();
  f.node.pass(kSecond / 10);
  CHECK(f.reported() == LogState::counts);
  CHECK(f.uncommitted() == 1);
  f.node.notes_states = true;
  f.node.pass(kSecond / 10);
  CHECK(f.uncommitted() == 0);
}

TEST_CASE("Complete log: a hanging disk holds records until the map shows it behind, and returns when it is quick",
          "[slow-disk-leaves]") {
  SyncingLog f;
  f.add_peer();
  f.node.disk_works = f.node.notes_states = false;
  f.receive();
  f.node.pass(kShortLease + kSecond / 10);
  CHECK(f.reported() == LogState::behind);
  CHECK(f.node.log.report().is_only_slow);
  CHECK(f.node.log.sync_time() >= kShortLease);
  CHECK(f.uncommitted() == 1);
  f.node.notes_states = true;
  f.node.pass(kSecond / 10);
  f.receive();
  CHECK(f.uncommitted() == 0);

  for (int round = 0; round < 10; ++round) {  // each sync takes more than a lease
    f.node.disk_works = false;
    f.node.run_until([&, before = f.node.log.marks()] { return f.node.log.marks() > before; });
    f.node.pass(kShortLease + kSecond / 10);
    f.node.disk_works = true;
    f.node.pass(kSecond / 10);
    REQUIRE(f.reported() == LogState::behind);
  }
  f.node.pass(4 * kSecond);
  CHECK(f.reported() == LogState::complete);
}

TEST_CASE("Complete log: when the last disk fails, its records wait for a new log", "[last-disk-stays]") {
  SyncingLog f;
  f.disk.set_full(true);
  f.write();
  f.node.pass(5 * kSecond);
  REQUIRE(f.node.view.table.lacks_log(0));
  CHECK_FALSE(f.node.log.report().is_only_slow);
  CHECK(f.uncommitted() == 1);
  const bool is_repaired = GENERATE(true, false);
  is_repaired ? f.disk.set_full(false) : f.node.set(Setting::appendfsync, "everysec");
  f.node.run_until([&] { return f.uncommitted() == 0; });
  CHECK(f.reported() == (is_repaired ? LogState::complete : LogState::behind));
}

TEST_CASE("Complete log: a pass leaves little unsynced", "[sync-in-parallel]") {
  SyncingLog f;
  for (int i = 0; i < 400; ++i) f.node.write({"SET", LogRig::key(0, i), std::string(10'000, 'v')});
  f.node.pass(kSecond);
  f.node.set(Setting::auto_aof_rewrite_min_size, "1");
  f.node.run_until([&] { return f.node.log.figures().is_in_pass; });
  f.node.disk_works = false;
  for (int turns = 0; turns < 1000; ++turns, f.node.view.now.mono += 100) f.node.log.copy();
  f.node.pass(3 * kSecond);
  CHECK(f.node.log.figures().unsynced_bytes < 200'000);
}

}  // namespace chainring::node::test
