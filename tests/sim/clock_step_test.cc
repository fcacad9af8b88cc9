// Wall clocks that step ahead while clients write (docs/design/coordinators.md).
#include "tests/sim/stop_scene.h"

namespace chainring::sim {
namespace {

struct ClockStepScene : StopScene {
  explicit ClockStepScene(size_t coordinators)
      : StopScene(3, Shape{.nodes = 3, .coordinators = coordinators, .routers = 1}) {
    pass(2);
    REQUIRE(say({"SET", "before", "v", "EX", "300"}) == "OK");
  }
  void step(HostId host) { world().set_wall(host, 3600 * kMillisPerSecond); }
  void pass(int seconds) { world().run_until(world().now() + seconds * kMicrosPerSecond); }
  int64_t ttl(const std::string& key) { return ask(0, {{"TTL", key}}).value().integer; }
};

}  // namespace

TEST_CASE("Clock step: a lock that is taken right after it keeps its TTL", "[step-at-once]") {
  ClockStepScene scene(GENERATE(1, 3));
  for (HostId host = 0; host <= scene.node(2); ++host) scene.step(host);
  REQUIRE(scene.say({"SET", "mutex", "first", "NX", "EX", "300"}) == "OK");
  scene.pass(65);
  CHECK(scene.ttl("mutex") == 235);
  CHECK(scene.say({"SET", "mutex", "second", "NX", "GET"}) == "first");
  CHECK(scene.ttl("before") == -2);
}

TEST_CASE("Clock step: one machine with a coordinator and most nodes expires nothing",
          "[step-at-once][no-early-expiry]") {
  ClockStepScene scene(GENERATE(1, 3));
  for (const HostId host : scene.hosts().coordinators()) {
    if (scene.hosts().coordinator(host) == scene.hosts().leader()) scene.step(host);
  }
  for (const size_t place : {0, 1}) scene.step(scene.member("after", place));
  REQUIRE(scene.say({"SET", "after", "v", "EX", "300"}) == "OK");
  scene.pass(65);
  CHECK(scene.ttl("after") == 235);
  CHECK(scene.ttl("before") >= 234);
}

}  // namespace chainring::sim
