// Data over an orderly stop, scene by scene. `cluster_sim --restart` plays stops at random.
#include <catch2/catch.hpp>

#include "base/text.h"
#include "tests/sim/stop_scene.h"

namespace chainring::sim {
namespace {

TEST_CASE("Stop: what RING SHUTDOWN has confirmed survives the loss of all power",
          "[data-kept][saved-is-synced][sealed-epoch][void-at-activation]") {
  StopScene scene;
  REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  scene.cut_power();
  scene.start_all();
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys);
  CHECK(scene.ask(0, {{"DEL", "k1"}})->integer == 1);
  scene.wait([&] { return scene.disk(0).list()->empty(); });
}

TEST_CASE("Stop: the append-only logs are the only copies that it leaves, and they lose no write",
          "[complete-copy][saved-is-synced]") {
  StopScene scene(3, {.nodes = 3, .routers = 1, .saves = true, .logs = true});
  const bool has_leader = GENERATE(false, true);
  if (has_leader) {
    REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  } else {
    for (const HostId host : scene.hosts().coordinators()) scene.world().kill(host);
    scene.end(scene.hosts().nodes());
  }
  scene.cut_power();
  for (const auto& [name, bytes] : scene.disk(0).files()) CHECK_FALSE(name.ends_with(".rdb"));
  scene.start_all();
  scene.wait([&] { return scene.hosts().leader() != nullptr && scene.ring().range_of(0).chain.front() > 3; });
  CHECK(scene.ring().range_of(0).chain.size() == (has_leader ? 3 : 1));
  CHECK(scene.ring().stop().append_logs.start().id == 0);
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Stop: a log that has the only save stays when appendonly is switched off", "[complete-copy]") {
  StopScene scene(3, {.nodes = 3, .routers = 1, .saves = true, .logs = true});
  REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  REQUIRE(scene.say({"CONFIG", "SET", "appendonly", "no"}) == "OK");
  scene.world().run_until(scene.world().now() + 2 * kMicrosPerSecond);
  scene.end(scene.hosts().nodes());
  scene.start_all();
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Stop: logs that were removed while the nodes ran do not pass for a save", "[complete-copy]") {
  StopScene scene(3, {.nodes = 3, .routers = 1, .saves = true, .logs = true});
  for (const size_t node : {0, 1, 2}) {
    for (const auto& [name, bytes] : scene.disk(node).files()) REQUIRE(scene.disk(node).remove(name).ok());
  }
  REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  scene.cut_power();
  scene.start_all();
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Stop: a log from just before it needs an operator", "[complete-copy][log-lengths]") {
  StopScene scene(1, {.nodes = 3, .routers = 1, .saves = true, .logs = true});
  const testing::SimDisk::Files earlier = scene.disk(0).files();
  REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  scene.cut_power();
  scene.disk(0).restore(earlier);
  scene.start_all();
  scene.wait_for_status("no append-only log counts");
}

TEST_CASE("Stop: the logs count again after a start on disks that have room for only one log", "[disk-budget]") {
  StopScene scene(3, {.nodes = 3, .routers = 1, .saves = true, .logs = true});
  for (int i = 0; i < 200; ++i) REQUIRE(scene.say({"SET", concat("large", i), std::string(10'000, 'v')}) == "OK");
  REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  scene.cut_power();
  for (const size_t node : {0, 1, 2}) scene.disk(node).set_capacity(uint64_t{20} << 20);
  scene.start_all();
  scene.settle();
  scene.wait([&] {
    const auto counts = [&](MemberId id) {
      return scene.ring().stop().append_logs.state_of(id) == protocol::LogState::counts;
    };
    return std::ranges::all_of(scene.ring().range_of(0).chain, counts);
  });
  CHECK(scene.hosts().node(scene.node(0))->append_log().figures().times_behind > 0);
}

TEST_CASE("Stop: one disk that hangs does not hold RING SHUTDOWN up", "[stalled-disk]") {
  StopScene scene(3, {.nodes = 3, .routers = 1, .saves = true, .logs = true});
  const Micros asked_at = scene.world().now();
  scene.stall_disk(scene.node(0), 100 * kMicrosPerSecond);
  CHECK(scene.say({"RING", "SHUTDOWN"}) == "OK");
  CHECK(scene.world().now() - asked_at < 2 * protocol::kDiskStallsAfter);
}

TEST_CASE("Logs: count again after a burst of writes has filled all disks", "[superseded-logs-go]") {
  StopScene scene(3, {.nodes = 3, .routers = 1, .saves = true, .logs = true});
  for (const size_t node : {0, 1, 2}) scene.disk(node).set_capacity(uint64_t{22} << 20);
  const auto writes = [&] { return scene.say({"SET", "a", std::string(20'000, 'v')}) == "OK"; };
  scene.wait([&] { return !writes(); });
  scene.wait(writes);
  CHECK(scene.hosts().node(scene.node(0))->append_log().figures().times_behind > 0);
}

TEST_CASE("Stop: a save leaves the reserve of the disk free, unless the node has to exit", "[disk-budget]") {
  StopScene scene(1);
  scene.disk(1).set_capacity(uint64_t{16} << 20);
  CHECK_THAT(scene.say({"RING", "SHUTDOWN"}), Catch::Contains("n2 could not save: the disk has less than 16 MiB"));
  if (GENERATE(false, true)) scene.settle();
  scene.end(scene.hosts().nodes());
  scene.start_all();
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Stop: nothing is served until the stop is taken back", "[held-epoch][orderly-stop]") {
  StopScene scene;
  REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  scene.wait_for_status("16384 of 16384 slots are saved: 60 keys");
  CHECK(scene.say({"SET", "late", "v"}).starts_with("CLUSTERDOWN"));
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Stop: one full disk does no harm, unless it has the only copy") {
  const int copies = GENERATE(1, 3);
  StopScene scene(copies);
  scene.disk(1).cut_power_after(20);
  const std::string answer = scene.say({"RING", "SHUTDOWN"});
  if (copies == 3) {
    REQUIRE(answer == "OK");
    scene.cut_power();
    scene.start_all();
    scene.settle();
  } else {
    CHECK_THAT(answer, Catch::Contains("the cluster keeps running: n2 could not save"));
    for (int again = 0; again < 5; ++again) CHECK(scene.say({"RING", "SHUTDOWN"}).starts_with("ERR"));
  }
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Stop: a full disk is named beforehand") {
  StopScene scene;
  scene.disk(1).cut_power_after(0);
  scene.wait_for_status("too full to save the data at shutdown, at n2");
}

TEST_CASE("Stop: RING SHUTDOWN fails while the only holder of a slot is absent") {
  StopScene scene(1);
  scene.world().kill(scene.node(1));
  scene.wait_for_status("they wait for n2");
  CHECK_THAT(scene.say({"RING", "SHUTDOWN"}), Catch::Contains("n2 is absent"));
}

TEST_CASE("Stop: nodes save also when they have no time to hand over") {
  StopScene scene;
  REQUIRE(scene.say({"CONFIG", "SET", "drain-timeout-ms", "0"}) == "OK");
  scene.end(scene.hosts().nodes());
  scene.start_all();
  scene.wait([&] { return scene.ring().members().last_id() == 6; });
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Stop: files of an earlier stop bring nothing back, whatever their names",
          "[files-by-epoch][void-at-activation]") {
  StopScene scene(1);
  scene.end(scene.hosts().nodes());
  std::vector<std::string> old;
  const std::vector<std::string> old_names = *scene.disk(0).list();
  for (const std::string& name : old_names) old.push_back(scene.disk(0).contents(name));
  scene.start_all();
  scene.settle();
  REQUIRE(scene.say({"FLUSHALL"}) == "OK");
  scene.end(scene.hosts().nodes());
  const std::vector<std::string> names = *scene.disk(0).list();
  REQUIRE(names.size() == old.size());
  for (size_t i = 0; i < names.size(); ++i) scene.disk(0).replace_contents(names[i], old[i]);
  scene.start_all();
  scene.wait_for_status("it is from another shutdown");
  scene.world().run_until(scene.world().now() + kMicrosPerSecond);
  Command give_up = {"RING", "SERVE-EMPTY"};
  for (const protocol::TableRange& range : scene.ring().ranges()) {
    if (scene.ring().stop().seal_of(range) != nullptr) give_up.push_back(concat(range.first, "-", range.last));
  }
  CHECK(scene.ask(0, {give_up})->integer > 5000);
  scene.settle();
  CHECK(scene.keys() == 0);
}

TEST_CASE("Stop: slots wait for their only disk for any time, and for further ones 30 s", "[void-at-activation]") {
  const int copies = GENERATE(1, 3);
  StopScene scene(copies);
  scene.end(scene.hosts().nodes());
  scene.world().start(scene.node(0));
  scene.world().start(scene.node(1));
  scene.wait_for_status("n3 does not run");
  scene.world().run_until(scene.world().now() + (copies == 1 ? 70 : 31) * kMicrosPerSecond);
  CHECK(scene.ring().stop().seals.empty() == (copies == 3));
  scene.start_all();
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Stop: hosts that are shut down one after the other keep the data", "[orderly-stop]") {
  StopScene scene;
  for (size_t i = 0; i < 3; ++i) {
    scene.end({scene.node(i)});
    scene.end({scene.hosts().coordinators()[i]});
  }
  scene.cut_power();
  scene.start_all();
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Stop: a node saves what it holds alone and cannot hand over, and the others serve on") {
  StopScene scene(1);
  REQUIRE(scene.say({"RING", "PAUSE"}) == "OK");
  std::string elsewhere = "k";
  while (scene.member(elsewhere, 0) == scene.node(0)) elsewhere += "k";
  scene.end({scene.node(0)});
  CHECK(scene.say({"SET", elsewhere, "v"}) == "OK");
  scene.start_all();
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys + 1);
}

TEST_CASE("Stop: clocks that went back meanwhile stop no deadline") {
  StopScene scene;
  REQUIRE(scene.say({"SET", "brief", "v", "EX", "20"}) == "OK");
  REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  scene.cut_power();
  for (HostId host = 0; host <= scene.node(2); ++host) scene.world().set_wall(host, -3600 * kMillisPerSecond);
  scene.start_all();
  scene.settle();
  CHECK(scene.say({"GET", "brief"}) == "v");
  scene.world().run_until(scene.world().now() + 21 * kMicrosPerSecond);
  CHECK(scene.keys() == StopScene::kKeys);
}

}  // namespace
}  // namespace chainring::sim
