#include "coordinator/ring/plan_log.h"

#include <utility>

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::coordinator {

void PlanLog::log_plan(const Plan& plan) const {
  if (plan.states) {
    for (const MemberStateChange& change : plan.states->changes) {
      const Member* member = ring_.member(change.member);
      const std::string who = concat("node ", member->listed.name, " (member ", change.member, ")");
      switch (change.state) {
        case protocol::MemberState::absent:
          env_.log.warning(concat(who, " lost its lease"));
          break;
        case protocol::MemberState::gone:
          env_.log.info(concat(who, " is gone"));
          break;
        default:
          env_.log.info(concat(who, " is back"));
          break;
      }
    }
    for (const MemberId id : plan.states->dropped_from_target) {
      env_.log.warning(concat("node ", ring_.member(id)->listed.name, " (member ", id,
                              ") has been absent for longer than repair-after-ms: its slots are copied to other nodes, "
                              "except those that have no available copy"));
    }
  }
  if (plan.intention) {
    const uint32_t slots = slot_count(plan.intention->runs);
    env_.log.info(concat("changing the chains of ", quantity_text(slots, "slot"),
                         plan.intention->from_empty ? ", starting empty" : ""));
  }
}

void PlanLog::log_loss(const LossPlanner::Plan& plan) const {
  if (plan.end_of_stop) env_.log.info("resuming after a graceful shutdown without the absent nodes, as on-loss says");
  if (plan.recovered_logs) env_.log.info("the logs from before the recovery are loaded, because on-loss is empty");
  if (plan.given_up) {
    for (const MemberId id : plan.given_up->gone) {
      env_.log.warning(concat("node ", ring_.member(id)->listed.name,
                              " has not returned in time, so its copies are given up, as on-loss says"));
    }
  }
  if (!plan.empty) return;
  if (const uint32_t slots = slot_count(plan.empty->runs); slots == kSlotCount) {
    env_.log.warning(
        "all keys are gone, because no running node has a current copy: the cluster starts EMPTY (locks are kept)");
  } else {
    env_.log.warning(concat("the keys of ", quantity_text(slots, "slot"),
                            " are gone, because no running node has a current copy: these slots restart empty"));
  }
}

void PlanLog::log_moves(const Mover::Plan& moves) const {
  if (moves.spreading)
    env_.log.info(moves.spreading->verb == RulesVerb::remove
                      ? "all keys are being spread, which switches sharding on"
                      : "the largest kinds of keys are being spread; chainring status names them");
  if (moves.withdraws) {
    env_.log.warning(
        "a planned change of chains timed out and was rolled back; it will be retried with a longer timeout");
  }
  if (moves.target && !ring_.target().empty()) env_.log.info("the placement of slots was recomputed");
}

void PlanLog::announce_spreading(const Mover& mover) {
  const bool is_coming = mover.spreader().finding().moves_keys() && !mover.progress().awaits_spreading;
  if (std::exchange(has_announced_spreading_, is_coming) || !is_coming) return;
  env_.log.info(concat("the home has outgrown its share of the memory, so keys will be spread in ",
                       duration_text(Spreader::kNotice), "; CONFIG SET auto-spread no prevents that"));
}

void PlanLog::log_lost_slots(const LeaseBook& leases, const KeptBook& kept) {
  uint32_t lost = 0, standing = 0;
  for (const protocol::TableRange& range : ring_.ranges()) {
    // The Reporter tells of slots that are on disks.
    if (ring_.stop().seal_of(range) != nullptr || ring_.stop().has_unsealed_log(range)) continue;
    const bool is_lost = ring_.lost(range);
    if (is_lost) lost += slot_count(range);
    if (!is_lost && stands_still(ring_, leases, range, env_.now.mono)) standing += slot_count(range);
  }
  if (standing != std::exchange(standing_slots_, standing) && standing > 0) {
    env_.log.error(concat(
        "no node is available for ", quantity_text(standing, "slot"),
        ": service resumes when one of their nodes returns with its data; chainring serve-empty lists these nodes"));
  }
  if (lost == std::exchange(lost_slots_, lost) || lost == 0) return;
  if (kept.may_have_any(ring_) && lost == kSlotCount) {
    env_.log.error(
        "every current copy of all slots is lost, but other nodes may have kept older copies: run chainring "
        "serve-older, or chainring serve-empty");
  } else if (lost < kSlotCount) {  // otherwise the cluster begins again by itself
    env_.log.error(concat(
        "every copy of ", quantity_text(lost, "slot"),
        " is lost: to serve them again without their keys, run chainring serve-empty, or set on-loss = \"empty\""));
  }
}

}  // namespace chainring::coordinator
