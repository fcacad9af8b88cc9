// Directs Scenario::greedy. Nothing fails, but clients ask for more than the links and the memory can take at once.
//
// It is a violation if a process exceeds its budget [auto-fits], if a link between processes is closed, if a client
// gets an error or loses its connection, or if a modest neighbour waits for long.
//
// The seed chooses the load. The first seeds play each load of greedy/loads.h alone on slow links, and the next ones
// play each on fast links. All later seeds mix two loads.
//
// Thread-safety: none. The cluster outlives it.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/greedy/crowd.h"
#include "tests/sim/greedy/heap_meter.h"

namespace chainring::sim {

class Overload {
 public:
  static void adapt(Shape& shape);
  // For the seeds of Scenario::all_faults that have a greedy client.
  static void adapt_to_faults(Shape& shape);
  [[nodiscard]] static HostId start_crowd(World& world, const Crowd::Plan& plan);

  // REQUIRES: the cluster is founded.
  explicit Overload(Cluster& cluster);
  [[nodiscard]] RunReport run();

 private:
  [[nodiscard]] HostId start(const Crowd::Plan& plan);
  [[nodiscard]] Crowd& crowd(HostId host) const { return static_cast<Crowd&>(*world_.process(host)); }
  [[nodiscard]] std::vector<HostId> start_greedy_clients();
  void watch_until_done(const std::vector<HostId>& crowds);
  void watch_for(Micros length);
  void check_memory();
  Micros check_wait(HostId neighbour, Micros most, std::string_view when);

  Cluster& cluster_;
  World& world_;
  const Hosts& hosts_;
  const std::vector<HostId> metered_;  // the nodes and routers
  HeapMeter heaps_;
  std::vector<int64_t> heaps_at_rest_;
  std::vector<int64_t> peaks_;
  std::vector<HostId> crowds_;
  std::string description_;  // of the load
};

}  // namespace chainring::sim
