// A restarted node loads its old log, and fetches only what it has missed (docs/design/persistence.md).

#include <map>

#include "tests/sim/misplaced_key.h"
#include "tests/sim/stop_scene.h"

namespace chainring::sim {
namespace {

// The nodes have logs that have settled. The scene remembers the last acknowledged value of each key that it writes.
class OwnDiskScene : public StopScene {
 public:
  enum class Exit : uint8_t { graceful, kill, power_cut };

  static constexpr Micros kSecond = kMicrosPerSecond;
  static constexpr int kLongKeys = 300;  // A node reads fewer bytes ahead, so a stalled disk interrupts its load.
  static constexpr size_t kLongBytes = 20'000;
  static constexpr size_t kDataBytes = kLongKeys * kLongBytes;

  explicit OwnDiskScene(Shape shape = {.nodes = 3}) : StopScene(3, with_logs(std::move(shape))) {
    REQUIRE(say({"CONFIG", "SET", "compress-strings", "no"}) == "OK");
    for (int i = 0; i < kLongKeys; ++i) set(concat("long", i), std::string(kLongBytes, 'v'));
    set("k", "first");
    run_for(14 * kSecond);  // The first copies settle, and then the pass that the long keys have caused.
  }

  void run_for(Micros time) { world().run_until(world().now() + time); }
  void set(const std::string& key, const std::string& value) {
    REQUIRE(say({"SET", key, value}) == "OK");
    values_[key] = value;
  }
  void forget_values() { values_.clear(); }
  void write_until(const std::function<bool()>& done) {
    wait([&] {
      if (done()) return true;
      ++writes_;
      set(concat("k", writes_ % kKeys), concat(writes_));
      run_for(kSecond / 100);
      return false;
    });
  }
  void write_for(Micros time) {
    write_until([this, until = world().now() + time] { return world().now() >= until; });
  }

  void exit(HostId host, Exit how) {
    how == Exit::graceful ? world().request_stop(host) : world().kill(host);
    write_until([&] { return !world().running(host); });
    if (how == Exit::power_cut) hosts().disk_of(host).crash_keeping(0);
  }
  // The host's log has all writes so far, and the chains go on without it.
  void take_out(HostId host) {
    run_for(2 * kSecond);
    exit(host, Exit::kill);
    write_for(kSecond);
  }
  // Starts the host. Its disk stalls when it has loaded the first keys.
  void start_and_stall(HostId host, Micros length) {
    world().start(host);
    const Micros until = world().now() + 10 * kSecond;
    while (loaded_keys(host) == 0 && world().now() < until) world().step();
    stall_disk(host, length);
    run_for(kSecond / 10);
    REQUIRE(loaded_keys(host) > 0);
    REQUIRE(loaded_keys(host) < kLongKeys);
    REQUIRE(slots_copied(host) == 0);
  }
  void crash_nodes(Exit how) {
    for (const HostId host : hosts().nodes()) exit(host, how);
  }
  void crash_others(HostId kept) {
    for (const HostId host : hosts().nodes()) {
      if (host != kept) world().kill(host);
    }
  }
  // Only this host's disk is left, so the cluster has to serve from its log.
  void expect_all_from_disk_of(HostId kept) {
    crash_nodes(Exit::power_cut);
    for (const HostId host : hosts().nodes()) {
      if (host != kept) hosts().disk_of(host).wipe();
    }
    start_all();
    expect_equal_copies();
  }

  [[nodiscard]] bool has_copies(size_t least) const {
    const auto runs = [&](MemberId id) { return hosts().node_of(id) != nullptr; };
    return table().has_ranges() && std::ranges::all_of(table().message().ranges, [&](const auto& range) {
             return range.chain.size() >= least && range.next_epoch == 0 && std::ranges::all_of(range.chain, runs);
           });
  }
  void wait_for_copies(size_t least) {
    wait([&] { return has_copies(least); });
  }
  void expect_equal_copies(size_t least = 3) {
    wait_for_copies(least);
    settle();
    run_for(kSecond / 10);
    for (uint32_t number = 0; number < kSlotCount; ++number) {
      const auto slot = static_cast<Slot>(number);
      const auto content = [&](MemberId id) {
        const node::Store& store = hosts().node_of(id)->store();
        return std::pair(store.database()->digest(slot), store.chains().backlog().position(slot));
      };
      const std::vector<MemberId>& members = table().range(slot).chain;
      for (const MemberId id : members) {
        if (content(id) != content(members[0])) FAIL("the copies of slot " << slot << " differ");
      }
    }
    for (const auto& [key, value] : values_) {
      if (say({"GET", key}) != value) FAIL(key << " does not have its last value");
    }
  }

  [[nodiscard]] const node::Chains& chains(HostId host) const { return hosts().node(host)->store().chains(); }
  [[nodiscard]] uint64_t slots_copied(HostId host) const { return chains(host).learner().slots_copied(); }
  [[nodiscard]] uint64_t loaded_keys(HostId host) const {
    const engine::Database* const database = hosts().node(host)->store().database();
    return database == nullptr ? 0 : database->counts().keys;
  }
  // The files of the host's earlier processes, by their sizes.
  [[nodiscard]] std::multimap<size_t, std::string> old_files(HostId host) const {
    std::multimap<size_t, std::string> files;
    const std::vector<std::string> names = *hosts().disk_of(host).list();
    for (const std::string& name : names) {
      const auto file = node::LogFileName::parse(name);
      if (file && file->writer != hosts().node(host)->incarnation())
        files.emplace(hosts().disk_of(host).contents(name).size(), name);
    }
    return files;
  }
  [[nodiscard]] size_t old_bytes(HostId host) const {
    size_t bytes = 0;
    for (const auto& [size, name] : old_files(host)) bytes += size;
    return bytes;
  }
  void wait_until_old_files_go() {
    for (const HostId host : hosts().nodes()) wait([&] { return old_files(host).empty(); });
  }
  void spoil(HostId host, const std::string& file, bool removes) {
    testing::SimDisk::Files files = hosts().disk_of(host).files();
    files.at(file)[files.at(file).size() / 2] ^= 1;
    if (removes) files.erase(file);
    hosts().disk_of(host).restore(files);
  }

 private:
  static Shape with_logs(Shape shape) {
    shape.founders = shape.nodes;
    shape.routers = 1;
    shape.saves = shape.logs = true;
    return shape;
  }

  std::map<std::string, std::string> values_;
  int writes_ = 0;
};

using Exit = OwnDiskScene::Exit;

// A combination that a copy misses or applies twice leaves other bytes in the sum.
TEST_CASE("Own disk: all copies have the strings that the members combine", "[combined-everywhere]") {
  OwnDiskScene scene;
  std::string part(270'000, '\0'), sum = part;
  const auto combine_until = [&](const std::function<bool()>& done) {
    scene.wait([&] {
      const size_t at = scene.world().random().below(part.size());
      part[at] = static_cast<char>(scene.world().random().next());
      std::ranges::transform(sum, part, sum.begin(), [](char a, char b) { return static_cast<char>(a ^ b); });
      const std::vector<Command> commands = {{"SETRANGE", "{c}part", concat(at), part.substr(at, 1)},
                                             {"BITOP", "XOR", "{c}sum", "{c}sum", "{c}part"},
                                             {"COPY", "{c}sum", "{c}copy", "REPLACE"}};
      REQUIRE(scene.ask(0, commands).value().integer == 1);
      scene.run_for(5 * kMicrosPerMilli);
      return done();
    });
  };
  const auto expect_sums = [&] {
    scene.expect_equal_copies();
    for (const char* const key : {"{c}sum", "{c}copy"}) CHECK((scene.say({"GET", key}) == sum));
  };
  REQUIRE(scene.say({"SET", "{c}part", part}) == "OK");
  for (const bool loses_disk : {false, true}) {
    const HostId head = scene.member("{c}", 0);
    combine_until([&, until = scene.world().now() + kMicrosPerSecond] { return scene.world().now() >= until; });
    scene.world().kill(head);
    if (loses_disk) scene.hosts().disk_of(head).wipe();
    combine_until([&] { return scene.chain("{c}").size() == 2; });
    scene.world().start(head);
    combine_until([&] { return scene.has_copies(3); });
    CHECK((scene.slots_copied(head) > 0) == loses_disk);
    expect_sums();
  }
  scene.run_for(14 * kMicrosPerSecond);
  scene.crash_nodes(Exit::power_cut);
  scene.start_all();
  expect_sums();
}

TEST_CASE("Own disk: nodes that restart in turn under writes copy nothing", "[own-disk-first][logged-positions]") {
  const Exit how = GENERATE(Exit::graceful, Exit::kill);
  CAPTURE(how);
  OwnDiskScene scene;
  for (const HostId host : scene.hosts().nodes()) {
    scene.write_for(8 * kMicrosPerSecond);
    scene.exit(host, how);
    if (host != scene.node(1)) scene.write_for(kMicrosPerSecond);
    scene.world().start(host);
    scene.write_until([&] { return scene.has_copies(3); });
    CHECK(scene.slots_copied(host) == 0);
  }
  scene.expect_equal_copies();
  for (const HostId host : scene.hosts().nodes()) CHECK(scene.chains(host).backlog().bytes() == 0);
}

TEST_CASE("Own disk: the survivors have the records that a power cut took from a log", "[recent-records]") {
  OwnDiskScene scene({.nodes = GENERATE(size_t{3}, size_t{5})});
  const HostId host = scene.node(0);
  scene.write_for(kMicrosPerSecond);
  scene.write_until([&] { return scene.hosts().node(host)->append_log().figures().unsynced_bytes > 1000; });
  scene.exit(host, Exit::power_cut);
  scene.write_for(kMicrosPerSecond);
  scene.world().start(host);
  scene.expect_equal_copies();
  CHECK(scene.slots_copied(host) == 0);
}

TEST_CASE("Own disk: a former head replaces the slot in which its log has a record that nobody else got",
          "[logged-positions]") {
  OwnDiskScene scene;
  const HostId head = scene.member("k", 0);
  for_each_path({head}, scene.hosts().servers(), [&](HostId from, HostId to) { scene.world().cut(from, to, true); });
  // The expiry makes a later record, because the load leaves out the very end of the log [reload-stops-early].
  const std::vector<Command> lost = {{"SET", "k", "lost"}, {"SET", "{k}3", "v", "PX", "150"}};
  REQUIRE(scene.ask_at(scene.world().port(head), lost).value().text.starts_with("TIMEOUT"));
  scene.exit(head, Exit::kill);
  scene.world().heal_all();
  scene.set("{k}2", "v");  // The chain now has the same sequence number as the log.
  scene.world().start(head);
  scene.expect_equal_copies();
  CHECK(scene.slots_copied(head) == 1);
  scene.expect_all_from_disk_of(head);
}

TEST_CASE("Own disk: after a crash of all nodes, no copy comes over the network", "[own-disk-first][recent-records]") {
  OwnDiskScene scene({.nodes = GENERATE(size_t{3}, size_t{5})});
  scene.stall_disk(scene.node(1), 2 * kMicrosPerSecond);
  scene.write_for(kMicrosPerSecond * 3 / 2);
  scene.crash_nodes(Exit::kill);
  scene.stall_disk(scene.node(1), 0);
  if (scene.hosts().nodes().size() > 3) scene.forget_values();  // The slots go back to a common cut.
  scene.start_all();
  scene.expect_equal_copies();
  CHECK(scene.keys() == OwnDiskScene::kKeys + OwnDiskScene::kLongKeys + 1);
  for (const HostId host : scene.hosts().nodes()) CHECK(scene.slots_copied(host) == 0);
}

TEST_CASE("Own disk: a start serves before it has rewritten its slots", "[log-inherits]") {
  OwnDiskScene scene;
  scene.crash_nodes(Exit::power_cut);
  scene.start_all();
  scene.wait_for_copies(1);
  for (const HostId host : scene.hosts().nodes())
    CHECK(scene.hosts().node(host)->append_log().figures().written_bytes < OwnDiskScene::kDataBytes / 2);
  scene.wait_until_old_files_go();
  scene.expect_all_from_disk_of(scene.member("k", 0));
}

TEST_CASE("Own disk: crashes in a row lose nothing, and do not fill the disk", "[log-inherits][superseded-logs-go]") {
  OwnDiskScene scene;
  const size_t copies = GENERATE(1, 3);  // at which the next crash comes
  for (int crashes = 0; crashes < (copies == 1 ? 7 : 2); ++crashes) {
    CAPTURE(copies, crashes);
    // A kill leaves these writes unsynced. The next process serves them, so they have to survive its power cut.
    if (crashes % 2 == 0) {
      scene.set(concat("before crash ", crashes), "v");
      scene.run_for(kMicrosPerSecond / 20);
    }
    scene.crash_nodes(crashes % 2 == 0 ? Exit::kill : Exit::power_cut);
    scene.start_all();
    scene.wait_for_copies(copies);
    for (const HostId host : scene.hosts().nodes()) CHECK(scene.old_bytes(host) < 4 * OwnDiskScene::kDataBytes);
  }
  scene.expect_equal_copies();
  scene.wait_until_old_files_go();
}

TEST_CASE("Own disk: a node that is killed again while it returns gets exact copies", "[own-disk-first]") {
  OwnDiskScene scene;
  const HostId host = scene.node(0);
  scene.take_out(host);
  SECTION("during the load") { scene.start_and_stall(host, kMicrosPerSecond); }
  SECTION("while it catches up") {
    scene.world().start(host);
    scene.wait([&] { return scene.chains(host).learner().slots_caught_up() > 0; });
  }
  scene.exit(host, Exit::kill);
  scene.write_for(kMicrosPerSecond);
  scene.world().start(host);
  scene.expect_equal_copies();
  scene.expect_all_from_disk_of(host);
}

TEST_CASE("Own disk: a log does not count without the files that it inherits", "[log-inherits]") {
  OwnDiskScene scene;
  scene.crash_nodes(Exit::power_cut);
  scene.start_all();
  scene.wait_for_copies(1);
  const HostId winner = scene.member("k", 0);
  REQUIRE(scene.old_bytes(winner) > OwnDiskScene::kDataBytes);
  const std::string inherited = scene.old_files(winner).rbegin()->second;
  scene.crash_nodes(Exit::power_cut);
  scene.spoil(winner, inherited, GENERATE(false, true));
  scene.start_all();
  scene.run_for(5 * kMicrosPerSecond);
  CHECK_FALSE(scene.has_copies(1));
  REQUIRE(scene.say({"RING", "SERVE-OLDER"}) == "OK");
  scene.expect_equal_copies();
}

TEST_CASE("Own disk: a stop does not rely on an inherited file that was removed", "[log-inherits][complete-copy]") {
  OwnDiskScene scene;
  scene.crash_nodes(Exit::power_cut);
  scene.start_all();
  scene.wait_for_copies(1);
  for (const HostId host : scene.hosts().nodes()) {
    for (const auto& [size, name] : scene.old_files(host)) REQUIRE(scene.hosts().disk_of(host).remove(name).ok());
  }
  scene.end(scene.hosts().nodes());
  scene.start_all();
  scene.expect_equal_copies();
}

TEST_CASE("Own disk: a node copies what its damaged log lacks", "[own-disk-first]") {
  OwnDiskScene scene;
  const HostId host = scene.node(0);
  scene.take_out(host);
  const testing::SimDisk::Files files = scene.disk(0).files();
  const auto largest = std::ranges::max_element(files, {}, [](const auto& file) { return file.second.size(); });
  scene.spoil(host, largest->first, false);
  scene.world().start(host);
  scene.expect_equal_copies();
  CHECK(scene.slots_copied(host) > 0);
  scene.expect_all_from_disk_of(host);
}

TEST_CASE("Own disk: a disk that hangs during the load does not hold the repair up", "[own-disk-first][stalled-disk]") {
  OwnDiskScene scene;
  scene.take_out(scene.node(0));
  scene.start_and_stall(scene.node(0), 1000 * kMicrosPerSecond);
  const Micros stalled_at = scene.world().now();
  scene.write_for(kMicrosPerSecond);
  scene.wait_for_copies(3);
  CHECK(scene.world().now() - stalled_at < 30 * kMicrosPerSecond);  // After a minute, the load would fail anyway.
  scene.expect_equal_copies();
}

TEST_CASE("Own disk: the cluster changes during the load", "[own-disk-first]") {
  OwnDiskScene scene;
  const HostId host = scene.node(0);
  scene.set("app:moves", "v");
  REQUIRE(scene.say({"SET", "old:deleted", "v"}) == "OK");
  scene.take_out(host);
  scene.start_and_stall(host, 3 * kMicrosPerSecond);
  size_t copies = 3;
  SECTION("nothing but writes") {
    scene.write_until([&] { return scene.has_copies(3); });
    CHECK(scene.slots_copied(host) == 0);
  }
  SECTION("the chains get other goals") {
    copies = 2;
    REQUIRE(scene.say({"RING", "COPIES", "2"}) == "OK");
  }
  SECTION("a rule moves keys") {
    scene.begin(0, {{"RING", "RULES", "ADD", "(app):**", "MOVE"}});
    scene.wait([&] { return scene.table().message().move.era == 2; });
  }
  SECTION("a rule is added for a key that only the log still has") {
    scene.say({"DEL", "old:deleted"});
    const auto before = scene.table().message().rules;
    scene.say({"RING", "RULES", "ADD", "(old):**"});
    scene.wait([&] { return scene.table().message().rules != before; });
  }
  SECTION("the other nodes crash, and come back") {
    scene.crash_others(host);
    scene.start_all();
  }
  SECTION("the other nodes stop, and come back") {
    scene.end({scene.node(1), scene.node(2)});
    scene.start_all();
  }
  scene.expect_equal_copies(copies);
  CHECK(misplaced_key(scene.hosts()).empty());
  scene.wait_until_old_files_go();
}

TEST_CASE("Own disk: a loaded copy is not served when all others die", "[own-disk-first][serve-older]") {
  OwnDiskScene scene;
  const HostId host = scene.node(0);
  scene.take_out(host);
  scene.set("k", "second");
  scene.forget_values();
  scene.start_and_stall(host, 3 * kMicrosPerSecond);
  scene.crash_others(host);
  scene.disk(1).wipe();
  scene.disk(2).wipe();
  scene.start_all();
  SECTION("the slots restart empty during the load") {
    scene.wait([&] { return scene.ask(0, {{"RING", "SERVE-EMPTY", "0-16383"}}).value().integer == kSlotCount; });
    scene.wait_for_copies(1);
    scene.set("k", "third");  // This record has the sequence number of the one in the log.
    scene.expect_equal_copies();
    CHECK(scene.keys() == 1);
  }
  SECTION("an operator accepts the older data") {
    scene.run_for(8 * kMicrosPerSecond);
    CHECK_THAT(scene.say({"GET", "k"}), Catch::StartsWith("CLUSTERDOWN"));
    REQUIRE(scene.say({"RING", "SERVE-OLDER"}) == "OK");
    scene.expect_equal_copies();
    CHECK(scene.say({"GET", "k"}) == "first");
  }
}

TEST_CASE("Own disk: a node does not load more than its memory holds", "[own-disk-first]") {
  OwnDiskScene scene;
  const HostId host = scene.node(0);
  scene.take_out(host);
  scene.forget_values();
  for (int i = 10; i < OwnDiskScene::kLongKeys; ++i) scene.say({"DEL", concat("long", i)});
  scene.set_maxmemory(host, OwnDiskScene::kDataBytes / 2);
  uint64_t most_keys = 0;
  scene.world().after_turn = [&](HostId) { most_keys = std::max(most_keys, scene.loaded_keys(host)); };
  scene.world().start(host);
  scene.expect_equal_copies();
  CHECK(most_keys < OwnDiskScene::kLongKeys);
  CHECK(scene.keys() == OwnDiskScene::kKeys + 11);
}

TEST_CASE("Own disk: a node returns to a cache that is full", "[own-disk-first]") {
  const bool evicts = GENERATE(false, true);
  OwnDiskScene scene({.nodes = 3, .evicts = evicts, .maxmemory = 8 << 20});
  if (evicts) scene.forget_values();
  for (int i = 0; i < 200; ++i) scene.say({"SET", concat("more", i), std::string(OwnDiskScene::kLongBytes, 'v')});
  scene.run_for(2 * kMicrosPerSecond);
  const int64_t keys = scene.keys();
  scene.exit(scene.node(0), Exit::kill);
  scene.start_all();
  scene.expect_equal_copies();
  CHECK(scene.keys() > keys * 9 / 10);
  CHECK(scene.slots_copied(scene.node(0)) < kSlotCount / 10);
}

TEST_CASE("Own disk: only the slot whose writes exceed the backlog is copied", "[own-disk-first][recent-records]") {
  constexpr uint64_t kMemory = 16 << 20;
  OwnDiskScene scene({.nodes = 3, .maxmemory = kMemory});
  const HostId host = scene.node(0);
  const bool is_before_exit = GENERATE(false, true);
  is_before_exit ? scene.stall_disk(host, kMicrosPerSecond) : scene.take_out(host);
  scene.set("quiet", "v");
  scene.set("k", std::string(kMemory / 6, 'v'));
  scene.exit(host, Exit::power_cut);
  scene.run_for(2 * kMicrosPerSecond);
  CHECK(scene.chains(scene.node(1)).backlog().bytes() < kMemory / 6);
  scene.world().start(host);
  scene.expect_equal_copies();
  CHECK(scene.slots_copied(host) == 1);
  scene.expect_all_from_disk_of(host);
}

}  // namespace
}  // namespace chainring::sim
