// Tells nodes to skip the reads that nobody waits for, and ends those that are parked here [abandoned-reads].
//
// A review visits all requests, so reviews are spaced by the number of those.
//
// A client that closes its connection looks like one that closes only its sending side. It counts as gone if the
// connection is reset, or if it closes more than 20 ms after its last request while its read is in a queue. Should it
// still listen, it gets TRYAGAIN for these reads.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "router/operation/operation.h"
#include "session/client/connections.h"

namespace chainring::router {

class AbandonedReads {
 public:
  AbandonedReads(session::Connections& connections, Links& links, Dispatcher& dispatcher)
      : connections_(connections), links_(links), dispatcher_(dispatcher) {}

  // While requests wait for room, a read of a client that has left may join them at any time.
  [[nodiscard]] Micros next_tick() const {
    if (connections_.has_departure()) return review_at_;
    return dispatcher_.any_lacks_room() ? review_at_ + kReviewInterval : kNever;
  }
  [[nodiscard]] bool has_work() const { return connections_.has_departure() || dispatcher_.any_lacks_room(); }
  void tick(Micros now);

 private:
  static constexpr Micros kReviewInterval = 50 * kMicrosPerMilli;

  [[nodiscard]] bool is_gone(session::ClientId id, bool has_queue) const;
  void tell(Lane& lane, Micros now);

  session::Connections& connections_;
  Links& links_;
  Dispatcher& dispatcher_;
  std::map<MemberId, std::vector<uint64_t>> told_;  // the ids of the last review; no lane uses an id twice
  Micros review_at_ = 0;                            // at the earliest
};

}  // namespace chainring::router
