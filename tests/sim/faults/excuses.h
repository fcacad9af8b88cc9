// What the faults of a world can explain. Each answer follows from the world's record alone (fault_record.h).
//
// Thread-safety: none. World and hosts are not owned and outlive it.
#pragma once

#include <cstddef>
#include <vector>

#include "base/time.h"
#include "tests/sim/hosts.h"
#include "tests/sim/world.h"

namespace chainring::sim {

inline constexpr Micros kDefaultRequestTimeout = 3 * kMicrosPerSecond;
// A router that has lost its cluster tells its clients within this time.
inline constexpr Micros kOutageToldWithin = 3 * kDefaultRequestTimeout;

class Excuses {
 public:
  Excuses(const World& world, const Hosts& hosts) : record_(world.record()), hosts_(hosts) {}

  // Whether a fault hit a node, a coordinator or one of `routers` in this period, or a path between two of those.
  [[nodiscard]] bool is_cluster_hit(const std::vector<HostId>& routers, Micros from, Micros until) const;
  // Whether one of `routers` could not run in this period, or could not reach this client.
  [[nodiscard]] bool is_client_out_of_reach(HostId client, const std::vector<HostId>& routers, Micros from,
                                            Micros until) const;
  // How many nodes may have lost their leases in this period.
  [[nodiscard]] size_t nodes_hit(Micros from, Micros until) const;
  [[nodiscard]] bool has_node_exited() const;
  [[nodiscard]] bool has_disk_failed(HostId host, Micros from, Micros until) const;

  // Whether the node may find at this time that the cluster has replaced it.
  [[nodiscard]] bool may_be_replaced(HostId node, Micros at) const;
  // Whether the server may find at this time that its subscribers have missed messages [gap-closes].
  [[nodiscard]] bool may_have_gap(HostId server, Micros at) const;
  // Whether faults may have kept the router from serving for request-timeout-ms, shortly before this time.
  [[nodiscard]] bool may_be_cut_off(HostId router, Micros at) const;

 private:
  using Entry = FaultRecord::Entry;

  [[nodiscard]] bool is_among_servers(const Entry& fault) const;
  [[nodiscard]] bool hits_cluster(const Entry& fault, const std::vector<HostId>& routers) const;

  const FaultRecord& record_;
  const Hosts& hosts_;
};

}  // namespace chainring::sim
