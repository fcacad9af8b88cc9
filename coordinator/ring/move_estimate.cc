#include "coordinator/ring/move_estimate.h"

#include <algorithm>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::coordinator {
namespace {

std::string why_move_exceeds(std::string_view node, const protocol::MoveReport& limits, int64_t gain,
                             uint64_t largest_key_bytes, bool switches_sharding) {
  if (std::cmp_greater(gain, limits.free_bytes)) {
    return concat("the keys do not fit: node ", node, " would need ", bytes_text(gain), " more, and has room for ",
                  bytes_text(static_cast<int64_t>(limits.free_bytes)), "; raise maxmemory, or ",
                  switches_sharding ? "delete keys" : "choose a narrower rule");
  }
  if (largest_key_bytes <= limits.key_bytes_max) return {};
  return concat("a key of ", bytes_text(static_cast<int64_t>(largest_key_bytes)), " does not fit a transaction: node ",
                node, " can move at most ", bytes_text(static_cast<int64_t>(limits.key_bytes_max)),
                " at once; shrink the key, or raise maxmemory-transactions to over four times its size, "
                "and with maxmemory auto also the node's memory limit");
}

}  // namespace

protocol::MoveEstimate estimate_move(const RingState& ring,
                                     const std::map<MemberId, protocol::RulesChecked>& statements) {
  const bool switches_sharding = ring.has_home() || protocol::has_home_rule(ring.rules_change().next);
  protocol::MoveEstimate estimate;
  std::map<Slot, uint64_t> slots;
  std::map<MemberId, int64_t> gains;
  for (const auto& [id, statement] : statements) {
    if (statement.change != ring.rules_change().since) continue;
    const protocol::MoveReport& report = statement.move;
    estimate.keys += report.keys;
    estimate.bytes += report.bytes;
    estimate.direct_clients += report.direct_clients;
    estimate.largest_key_bytes = std::max(estimate.largest_key_bytes, report.largest_key_bytes);
    for (const auto& [slot, bytes] : report.largest_slots) slots[slot] += bytes;
    for (const auto& [member, bytes] : report.gains) gains[member] += bytes;
  }
  for (const auto& [slot, bytes] : slots) {
    if (bytes <= estimate.largest_slot_bytes) continue;
    estimate.largest_slot = slot;
    estimate.largest_slot_bytes = bytes;
  }
  for (const auto& [id, statement] : statements) {
    const Member* const member = ring.member(id);
    if (member == nullptr || statement.change != ring.rules_change().since || !estimate.misfit.empty()) continue;
    estimate.misfit =
        why_move_exceeds(member->listed.name, statement.move, gains[id], estimate.largest_key_bytes, switches_sharding);
    const auto gain = static_cast<uint64_t>(std::max<int64_t>(gains[id], 0));
    estimate.evicted_bytes = std::max(estimate.evicted_bytes, gain - std::min(gain, statement.move.unused_bytes));
  }
  if (!estimate.misfit.empty()) estimate.evicted_bytes = 0;
  return estimate;
}

}  // namespace chainring::coordinator
