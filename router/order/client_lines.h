// The lines of all clients (client_line.h), and the only code that sends a request on after it has waited [one-line].
//
// A line exists only while something waits in it or has left it unanswered, so plain requests pass no line. The timeout
// of a request begins again when it leaves, except in an outage (outages.h).
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Limits: kQueuedBytesMax.
#pragma once

#include <unordered_map>
#include <vector>

#include "router/backpressure.h"
#include "router/order/rounds.h"

namespace chainring::router {

class ClientLines final : public OperationOrder {
 public:
  static constexpr size_t kQueuedBytesMax = size_t{4} << 20;  // of one client; the last request may exceed it

  class Owner {
   public:
    virtual ~Owner() = default;
    // Sends a command, or a transaction in one slot, in the usual way. Returns whether later ones may follow at once.
    virtual bool send_ordinary(const Dispatcher::Submission& request, bool must_split) = 0;
    // Routes and sends a request that had returned.
    virtual void send_again(Dispatcher::Submission request) = 0;
    // Answers a request with CLUSTERDOWN.
    virtual void fail(const Recipient& to) = 0;
    // The request's own place, and those of the keys that it names.
    [[nodiscard]] virtual std::vector<Place> places_of(const Dispatcher::Submission& request) = 0;
    // Whether the head of this slot may lead requests that have no key there.
    [[nodiscard]] virtual bool takes_visitors(Place home) const = 0;
  };

  ClientLines(Owner& owner, session::Clients& clients, Dispatcher& dispatcher, Operations& operations,
              Backpressure& backpressure, Outages& outages, const Now& now)
      : owner_(owner),
        clients_(clients),
        operations_(operations),
        backpressure_(backpressure),
        outages_(outages),
        now_(now),
        rounds_(clients, dispatcher, outages) {}

  [[nodiscard]] bool empty() const { return lines_.empty(); }
  // While this holds, all requests of the client have to come by add(). The session asks Backend::may_follow() then.
  [[nodiscard]] bool has_transactions(session::ClientId client) const;
  [[nodiscard]] bool has_room(session::ClientId client) const;

  // REQUIRES: the place of a request that may be part of a round is a slot.
  void add(LineEntry entry);
  void run_alone(std::unique_ptr<Operation> operation) override;
  void note_reply(session::ClientId client, std::string_view reply) override { outages_.note_reply(client, reply); }

  // See ClientLine for these three.
  void keep_order_until(session::Ticket ticket);
  [[nodiscard]] bool any_has_returned() const { return held_clients_ > 0; }
  [[nodiscard]] bool must_return(session::Ticket ticket);

  [[nodiscard]] bool is_in_round(const Recipient& to) const { return to.operation == &rounds_; }
  void answered(const Recipient& to, Ending ending, std::string_view reply);  // REQUIRES: is_in_round(to)

  // Sends what may leave. Call it at the end of each turn unless empty(), and at next_tick().
  void send();
  [[nodiscard]] Micros next_tick() const { return next_tick_; }

 private:
  struct Line {
    ClientLine waiting;
    Round round;
    bool is_queued = false;  // see Clients::set_queued()
    bool is_held = false;    // until the requests that have returned are answered
  };

  Line& line_of(session::ClientId client);
  [[nodiscard]] uint64_t first_unanswered(session::ClientId client) const;
  void update_session(session::ClientId client, Line& line);
  void advance(session::ClientId client, Line& line);
  [[nodiscard]] bool is_in_outage(const LineEntry& entry);
  [[nodiscard]] bool send_on(LineEntry entry);
  void fail(const LineEntry& entry);

  Owner& owner_;
  session::Clients& clients_;
  Operations& operations_;
  Backpressure& backpressure_;
  Outages& outages_;
  const Now& now_;
  Rounds rounds_;
  std::unordered_map<session::ClientId, Line> lines_;
  std::vector<session::ClientId> waiting_;  // the clients whose lines have no round in flight, the oldest first
  size_t held_clients_ = 0;
  bool lacks_room_ = false;  // a cluster-wide command waits until another one ends
  Micros next_tick_ = kNever;
};

}  // namespace chainring::router
