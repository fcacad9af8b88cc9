// Sends the transactions over several slots of each client, in the client's order [transaction-order].
//
// Such a transaction waits here until the earlier requests of its client are answered. Later requests queue up behind
// it. The queue leaves in *rounds*: all requests of a round go to the leader of the first one, which runs them in their
// order and commits them together [group-commit]. An ordinary request takes part if it stands between two transactions.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Limits: the session bounds the number of
// a client's requests, and kQueuedBytesMax their size.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/shared_bytes.h"
#include "router/backpressure.h"

namespace chainring::router {

class Rounds final : public session::LegOwner {
 public:
  static constexpr size_t kQueuedBytesMax = size_t{4} << 20;  // of one client; the last request may exceed it
  static constexpr size_t kRequestsMax = 256;                 // of one round
  // A round ends before a longer run of ordinary requests, because these are much cheaper outside of a transaction.
  static constexpr size_t kOrdinaryInRowMax = 32;
  // Rounds take turns at the keys that they share. So only this many carry requests that the same other slot should
  // lead. The requests of further clients go to that slot, where they commit together.
  static constexpr size_t kVisitorsMax = 4;

  class Owner {
   public:
    virtual ~Owner() = default;
    // Sends a command, or a transaction in one slot, in the usual way. Returns whether later ones may follow at once.
    virtual bool send_ordinary(const Dispatcher::Submission& request, bool must_split) = 0;
    // Whether the link to the head of this slot is open.
    [[nodiscard]] virtual bool reaches_head(Place place) const = 0;
    // Whether the head of this slot may lead requests that have no key there.
    [[nodiscard]] virtual bool takes_visitors(Place home) const = 0;
  };

  Rounds(Owner& owner, session::Clients& clients, Dispatcher& dispatcher, Backpressure& backpressure)
      : owner_(owner), clients_(clients), dispatcher_(dispatcher), backpressure_(backpressure) {}

  [[nodiscard]] bool empty() const { return queues_.empty(); }
  // While this holds, all requests of the client have to come by add(). The session asks Backend::may_follow() then.
  [[nodiscard]] bool has(session::ClientId client) const { return !empty() && queues_.contains(client); }
  [[nodiscard]] bool has_room(session::ClientId client) const;

  // Queues a request. Its timeout restarts when it leaves the queue. The deadline that it has now counts only after a
  // round has timed out, and only if its head cannot be reached. `command` is nullptr for a MULTI. A request without
  // protocol::kRequestSpans is an ordinary one. REQUIRES: its place is a slot.
  void add(const Dispatcher::Submission& request, const protocol::CommandSpec* command);
  // Sends what may leave. Call it at the end of each turn, unless empty().
  void send(Micros now, Micros deadline);
  // For the requests that name this object as their operation.
  void answered(const Recipient& to, Ending ending, std::string_view reply);

 private:
  struct Queued {
    Dispatcher::Submission request;  // without its bytes
    SharedBytes bytes;
    const protocol::CommandSpec* command = nullptr;
    bool must_split = false;
    bool has_run = false;       // or it may have
    std::string withheld = {};  // an error that its client gets only if the request cannot be sent again

    [[nodiscard]] bool spans() const { return (request.flags & protocol::kRequestSpans) != 0 && !must_split; }
    [[nodiscard]] bool writes() const { return (request.flags & protocol::kRequestWrite) != 0; }
  };
  struct Queue {
    std::deque<Queued> requests;  // the round in flight comes first
    size_t bytes = 0;
    size_t in_round = 0;
    size_t unanswered = 0;
    std::vector<Place> visited;  // see kVisitorsMax
    bool has_timed_out = false;  // the first request of the latest round got no reply
  };

  [[nodiscard]] bool advance(Queue& queue, Micros now, Micros deadline);
  [[nodiscard]] size_t size_of_round(const Queue& queue) const;
  void send_round(Queue& queue, Micros now, Micros deadline);
  void end_round(Queue& queue);
  static void pop(Queue& queue);
  void forget(session::ClientId client);

  Owner& owner_;
  session::Clients& clients_;
  Dispatcher& dispatcher_;
  Backpressure& backpressure_;
  std::unordered_map<session::ClientId, Queue> queues_;
  std::vector<session::ClientId> waiting_;  // those that have no round in flight
  std::map<Place, size_t> visitors_;
};

}  // namespace chainring::router
