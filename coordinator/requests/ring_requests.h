// RING: operators' questions, and their changes of the ring and of the placement rules [agreed-slot].
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>

#include "coordinator/requests/replies.h"
#include "coordinator/status/reporter.h"

namespace chainring::coordinator {

class RingRequests {
 public:
  RingRequests(const Environment& env, const State& state, RaftGroup& group, const Peers& peers, RingLeader& leader,
               const Reporter& reporter, Replies& replies)
      : env_(env),
        state_(state),
        group_(group),
        peers_(peers),
        leader_(leader),
        reporter_(reporter),
        replies_(replies) {}

  // REQUIRES: a subcommand of RING other than RECOVER, COORDINATOR, RESTART and UPGRADE.
  void run(const LeaderRequest& request, Millis lock_time);
  // The operator is answered when the entry is applied, or at once when Raft does not take it.
  std::optional<raft::Index> propose(const Origin& origin, const auto& entry) {
    const auto index = group_.propose(entry);
    if (index) proposed_.emplace(*index, origin);
    if (!index) replies_.answer(origin, ReplyStatus::bounced, {});
    return index;
  }
  void applied(raft::Index index, const std::optional<RequestOutcome>& outcome);
  void on_rules_outcome(const RulesOutcomeEntry& outcome);
  void tick();
  [[nodiscard]] Micros next_tick() const;
  void resign();
  // Returns true once, when RING SHUTDOWN RESTART has been answered with OK [restart-in-order].
  [[nodiscard]] bool take_restart_due() { return std::exchange(restart_due_, false); }

 private:
  // A request of an operator that is answered when the change of the placement rules has ended.
  struct PendingRulesReply {
    Origin origin;
    TableVersion change = 0;
    Micros until = 0;
  };

  // A RING SHUTDOWN that is answered when the nodes have saved.
  struct Stopper {
    Origin origin;
    bool restarts = false;
  };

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
  const RingState& ring_ = state_.ring();
  std::map<raft::Index, Origin> proposed_;
  std::map<raft::Index, Stopper> stoppers_;
  Micros tell_at_ = 0;  // when the routers of waiting requests are next told to wait on
  bool restart_due_ = false;
  bool has_ordered_restart_ = false;  // this process is about to exit
  std::vector<PendingRulesReply> pending_rules_replies_;
};

}  // namespace chainring::coordinator
