// Where the clients of this router wait for elements: at the heads of their keys' slots, each of which tells when there
// may be something [waiters-queue, waiter-turn].
//
// Thread-safety: none. Links is not owned and outlives it.
#pragma once

#include <cstdint>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/world/transport.h"
#include "protocol/wire/messages.h"
#include "ring/table.h"
#include "router/links.h"
#include "router/route.h"
#include "session/clients.h"

namespace chainring::router {

class WaitingKeys {
 public:
  // A command's keys are asked for in so many parts at most: its waiters' ids are its client's, and a part's number.
  static constexpr unsigned kPartBits = 12;
  static constexpr size_t kPartsMax = size_t{1} << kPartBits;
  [[nodiscard]] static constexpr uint64_t waiter_id(session::ClientId client, size_t part) {
    return client << kPartBits | part;
  }
  [[nodiscard]] static constexpr session::ClientId client_of(uint64_t waiter) { return waiter >> kPartBits; }

  WaitingKeys(Links& links, const ring::Table& table) : links_(links), table_(table) {}

  // The head of the place has found nothing for this waiter, and will tell when there is something. Or it has only
  // looked, and the head keeps its turn.
  void add(uint64_t waiter, Place place);
  // The client waits no more, or begins to ask again: the heads forget it, but for the waiter `served`, which has got
  // something from its head.
  static constexpr uint64_t kNone = 0;
  void remove(session::ClientId client, uint64_t served = kNone);
  [[nodiscard]] bool has(uint64_t waiter) const;
  [[nodiscard]] size_t count() const { return clients_.size(); }

  // Clients that wait at a head that is not in charge any more, or whose link broke: they have to ask again.
  [[nodiscard]] std::vector<session::ClientId> outdated() const;

 private:
  struct Waiter {
    uint64_t id = 0;
    Place place = 0;
    ConnId link = kNoConn;  // to the head
    Epoch epoch = 0;        // of the slot
  };
  [[nodiscard]] ConnId link_to(Place place) const;

  Links& links_;
  const ring::Table& table_;
  std::unordered_map<session::ClientId, std::vector<Waiter>> clients_;
};

}  // namespace chainring::router
