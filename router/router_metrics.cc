// The router's metrics and health, for /metrics and /healthz.

#include <map>
#include <string_view>

#include "base/text.h"
#include "router/router.h"

namespace chainring::router {
namespace {

// The number of slots whose head is known and linked.
uint64_t served_slots(const Links& links) {
  uint64_t served = 0;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    const Lane* lane = links.lane(static_cast<Place>(slot));
    if (lane != nullptr && lane->open()) ++served;
  }
  return served;
}

}  // namespace

void Router::metrics(Now now, MetricsWriter& out) const {
  clients_.metrics(now, out);
  out.value(Metric::table_version, table_.version());
  out.value(Metric::router_outstanding, dispatcher_.outstanding());
  out.value(Metric::router_parked, dispatcher_.parked_places());
  out.value(Metric::router_parked_bytes, dispatcher_.parked_bytes());
  out.value(Metric::router_reads, dispatcher_.reads().at_heads, {"head"});
  out.value(Metric::router_reads, dispatcher_.reads().at_others, {"other"});
  out.value(Metric::router_reads_referred, dispatcher_.reads().referred);
  out.value(Metric::router_retries, dispatcher_.retries());
  out.value(Metric::router_timeouts, dispatcher_.timeouts());
  out.value(Metric::router_wide, wide_.size());
  out.value(Metric::router_slots_served, served_slots(links_));
  out.value(Metric::router_leader_link, links_.leader().open() ? 1 : 0);
  // A chain that stands still may name an earlier incarnation, too. The later one is the node.
  std::map<std::string_view, const Lane*> nodes;
  links_.for_each_node([&](const Lane& lane) { nodes[table_.member(lane.member())->name] = &lane; });
  for (const auto& [name, lane] : nodes) out.value(Metric::router_node_link, lane->open() ? 1 : 0, {name});
  for (const auto& [name, lane] : nodes) out.value(Metric::router_node_backlog, lane->unsent(), {name});
  for (const auto& [name, lane] : nodes) {
    out.histogram(Metric::router_node_duration, lane->times().all(false), {name, "read"});
    out.histogram(Metric::router_node_duration, lane->times().all(true), {name, "write"});
  }
}

Status Router::health(Now now) const {
  const auto unhealthy = [](std::string why) { return Status(ErrorCode::unavailable, std::move(why)); };
  if (stopping_) return unhealthy("this router is stopping");
  if (!table_.has_ranges())
    return unhealthy("this router knows no table yet: no coordinator leads, or nodes are missing");
  if (!links_.leader().open()) return unhealthy("this router has no link to a leading coordinator");
  const uint64_t served = served_slots(links_);
  if (served < kSlotCount) return unhealthy(concat(kSlotCount - served, " of ", kSlotCount, " slots are not served"));
  return clients_.health(now);
}

}  // namespace chainring::router
