// Proposes the first entry of a cluster, and later the leader's settings. With RING RECOVER an empty group founds the
// next generation of a cluster that has lost all its coordinators [next-generation].
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "coordinator/requests/ring_requests.h"

namespace chainring::coordinator {

class ClusterFounder {
 public:
  // REQUIRES: protocol::parse_placement_rules() accepts the setting placement-rules.
  ClusterFounder(const Environment& env, const RingState& ring, RaftGroup& group, RingRequests& requests,
                 Replies& replies)
      : env_(env), ring_(ring), group_(group), requests_(requests), replies_(replies) {}

  void begin();  // of a leadership
  void tick();   // REQUIRES: this coordinator leads
  [[nodiscard]] Micros next_tick() const { return recovery_ ? recovery_->due : kNever; }
  void recover(const LockRequest& request, bool is_built_in);
  void resign();

 private:
  // The founding of the next generation. It waits until no lease of the last generation can be valid [next-generation].
  struct PendingRecovery {
    Origin origin;
    RecoverEntry entry;
    std::optional<std::vector<std::string>> users;  // see Recovery
    Micros due = 0;
  };

  [[nodiscard]] SettingsEntry own_settings() const;
  [[nodiscard]] FoundEntry founding_entry() const;
  [[nodiscard]] std::vector<std::string> founding_rules() const;
  [[nodiscard]] bool waits_for_recovery() const;
  void check_recovery();

  const Environment& env_;
  const RingState& ring_;
  RaftGroup& group_;
  RingRequests& requests_;
  Replies& replies_;
  std::optional<PendingRecovery> recovery_;
  raft::Index settings_index_ = 0;  // of the last entry that was proposed
};

}  // namespace chainring::coordinator
