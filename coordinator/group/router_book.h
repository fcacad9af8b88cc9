// The leader's knowledge of which routers serve clients. All routers get the resulting list, so that they give a
// Sentinel client the same answer [sentinel-agreement].
//
// An address is up while a process at that address reports that it serves. A process stops counting when its link
// closes, or when it has been silent for a lease.
//
// **[sentinel-no-storm]** An address that has been down is `recovering`, and gets no new clients, until it has stayed
// up for kRecoveryLeases. That time doubles with each further failure. It does not wait if no other router is healthy,
// or if all routers were down together. A leader that is new, or that was paused, marks its list as incomplete for one
// lease. Routers then keep what they knew about the routers that it does not mention.
//
// Routers propose the router for a group of hosts. The first proposal holds until that router is down [sentinel-stays].
//
// Thread-safety: none; one owner. All times are monotonic. Limits: protocol::kListedRoutersMax addresses.
#pragma once

#include <map>
#include <span>
#include <utility>

#include "base/time.h"
#include "base/world/transport.h"
#include "protocol/wire/router_messages.h"

namespace chainring::coordinator {

class RouterBook {
 public:
  static constexpr int kRecoveryLeases = 10;
  static constexpr int kRecoveryDoublingsMax = 6;

  RouterBook(Micros lease, Micros heartbeat) : lease_(lease), heartbeat_(heartbeat) {}

  // The process on this link has sent its heartbeat. `router.state` is ignored.
  void on_report(ConnId link, const protocol::ListedRouter& router, bool serves, Micros now);
  void on_assignments(std::span<const protocol::Assignment> proposed, Micros now);
  void on_closed(ConnId link);

  // Takes the reports into account, and returns whether list() has changed. Call it at the end of each turn.
  [[nodiscard]] bool update(Micros now);
  [[nodiscard]] Micros next_tick() const { return due_at_; }
  [[nodiscard]] const protocol::RouterList& list() const { return list_; }

 private:
  using State = protocol::ListedRouter::State;
  using Key = std::pair<std::string, uint16_t>;  // host and port
  struct Process {
    protocol::ListedRouter router;
    Micros heard_at = 0;
  };
  struct Entry {
    uint16_t sentinel_port = 0;
    State state = State::healthy;
    Micros since = 0;  // when the address last went up or down
    int failures = 0;
    bool is_up = true;
    bool is_preferred = false;
  };
  struct Assigned {
    uint64_t router = protocol::kNoRouter;
    Micros renewed_at = 0;
  };

  void find_addresses_that_are_up(Micros now);
  void update_states(Micros now);
  void update_assignments(Micros now);
  [[nodiscard]] Micros recovery_time(int failures) const;

  Micros lease_;
  Micros heartbeat_;
  std::map<ConnId, Process> processes_;  // those that serve
  std::map<Key, Entry> addresses_;
  std::map<protocol::HostGroup, Assigned> assigned_;
  protocol::RouterList list_;
  Micros complete_at_ = kNever;  // kNever: no router has reported yet
  Micros updated_at_ = kNever;
  Micros due_at_ = kNever;
};

}  // namespace chainring::coordinator
