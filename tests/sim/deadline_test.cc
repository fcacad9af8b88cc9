// Processes that are stopped under stop-within, scene by scene. `cluster_sim --rolling` does the same at random.
#include <map>

#include <catch2/catch.hpp>

#include "tests/sim/stop_scene.h"

namespace chainring::sim {
namespace {

class DeadlineScene : public StopScene {
 public:
  static constexpr int64_t kGraceSeconds = 12;
  static constexpr Micros kGrace = kGraceSeconds * kMicrosPerSecond;

  // A node's slots take much longer to copy than the grace period.
  explicit DeadlineScene(int copies, bool logs = false, int64_t grace = kGraceSeconds)
      : StopScene(copies, {.nodes = 3, .routers = 1, .saves = true, .logs = logs, .stop_within = grace}) {
    REQUIRE(say({"CONFIG", "SET", "copy-rate", "10000"}) == "OK");
    world().on_end = [this](HostId host) {
      CHECK(world().process(host)->outcome().ok());
      took[host] = world().now() - asked_at_;
    };
  }

  void stop(const std::vector<HostId>& ending) {
    asked_at_ = world().now();
    end(ending);
  }
  [[nodiscard]] uint32_t slots_of(MemberId member) const {
    uint32_t slots = 0;
    for (const protocol::TableRange& range : ring().ranges()) {
      if (ring::contains(range.chain, member)) slots += range.last - range.first + 1u;
    }
    return slots;
  }
  [[nodiscard]] bool has_recorded_save(MemberId member) const {
    return std::ranges::any_of(ring().stop().seals, [&](const auto& seal) { return seal.is_saved_by(member); });
  }
  // Starts the processes that have exited, and waits until running nodes have all slots.
  int64_t keys_after_start() {
    start_all();
    wait([&] {
      const auto runs = [&](MemberId id) { return hosts().node_of(id) != nullptr; };
      return hosts().leader() != nullptr && std::ranges::all_of(ring().ranges(), [&](const auto& range) {
               return range.next_epoch == 0 && std::ranges::all_of(range.chain, runs);
             });
    });
    return keys();
  }

  std::map<HostId, Micros> took;  // from the signal to the exit

 private:
  Micros asked_at_ = 0;
};

TEST_CASE("Deadline: a node hands over some of its last copies, and saves the rest in time", "[stop-in-time]") {
  DeadlineScene scene(1, GENERATE(false, true));
  const MemberId member = scene.hosts().node(scene.node(0))->self();
  const uint32_t before = scene.slots_of(member);
  scene.stop({scene.node(0)});
  CHECK(scene.took.at(scene.node(0)) > DeadlineScene::kGrace / 2);
  CHECK(scene.took.at(scene.node(0)) < DeadlineScene::kGrace);
  CHECK(scene.slots_of(member) > 0);
  CHECK(scene.slots_of(member) < before);
  CHECK(scene.has_recorded_save(member));
  CHECK_THAT(scene.say({"RING", "STATUS"}),
             Catch::Contains("slots are unavailable until their stopping nodes are back"));
  scene.disk(0).crash_keeping(0);
  CHECK(scene.keys_after_start() == StopScene::kKeys);
}

TEST_CASE("Deadline: a node makes its final save in time when the leader does not seal", "[stop-in-time]") {
  DeadlineScene scene(1);
  // The leader still grants leases, but it commits nothing.
  for (const HostId host : scene.hosts().coordinators()) scene.stall_disk(host, 2 * DeadlineScene::kGrace);
  scene.stop({scene.node(0)});
  CHECK(scene.took.at(scene.node(0)) < DeadlineScene::kGrace);
  CHECK(scene.ring().stop().seals.empty());
  scene.disk(0).crash_keeping(0);
  CHECK(scene.keys_after_start() == StopScene::kKeys);
}

TEST_CASE("Deadline: a save that outlasts the deadline is completed", "[stop-in-time]") {
  DeadlineScene scene(1);
  const MemberId member = scene.hosts().node(scene.node(0))->self();
  scene.stall_disk(scene.node(0), 2 * DeadlineScene::kGrace);
  scene.stop({scene.node(0)});
  CHECK(scene.took.at(scene.node(0)) > DeadlineScene::kGrace);
  scene.wait([&] { return scene.has_recorded_save(member); });
  scene.disk(0).crash_keeping(0);
  CHECK(scene.keys_after_start() == StopScene::kKeys);
}

TEST_CASE("Deadline: a node that saves nothing uses all its time to hand slots over", "[stop-in-time]") {
  DeadlineScene scene(1);
  REQUIRE(scene.say({"CONFIG", "SET", "save-on-stop", "no"}) == "OK");
  scene.stop({scene.node(0)});
  CHECK(scene.took.at(scene.node(0)) > DeadlineScene::kGrace / 100 * 89);
  CHECK(scene.took.at(scene.node(0)) < DeadlineScene::kGrace);
  CHECK(scene.disk(0).list()->empty());
}

TEST_CASE("Deadline: a node without last copies leaves its chains in time, and saves nothing", "[stop-in-time]") {
  DeadlineScene scene(3, false, 2);
  scene.stop({scene.node(0)});
  CHECK(scene.took.at(scene.node(0)) < kMicrosPerSecond);
  CHECK(scene.disk(0).list()->empty());
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Deadline: when all are stopped at once, the coordinators stay for the nodes as long as they may",
          "[stop-in-time][orderly-stop]") {
  DeadlineScene scene(3);
  const Micros saves_take = GENERATE(DeadlineScene::kGrace / 4 * 3, 2 * DeadlineScene::kGrace);
  for (const HostId host : scene.hosts().nodes()) scene.stall_disk(host, saves_take);
  std::vector<HostId> all = scene.hosts().coordinators();
  all.insert(all.end(), scene.hosts().nodes().begin(), scene.hosts().nodes().end());
  scene.stop(all);
  for (const HostId host : scene.hosts().coordinators()) {
    CHECK(scene.took.at(host) >= DeadlineScene::kGrace / 4 * 3);
    CHECK(scene.took.at(host) < DeadlineScene::kGrace);
  }
  scene.cut_power();
  CHECK(scene.keys_after_start() == StopScene::kKeys);
}

}  // namespace
}  // namespace chainring::sim
