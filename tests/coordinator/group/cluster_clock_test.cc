// The time of keys: one clock does not change it, and what most clocks say does [head-expires].
#include "coordinator/group/cluster_clock.h"

#include <map>
#include <optional>

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::coordinator;

namespace {

constexpr Millis kDay = 24 * 3600 * kMillisPerSecond;
constexpr Millis kBegin = 1'700'000'000'000;

// A leader whose own clock and those of others are ahead of true time by what the test says.
struct Scene {
  Millis own = 0;
  std::map<uint64_t, Millis> others = {{2, 0}, {3, 0}};
  Micros mono = 5 * kMicrosPerSecond;
  ClusterClock clock;

  [[nodiscard]] Millis truth() const { return kBegin + mono / kMicrosPerMilli; }
  [[nodiscard]] Now now() const { return {mono, truth() + own}; }
  // How far the time of keys is ahead of true time.
  [[nodiscard]] Millis ahead() const { return clock.at(now()) - truth(); }
  void read() {
    for (const auto& [coordinator, by] : others) clock.on_reading(coordinator, truth() + by, mono);
  }
  void pass(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      mono += kMicrosPerSecond;
      read();
      static_cast<void>(clock.steer(now()));
    }
  }
  void begin() {
    read();
    clock.begin(now());
    pass(90);
    REQUIRE(ahead() == 0);
  }
};

}  // namespace

TEST_CASE("ClusterClock.steer: one clock of three changes nothing, however long it is wrong", "[no-early-expiry]") {
  for (const Millis wrong : {kDay, -kDay}) {
    Scene scene;
    scene.begin();
    SECTION("the leader's own") { scene.own = wrong; }
    SECTION("another one") { scene.others[3] = wrong; }
    scene.pass(1000);
    CHECK(scene.ahead() == 0);
  }
}

TEST_CASE("ClusterClock.steer: a jump back of most clocks counts after a minute") {
  Scene scene;
  scene.begin();
  scene.own = scene.others[2] = -kDay;
  scene.pass(60);
  CHECK(scene.ahead() == 0);
  scene.pass(1);
  CHECK(scene.ahead() == -kDay);
}

TEST_CASE("ClusterClock.steer: a step ahead of most clocks counts at once, and so does its reversal",
          "[step-at-once]") {
  Scene scene;
  scene.begin();
  scene.own = 2 * kDay;
  scene.others[2] = kDay;
  scene.pass(1);
  CHECK(scene.ahead() == kDay);
  scene.others[2] = 0;
  scene.pass(1);
  CHECK(scene.ahead() == 0);
}

TEST_CASE("ClusterClock.steer: two clocks that are wrong in turn are no majority", "[step-at-once]") {
  Scene scene;
  scene.begin();
  scene.others[2] = kDay;
  scene.pass(2);
  scene.others.erase(2);  // its last reading stays for a while
  (GENERATE(true, false) ? scene.own : scene.others[3]) = kDay;
  scene.pass(2);
  CHECK(scene.ahead() == 0);
}

TEST_CASE("ClusterClock.steer: a jump that nobody confirms never counts if it is taken back within a minute") {
  Scene scene;
  scene.others.clear();
  scene.begin();
  for (int i = 0; i < 10; ++i) {
    scene.own = kDay;
    scene.pass(50);
    CHECK(scene.ahead() == 0);
    scene.own = 0;
    scene.pass(1);
  }
  CHECK(scene.ahead() == 0);
}

TEST_CASE("ClusterClock.steer: of two clocks the one nearer to the time so far counts") {
  Scene scene;
  scene.others.erase(3);
  scene.begin();
  scene.own = kDay;
  scene.pass(200);
  CHECK(scene.ahead() == 0);
  scene.others[2] = 300;  // it is followed as usual
  scene.pass(61);
  CHECK(scene.ahead() == 300);
}

TEST_CASE("ClusterClock.steer: a clock that is slowly set right is followed") {
  Scene scene;
  scene.others.clear();
  scene.begin();
  for (int i = 0; i < 1000; ++i) {
    scene.own += 5;
    scene.pass(1);
  }
  CHECK(scene.ahead() == scene.own - 60 * 5);
  scene.pass(60);
  CHECK(scene.ahead() == scene.own);
}

TEST_CASE("ClusterClock.follow: the next leader continues the time, whatever its own clock shows") {
  Scene scene;
  scene.own = kDay;
  scene.clock.follow(scene.truth(), scene.mono);
  scene.clock.begin(scene.now());
  scene.clock.begin_leading();
  CHECK(scene.ahead() == 0);
  scene.pass(200);
  CHECK(scene.ahead() == 0);
}

TEST_CASE("ClusterClock.learn: later messages move the time only forward, only a little, and only at first") {
  Scene scene;
  const auto learn = [&](Millis ahead) {
    scene.clock.learn(scene.truth() + ahead, scene.now());
    return scene.ahead();
  };
  scene.clock.learn(0, scene.now());
  CHECK_FALSE(scene.clock.known());
  CHECK(learn(-3000) == -3000);
  CHECK(learn(0) == 0);
  CHECK(learn(-2000) == 0);
  CHECK(learn(-kDay) == 0);
  CHECK(learn(kDay) == 0);
  scene.pass(5);
  CHECK(learn(2000) == 0);
}

TEST_CASE("ClusterClock.begin: without anybody who knows the time, the later of two clocks counts") {
  Scene scene;
  scene.others = {{2, -kDay}};
  CHECK_FALSE(scene.clock.known());
  scene.read();
  scene.clock.begin(scene.now());
  CHECK(scene.ahead() == 0);
}

TEST_CASE("ClusterClock.ahead: tells by how much a clock is wrong, while it is heard") {
  Scene scene;
  scene.begin();
  scene.own = -3000;
  scene.others[2] = kDay;
  scene.pass(10);
  CHECK(scene.clock.own_ahead(scene.now()) == -3000);
  CHECK(scene.clock.ahead(2, scene.mono) == kDay);
  CHECK(scene.clock.ahead(3, scene.mono) == 0);
  scene.others.erase(2);
  scene.pass(6);
  CHECK(scene.clock.ahead(2, scene.mono) == std::nullopt);
  CHECK(clock_text(kDay) == "86400.0 s ahead of");
  CHECK(clock_text(-3250) == "3.2 s behind");
}
