// Keeps the queues of requests short on the links to nodes, when many heavy clients send at once.
//
// **[link-line]** While more than 1 MiB of other clients' requests wait on the link to a head, clients with more than 8
// KiB of long requests take turns. Other requests pass them.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Units: bytes.
#pragma once

#include <deque>
#include <map>
#include <set>

#include "router/operation/operation.h"

namespace chainring::router {

class RequestFlow {
 public:
  RequestFlow(session::Clients& clients, const Links& links) : clients_(clients), links_(links) {}

  // Whether the client may send so many bytes to the head of `place`. Otherwise it is held until its turn comes.
  [[nodiscard]] bool admits(const session::Client& client, Place place, size_t bytes, Micros now);
  // Call tick() in every turn in which this holds, before the clients are resumed.
  [[nodiscard]] bool has_work() const { return !lines_.empty(); }
  void tick(Micros now);
  [[nodiscard]] Micros next_tick(Micros now) const { return has_work() ? now + kMicrosPerMilli : kNever; }

 private:
  struct Waiter {
    session::ClientId id;
    size_t bytes;
  };
  struct Line {
    std::deque<Waiter> waiters;
    std::set<session::ClientId> called;  // in the last tick()
    uint64_t sent = 0;                   // see Transport::backlog_sent()
    Micros moved_at = 0;
  };

  void call_waiters(MemberId member, Line& line, Micros now);

  session::Clients& clients_;
  const Links& links_;
  std::map<MemberId, Line> lines_;
};

}  // namespace chainring::router
