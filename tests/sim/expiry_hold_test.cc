// Scenes in which an import holds expiry in a whole cluster.
#include "base/text.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

constexpr int kHeldKeys = 40;

// The import is a client of the first router. It has written keys whose deadlines passed long ago.
struct ImportScene : Scene {
  ImportScene() : Scene({.clients = 0, .node_clients = 0, .spanning_clients = 0}) {
    wait([&] { return is_whole("key:0"); });
    REQUIRE(ask(1, {{"SET", "expired", "1", "PX", "100"}}));
    std::vector<Command> commands = {{"RING", "EXPIRY", "HOLD"}};
    for (int i = 0; i < kHeldKeys; ++i) commands.push_back({"SET", concat("key:", i), "1", "PXAT", "1000"});
    commands.push_back({"RING", "EXPIRY", "CHECK"});
    const PipelineCaller& import = begin(0, commands);
    wait([&] { return import.reply().has_value(); });
    REQUIRE(import.reply().value().text == "OK");
  }
  void pass(Micros seconds) { world().run_until(world().now() + seconds * kMicrosPerSecond); }
  size_t keys() { return ask(1, {{"KEYS", "*"}}).value().items.size(); }
};

}  // namespace

TEST_CASE_METHOD(ImportScene, "Hold: it lasts through failovers, restarts, moves and elections",
                 "[import-holds-expiry]") {
  CHECK(keys() == kHeldKeys);
  const HostId head = member("key:0", 0);
  world().kill(head);
  pass(2);
  world().start(head);
  wait([&] { return is_whole("key:0"); });
  const HostId leaving = member("key:1", 0);
  REQUIRE(ask(1, {{"RING", "REMOVE", hosts().name(leaving)}}).value().text == "OK");
  wait([&] { return hosts().node(leaving)->store().count_keys(protocol::kAllSlots) == 0; });
  // No coordinator runs for longer than the hold would last without a renewal.
  for (const HostId host : hosts().coordinators()) world().kill(host);
  pass(10);
  for (const HostId host : hosts().coordinators()) world().start(host);
  pass(10);
  CHECK(ask(1, {{"RENAME", "key:0", "renamed"}}).value().text == "OK");
  CHECK(keys() == kHeldKeys);
}

TEST_CASE_METHOD(ImportScene, "Hold: it ends by itself when its router has died", "[import-holds-expiry]") {
  world().kill(hosts().routers().front());
  pass(3);
  CHECK(keys() == kHeldKeys);
  pass(4);
  CHECK(keys() == 0);
}

}  // namespace chainring::sim
