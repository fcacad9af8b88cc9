// When slots that no node serves restart empty by themselves. problems_test.cc has the ways of an operator.
#include "tests/sim/stop_scene.h"

namespace chainring::sim {
namespace {

class LossScene : public StopScene {
 public:
  static constexpr int kPatienceSeconds = 6;

  explicit LossScene(int copies, const Shape& shape = {}) : StopScene(copies, completed(shape)) {
    if (shape.logs) pass(7);  // the copies in the logs settle
  }

  void pass(int seconds) { world().run_until(world().now() + seconds * kMicrosPerSecond); }
  void start_all_but(HostId dead) {
    for (HostId host = 0; host <= hosts().nodes().back(); ++host) {
      if (host != dead && !world().running(host)) world().start(host);
    }
  }
  void restart_coordinators() {
    for (const HostId host : hosts().coordinators()) world().kill(host);
    for (const HostId host : hosts().coordinators()) world().start(host);
    wait([&] { return hosts().leader() != nullptr; });
  }
  // Waits until running nodes serve all slots, and returns the number of keys.
  int64_t keys_when_served() {
    const auto runs = [&](MemberId id) { return hosts().node_of(id) != nullptr; };
    const auto is_served = [&](const protocol::TableRange& range) {
      return range.next_epoch == 0 && std::ranges::all_of(range.chain, runs);
    };
    wait([&] { return hosts().leader() != nullptr && std::ranges::all_of(ring().ranges(), is_served); });
    return keys();
  }
  [[nodiscard]] int64_t keys_without(HostId host) const {
    int64_t count = 0;
    for (int i = 0; i < kKeys; ++i) count += member(concat("k", i), 0) != host ? 1 : 0;
    return count;
  }

 private:
  static Shape completed(Shape shape) {
    shape.nodes = 3;
    shape.routers = 1;
    shape.saves = true;
    shape.repair_after = kPatienceSeconds * kMillisPerSecond;
    return shape;
  }
};

TEST_CASE("Loss: a stop that is killed keeps what was saved, and starts by itself", "[one-loss-rule][loss-recorded]") {
  const auto [copies, has_leader, files] =
      GENERATE(table<int, bool, size_t>({{3, true, 1}, {3, true, 30}, {1, true, 12}, {3, false, 30}, {1, false, 12}}));
  CAPTURE(copies, has_leader, files);
  LossScene scene(copies);
  for (const HostId host : scene.hosts().coordinators()) {
    if (!has_leader) scene.world().kill(host);
  }
  for (const HostId host : scene.hosts().nodes()) scene.world().request_stop(host);
  scene.wait([&, wanted = files] {
    for (const size_t i : {0, 1, 2}) {
      const auto is_saved = [](const std::string& name) { return name.ends_with(".rdb"); };
      if (std::cmp_greater_equal(std::ranges::count_if(*scene.disk(i).list(), is_saved), wanted)) return true;
    }
    return false;
  });
  scene.cut_power();
  scene.start_all_but(scene.node(2));
  scene.pass(3);
  scene.restart_coordinators();
  scene.start_all();
  const int64_t keys = scene.keys_when_served();
  CHECK(keys < StopScene::kKeys);
  CHECK((files == 1 || keys > 0));
  scene.restart_coordinators();
  scene.wait_for_status("started empty");
}

TEST_CASE("Loss: with on-loss empty, a host that stays dead costs only the slots that it held alone",
          "[one-loss-rule][loss-patience]") {
  const int copies = GENERATE(1, 3);
  const std::string end = GENERATE("crash", "power cut with logs", "stop", "final save", "stop without saving");
  CAPTURE(copies, end);
  LossScene scene(copies, {.logs = end == "power cut with logs", .empty_on_loss = true});
  int64_t expected = copies == 1 ? scene.keys_without(scene.node(2)) : StopScene::kKeys;
  if (end == "stop without saving") {
    REQUIRE(scene.say({"CONFIG", "SET", "save-on-stop", "no"}) == "OK");
    scene.pass(1);
    expected = 0;
  }
  if (end.starts_with("stop")) REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  if (end == "final save") {
    for (const HostId host : scene.hosts().coordinators()) scene.world().kill(host);
    scene.end(scene.hosts().nodes());
  }
  end == "crash" ? scene.world().kill(scene.node(2)) : scene.cut_power();
  scene.start_all_but(scene.node(2));
  CHECK(scene.keys_when_served() == expected);
  scene.start_all();  // its files must not bring old keys back
  scene.pass(3);
  CHECK(scene.keys_when_served() == expected);
}

TEST_CASE("Loss: a pure cache gives up a failed node soon, but awaits a planned restart", "[pure-cache]") {
  LossScene scene(1);
  REQUIRE(scene.say({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"}) == "OK");
  const bool keeps_some = GENERATE(false, true), is_planned = GENERATE(false, true);
  CAPTURE(keeps_some, is_planned);
  if (keeps_some) REQUIRE(scene.say({"CONFIG", "SET", "evict-only", "db=1"}) == "OK");
  scene.pass(2);
  const int64_t others = scene.keys_without(scene.node(2));
  is_planned ? scene.end({scene.node(2)}) : scene.world().pause(scene.node(2), 3 * kMicrosPerSecond);
  scene.pass(2);
  const bool is_given_up = !keeps_some && !is_planned;
  if (is_given_up) CHECK(scene.keys() == others);
  scene.start_all();
  scene.pass(3);
  CHECK(scene.keys_when_served() == (is_given_up ? others : StopScene::kKeys));
}

TEST_CASE("Loss: with on-loss empty, missing files and logs that do not count need no operator", "[one-loss-rule]") {
  LossScene scene(1, {.logs = GENERATE(false, true), .empty_on_loss = true});
  const int64_t expected = scene.keys_without(scene.node(0));
  const testing::SimDisk::Files earlier = scene.disk(0).files();
  REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  scene.cut_power();
  scene.disk(0).restore(earlier);
  scene.start_all();
  CHECK(scene.keys_when_served() == expected);
}

TEST_CASE("Loss: on-loss empty discards nothing that is about to come back", "[loss-patience]") {
  constexpr int kShort = LossScene::kPatienceSeconds - 2, kLong = 2 * LossScene::kPatienceSeconds;
  LossScene scene(1, {.logs = GENERATE(false, true), .empty_on_loss = true});
  SECTION("short pauses") {
    for (int i = 0; i < 2; ++i) {
      scene.world().pause(scene.node(0), kShort * kMicrosPerSecond);
      scene.pass(kShort + 2);
    }
  }
  SECTION("coordinators that start first, and a slow load") {
    scene.end(scene.hosts().nodes());
    scene.restart_coordinators();
    scene.pass(kLong);
    scene.start_all_but(scene.node(0));
    scene.pass(kShort);
    scene.start_all();
    scene.wait([&] { return scene.hosts().node(scene.node(0))->self() != kNoMember; });
    scene.stall_disk(scene.node(0), kLong * kMicrosPerSecond);
  }
  CHECK(scene.keys_when_served() == StopScene::kKeys);
  CHECK(scene.ring().last_loss().version == 0);
}

TEST_CASE("Loss: the advice for the files of a dead host names its node") {
  LossScene scene(1);
  const int64_t expected = scene.keys_without(scene.node(0));
  scene.end(scene.hosts().nodes());
  scene.start_all_but(scene.node(0));
  scene.pass(2 * LossScene::kPatienceSeconds);
  scene.wait_for_status("with their directories, or run chainring serve-empty --gone n1 to");
  Command accept = {"RING", "SERVE-EMPTY"};
  for (const protocol::TableRange& range : scene.ring().ranges()) {
    if (scene.ring().stop().seal_of(range) != nullptr) accept.push_back(concat(range.first, "-", range.last));
  }
  accept.insert(accept.end(), {"GONE", "n1"});
  CHECK(scene.ask(0, {accept})->integer > 0);
  CHECK(scene.keys_when_served() == expected);
}

}  // namespace
}  // namespace chainring::sim
