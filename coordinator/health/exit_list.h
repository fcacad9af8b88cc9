// The incarnations of nodes that are known to have exited [early-failover].
//
// An exit is final, so the list stays true whoever leads. It is not replicated, and it may forget: the leases of nodes
// that it lacks expire as usual. Pure. Thread-safety: none; one owner.
#pragma once

#include <deque>
#include <unordered_set>

#include "coordinator/state/members.h"

namespace chainring::coordinator {

class ExitList {
 public:
  static constexpr size_t kIncarnationsMax = kMembersMax;  // one more drops the oldest

  // Returns whether the incarnation is new to the list.
  bool add(Incarnation exited) {
    if (!all_.insert(exited).second) return false;
    by_age_.push_back(exited);
    if (by_age_.size() > kIncarnationsMax) {
      all_.erase(by_age_.front());
      by_age_.pop_front();
    }
    return true;
  }
  [[nodiscard]] bool contains(Incarnation incarnation) const { return all_.contains(incarnation); }
  [[nodiscard]] bool empty() const { return all_.empty(); }

 private:
  std::unordered_set<Incarnation> all_;
  std::deque<Incarnation> by_age_;  // the oldest first
};

}  // namespace chainring::coordinator
