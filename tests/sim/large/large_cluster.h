// A simulated cluster of any size that goes through three phases while clients write: it rests, it loses a node and
// restores the copies, and it is resharded to more nodes. All but the clients is production code.
//
// The checks are cheap enough for a thousand nodes. The cluster has to settle after each change, every reply has to be
// correct, and at the end the copies of each slot have to agree.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tests/sim/large/counting_client.h"
#include "tests/sim/large/leader_meter.h"

namespace chainring::sim {

struct LargePlan {
  static constexpr size_t kNodesMin = 4;  // three copies, and the node that fails
  static constexpr size_t kNodesMax = 1500;
  static constexpr size_t kRoutersMax = 1000;

  uint64_t seed = 1;
  size_t nodes = 100;
  size_t routers = 10;
  Millis lease = 3000;
  bool verbose = false;

  [[nodiscard]] size_t added_nodes() const { return (nodes + 99) / 100; }  // by the resharding
};

struct LargeReport {
  std::string violation;  // empty when everything held
  LeaderCost rest;
  LeaderCost failure;     // from the death of a node until every slot has all its copies again
  LeaderCost resharding;  // from the start of the new nodes until they have their slots
  uint64_t writes = 0;
  size_t table_bytes = 0;  // of the whole cluster map, at the end
};

class LargeCluster {
 public:
  // REQUIRES: the plan is within its limits.
  explicit LargeCluster(const LargePlan& plan);
  [[nodiscard]] LargeReport run();

 private:
  void found();
  void fail_a_node();
  void add_nodes();
  void write_all_keys();
  void compare_copies();

  // Runs until `done()`. It is a violation when that takes too long. Does nothing after a violation.
  void wait(std::string_view for_what, const std::function<bool()>& done);
  // Whether every slot has the chain of the target, these are all running nodes, and each has applied the last map.
  [[nodiscard]] bool has_settled() const;
  [[nodiscard]] CountingClient& client(HostId host) const;

  const LargePlan plan_;
  World world_;
  Notebook notebook_;  // for the clients of Hosts, of which none takes part
  Micros world_time_ = 0;
  Hosts hosts_;
  LeaderMeter meter_{world_, hosts_};
  std::vector<HostId> counting_clients_;
  HostId caller_ = 0;
  std::string violation_;
};

}  // namespace chainring::sim
