// Scenes in which the leading coordinator hands its leadership over.
#include <vector>

#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {

TEST_CASE("Handover: the leadership goes to the quicker follower, although both have all entries",
          "[quickest-takes-over]") {
  const bool is_first_slow = GENERATE(true, false);
  Scene scene(Shape{.nodes = 3});
  const Hosts& hosts = scene.hosts();
  World& world = scene.world();
  scene.wait([&] { return scene.is_whole("key"); });
  HostId leader = 0;
  std::vector<HostId> followers;
  for (const HostId host : hosts.coordinators()) {
    if (hosts.coordinator(host) == hosts.leader()) {
      leader = host;
    } else {
      followers.push_back(host);
    }
  }
  const HostId slow = is_first_slow ? followers.front() : followers.back();
  const HostId quick = is_first_slow ? followers.back() : followers.front();
  world.delay_path(slow, leader, 40 * kMicrosPerMilli);
  REQUIRE(scene.ask(0, {{"SET", "lock:a", "1"}}).value().text == "OK");
  world.run_until(world.now() + kMicrosPerSecond);  // the slow one acknowledges that entry too

  world.request_stop(leader);
  scene.wait([&] { return !world.running(leader) && hosts.leader() != nullptr; });
  CHECK(hosts.leader() == hosts.coordinator(quick));
}

}  // namespace chainring::sim
