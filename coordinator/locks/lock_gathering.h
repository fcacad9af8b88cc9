// Decides how long the leader waits with its next entry for the clients that it has just answered [gathered-entry].
//
// **[gathered-entry]** After a commit, the next entry waits until the clients whose writes were answered have sent
// their next requests, but for a quarter of a commit at most. Otherwise the first of them would begin an entry alone,
// and all others would wait for two syncs. A single client never waits, and neither does a transaction over several
// slots.
//
// Volatile. Pure: time is an argument. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>

#include "coordinator/locks/leader_request.h"

namespace chainring::coordinator {

class LockGathering {
 public:
  // A client that stays away delays the others by this part of a commit. One that is missed would lose a whole commit.
  static constexpr Micros kPartsOfCommit = 4;

  // An entry was committed, `took` after it was proposed. One stalled sync says nothing about the next, so the shorter
  // of the last two commits counts.
  void committed(Micros took, Micros now) {
    ends_at_ = now + std::min(std::exchange(last_took_, took), took) / kPartsOfCommit;
    awaited_.clear();
  }
  void answered(const ClientKey& client) { ++awaited_[client]; }
  void came(const ClientKey& client) {
    if (const auto at = awaited_.find(client); at != awaited_.end() && --at->second == 0) awaited_.erase(at);
  }
  // The next entry begins no earlier than this.
  [[nodiscard]] Micros ends_at() const { return awaited_.empty() ? 0 : ends_at_; }

 private:
  boost::unordered_flat_map<ClientKey, size_t> awaited_;  // with the number of their answers
  Micros last_took_ = 0;
  Micros ends_at_ = 0;
};

}  // namespace chainring::coordinator
