// Holds back the answer to a change until no process can act on what the change has replaced [shared-settings,
// shared-scripts, ok-means-everywhere]. One rule serves all subjects: every process has either confirmed the revision,
// or has been silent for so long that it no longer relies on what it knew.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it. Times are monotonic.
#pragma once

#include <string>
#include <vector>

#include "coordinator/group/peers.h"
#include "coordinator/health/lease.h"
#include "coordinator/requests/replies.h"
#include "coordinator/requests/user_feed.h"

namespace chainring::coordinator {

class Propagation {
 public:
  Propagation(const Environment& env, const State& state, Peers& peers, Replies& replies, const LeaseBook& leases,
              const UserFeed& user_feed)
      : env_(env), state_(state), peers_(peers), replies_(replies), leases_(leases), user_feed_(user_feed) {}

  // What else a change concerns.
  struct Subjects {
    bool users = false;  // all processes have to know them too
    bool logs = false;   // the promise of `appendfsync always` has to hold [always-agreed]
  };
  // Sends the reply once all processes know the present state.
  void answer_when_known(const Origin& origin, std::string reply, Subjects subjects);
  void tick();
  [[nodiscard]] Micros next_tick() const;
  void abort_requests();  // the outcome of all held answers is unknown

 private:
  struct HeldAnswer {
    Origin origin;
    std::string reply;
    uint64_t revision = 0;
    uint64_t users_revision = 0;  // 0: the users do not matter
    Micros leases_end_at = 0;     // of all leases from before the change
    bool awaits_logs = false;
    Micros due_at = 0;   // unless a process confirms the change earlier
    Micros tell_at = 0;  // when its router hears again that the logs are under way
  };

  [[nodiscard]] bool awaits_logs(HeldAnswer& answer);
  [[nodiscard]] Micros known_at(const HeldAnswer& answer) const;
  [[nodiscard]] bool nodes_know(uint64_t revision) const;

  const Environment& env_;
  const State& state_;
  Peers& peers_;
  Replies& replies_;
  const LeaseBook& leases_;
  const UserFeed& user_feed_;
  std::vector<HeldAnswer> answers_;
};

}  // namespace chainring::coordinator
