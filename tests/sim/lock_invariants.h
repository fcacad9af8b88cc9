// What must hold of the committed locks at every moment. Clients alone would see most of these faults only if a leader
// died within the same millisecond.
//
// - An owner that was told that it does not hold its lock does not hold it. So a time-out never crosses a grant
//   [leader-times-out], and an expiry is committed before it is answered [lock-time].
// - No name is a lock and a key of data at once [lock-patterns].
//
// Thread-safety: none. What the constructor takes is not owned and outlives it.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/invariants.h"

namespace chainring::sim {

class LockInvariants {
 public:
  LockInvariants(const Hosts& hosts, const Invariants& invariants, const Notebook& notebook)
      : hosts_(hosts), invariants_(invariants), notebook_(notebook) {}

  // Returns the violation, or the empty text.
  [[nodiscard]] std::string after_turn(HostId host);
  // All coordinators and their disks are lost.
  void group_lost();

 private:
  void follow(const coordinator::Coordinator& coordinator);
  [[nodiscard]] bool serves_pattern_key(HostId host) const;

  const Hosts& hosts_;
  const Invariants& invariants_;
  const Notebook& notebook_;
  // The newest state that any coordinator has applied.
  raft::Index applied_ = 0;
  std::vector<std::string> holders_;  // of the exclusive locks among kWaitedLocks
  bool has_pattern_lock_ = false;
};

}  // namespace chainring::sim
