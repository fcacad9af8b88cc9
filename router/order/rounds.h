// Takes transactions over several slots from a client's line, and sends them together [transaction-order].
//
// All requests of a *round* go to the leader of the first one, which runs them in their order and commits them together
// [group-commit]. An ordinary request takes part if it stands between two transactions.
//
// A request may thus go to a slot in which it has no key. If that slot is down or busy, the router sends the request
// again to a slot of its own [group-apart], but never after an unknown outcome of a write, or if a later request may
// have run. Blocking commands, PUBLISH, scripts in one slot, and the requests of a client that tracks keys or has a
// guard are not ordinary. They wait until the line is answered.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "router/order/client_line.h"
#include "router/order/outages.h"

namespace chainring::router {

// The requests of one client that are in flight together. Only Rounds changes it.
struct Round {
  struct Member {
    LineEntry entry;
    bool has_run = false;       // or it may have
    std::string withheld = {};  // an error that its client gets only if the request cannot be sent again
  };
  std::vector<Member> members;
  size_t unanswered = 0;
  size_t bytes = 0;
  std::vector<Place> visited;  // see Rounds::kVisitorsMax
};

class Rounds final : public session::LegOwner {
 public:
  static constexpr size_t kRequestsMax = 256;  // of one round
  // A round ends before a longer run of ordinary requests, because these are much cheaper outside of a transaction.
  static constexpr size_t kOrdinaryInRowMax = 32;
  // Rounds take turns at the keys that they share. So only this many carry requests that the same other slot should
  // lead. The requests of further clients go to that slot, where they commit together.
  static constexpr size_t kVisitorsMax = 4;

  Rounds(session::Clients& clients, Dispatcher& dispatcher, const Outages& outages)
      : clients_(clients), dispatcher_(dispatcher), outages_(outages) {}

  // `takes_visitors`: the leader may get requests that have no key in its slot.
  // REQUIRES: the first entry of the line needs a round, and is ready.
  [[nodiscard]] Round send(ClientLine& line, bool takes_visitors, Micros now);
  // For the requests that name this object as their operation. After the last one, the round is empty, and the requests
  // that have to be sent again are back in the line.
  void answered(Round& round, ClientLine& line, const Recipient& to, Ending ending, std::string_view reply);

 private:
  [[nodiscard]] size_t size_of_round(const std::deque<LineEntry>& entries) const;
  void end(Round round, ClientLine& line);

  session::Clients& clients_;
  Dispatcher& dispatcher_;
  const Outages& outages_;
  std::map<Place, size_t> visitors_;
};

}  // namespace chainring::router
