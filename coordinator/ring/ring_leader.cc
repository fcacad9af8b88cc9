#include "coordinator/ring/ring_leader.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::coordinator {

constexpr Micros kRecordProgressEvery = kMicrosPerSecond / 2;

RingLeader::RingLeader(const Environment& env, const RingState& ring, RaftGroup& group, const Peers& peers,
                       RingMemory& memory)
    : env_(env),
      ring_(ring),
      group_(group),
      peers_(peers),
      memory_(memory),
      planner_({.initial_nodes = static_cast<size_t>(env.settings.number(Setting::initial_nodes)),
                .settle_us = leases_.lease_us(),
                .repair_after_us = env.micros(Setting::repair_after_ms),
                .second_copy_us = kDoubtFor}) {
  ++memory_.leaderships;
  follow_count();
  schedule_checks();
}

// Input of the planners or of the barrier has changed.
void RingLeader::schedule_checks() {
  plan_due_ = barrier_due_ = rules_due_ = true;
  exits_due_ =
      !memory_.exits.empty();  // a member may have registered, or have inherited a lease, since its notice came
  group_.ask_for_turn();
}

void RingLeader::table_changed() {
  schedule_checks();
  health_.table_changed();
  change_meter_.follow(memory_.change_timer.last_step(), mover_.copied());
  seal_planner_.table_changed(env_.now.mono);
  barrier_.follow(ring_.stop().for_barrier(ring_.ranges()));
}

// A member's statement about itself. Returns nullopt for a statement about another member, because an incarnation
// speaks for itself alone [new-incarnation].
template <class Statement>
std::optional<Statement> RingLeader::statement_of(const Peer& peer, const protocol::Frame& frame) const {
  auto statement = frame.read<Statement>();
  if (!statement) {
    env_.log.warning(concat("node ", peer.who.id, " sent a malformed frame"));
    return std::nullopt;
  }
  const Member* member = ring_.members().find(peer.who.incarnation);
  if (member == nullptr || member->listed.id != statement->member) return std::nullopt;
  return statement;
}

void RingLeader::on_statement(const Peer& peer, const protocol::Frame& frame) {
  if (frame.type == FrameType::stopped) {
    const auto stopped = statement_of<protocol::Stopped>(peer, frame);
    if (stopped) barrier_.on_stopped(*stopped);
    barrier_due_ |= stopped.has_value();
  } else if (frame.type == FrameType::learned) {
    const auto learned = statement_of<protocol::Learned>(peer, frame);
    if (learned) mover_.on_learned(*learned);
    if (learned) change_meter_.on_learned(*learned);
  } else if (frame.type == FrameType::rules_checked) {
    const auto checked = statement_of<protocol::RulesChecked>(peer, frame);
    if (checked) rules_check_.on_statement(*checked);
    rules_due_ |= checked.has_value();
  }
}

void RingLeader::on_load_report(MemberId member, const protocol::NodeLoad& load) {
  plan_due_ |= mover_.on_load(member, load);
  plan_due_ |= load.census && mover_.spreader().on_census(*load.census, env_.now.mono);
  if (load.has(protocol::kAwaitsStillRing))
    mover_.hold_barriers(env_.now.mono + 2 * env_.micros(Setting::heartbeat_ms));
}

void RingLeader::on_health_report(MemberId member, const protocol::Heartbeat& heartbeat) {
  health_.on_heartbeat(member, heartbeat);
  plan_due_ |= kept_.on_report(ring_, member, heartbeat.applied, heartbeat.kept) && loss_planner_.has_unserved_slots();
}

void RingLeader::end_leases_of_exited() {
  if (health_.end_leases_of_exited()) schedule_checks();
  exits_due_ = false;
}

bool RingLeader::grant_lease(const Member& member, TableVersion applied) {
  if (log_book_.withholds_lease(member.listed.id)) return false;  // [log-behind]
  const bool is_first = !leases_.was_granted(member.listed.id);   // only with this lease does it count as running
  const MemberHealth::Grant grant = health_.grant_lease(member, applied);
  if (grant == MemberHealth::Grant::refused) return false;
  if (grant == MemberHealth::Grant::after_lapse || (is_first && scaler_.has_joiners())) schedule_checks();
  ++memory_.lease_grants;
  return true;
}

Spreading RingLeader::forecast_spreading(const RingState& ring, const TargetPlanner& targets) {
  Spreading spreading = mover_.spreader().forecast(ring, targets, env_.now.mono);
  if (spreading.lacks_figures) mover_.spreader().want_census(env_.now.mono);
  return spreading;
}

bool RingLeader::note_logs(const protocol::Heartbeat& newcomer) {
  const std::optional<CopyNotes> notes = copies_to_note(ring_, newcomer.name, newcomer.disk);
  const auto propose = [&](const auto& entry) { return group_.propose(entry).has_value(); };
  return notes && std::ranges::all_of(notes->logs, propose) &&
         (notes->final_saves.logs.empty() || propose(notes->final_saves));
}

void RingLeader::note_log_reports() {
  if (group_.is_pending(proposed_.logs)) return;
  for (const LogStateEntry& entry : log_book_.news()) {
    if (const auto index = group_.propose(entry)) proposed_.logs = *index;
  }
  if (const auto lengths = log_book_.take_lengths(env_.now.mono)) static_cast<void>(group_.propose(*lengths));
}

void RingLeader::advance(Millis lock_time) {
  mover_.follow_version(env_.version().current());
  health_.replicate_lease_length();
  note_log_reports();
  if (health_.check_lapses()) schedule_checks();
  if (health_.check_sick_hosts(plan_due_)) schedule_checks();
  const bool majority_ends = group_.majority_ends();
  plan_due_ |= std::exchange(majority_ends_, majority_ends) != majority_ends;
  planner_.skip_renewed_leases(leases_, env_.now.mono);
  if (plan_due_ || env_.now.mono >= next_plan()) propose_plan(lock_time);
  if (barrier_due_ || env_.now.mono >= barrier_.next_repeat()) advance_barrier();
  check_rules_change();
  measure_progress();
}

// It needs no timer, because heartbeats bring both the news and the turns.
void RingLeader::measure_progress() {
  const Micros now = env_.now.mono;
  if (!change_meter_.is_due(now) || !mover_.targets().has_heard_all(ring_, leases_, now)) return;
  const bool waits = ring_.reshard().paused() || !mover_.progress().trouble.empty() || start_planner_.holds_moves();
  if (mover_.progress().awaits_spreading && ring_.is_moving_keys() && !ring_.is_unsharded())
    change_meter_.on_keys_spread(rules_progress().keys_moved, ring_.key_move().keys);
  change_meter_.sample(ring_, mover_.targets().memory(), mover_.copied(), waits, now);
  if (!exists_in<ProgressEntry>(env_.version().current()) || now < record_progress_at_) return;
  const ProgressEntry entry{ring_.target_revision(), change_meter_.progress()};
  if (entry.placement_revision != ring_.placement_revision() || entry.progress == ring_.reshard().done().progress)
    return;
  if (group_.is_pending(proposed_.progress) || ring_.slots_left() == 0) return;
  record_progress_at_ = now + kRecordProgressEvery;
  if (const auto index = group_.propose(entry)) proposed_.progress = *index;
}

Micros RingLeader::next_tick() const {
  const Micros plan = group_.is_pending(proposed_.plan) ? kNever : next_plan();
  const Micros rules = group_.is_pending(proposed_.rules) ? kNever : rules_check_.next_check();
  return std::min({plan, rules, health_.next_check(), barrier_.next_repeat(), memory_.orderly_stop.next_check()});
}

void RingLeader::follow_count() {
  if (memory_.count_read_at != kNever) plan_due_ |= scaler_.on_count(memory_.count, memory_.count_read_at);
}

void RingLeader::advance_barrier() {
  barrier_due_ = false;
  if (!barrier_.open()) return;
  const Barrier::Advice advice =
      barrier_.advance(env_.now.mono, [&](MemberId id) { return leases_.lapsed(id, env_.now.mono); });
  for (const auto& [member, level] : advice.levels) {
    const Member* donor = ring_.member(member);
    const ConnId conn = donor == nullptr ? kNoConn : peers_.link_of(donor->listed.incarnation);
    if (conn != kNoConn) env_.send(conn, FrameType::level, level);
  }
  renew(advice.renew);
  if (advice.activate.empty() || group_.is_pending(proposed_.activation)) return;
  for (const Epoch epoch : advice.activate) {
    const auto index =
        seal_planner_.seals(epoch, env_.now.mono)
            ? group_.propose(SealEntry{epoch, static_cast<uint32_t>(env_.random.next()), group_.clock().at(env_.now)})
            : group_.propose(ActivationEntry{epoch});
    if (index) {
      proposed_.activation = *index;
    } else {
      barrier_due_ = true;  // Raft is too busy: the next turn tries again
    }
  }
}

// Intends the same chains again under the next epoch, which excludes everything that was sent under the open one.
void RingLeader::renew(const std::vector<IntendedRun>& runs) {
  if (runs.empty() || group_.is_pending(proposed_.plan)) return;  // judged again when the plan has been applied
  const IntentionEntry entry{.runs = runs, .planned_on = ring_.ranges_version()};
  if (const auto index = group_.propose(entry)) {
    proposed_.plan = *index;
  } else {
    barrier_due_ = true;
  }
}

void RingLeader::check_rules_change() {
  if (group_.is_pending(proposed_.rules)) return;  // checked again when it has been applied
  if (!std::exchange(rules_due_, false) && env_.now.mono < rules_check_.next_check()) return;
  const std::optional<RulesOutcomeEntry> outcome = rules_check_.decide(ring_, leases_, env_.now.mono, pattern_verdict_);
  if (!outcome) return;
  rules_due_ = true;  // an outcome that was not accepted or changed nothing is decided again
  if (ring_.key_move().phase == protocol::RulesPhase::prepare) {
    health_.on_key_move(outcome->estimate.bytes);
    mover_.spreader().on_key_move_decided(without_names_of_keys(outcome->refusal), env_.now.mono);
  }
  if (const auto index = group_.propose(*outcome)) proposed_.rules = *index;
}

// ---- plans ----------------------------------------------------------------------------------------------------------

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
  if (last) plan_log_.log_plan(plan);
  // Moves are planned only when nothing is urgent, and when it is settled which nodes are in the ring.
  if (!plan.states && !plan.intention && !start_planner_.holds_moves() && !propose_scaling()) {
    const Mover::Plan moves = mover_.plan(ring_, leases_, env_.now.mono);
    propose_part(moves.target);
    propose_part(moves.goals);
    propose_part(moves.intention);
    propose_part(moves.spreading);
    if (last) plan_log_.log_moves(moves);
    plan_log_.announce_spreading(mover_);
  }
  // Absent members may be gone when the states are applied, and lost slots may restart empty after a load.
  if (!plan.states && !start_planner_.holds_moves()) log_lost_slots();
  if (last) proposed_.plan = *last;
}

void RingLeader::log_lost_slots() {
  if (peers_.name_claims().any_waits(env_.now.mono)) {  // a node is about to come back, and what it held is lost then
    plan_due_ = true;
    return;
  }
  plan_log_.log_lost_slots(leases_, kept_);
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
  plan_log_.log_loss(plan);
  return true;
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

void RingLeader::check_orderly_stop() {
  if (group_.is_pending(proposed_.lapse) || !memory_.orderly_stop.lapsed(leases_, env_.now.mono)) return;
  if (const auto index = group_.propose(StopLapsedEntry{})) {
    proposed_.lapse = *index;
    env_.log.warning("shutdown abandoned: nodes are still running; failure detection resumed");
  }
}

}  // namespace chainring::coordinator
