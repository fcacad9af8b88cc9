// What all processes share: scripts and functions [shared-scripts], what clients set for all at a router
// [shared-settings], the users [shared-users], the requests that are refused after a crash [crash-once], and what an
// import asks for [import-holds-expiry, tokens-go-on]. The leader proposes the commands, and sends the outcome to nodes
// and routers.
//
// **[pause-ends-at-restart]** A restart of the whole cluster ends CLIENT PAUSE, as a restart of Redis does. A restart
// of the coordinators, or a rolling restart of the nodes, leaves the pause in force.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <deque>
#include <map>

#include "coordinator/health/lease.h"
#include "coordinator/requests/propagation.h"
#include "coordinator/requests/replies.h"
#include "coordinator/requests/script_feed.h"
#include "coordinator/requests/user_feed.h"
#include "session/quarantine/quarantine.h"

namespace chainring::coordinator {

// What all processes share at this lock time, without a pause.
[[nodiscard]] protocol::Shared shared_of(const State& state, Millis lock_time);

class SharedRequests {
 public:
  SharedRequests(const Environment& env, const State& state, RaftGroup& group, Peers& peers, Replies& replies,
                 const LeaseBook& leases, const LockService& locks, UserFeed& user_feed)
      : env_(env),
        state_(state),
        group_(group),
        peers_(peers),
        replies_(replies),
        locks_(locks),
        user_feed_(user_feed),
        propagation_(env, state, peers, replies, leases, user_feed) {}

  [[nodiscard]] static bool takes(const protocol::CommandSpec& command);
  // REQUIRES: takes() the command.
  void run(LeaderRequest request);
  // Proposes the next report that this coordinator has heard and the log lacks, or the removal of expired reports.
  void replicate_crashes(const session::Quarantine& heard);
  void applied(raft::Index index, const RequestOutcome& outcome);
  void end_pause_after_restart();       // in each turn
  void end_lapsed_hold();               // in each turn
  void change_users();                  // in each turn
  void tick() { propagation_.tick(); }  // answers the commands whose change all processes know
  [[nodiscard]] Micros next_tick() const;
  void abort_requests();  // at the end of the term
  // Reads of the scripts wait for a round that confirms the leadership. These three are as in LockService.
  [[nodiscard]] uint64_t take_round() {
    return std::exchange(asked_read_, last_read_) == last_read_ || reads_.empty() ? 0 : last_read_;
  }
  void confirmed(uint64_t round);
  void lost() { asked_read_ = 0; }

  // With the scripts that a node has asked for at that time of its own.
  void send(ConnId conn, Micros asked_at = 0, const std::vector<std::string>& wanted_scripts = {});
  // Sends a node the functions and scripts if its copy is outdated, unless too many bytes were sent of late.
  void send_kept_scripts(ConnId conn);
  // Whether the registration of this node has to wait until all users are switched off [users-missed].
  [[nodiscard]] bool locks_out_for(const protocol::Heartbeat& newcomer);
  // Call it with the value of evict-only that a node has reported. It replicates what all values have in common.
  void agree_on_eviction(std::string_view reported);

 private:
  // The memory of requests whose entries are not applied yet, and what they will add to the state [state-fits].
  struct Pending {
    uint64_t request_bytes = 0;
    uint64_t growth_bytes = 0;
  };
  struct Proposed {
    LeaderRequest request;
    Pending pending;
  };

  struct Read {
    uint64_t number = 0;
    Origin origin;
    std::string reply;
  };

  template <class Entry>
  raft::Index propose(LeaderRequest request, Result<Entry> entry);
  void answer(const LeaderRequest& request, const RequestOutcome& outcome);
  [[nodiscard]] Result<UsersEntry> plan_users(const LeaderRequest& request) const;
  [[nodiscard]] bool has_user_change_due() const { return !user_changes_.empty() && !group_.is_pending(users_index_); }
  [[nodiscard]] bool has_no_room() const;  // for the bytes of a further request
  void broadcast();
  [[nodiscard]] const protocol::RunningFunction* longest_function() const;

  const Environment& env_;
  const State& state_;
  RaftGroup& group_;
  Peers& peers_;
  Replies& replies_;
  const LockService& locks_;
  UserFeed& user_feed_;
  Propagation propagation_;
  std::deque<LeaderRequest> user_changes_;  // they wait, because each is worked out from the result of the one before
  std::map<raft::Index, Proposed> proposed_;
  std::deque<Read> reads_;
  uint64_t last_read_ = 0;
  uint64_t asked_read_ = 0;  // the last one for which a round has begun
  Pending pending_;          // of all these
  uint64_t sent_revision_ = state_.shared_revision();
  protocol::ScriptsVersion sent_scripts_ = state_.scripts().version();
  ScriptFeed script_feed_;
  raft::Index lockout_index_ = 0;   // of the entry that locks_out_for() has proposed
  raft::Index unpause_index_ = 0;   // of the entry that end_pause_after_restart() has proposed
  raft::Index scope_index_ = 0;     // of the entry that agree_on_eviction() has proposed
  raft::Index users_index_ = 0;     // of the last change of users
  raft::Index lapse_index_ = 0;     // of the entry that end_lapsed_hold() has proposed
  raft::Index proposed_crash_ = 0;  // the last entry of replicate_crashes()
};

}  // namespace chainring::coordinator
