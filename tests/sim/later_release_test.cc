// A cluster gets a release that does not speak its wire version (docs/design/upgrades.md).
#include "tests/sim/stop_scene.h"

namespace chainring::sim {
namespace {

struct LaterReleaseScene : StopScene {
  static constexpr Release kLater{"later", kWireVersion + 5, {}};

  explicit LaterReleaseScene(size_t coordinators)
      : StopScene(3, Shape{.nodes = 3, .coordinators = coordinators, .routers = 1, .saves = true}) {}
  void replace(const std::vector<HostId>& replaced, const Release& release) {
    for (const HostId host : replaced) {
      if (world().running(host)) world().kill(host);
      world().install(host, release);
      world().start(host);
    }
  }
  void expect_all_keys_in(WireVersion version) {
    wait([&] { return is_whole("a"); });
    settle();
    CHECK(keys() == kKeys);
    CHECK(hosts().leader()->state().wire_version() == version);
  }
};

}  // namespace

TEST_CASE("Later release: a stopped cluster raises its version as far as it must", "[stopped-opens]") {
  LaterReleaseScene scene(GENERATE(1, 3));
  REQUIRE(scene.say({"RING", "SHUTDOWN"}) == "OK");
  scene.cut_power();
  for (const auto* kind : {&scene.hosts().coordinators(), &scene.hosts().nodes(), &scene.hosts().routers()})
    scene.replace(*kind, LaterReleaseScene::kLater);
  scene.expect_all_keys_in(LaterReleaseScene::kLater.newest - 1);
}

TEST_CASE("Later release: coordinators wait while old nodes have keys in memory", "[stopped-opens]") {
  LaterReleaseScene scene(GENERATE(1, 3));
  scene.replace(scene.hosts().coordinators(), LaterReleaseScene::kLater);
  scene.world().run_until(scene.world().now() + 8 * kMicrosPerSecond);
  REQUIRE(scene.hosts().leader() == nullptr);
  SECTION("the previous release is put back") {
    scene.replace(scene.hosts().coordinators(), Release());
    scene.expect_all_keys_in(kWireVersion);
  }
  SECTION("the other processes get the later release too") {
    scene.replace(scene.hosts().routers(), LaterReleaseScene::kLater);
    scene.end(scene.hosts().nodes());
    scene.replace(scene.hosts().nodes(), LaterReleaseScene::kLater);
    scene.expect_all_keys_in(LaterReleaseScene::kLater.newest - 1);
  }
}

TEST_CASE("Later release: a running cluster refuses a coordinator, which can be put back", "[misfit-refuses]") {
  LaterReleaseScene scene(3);
  const HostId host = scene.hosts().coordinators()[0];
  scene.replace({host}, LaterReleaseScene::kLater);
  scene.wait([&] { return !scene.world().running(host); });
  scene.replace({host}, Release());
  scene.expect_all_keys_in(kWireVersion);
  CHECK(scene.world().running(host));
}

}  // namespace chainring::sim
