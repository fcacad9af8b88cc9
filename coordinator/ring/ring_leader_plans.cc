// The part of RingLeader that asks the planners in their order, and proposes and logs their plans.
#include <algorithm>

#include "base/quantity.h"
#include "base/text.h"
#include "coordinator/ring/ring_leader.h"

namespace chainring::coordinator {

Micros RingLeader::next_plan() const {
  const Micros moves = start_planner_.holds_moves() ? kNever : std::min(mover_.next_check(), scaler_.next_check());
  return std::min({planner_.next_check(), start_planner_.next_check(), loss_planner_.next_check(), moves});
}

void RingLeader::propose_plan(Millis lock_time) {
  if (group_.is_pending(proposed_.plan)) return;  // checked again when it has been applied
  if (const auto index = propose_stop()) {
    proposed_.plan = *index;
    return;
  }
  plan_due_ = false;
  Plan plan = planner_.plan(ring_, leases_, env_.now.mono, lock_time);
  StartPlanner::Plan from_disk;
  if (!plan.states && !plan.intention) {
    from_disk = start_planner_.plan(env_.now.mono);
    plan.intention = seal_planner_.plan(env_.now.mono);
    if (!plan.intention) plan.intention = from_disk.intention;
  }
  if (from_disk.ends_at != 0 && group_.clock().at(env_.now) < from_disk.ends_at)
    group_.clock().follow(from_disk.ends_at, env_.now.mono);  // what had expired stays so
  if (from_disk.start) from_disk.start->time = group_.clock().at(env_.now);
  if (!plan.states && !plan.intention && !from_disk.start && propose_loss()) return;
  std::optional<raft::Index> last;
  const auto propose_part = [&](const auto& part) {
    if (!part) return;
    plan_due_ = true;  // an entry that was not accepted or changed nothing is planned again
    if (const auto index = group_.propose(*part)) last = index;
  };
  propose_part(plan.states);
  propose_part(from_disk.start);
  propose_part(plan.intention);
  const std::optional<SavedEntry> saves = seal_planner_.news();
  if (saves) propose_part(log_book_.lengths_of(*saves));
  propose_part(saves);
  if (last) deny_leases(plan.gone, *last);
  if (last) log_plan(plan);
  // Moves are planned only when nothing is urgent, and when it is settled which nodes are in the ring.
  if (!plan.states && !plan.intention && !start_planner_.holds_moves() && !propose_scaling()) {
    const Mover::Plan moves = mover_.plan(ring_, leases_, env_.now.mono);
    propose_part(moves.target);
    propose_part(moves.goals);
    propose_part(moves.intention);
    propose_part(moves.spreading);
    if (last) log_moves(moves);
    announce_spreading();
  }
  // Absent members may be gone when the states are applied, and lost slots may restart empty after a load.
  if (!plan.states && !start_planner_.holds_moves()) log_lost_slots();
  if (last) proposed_.plan = *last;
}

// Returns whether members or slots are to be given up.
bool RingLeader::propose_loss() {
  const bool is_cache = is_pure_cache(ring_, mover_.targets().memory());
  LossPlanner::Plan plan = loss_planner_.plan(env_.now.mono, is_cache);
  if (plan.empty && !is_cache) plan.empty->lost_at = group_.clock().at(env_.now);
  std::optional<raft::Index> index;
  const auto propose = [&](const auto& part) {
    if (part) index = group_.propose(*part);
    return part.has_value();
  };
  if (!propose(plan.end_of_stop) && !propose(plan.given_up) && !propose(plan.recovered_logs) && !propose(plan.empty))
    return false;
  plan_due_ = true;  // an entry that was not accepted or changed nothing is planned again
  if (!index) return true;
  proposed_.plan = *index;
  if (plan.given_up) deny_leases(plan.given_up->gone, *index);
  log_loss(plan);
  return true;
}

void RingLeader::log_loss(const LossPlanner::Plan& plan) {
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

std::optional<Millis> RingLeader::age_of(Millis recorded) const {
  if (recorded == 0) return std::nullopt;
  return std::max<Millis>(0, group_.clock().at(env_.now) - recorded);
}

BeganEmpty RingLeader::began_empty() const {
  const std::optional<Millis> age = age_of(ring_.losses().emptied_at);
  return age ? BeganEmpty{env_.now.mono - *age * kMicrosPerMilli, ring_.losses().emptied_slots} : BeganEmpty{};
}

// Returns whether nodes are to be added or removed.
bool RingLeader::propose_scaling() {
  const std::optional<ScaleEntry> entry = scaler_.plan(ring_, leases_, env_.now.mono);
  if (!entry) return false;
  plan_due_ = true;  // an entry that was not accepted or changed nothing is planned again
  const auto index = group_.propose(*entry);
  if (!index) return true;
  proposed_.plan = proposed_.scale = *index;
  for (const ScaleEntry::Step& step : entry->steps) {
    const bool adds = step.verb == ReshardVerb::add || step.verb == ReshardVerb::add_workers;
    env_.log.info(adds ? concat("adding node ", step.name, " to the ring, because it has join yes")
                       : concat("removing node ", step.name,
                                " from the ring, because it is beyond the wanted count of ", scaler_.count().nodes));
  }
  return true;
}

std::optional<raft::Index> RingLeader::propose_stop() {
  if (seal_planner_.stop_is_due(majority_ends_, env_.now.mono)) {
    env_.log.info(concat(majority_ends_ ? "most coordinators" : "all nodes",
                         " were asked to exit: the whole cluster shuts down gracefully"));
    return group_.propose(StopEntry{});
  }
  if (const uint32_t slots = seal_planner_.slots_for_crash_seal(); slots > 0) {
    env_.log.info(
        concat("all nodes of ", slots, " slots have ended without a leader's seal; these slots are loaded from disk"));
    const Millis time = std::max(group_.clock().at(env_.now), ring_.stop().time_on_disks());
    return group_.propose(CrashSealEntry{static_cast<uint32_t>(env_.random.next()), time});
  }
  if (!seal_planner_.stop_is_over(majority_ends_, env_.now.mono)) return std::nullopt;
  env_.log.info("resuming after a graceful shutdown: nodes that hold or have loaded slots serve them again");
  return group_.propose(StopLapsedEntry{});
}

void RingLeader::log_moves(const Mover::Plan& moves) {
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

// [spread-again]
void RingLeader::announce_spreading() {
  const bool is_coming = mover_.spreader().finding().moves_keys() && !mover_.progress().awaits_spreading;
  if (std::exchange(has_announced_spreading_, is_coming) || !is_coming) return;
  env_.log.info(concat("the home has outgrown its share of the memory, so keys will be spread in ",
                       duration_text(Spreader::kNotice), "; CONFIG SET auto-spread no prevents that"));
}

void RingLeader::check_orderly_stop() {
  if (group_.is_pending(proposed_.lapse) || !memory_.orderly_stop.lapsed(leases_, env_.now.mono)) return;
  if (const auto index = group_.propose(StopLapsedEntry{})) {
    proposed_.lapse = *index;
    env_.log.warning("shutdown abandoned: nodes are still running; failure detection resumed");
  }
}

void RingLeader::log_plan(const Plan& plan) {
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

void RingLeader::log_lost_slots() {
  if (peers_.name_claims().any_waits(env_.now.mono)) {  // a node is about to come back, and what it held is lost then
    plan_due_ = true;
    return;
  }
  uint32_t lost = 0, standing = 0;
  for (const protocol::TableRange& range : ring_.ranges()) {
    // The Reporter tells of slots that are on disks.
    if (ring_.stop().seal_of(range) != nullptr || ring_.stop().has_unsealed_log(range)) continue;
    const bool is_lost = ring_.lost(range);
    if (is_lost) lost += slot_count(range);
    if (!is_lost && stands_still(ring_, leases_, range, env_.now.mono)) standing += slot_count(range);
  }
  if (standing != std::exchange(standing_slots_, standing) && standing > 0) {
    env_.log.error(concat(
        "no node is available for ", quantity_text(standing, "slot"),
        ": service resumes when one of their nodes returns with its data; chainring serve-empty lists these nodes"));
  }
  if (lost == std::exchange(lost_slots_, lost) || lost == 0) return;
  if (kept_.may_have_any(ring_) && lost == kSlotCount) {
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
