// The leader's work on the ring (docs/design/ring-changes.md). It gives members' statements to the pure deciders of
// this folder, and proposes what they decide. It lives for one term, and RingMemory has what lasts longer
// [state-of-a-term].
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "coordinator/group/peers.h"
#include "coordinator/health/member_health.h"
#include "coordinator/ring/barrier.h"
#include "coordinator/ring/change_meter.h"
#include "coordinator/ring/log_book.h"
#include "coordinator/ring/loss_planner.h"
#include "coordinator/ring/plan_log.h"
#include "coordinator/ring/planner.h"
#include "coordinator/ring/ring_memory.h"
#include "coordinator/ring/rules_check.h"
#include "coordinator/ring/scaler.h"
#include "coordinator/ring/seal_planner.h"
#include "coordinator/ring/start_planner.h"
#include "peer/silent_leader.h"

namespace chainring::coordinator {

// When slots last restarted empty without an operator; kNever: not known [loss-recorded].
struct BeganEmpty {
  Micros at = kNever;
  uint32_t slots = 0;
};

class RingLeader {
 public:
  RingLeader(const Environment& env, const RingState& ring, RaftGroup& group, const Peers& peers, RingMemory& memory);

  void on_founded() { health_.on_founded(); }
  void table_changed();
  // A member's statement about itself. Frames of other types are ignored: a later version may say more.
  // REQUIRES: RaftGroup::ready().
  void on_statement(const Peer& peer, const protocol::Frame& frame);
  void on_room_report(MemberId member, protocol::CopyRoom room) { plan_due_ |= mover_.on_room_report(member, room); }
  void on_load_report(MemberId member, const protocol::NodeLoad& load);
  void on_join_report(const Member& member, bool joins, uint32_t workers) {
    plan_due_ |= scaler_.on_report(member, joins, workers);
  }
  void follow_count();  // RingMemory has a new reading of the count file
  void on_workers_report(MemberId member, uint32_t workers) {
    if (ring_.ranges().empty()) plan_due_ |= planner_.note_workers(member, workers);
  }
  void on_disk_report(MemberId member, const protocol::DiskReport& report) {
    plan_due_ |= mover_.on_reload_report(member, report.reloads);
    plan_due_ |= seal_planner_.on_report(member, report, env_.now.mono);
  }
  void on_log_report(MemberId member, const protocol::LogReport& report) { log_book_.on_report(member, report); }
  // Proposes a note of the copies that a new process has found. Returns false if the process must not be
  // registered yet [log-noted-first].
  [[nodiscard]] bool note_logs(const protocol::Heartbeat& newcomer);
  void on_router_report(const protocol::Subscribe& report) { health_.on_router_report(report); }
  // The parts of a heartbeat that tell of other members, and of kept copies.
  void on_health_report(MemberId member, const protocol::Heartbeat& heartbeat);
  void on_name_claimed(MemberId holder) { health_.on_name_claimed(holder); }

  void on_exit() { exits_due_ = true; }  // RingMemory has a new exit [early-failover]
  [[nodiscard]] bool has_exited(const Member& member) const { return health_.has_exited(member); }
  // Whether end_leases_of_exited() may have work.
  [[nodiscard]] bool exits_due() const { return exits_due_; }
  void end_leases_of_exited();  // see MemberHealth

  // Each turn. REQUIRES: RaftGroup::ready().
  void check_orderly_stop();
  void on_pattern_verdict(const PatternVerdict& verdict) {
    if (verdict == pattern_verdict_) return;
    pattern_verdict_ = verdict;
    rules_due_ = true;
  }
  void advance(Millis lock_time);
  [[nodiscard]] Micros next_tick() const;

  // See MemberHealth::grant_lease(). Returns whether the member has got a lease.
  [[nodiscard]] bool grant_lease(const Member& member, TableVersion applied);
  // See Spreader::forecast(). It asks for the census that it lacks.
  [[nodiscard]] Spreading forecast_spreading(const RingState& ring, const TargetPlanner& targets);
  void deny_leases(const std::vector<MemberId>& gone, raft::Index by) { health_.deny_leases(gone, by); }

  [[nodiscard]] const LeaseBook& leases() const { return leases_; }
  [[nodiscard]] const SealPlanner& seal_planner() const { return seal_planner_; }
  [[nodiscard]] const LogBook& log_book() const { return log_book_; }
  [[nodiscard]] const StartPlanner& start_planner() const { return start_planner_; }
  [[nodiscard]] const KeptBook& kept() const { return kept_; }
  [[nodiscard]] const SickHosts& sick_hosts() const { return health_.sick_hosts(); }
  [[nodiscard]] const Mover& mover() const { return mover_; }
  [[nodiscard]] const Scaler& scaler() const { return scaler_; }
  [[nodiscard]] bool is_scaling_proposed() const { return group_.is_pending(proposed_.scale); }
  [[nodiscard]] const ChangeMeter& change_meter() const { return change_meter_; }
  [[nodiscard]] const ChangeTimer& change_timer() const { return memory_.change_timer; }
  [[nodiscard]] BeganEmpty began_empty() const;
  // The age of a time in the LossRecord; nullopt for 0.
  [[nodiscard]] std::optional<Millis> age_of(Millis recorded) const;
  [[nodiscard]] RulesCheck::Progress rules_progress() const { return rules_check_.progress(ring_); }

 private:
  // The last entry of each kind. The next one waits until it is applied.
  struct Proposed {
    raft::Index plan = 0;
    raft::Index activation = 0;
    raft::Index lapse = 0;  // takes an orderly stop back
    raft::Index rules = 0;  // the outcome of a change of the rules
    raft::Index logs = 0;   // the state of an append-only log
    raft::Index scale = 0;  // also counts as a plan
    raft::Index progress = 0;
  };

  template <class Statement>
  [[nodiscard]] std::optional<Statement> statement_of(const Peer& peer, const protocol::Frame& frame) const;
  void schedule_checks();
  void note_log_reports();
  void measure_progress();
  void advance_barrier();
  void renew(const std::vector<IntendedRun>& runs);
  void check_rules_change();

  [[nodiscard]] Micros next_plan() const;
  [[nodiscard]] std::optional<raft::Index> propose_stop();
  void propose_plan(Millis lock_time);
  [[nodiscard]] bool propose_loss();
  [[nodiscard]] bool propose_scaling();
  void log_lost_slots();

  const Environment& env_;
  const RingState& ring_;
  RaftGroup& group_;
  const Peers& peers_;
  RingMemory& memory_;
  MemberHealth health_{env_, ring_, group_, peers_, memory_.exits, memory_.handovers, memory_.sickness};
  const LeaseBook& leases_ = health_.leases();
  Barrier barrier_{env_.micros(Setting::heartbeat_ms), ring_.stop().for_barrier(ring_.ranges())};
  Planner planner_;
  SealPlanner seal_planner_{ring_, leases_, memory_.node_endings};
  LogBook log_book_{ring_, env_.now.mono};
  StartPlanner start_planner_{ring_, leases_, seal_planner_};
  const Micros routers_follow_at_ = env_.now.mono + peer::kSilentHeartbeatsMax * env_.micros(Setting::heartbeat_ms);
  Mover mover_{ring_.members().last_id(), ring_.ranges().empty() ? 0 : routers_follow_at_};
  Scaler scaler_{{.has_count_file = !env_.settings.text(Setting::node_count_file).empty(),
                  .has_initial_nodes = env_.settings.number(Setting::initial_nodes) != 0}};
  ChangeMeter change_meter_;
  KeptBook kept_;
  LossPlanner loss_planner_{ring_,
                            leases_,
                            start_planner_,
                            kept_,
                            {.empty_on_loss = env_.settings.text(Setting::on_loss) == "empty",
                             .patience = std::max(env_.micros(Setting::repair_after_ms), leases_.length()),
                             .empties_pure_cache = env_.settings.text(Setting::on_loss) != "wait"}};
  RulesCheck rules_check_{memory_.rules_change, env_.now.mono};
  PlanLog plan_log_{env_, ring_};
  PatternVerdict pattern_verdict_;
  Proposed proposed_;
  Micros record_progress_at_ = 0;
  bool majority_ends_ = false;  // as of the last turn
  bool exits_due_ = false;
  bool plan_due_ = false;
  bool barrier_due_ = false;
  bool rules_due_ = false;
};

}  // namespace chainring::coordinator
