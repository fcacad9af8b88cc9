// Scenes in which a member of a chain freezes or dies in the midst of a client's pipeline.
#include "base/text.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

const Shape kSixNodes{.nodes = 6, .founders = 6, .clients = 0, .node_clients = 0, .spanning_clients = 0};

void disturb(Scene& scene, HostId victim, int seed) {
  seed % 2 == 0 ? scene.world().pause(victim, 200 * kMicrosPerMilli) : scene.world().kill(victim);
}

TEST_CASE("Pipelines: who sees a signal finds the write before it", "[signals-wait]") {
  const auto seed = GENERATE(range(0, 18));
  Scene scene(kSixNodes, static_cast<uint64_t>(seed) + 1);
  scene.wait([&] { return scene.is_whole("value"); });
  const auto place = static_cast<size_t>(seed / 6);
  std::string signal = seed % 3 == 2 ? "lock:s" : "s";
  while (ring::contains(scene.chain(signal), scene.chain("value")[place])) signal += 's';
  const bool pushes = seed % 3 == 0;
  scene.ask(0, {{"SET", "value", "old"}, {"SET", pushes ? "other" : signal, "mine", "PX", "60000"}});
  scene.ask(1, {{"GET", "value"}});

  disturb(scene, scene.member("value", place), seed);
  scene.begin(0, {{"SET", "value", "new"}, pushes ? Command{"RPUSH", signal, "job"} : Command{"DEL", signal}});
  scene.wait([&] { return scene.ask(1, {{"EXISTS", signal}}).value().integer == (pushes ? 1 : 0); });
  CHECK(scene.ask(1, {{"GET", "value"}}).value().text == "new");
}

}  // namespace
}  // namespace chainring::sim
