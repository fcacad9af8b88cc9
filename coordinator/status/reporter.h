// Gathers what the leader says of the cluster: RING STATUS, and what HTTP shows. It lives for one term.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "coordinator/locks/lock_service.h"
#include "coordinator/ring/ring_leader.h"
#include "coordinator/state/state.h"
#include "coordinator/status/load.h"
#include "coordinator/status/log_events.h"
#include "coordinator/status/redlock_hint.h"
#include "coordinator/status/standby_status.h"
#include "session/clients.h"

namespace chainring::coordinator {

class Reporter {
 public:
  Reporter(const Environment& env, const State& state, RaftGroup& group, const Peers& peers, const RingLeader& leader,
           const LockService& locks)
      : env_(env), state_(state), group_(group), peers_(peers), leader_(leader), locks_(locks) {}

  [[nodiscard]] StatusFacts status_facts(Millis lock_time) const;  // REQUIRES: RaftGroup::ready()
  // For RING STATUS. It also has the warning that HTTP must not show. REQUIRES: RaftGroup::ready().
  [[nodiscard]] StatusReport report_after_login(Millis lock_time) const;
  // The number of workers of this node, as those report it that have a link to this coordinator; 0: none of them has.
  [[nodiscard]] uint32_t workers_of(std::string_view node) const;
  [[nodiscard]] std::optional<LogWait> waits_for_logs() const;  // REQUIRES: RaftGroup::ready()
  [[nodiscard]] protocol::CountList most_awaited_locks() const { return locks_.most_awaited(); }
  void metrics(MetricsWriter& out) const;  // REQUIRES: RaftGroup::ready()
  // REQUIRES: RaftGroup::ready().
  [[nodiscard]] const std::string& status(StatusKind kind, Millis lock_time);
  void tick(Millis lock_time);  // in each turn of the leader

 private:
  void log_stop();  // how saving and loading get on
  void add_credentials(StatusFacts& facts) const;
  void add_health(StatusFacts& facts) const;  // users, secrets and certificates
  [[nodiscard]] CoordinatorStatus status_of(const ListedCoordinator& listed) const;

  const Environment& env_;
  const State& state_;
  RaftGroup& group_;
  const Peers& peers_;
  const RingLeader& leader_;
  const LockService& locks_;
  const RingState& ring_ = state_.ring();
  LoadHistory history_;
  RedlockHint redlock_;
  StandbyWatch standby_;
  LogEvents log_events_{ring_, leader_.log_book(), env_.log};
  std::array<protocol::CachedStatus, kStatusKinds> cached_;
  std::string stop_logged_;
  TableVersion stop_logged_for_ = 0;
  Micros stop_logged_at_ = 0;
};

}  // namespace chainring::coordinator
