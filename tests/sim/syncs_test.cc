// What clients and operators see of `appendfsync always` (docs/design/persistence.md).
#include "tests/sim/stop_scene.h"

namespace chainring::sim {
namespace {

class SyncScene : public StopScene {
 public:
  SyncScene() : StopScene(3, {.nodes = 3, .routers = 1, .saves = true, .logs = true, .syncs = true}) {}

  Micros time_of(const Command& command) {
    const Micros began_at = world().now();
    REQUIRE(ask(0, {command}).value().kind != protocol::ReplyValue::Kind::error);
    return world().now() - began_at;
  }
  Micros usual_time_of(const Command& command) {
    constexpr int kCalls = 50;
    Micros sum = 0;
    for (int i = 0; i < kCalls; ++i) sum += time_of(command);
    return sum / kCalls;
  }
  [[nodiscard]] std::string replicas_with_logs() {
    return concat(ask(0, {{"WAITAOF", "1", "2", "0"}})->items.at(1).integer);
  }
};

}  // namespace

TEST_CASE("Syncs: a write waits for one sync in series, and a read for none", "[sync-in-parallel]") {
  constexpr Micros kJobTakes = 2 * kMicrosPerMilli;  // a write and a sync are two jobs
  SyncScene scene;
  for (size_t i = 0; i < 3; ++i) scene.set_disk_time(scene.node(i), kJobTakes);
  const Micros read_takes = scene.usual_time_of({"GET", "k1"});
  const Micros with_syncs = scene.usual_time_of({"SET", "k1", "v"});
  REQUIRE(scene.say({"CONFIG", "SET", "appendfsync", "everysec"}) == "OK");
  scene.wait([&] { return scene.say({"WAITAOF", "0", "0", "0"}).starts_with("ERR unknown command"); });
  const Micros without = scene.usual_time_of({"SET", "k1", "v"});
  CHECK(read_takes <= without);
  CHECK(with_syncs > without + kJobTakes);
  CHECK(with_syncs < without + 4 * kJobTakes);  // the slowest of three disks takes about three
}

TEST_CASE("Syncs: the status names a disk that hangs, and the slowest one", "[slow-disk-leaves][last-disk-stays]") {
  SyncScene scene;
  scene.set_disk_time(scene.node(1), 10 * kMicrosPerMilli);
  scene.wait_for_status("writes wait for the disks, and the slowest is that of n2");
  CHECK(scene.replicas_with_logs() == "2");
  for (size_t i = 0; i < 2; ++i) {
    scene.stall_disk(scene.node(i), 20 * kMicrosPerSecond);
    CHECK(scene.time_of({"SET", "k1", "v"}) < kMicrosPerSecond);
    CHECK(scene.time_of({"SET", "k1", "v"}) < kMicrosPerSecond / 10);
    scene.wait_for_status(concat("the append-only log of n", i + 1, " is behind"));
    CHECK(scene.replicas_with_logs() == concat(1 - i));
  }
  scene.stall_disk(scene.node(2), 10 * kMicrosPerSecond);
  CHECK(scene.say({"SET", "k1", "v"}).find("TIMEOUT") != std::string::npos);
  CHECK(scene.say({"GET", "k2"}) == "v");
  scene.wait_for_status("the disk of node n3 has taken");
  scene.wait([&] { return scene.replicas_with_logs() == "2"; });
}

}  // namespace chainring::sim
