// Proposes the first entry of a cluster, and later the leader's settings. With RING RECOVER an empty group founds the
// next generation of a cluster that has lost all its coordinators [next-generation]. So does a group that has
// bootstrapped a new cluster meanwhile [recovery-replaces].
//
// **[founding-rules]** A cluster gets the setting `placement-rules` once, in the log entry that bootstraps it. So no
// restart, upgrade or replay of the log changes its rules, and a recovered cluster has the rules of its cluster map.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>

#include "coordinator/requests/recovery.h"
#include "coordinator/requests/ring_requests.h"

namespace chainring::coordinator {

// The newest of what processes have stated of their clusters, for a recovery. Each link is asked only once, so this
// outlasts a term [state-of-a-term].
class HeardStatements {
 public:
  void hear(const protocol::TableStatement& statement);
  void forget(uint64_t cluster_id) { heard_.erase(cluster_id); }
  void add_to(Recovery& recovery) const;

 private:
  std::map<uint64_t, protocol::TableStatement> heard_;  // by cluster
};

class ClusterFounder {
 public:
  // A proposed entry that replaces the present cluster, and the request that waits for it.
  struct Replacement {
    raft::Index index = 0;
    Origin origin;
  };

  ClusterFounder(const Environment& env, const RingState& ring, RaftGroup& group, Peers& peers, RingRequests& requests,
                 Replies& replies, HeardStatements& heard)
      : env_(env), ring_(ring), group_(group), peers_(peers), requests_(requests), replies_(replies), heard_(heard) {
    choose_version();
  }

  void tick(Millis lock_time);
  [[nodiscard]] Micros next_tick() const { return recovery_ ? recovery_->due : kNever; }
  void recover(const LeaderRequest& request, bool is_built_in);
  void abort_requests();  // at the end of the term
  // Call it after tick(). The caller must propose nothing until that entry is applied, and then answers the request.
  [[nodiscard]] std::optional<Replacement> take_replacement() { return std::exchange(replacement_, std::nullopt); }

  // Routers, and nodes that the operator does not list, may know newer users or settings than the listed nodes. So a
  // leader that waits for a recovery asks each process that connects.
  void ask_for_statement(ConnId conn, Peer& peer);
  void on_statement(const protocol::Frame& frame);

 private:
  // The founding of the next generation. It waits until no lease of the last generation can be valid [next-generation].
  struct PendingRecovery {
    Origin origin;
    Recovery recovery;
    Micros due = 0;
  };

  [[nodiscard]] SettingsEntry own_settings() const;
  [[nodiscard]] FoundEntry founding_entry() const;
  [[nodiscard]] std::vector<std::string> founding_rules() const;
  [[nodiscard]] bool founds_with_log() const;
  [[nodiscard]] bool waits_for_recovery() const;
  [[nodiscard]] std::string why_not_replaced(std::span<const std::string_view> statements) const;
  void plan_replacement(Recovery& recovery) const;
  void choose_version();
  void check_recovery(Millis lock_time);

  const Environment& env_;
  const RingState& ring_;
  RaftGroup& group_;
  Peers& peers_;
  RingRequests& requests_;
  Replies& replies_;
  HeardStatements& heard_;
  std::optional<PendingRecovery> recovery_;
  std::optional<Replacement> replacement_;
  raft::Index settings_index_ = 0;  // of the last entry that was proposed
};

}  // namespace chainring::coordinator
