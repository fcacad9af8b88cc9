#include "coordinator/status/sickness_status.h"

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::coordinator {
namespace {

constexpr size_t kSlowLinksShownMax = 16;

// By the name of each node: how many slots have their only copy there.
std::map<std::string_view, uint32_t> only_copies(const RingState& ring) {
  std::map<std::string_view, uint32_t> slots;
  if (ring.copies() < 2 || ring.stopped() || std::ranges::count(ring.members(), true, &Member::placed) < 2)
    return slots;
  for (const protocol::TableRange& range : ring.ranges()) {
    const Member* const holder = range.chain.size() == 1 ? ring.member(range.chain.front()) : nullptr;
    if (holder != nullptr && holder->is_there()) slots[holder->listed.name] += slot_count(range);
  }
  return slots;
}

std::span<const SlowLink> shown_links(const StatusFacts& facts) {
  return std::span(facts.slow_links).first(std::min(facts.slow_links.size(), kSlowLinksShownMax));
}

}  // namespace

uint32_t slots_with_one_copy(const RingState& ring) {
  uint32_t slots = 0;
  for (const auto& [name, count] : only_copies(ring)) slots += count;
  return slots;
}

void add_sickness(const RingState& ring, const StatusFacts& facts, Findings& found) {
  std::string holders;
  for (const auto& [name, count] : only_copies(ring)) append_listed(holders, name);
  if (!holders.empty()) {
    found.add(Problem::one_copy_left,
              concat("only one copy is left of ", quantity_text(slots_with_one_copy(ring), "slot"), ", at ", holders),
              "bring the other nodes back, and stop no further node until they have their copies");
  }
  for (const auto& [host, sick] : facts.sick_hosts) {
    found.add(sick.symptom == SickHost::Symptom::slow ? Problem::host_slow : Problem::host_flapping,
              sickness_text(host, sick),
              sick.measure == SickHost::Measure::overloaded
                  ? "find the slot with chainring status, and spread its keys or make its commands cheaper"
                  : "check the network, the CPU and the swap of that host; if it is far away by design, "
                    "raise slow-host-ms at the coordinators");
  }
  for (const SlowLink& link : shown_links(facts)) {
    found.add(Problem::link_slow,
              concat("the link between nodes ", ring.member(link.from)->listed.name, " and ",
                     ring.member(link.to)->listed.name, " takes up to ", link.takes / kMicrosPerMilli,
                     " ms, while others take ", link.others_take / kMicrosPerMilli + 1, " ms"),
              "check the network between their hosts; if they are far apart by design, raise slow-host-ms at the "
              "coordinators");
  }
  for (const auto& [name, took] : facts.slow_disks) {
    found.add(Problem::disk_slow,
              concat("the disk of ", name, " has taken ", took / kMicrosPerMilli, " ms for its last sync"),
              "if this lasts, check that disk, or move the directory to a faster one");
  }
}

void write_sickness(const RingState& ring, const StatusFacts& facts, MetricsWriter& out) {
  out.declare(Metric::coordinator_sick);
  for (const auto& [host, sick] : facts.sick_hosts) {
    out.value(Metric::coordinator_sick, 1,
              {sick.symptom == SickHost::Symptom::slow ? "slow host" : "flapping host", host});
  }
  for (const SlowLink& link : shown_links(facts)) {
    const std::string ends = concat(ring.member(link.from)->listed.name, " to ", ring.member(link.to)->listed.name);
    out.value(Metric::coordinator_sick, 1, {"slow link", ends});
  }
  for (const auto& [name, took] : facts.slow_disks) out.value(Metric::coordinator_sick, 1, {"slow disk", name});
}

}  // namespace chainring::coordinator
