// The requests that a node has declined, and that wait until their replies have room [reply-room].
//
// The next request of each client goes first, then the second ones, and so on. A visit sorts all of them, so the visits
// are spaced by their number.
//
// Thread-safety: none. Ownership: the requests are the caller's, and stay until they leave the line. Units: bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "session/client/reply_room.h"
#include "session/sender/outstanding.h"

namespace chainring::session {

class RoomLine {
 public:
  // REQUIRES: nothing is reserved for the request.
  void add(Outstanding& request, size_t bytes);
  void remove(Outstanding& request);  // REQUIRES: request.lacks_room
  void note_released_room() {
    if (!waiters_.empty()) due_at_ = visit_at_;
  }
  [[nodiscard]] bool empty() const { return waiters_.empty(); }
  [[nodiscard]] Micros next_tick() const { return due_at_; }
  // Returns the requests that have got their room, and have left the line.
  [[nodiscard]] std::vector<Outstanding*> call(ReplyRoom& room, Micros now);

 private:
  struct Waiter {
    uint64_t arrival = 0;
    size_t bytes = 0;
  };

  boost::unordered_flat_map<Outstanding*, Waiter> waiters_;
  uint64_t arrivals_ = 0;
  Micros visit_at_ = 0;  // at the earliest
  Micros due_at_ = kNever;
};

}  // namespace chainring::session
