// Scenes in which a node has lost its lease and does not know what has happened since.
#include <algorithm>
#include <initializer_list>
#include <string>

#include "base/text.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

// A key whose head is on the same host as that of the other key.
std::string neighbour(const Scene& scene, const std::string& other) {
  const auto host_of = [&](const std::string& key) {
    return scene.table().member(scene.chain(key).front())->failure_host;
  };
  for (int i = 0;; ++i) {
    std::string key = concat("key:", i);
    if (scene.chain(key).front() != scene.chain(other).front() && host_of(key) == host_of(other)) return key;
  }
}

// Cuts the host off from all but a few, or joins it with them again.
void cut_off(Scene& scene, HostId host, std::initializer_list<HostId> but = {}) {
  for (HostId other = 0; other < scene.hosts().end(); ++other) {
    if (other == host || std::find(but.begin(), but.end(), other) != but.end()) continue;
    scene.world().cut(host, other, true);
    scene.world().cut(other, host, true);
  }
}

}  // namespace

// The two nodes are on one host, so they have no slot in common, and neither has a part in the other's replacement.
// The leader of the transaction has its lease, but does not know the new table yet. So it asks a node whose slots
// others have taken over, and that node does not know of it either.
TEST_CASE("Cluster: who has lost its lease does not vote on a transaction", "[vote-under-lease]") {
  const auto seed = GENERATE(range(1, 60));  // each has other delays, and the time is short
  Scene scene({.nodes = 6,
               .founders = 6,
               .nodes_per_host = 2,
               .routers = 2,
               .clients = 0,
               .node_clients = 0,
               .spanning_clients = 0},
              static_cast<uint64_t>(seed));
  scene.wait([&] { return scene.is_whole("key:0") && scene.is_whole("key:1"); });
  const std::string home = "key:0";
  const std::string part = neighbour(scene, home);
  const HostId leads = scene.member(home, 0);
  const HostId votes = scene.member(part, 0);
  REQUIRE(scene.ask(0, {{"SET", home, "value"}, {"SET", part, "old"}}));

  cut_off(scene, votes);
  scene.world().run_until(scene.world().now() + 250 * kMicrosPerMilli);  // its lease is 450 ms
  cut_off(scene, leads, {scene.hosts().routers()[0]});
  scene.world().cut(leads, votes, false);
  scene.world().cut(votes, leads, false);
  const auto written = scene.ask(1, {{"SET", part, "new"}});
  REQUIRE(written);
  REQUIRE(written->text == "OK");
  const auto read = scene.ask(0, {{"MULTI"}, {"GET", home}, {"GET", part}, {"EXEC"}});
  REQUIRE(read);
  REQUIRE(read->items.size() == 2);
  CHECK(read->items[0].text == "value");
  CHECK(read->items[1].text == "new");
}

}  // namespace chainring::sim
