// A simulated cluster with disks and some keys, which a test stops and starts by hand.
//
// Thread-safety: none.
#pragma once

#include "base/text.h"
#include "tests/sim/scene.h"

namespace chainring::sim {

class StopScene : public Scene {
 public:
  static constexpr int kKeys = 60;

  explicit StopScene(int copies = 3, size_t nodes = 3)
      : StopScene(copies, {.nodes = nodes, .founders = nodes, .routers = 1, .saves = true}) {}
  StopScene(int copies, const Shape& shape) : Scene(shape) {
    wait([&] { return is_whole("a"); });
    REQUIRE(say({"RING", "COPIES", concat(copies)}) == "OK");
    settle();
    for (int i = 0; i < kKeys; ++i) REQUIRE(say({"SET", concat("k", i), "v"}) == "OK");
  }

  std::string say(const Command& command) { return std::string(ask(0, {command}).value().text); }
  int64_t keys() { return ask(0, {{"DBSIZE"}}).value().integer; }
  [[nodiscard]] const coordinator::RingState& ring() const { return hosts().leader()->state().ring(); }
  [[nodiscard]] HostId node(size_t i) const { return hosts().nodes()[i]; }
  [[nodiscard]] testing::SimDisk& disk(size_t i) const { return hosts().disk_of(node(i)); }

  void settle() {
    wait([&] {
      return hosts().leader() != nullptr && !ring().stopped() && ring().stop().seals.empty() &&
             ring().target_revision() == ring().placement_revision() && ring().slots_left() == 0;
    });
  }
  void end(const std::vector<HostId>& ending) {
    for (const HostId host : ending) world().request_stop(host);
    wait([&] { return std::ranges::none_of(ending, [&](HostId host) { return world().running(host); }); });
  }
  void cut_power() {
    for (HostId host = 0; host <= hosts().nodes().back(); ++host) {
      if (world().running(host)) world().kill(host);
      hosts().disk_of(host).crash_keeping(0);
    }
  }
  void start_all() {
    for (HostId host = 0; host <= hosts().nodes().back(); ++host) {
      if (!world().running(host)) world().start(host);
    }
  }
  void wait_for_status(const std::string& text) {
    wait([&] { return say({"RING", "STATUS"}).find(text) != std::string::npos; });
  }
};

}  // namespace chainring::sim
