// The cluster map that a node keeps beside its append-only log (docs/design/persistence.md).
#include "node/disk/map_file.h"

#include "base/hex_bytes.h"
#include "tests/node/disk/log_rig.h"

namespace chainring::node::test {
namespace {

// A process of the node n1. Its log is not written.
struct MapKeeper {
  explicit MapKeeper(testing::SimDisk& disk) : rig(disk) {}
  void pass(Micros time = 2 * kSecond) {
    for (const Micros until = rig.view.now.mono + time; rig.view.now.mono < until; rig.view.now.mono += kSecond / 100) {
      file.work();
      if (rig.disk_works) rig.background->run();
    }
  }
  // What it finds before it is registered.
  std::vector<protocol::KeptMap> find() {
    rig.view.self = kNoMember;
    pass();
    protocol::DiskReport report;
    file.add_to(report);
    return report.maps;
  }

  LogRig rig;
  FoundOnDisk found;
  MapFile file{rig.view, found, rig.lines, rig.background.get()};
};

struct WrittenMap {
  WrittenMap() {
    first.rig.view.token_generation = 5;
    first.rig.apply_map();
    first.pass();
  }
  const std::string name = map_file_name("n1", kCluster);
  testing::SimDisk disk;
  MapKeeper first{disk};
  MapKeeper second{disk};
};

TEST_CASE("MapFile: the next process finds the newest cluster map after a power cut", "[map-on-disk]") {
  WrittenMap f;
  const uint64_t syncs = f.disk.syncs();
  f.first.rig.disk_works = false;
  for (int change = 0; change < 20; ++change) {
    f.first.rig.apply_map();
    f.first.pass(kSecond / 5);
  }
  f.first.rig.disk_works = true;
  f.first.pass(5 * kSecond);
  CHECK(f.disk.syncs() == syncs + 2);  // the write that had to wait, and one for all later changes
  f.disk.crash_keeping(0);
  CHECK(f.second.find() == std::vector<protocol::KeptMap>{{kCluster, 21}});
  const protocol::TableStatement found = f.second.found.maps.at(0);
  CHECK(found.is_from_disk);
  CHECK(found.table.ranges == f.first.rig.map.ranges);
  CHECK(found.table.members == f.first.rig.map.members);
  CHECK(found.token_generation == 5);
  CHECK(found.lease_us == f.first.rig.view.lease.length());
}

TEST_CASE("MapFile: new placement rules are written at once", "[map-on-disk]") {
  WrittenMap f;
  for (const char* const rule : {"(a):**", "(b):**"}) {
    f.first.rig.map.rules.emplace_back(rule);
    f.first.rig.apply_map();
    f.first.pass(kSecond / 5);
    CHECK(parse_map_file(f.disk.contents(f.name))->table.rules == f.first.rig.map.rules);
  }
}

TEST_CASE("MapFile: the file says which list of users was the newest, and never forgets it", "[users-recovered]") {
  WrittenMap f;
  const protocol::UsersNote note{7, true};
  f.first.rig.view.users = note;
  f.first.pass();
  f.second.rig.apply_map();  // the next process has no list
  f.second.pass();
  CHECK(f.second.found.maps.at(0).newest_users == note);
  CHECK(parse_map_file(f.disk.contents(f.name))->serial == 2);
  CHECK(parse_map_file(f.disk.contents(f.name))->users == note);
}

TEST_CASE("MapFile: the file follows the settings and the scripts", "[shared-recovered]") {
  WrittenMap f;
  f.first.rig.view.kept_scripts = {.version = {1, 0, 1}, .scripts = {"return 1"}};
  f.first.pass();
  CHECK(parse_map_file(f.disk.contents(f.name))->scripts.scripts.size() == 1);
  f.first.rig.view.kept_settings = {.revision = 2, .values = {{"maxmemory", "7"}}};
  f.first.pass();
  f.second.rig.apply_map();  // the next process has no scripts yet
  f.second.pass();
  CHECK(f.second.found.maps.at(0).settings.values == f.first.rig.view.kept_settings.values);
  CHECK(parse_map_file(f.disk.contents(f.name))->scripts.scripts.size() == 1);
}

TEST_CASE("MapFile: a new script is appended, and a torn end loses only that one", "[scripts-by-change]") {
  WrittenMap f;
  protocol::KeptScripts& kept = f.first.rig.view.kept_scripts;
  const auto load = [&](size_t bytes) {
    kept.scripts.emplace_back(bytes, ' ');
    kept.version = {1, 0, kept.scripts.size()};
    f.first.pass();
    CHECK(parse_map_file(f.disk.contents(f.name))->scripts.scripts == kept.scripts);
    return std::string(f.disk.contents(f.name));
  };
  const std::string whole = load(10'000);
  load(1);
  const std::string amended = load(2);
  CHECK(amended.starts_with(whole));
  CHECK(amended.size() < whole.size() + 300);
  CHECK(parse_map_file(amended.substr(0, amended.size() - 1))->scripts.scripts.size() == 2);
  CHECK_FALSE(load(20'000).starts_with(whole));
  REQUIRE(f.disk.remove(f.name).ok());
  load(3);
  load(4);
  f.disk.crash_keeping(0);
  f.second.find();
  CHECK(f.second.found.maps.at(0).scripts.scripts == kept.scripts);
}

TEST_CASE("MapFile: an exit writes the last change, and does not wait long for the disk", "[shared-recovered]") {
  WrittenMap f;
  f.first.rig.apply_map();
  f.first.pass(kSecond / 10);
  f.first.rig.view.kept_scripts = {.version = {1, 0, 1}, .scripts = {"return 1"}};
  const bool disk_works = f.first.rig.disk_works = GENERATE(true, false);
  f.first.file.close(kNever);
  CHECK(f.first.file.is_closing());
  f.first.pass(disk_works ? kSecond / 10 : kSecond);
  CHECK_FALSE(f.first.file.is_closing());
  CHECK(parse_map_file(f.disk.contents(f.name))->scripts.scripts.empty() != disk_works);
}

TEST_CASE("MapFile: without a log, the file says only that there are users", "[users-missed]") {
  WrittenMap f;
  f.first.rig.set(Setting::appendonly, "no");
  if (GENERATE(true, false)) f.first.pass();  // this removes the file
  f.first.rig.view.users = {7, true};
  f.first.pass(5 * kSecond);
  CHECK(f.second.find().empty());
  CHECK(f.second.file.former_users().cluster_id == kCluster);
  CHECK(f.second.file.former_users().note == f.first.rig.view.users);
  CHECK_FALSE(f.second.found.maps.at(0).is_from_disk);
}

TEST_CASE("MapFile: a failed write keeps the earlier map, and is repeated") {
  WrittenMap f;
  f.disk.set_full(true);
  f.first.rig.apply_map();
  f.first.pass();
  CHECK(parse_map_file(f.disk.contents(f.name))->table.version == 1);
  f.disk.set_full(false);
  f.first.pass();
  CHECK(parse_map_file(f.disk.contents(f.name))->table.version == 2);
}

TEST_CASE("MapFile: a damaged file is ignored") {
  WrittenMap f;
  std::string bytes = f.disk.contents(f.name);
  bytes.back() ^= 1;
  f.disk.replace_contents(f.name, bytes);
  CHECK(f.second.find().empty());
  CHECK(f.second.found.maps.empty());
  CHECK(f.second.file.former_users().note.is_in_use);
}

TEST_CASE("MapFile: a refusal outlasts the process", "[newer-map-refused]") {
  WrittenMap f;
  f.second.find();
  f.second.file.on_refusal({kCluster});
  CHECK(f.second.file.is_refused());
  f.second.pass();
  CHECK(MapKeeper(f.disk).find() == std::vector<protocol::KeptMap>{{kCluster, 1, true}});
}

TEST_CASE("MapFile: a new cluster gets a file of its own, which is found first", "[map-on-disk]") {
  WrittenMap f;
  const std::string before = f.disk.contents(f.name);
  const uint64_t other = GENERATE(kCluster - 1, kCluster + 1);
  f.second.rig.view.identity.cluster_id = f.second.rig.map.cluster_id = other;
  f.second.rig.apply_map();
  f.second.pass();
  CHECK(f.disk.contents(f.name) == before);
  MapKeeper third(f.disk);
  CHECK(third.find().size() == 2);
  CHECK(third.found.maps.at(0).table.cluster_id == other);
}

TEST_CASE("MapFile: with appendonly off, the file stays as long as a log does", "[map-on-disk]") {
  WrittenMap f;
  const std::string log = LogFileName{"n1", kCluster, 7, 1}.text();
  REQUIRE(f.disk.open(log).ok());
  f.first.rig.set(Setting::appendonly, "no");
  f.first.rig.apply_map();
  f.first.pass(5 * kSecond);
  CHECK(parse_map_file(f.disk.contents(f.name))->table.version == 2);
  REQUIRE(f.disk.remove(log).ok());
  f.first.pass(5 * kSecond);
  CHECK(f.disk.list()->empty());
}

TEST_CASE("MapFile: saved slots get a map with their seal and the users", "[map-on-disk][users-recovered]") {
  WrittenMap f;
  f.first.rig.set(Setting::appendonly, "no");
  f.first.pass();
  REQUIRE(f.disk.list()->empty());
  f.first.rig.view.kept_users = {7, 0, {"user app on"}};
  if (GENERATE(true, false)) {
    f.first.file.note_final_save();
  } else {
    f.first.rig.range() = {0, LogRig::kLastSlot, 3, {f.first.rig.view.self}, 4, {f.first.rig.view.self}, {}};
    f.first.rig.map.seals = {{3, 4, 5}};
    f.first.rig.view.table = *ring::Table::from_message(f.first.rig.map);
  }
  f.first.pass(kSecond / 5);
  REQUIRE(f.second.find().size() == 1);
  CHECK(f.second.found.maps.at(0).table.seals.size() == f.first.rig.map.seals.size());
  CHECK(f.second.found.maps.at(0).users.lines == f.first.rig.view.kept_users.lines);
}

TEST_CASE("MapFile: the files of another cluster are reported until they are moved away", "[data-never-hidden]") {
  WrittenMap f;
  const bool has_keys = GENERATE(true, false);
  if (has_keys) f.first.file.note_keys();
  f.first.pass(kSecond / 5);
  const std::string node = GENERATE("n1", "n1-2");
  const std::string log = LogFileName{node, kCluster, 7, 1}.text();
  REQUIRE(f.disk.open(log).ok());
  REQUIRE(f.disk.open(LogFileName{"n2", kCluster, 8, 1}.text()).ok());
  f.second.rig.view.identity.cluster_id = f.second.rig.map.cluster_id = ~kCluster;
  f.second.rig.apply_map();
  f.second.pass();
  const protocol::ClusterFiles files = f.second.file.other_clusters().at(0);
  CHECK(files.cluster_id == kCluster);
  CHECK(files.has_map == (node == "n1"));
  CHECK(files.is_of_other_workers == (node != "n1"));
  CHECK(files.has_keys == (has_keys || node != "n1"));
  REQUIRE(f.disk.remove(log).ok());
  f.second.pass();
  CHECK(std::ranges::none_of(f.second.file.other_clusters(), &protocol::ClusterFiles::has_keys));
}

TEST_CASE("MapFile: a file that this process begins before its map is no sign of keys", "[data-never-hidden]") {
  testing::SimDisk disk;
  REQUIRE(disk.open(LogFileName{"n1", ~kCluster, 7, 1}.text()).ok());  // so the directory is listed again and again
  MapKeeper keeper{disk};
  keeper.rig.apply_map();
  const MemberId self = std::exchange(keeper.rig.view.self, kNoMember);  // so no map is written yet
  keeper.pass();
  REQUIRE(disk.open(LogFileName{"n1", kCluster, 8, 1}.text()).ok());
  keeper.pass();
  keeper.rig.view.self = self;
  keeper.pass();
  const auto map = parse_map_file(disk.contents(map_file_name("n1", kCluster)));
  REQUIRE(map);
  CHECK_FALSE(map->has_keys);
}

TEST_CASE("MapFile: a later cluster version is a reason to exit", "[misfit-refuses]") {
  WrittenMap f;
  CHECK(version_of_map_file(f.disk.contents(f.name)) == kWireVersion);
  f.disk.replace_contents(
      f.name, map_file_bytes({.format = GENERATE(kMapFormat, kMapFormat + 1), .wire_version = kWireVersion + 1}));
  CHECK(f.second.find().empty());
  CHECK(f.second.file.misfit().message().starts_with(concat(f.name, ": the cluster has wire version")));
}

TEST_CASE("map_format: a released file stays readable", "[map-on-disk]") {
  StoredMap map{
      .format = kMapFormatWithoutUsers, .serial = 2, .lease_us = 3, .token_generation = 4, .is_refused = true};
  map.table = {5, 6, 7, 8, 9, false, {"lock:"}, {"a:(*)"}, 0, {}, {{"c1", "h", 10}}, {}, {}};
  map.table.members = {{1, "n1", 11, "h", 12, "f", "z", 100, protocol::MemberState::up}};
  map.table.ranges = {{0, kSlotCount - 1, 13, {1}, 14, {1}, {}}};
  CHECK(hex_of_bytes(map_file_bytes(map)) ==
        "3937e0603e78e41900000000000000009e0000000100000001000000020000000000000003000000000000000400000000000000010500"
        "000000000000060000000000000007000000000000000800000000000000090000000001056c6f636b3a0105613a282a29000000000000"
        "0000000102633101680a000101000000026e310b0000000000000001680c000166017a6400000001010000ff3f0d000000000000000101"
        "0000000e00000000000000010100000000");
  CHECK(encode(*parse_map_file(map_file_bytes(map)), 0) == encode(map, 0));

  const std::string without_users = encode(map, 0).substr(sizeof map.format);
  map.format = 2;
  map.users = {15, true};
  CHECK(hex_of_bytes(encode(map, 0)) == "02000000" + hex_of_bytes(without_users) + "0f0000000000000001");
  CHECK(parse_map_file(map_file_bytes(map))->users == map.users);

  map.format = kMapFormat + 1;
  CHECK(parse_map_file(map_file_bytes(map)).status().message() == "a later release has written it");
}

TEST_CASE("map_format: a name belongs to one node") {
  CHECK(map_file_name("a-1", 0xab) == "a-1-ab.map");
  CHECK(cluster_of_map_file("a-1-ab.map", "a-1") == 0xab);
  CHECK_FALSE(cluster_of_map_file("a-1-ab.map", "a"));
  CHECK_FALSE(cluster_of_map_file("a-1.unfinished-map", "a-1"));
}

}  // namespace
}  // namespace chainring::node::test
