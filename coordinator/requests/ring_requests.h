// RING: operators' questions, and their changes of the ring and of the placement rules [agreed-slot].
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>

#include "coordinator/requests/replies.h"
#include "coordinator/status/reporter.h"
#include "coordinator/status/reshard_plan.h"

namespace chainring::coordinator {

// Restarts that an operator has been promised. The term may end before they are carried out [state-of-a-term].
struct PromisedRestarts {
  bool own_is_due = false;      // RING RESTART has named this process
  bool cluster_is_due = false;  // RING SHUTDOWN RESTART has been answered with OK [restart-in-order]
  bool has_cluster = false;     // the same, but it stays set until this process exits
};

class RingRequests {
 public:
  RingRequests(const Environment& env, const State& state, RaftGroup& group, const Peers& peers, RingLeader& leader,
               const Reporter& reporter, Replies& replies, PromisedRestarts& restarts)
      : env_(env),
        state_(state),
        group_(group),
        peers_(peers),
        leader_(leader),
        reporter_(reporter),
        replies_(replies),
        restarts_(restarts) {}

  // REQUIRES: a subcommand of RING other than HELP, RECOVER, COORDINATOR, RESTART and UPGRADE.
  void run(const LeaderRequest& request, Millis lock_time);
  // The operator is answered when the entry is applied, or at once when Raft does not take it.
  std::optional<raft::Index> propose(const Origin& origin, const auto& entry) {
    const auto index = group_.propose(entry);
    if (index) proposed_.emplace(*index, Asker{origin});
    if (!index) replies_.answer(origin, ReplyStatus::bounced, {});
    return index;
  }
  void applied(raft::Index index, const std::optional<RequestOutcome>& outcome);
  void on_rules_outcome(const RulesOutcomeEntry& outcome);
  void tick();
  [[nodiscard]] Micros next_tick() const;
  void abort_requests();  // at the end of the term

 private:
  struct Asker {
    Origin origin;
    bool reads_all_keys = false;  // set only for a change of the rules, whose refusal may name keys
  };

  // A request of an operator that is answered when the change of the placement rules has ended.
  struct PendingRulesReply : Asker {
    TableVersion change = 0;
    Micros until = 0;
  };

  // A RING SHUTDOWN that is answered when the nodes have saved.
  struct Stopper {
    Origin origin;
    bool restarts = false;
  };

  [[nodiscard]] ReshardEntry resolved(const ReshardEntry& change) const;
  [[nodiscard]] SpreadingForecast spreading_forecast() const;
  [[nodiscard]] bool choose_spread_kinds(RulesEntry& homecoming) const;
  void reshard(const LeaderRequest& request, ReshardEntry change);
  void shut_down(const Origin& origin, std::span<const std::string_view> args);
  void answer_stoppers(bool tells);
  [[nodiscard]] bool may_plan_loss(const LeaderRequest& request);
  void propose_loss(const LeaderRequest& request, auto entry);
  void serve_empty(const LeaderRequest& request, std::span<const std::string_view> args);
  void serve_older(const LeaderRequest& request, std::span<const std::string_view> args);
  void run_rules(const LeaderRequest& request, std::span<const std::string_view> args);

  const Environment& env_;
  const State& state_;
  RaftGroup& group_;
  const Peers& peers_;
  RingLeader& leader_;
  const Reporter& reporter_;
  Replies& replies_;
  PromisedRestarts& restarts_;
  const RingState& ring_ = state_.ring();
  std::map<raft::Index, Asker> proposed_;
  std::map<raft::Index, Stopper> stoppers_;
  Micros tell_at_ = 0;  // when the routers of waiting requests are next told to wait on
  std::vector<PendingRulesReply> pending_rules_replies_;
};

}  // namespace chainring::coordinator
