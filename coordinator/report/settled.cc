#include "coordinator/report/settled.h"

#include "base/ids.h"
#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/report/findings.h"
#include "coordinator/report/progress.h"

namespace chainring::coordinator {
namespace {

constexpr const char* kReshardingIsPaused = "resharding is paused until `chainring reshard resume`";

std::string not_ready_text(std::string_view role, const auto& process) {
  return printable(concat(role, ' ', process.worker_of.value_or(process.name),
                          " is not ready; `chainring health` on its host says why"));
}

}  // namespace

std::string why_unsettled(const StatusSummary& status) {
  for (const StatusSummary::Problem& problem : status.problems) {
    if (is_kind(problem, Problem::copies_without_room) || is_kind(problem, Problem::slots_lost) ||
        is_kind(problem, Problem::coordinator_behind))
      return printable(concat(problem.what, ". Next: ", problem.next));
  }
  if (status.scaling && !status.scaling->unsettled.empty()) return printable(status.scaling->unsettled);
  if (status.reshard.state == ReshardState::paused) return kReshardingIsPaused;
  if (!status.reshard.idle()) return printable(reshard_text(status.reshard));
  if (status.home && status.home->has_outgrown)
    return "the home has outgrown its share, so keys are about to be spread";
  if (status.slots.served < kSlotCount) return concat(status.slots.served, " of ", kSlotCount, " slots are served");
  return {};
}

std::string why_none_can_stop(const StatusSummary& status) {
  for (const StatusSummary::Coordinator& one : status.coordinators) {
    if (!one.ready)
      return printable(concat("coordinator ", one.name, one.incarnation ? " is not ready" : " is unreachable"));
  }
  if (status.reshard.paused) return kReshardingIsPaused;  // a node could neither hand its slots over nor get them back
  if (std::string why = why_unsettled(status); !why.empty()) return why;
  if (status.upgrade && status.upgrade->restarting)
    return printable(concat(*status.upgrade->restarting, " was ordered to restart, and is not back yet"));
  for (const StatusSummary::Member& one : status.members) {
    if ((one.renewed || one.slots > 0) && one.lease_ms > 0 && !one.ready) return not_ready_text("node", one);
  }
  for (const StatusSummary::Router& one : status.routers) {
    if (!one.ready) return not_ready_text("router", one);
  }
  return {};
}

}  // namespace chainring::coordinator
