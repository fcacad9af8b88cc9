#include "tests/sim/faults/excuses.h"

#include <algorithm>

#include "tests/sim/faults/fault_record.h"

namespace chainring::sim {
namespace {

// The longest time from the end of a fault until its last effect: an election, a lease, and new links.
constexpr Micros kEffectsEndWithin = 2 * kMicrosPerSecond;
constexpr Micros kAwayMost = 10 * kMicrosPerSecond;  // of a node, in the courses that repair so early

}  // namespace

bool Excuses::is_among_servers(const Entry& fault) const {
  return hosts_.is_server(fault.host) && hosts_.is_server(fault.other);
}

bool Excuses::hits_cluster(const Entry& fault, const std::vector<HostId>& routers) const {
  const auto is_on_the_way = [&](HostId host) {
    return hosts_.is_coordinator(host) || hosts_.is_node(host) || std::ranges::count(routers, host) != 0;
  };
  // The coordinators take a node out of its chains if any router cannot reach it.
  const bool hits_node = hosts_.is_node(fault.host) || hosts_.is_node(fault.other);
  return is_among_servers(fault) && (hits_node || (is_on_the_way(fault.host) && is_on_the_way(fault.other)));
}

bool Excuses::is_cluster_hit(const std::vector<HostId>& routers, Micros from, Micros until) const {
  return record_.has_any(from - kEffectsEndWithin, until,
                         [&](const Entry& fault) { return hits_cluster(fault, routers); });
}

bool Excuses::is_client_out_of_reach(HostId client, const std::vector<HostId>& routers, Micros from,
                                     Micros until) const {
  return record_.has_any(from, until, [&](const Entry& fault) {
    const bool cannot_run = fault.harm == Harm::frozen || fault.harm == Harm::down;
    return fault.touches(client) || (cannot_run && std::ranges::count(routers, fault.host) != 0);
  });
}

size_t Excuses::nodes_hit(Micros from, Micros until) const {
  const auto is_hit = [&](HostId node) {
    return record_.has_any(from - kEffectsEndWithin, until, [&](const Entry& fault) {
      const bool stops_grants = hosts_.is_coordinator(fault.host) && hosts_.is_coordinator(fault.other);
      return is_among_servers(fault) && (fault.touches(node) || stops_grants);
    });
  };
  return static_cast<size_t>(std::ranges::count_if(hosts_.nodes(), is_hit));
}

bool Excuses::has_node_exited() const {
  return record_.has_any(0, kNever,
                         [&](const Entry& fault) { return fault.harm == Harm::down && hosts_.is_node(fault.host); });
}

bool Excuses::has_disk_failed(HostId host, Micros from, Micros until) const {
  return record_.has_any(from, until,
                         [&](const Entry& fault) { return fault.harm == Harm::disk && fault.host == host; });
}

bool Excuses::may_be_replaced(HostId node, Micros at) const {
  const auto has_its_name = [&](const Entry& fault) { return fault.harm == Harm::namesake && fault.host == node; };
  if (record_.has_any(0, at, has_its_name)) return true;
  const auto keeps_it_away = [&](const Entry& fault) {
    return is_among_servers(fault) &&
           (fault.touches(node) || hosts_.is_coordinator(fault.host) || hosts_.is_coordinator(fault.other));
  };
  return record_.time_under(at - kAwayMost, at, keeps_it_away) >= hosts_.shape().repair_after * kMicrosPerMilli;
}

bool Excuses::may_have_gap(HostId server, Micros at) const {
  return record_.has_any(at - kEffectsEndWithin, at, [&](const Entry& fault) {
    return is_among_servers(fault) &&
           (fault.touches(server) || hosts_.is_node(fault.host) || hosts_.is_node(fault.other));
  });
}

// The effects of the faults make up the rest of the timeout.
bool Excuses::may_be_cut_off(HostId router, Micros at) const {
  const auto is_on_its_way = [&](const Entry& fault) { return hits_cluster(fault, {router}); };
  return record_.time_under(at - kDefaultRequestTimeout - kEffectsEndWithin, at, is_on_its_way) >=
         kDefaultRequestTimeout - kEffectsEndWithin / 2;
}

}  // namespace chainring::sim
