#include "coordinator/ring/ring_leader.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::coordinator {

// The longest time until a node of a recovered cluster reaches a coordinator: half a second between two attempts, and
// the handshake.
constexpr Micros kFoundAgain = kMicrosPerSecond;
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
  if (ring_.longest_lease() > leases_.length()) {
    env_.log.info(concat("an earlier leader granted longer leases, so no node counts as failed for the next ",
                         ring_.longest_lease() / kMicrosPerMilli, " ms"));
  }
  witnesses_.follow(ring_);
  follow_count();
  schedule_checks();
}

// The members of a recovered cluster may hold leases that this leader does not know of.
void RingLeader::on_founded() { leases_ = inherited_leases(kFoundAgain); }

LeaseBook RingLeader::inherited_leases(Micros patience) const {
  return {env_.micros(Setting::lease_ms), env_.micros(Setting::drift_margin_ms), ring_, env_.now.mono, patience};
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
  witnesses_.follow(ring_);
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
  replicate_lease_length();
  note_log_reports();
  check_lapses();
  check_sick_hosts();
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
  return std::min({plan, rules, lapses_.next_check(), barrier_.next_repeat(), memory_.orderly_stop.next_check()});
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
    sick_hosts_.on_key_move(outcome->estimate.bytes);
    mover_.spreader().on_key_move_decided(without_names_of_keys(outcome->refusal), env_.now.mono);
  }
  if (const auto index = group_.propose(*outcome)) proposed_.rules = *index;
}

}  // namespace chainring::coordinator
