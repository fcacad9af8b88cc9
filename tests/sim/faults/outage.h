// Lets a link or a zone of a simulated cluster fail, or starves all its machines of CPU (docs/design/sick-hosts.md).
// Each machine has a node with two workers, and the cache is full.
//
// One fault may cost each slot one copy, and two workers of a node never share a chain. After 15 seconds, no more
// machines may be out of the chains than the fault requires, and the status must give the reason. Healthy routers must
// then serve without errors, and at most twice as slowly as before. The cache must still have its keys.
//
// Thread-safety: none. The cluster is not owned and outlives it.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tests/sim/clients/pipeline_caller.h"
#include "tests/sim/cluster.h"

namespace chainring::sim {

class Outage {
 public:
  // Changes a drawn shape into one for Scenario::zones.
  static void adapt(Shape& shape, uint64_t seed);

  // REQUIRES: the cluster serves all slots.
  explicit Outage(Cluster& cluster);

  // Goes through one outage, and ends the faults. A violation is the cluster's.
  void run();

 private:
  // Consecutive seeds take these in turn. The first five are faults of links.
  enum class Kind : uint8_t {
    cut_link,
    large_packets,
    slow_link,
    two_cut_links,
    other_end_dies,
    slow_zone,
    host_cut_off,
    zone_cut_off,
    zone_lost,
    starved,
    count_
  };
  static constexpr auto kKinds = static_cast<uint64_t>(Kind::count_);
  using Machines = std::set<size_t>;

  void start_clients();
  void fill_cache();
  void break_links();
  void break_machines();
  void outwait_move();
  void kill_other_end();

  void watch_for(Micros length);
  void check_chains();
  void check_exclusions();
  void check_routers();
  // The 99th percentile of the writes at healthy routers in the next seconds. An error is a violation.
  [[nodiscard]] Micros measure_writes();

  // The last reply; a default value after a violation.
  protocol::ReplyValue ask(size_t router, const std::vector<PipelineCaller::Command>& commands);
  [[nodiscard]] size_t healthy_router() const;
  [[nodiscard]] size_t machines() const { return hosts_.shape().founders; }
  [[nodiscard]] Machines machines_out() const;  // those with a worker that is in no chain

  Cluster& cluster_;
  World& world_;
  Hosts& hosts_;
  const Kind kind_;
  HostId caller_ = 0;
  std::vector<HostId> writers_;  // by router
  Machines affected_;            // the failed machines, or the ends of the failed links
  size_t copies_least_ = 2;
};

}  // namespace chainring::sim
