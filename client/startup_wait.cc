#include <algorithm>

#include "base/ids.h"
#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/status_report.h"

namespace chainring::client {

WaitReason startup_wait_reason(const StatusReport& report, int nodes) {
  if (report.leader.empty()) return {"the coordinators are electing a leader"};
  const auto count = [&](auto&&... states) {
    return std::count_if(report.members.begin(), report.members.end(),
                         [&](const auto& member) { return ((member.state == states) || ...); });
  };
  if (report.stop.state == StopState::loading || report.stop.state == StopState::waiting) {
    const bool all_run = count(NodeState::joining, NodeState::up, NodeState::leaving) >= nodes;
    if (report.log_wait && report.log_wait->state == LogWaitState::stuck && all_run)
      return {printable(concat(report.log_wait->text, ". Next: ", report.log_wait->next)), true};
    const bool stuck = report.stop.missing > 0 && all_run;
    return {
        concat(printable(report.stop.text), stuck ? "; if this lasts, `chainring serve-empty` accepts the loss" : ""),
        true};
  }
  // All nodes run by now. After a restart of all of them, lost slots restart empty by themselves [one-loss-rule].
  if (report.slots.lost > 0 && report.slots.lost < kSlotCount && count(NodeState::joining, NodeState::up) >= nodes) {
    return {concat("every copy of ", quantity_text(report.slots.lost, "slot"),
                   " is lost; if this lasts, `chainring status` says what to do"),
            true};
  }
  // A node that was being removed at the stop has brought its slots back, and has no place.
  // While moving is paused, a node that has no slots does not get any.
  const bool paused = report.reshard.state == ReshardState::paused;
  const auto without_slots = std::ranges::count_if(report.members, [&](const auto& member) {
    return member.state == NodeState::leaving || (member.state == NodeState::joining && (paused || !member.placed));
  });
  if (count(NodeState::up) + (report.slots.served == kSlotCount ? without_slots : 0) < nodes)
    return {concat(count(NodeState::up), " of ", nodes, " nodes are up")};
  if (report.slots.served < kSlotCount) return {concat(report.slots.served, " of ", kSlotCount, " slots are served")};
  return {};
}

}  // namespace chainring::client
