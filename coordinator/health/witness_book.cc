#include "coordinator/health/witness_book.h"

#include <algorithm>
#include <set>

namespace chainring::coordinator {

size_t WitnessBook::count_late(MemberId member, Micros late_from) const {
  return static_cast<size_t>(std::ranges::count_if(witnesses_of(member), [&](MemberId witness) {
    const protocol::WatchedMember* const report = report_on(member, witness);
    return report != nullptr && report->pings.worst > late_from;
  }));
}

bool WitnessBook::most_hosts_are_late(Micros late_from) const {
  std::set<std::string_view> hosts, late_hosts;
  for (const auto& [member, report] : reports_) {
    hosts.insert(host_of(member));
    const auto asked =
        std::ranges::count_if(witnesses_of(member), [this](MemberId id) { return reports_.contains(id); });
    const size_t late = count_late(member, late_from);
    if (late >= 2 && 4 * late >= 3 * static_cast<size_t>(asked)) late_hosts.insert(host_of(member));
  }
  return 2 * late_hosts.size() > hosts.size();
}

}  // namespace chainring::coordinator
