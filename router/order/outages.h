// Which places are down, and which clients have just had a request fail in an outage.
//
// **[pipeline-fails-together]** A timeout usually begins when its request is sent on. When a request has failed in an
// outage, its client counts as *failing* for one timeout. For such a client, a timeout begins when the request reaches
// the router, if the request needs a place that is down. So the requests of a pipeline do not use up a timeout each.
// Requests for healthy slots run as usual.
//
// A slot is down if the link to its head is closed, that head has lost its lease, its chain is being replaced, or a
// request to it has just timed out. All slots are down while no coordinator leads.
//
// **[signal-needs-write]** A write can get TRYAGAIN without any failure, for example if its keys stay locked. The
// router then also refuses the later pushes and messages of that connection which it has received and not yet sent. It
// still sends what releases a lock. After any other error, or if the client has left, it sends them all, as Redis would
// run them.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Memory: one entry for each client that
// has failed within the last request-timeout-ms.
#pragma once

#include <span>
#include <unordered_map>

#include "router/operation/operation.h"
#include "session/outage/availability.h"

namespace chainring::router {

class Outages {
 public:
  Outages(session::Clients& clients, Links& links, const ring::Table& table, const Now& now, const Micros& timeout)
      : clients_(clients), links_(links), table_(table), now_(now), timeout_(timeout) {}

  // The client is failing from now on if this reply reports an outage. Call it before the client gets the reply.
  void note_reply(session::ClientId client, std::string_view reply);
  // If the error is TRYAGAIN, the pushes and messages that have arrived after this write fail too [signal-needs-write].
  void note_refused_write(session::Ticket ticket, std::string_view error);
  // The error reply for such a request, or nothing.
  [[nodiscard]] std::string_view refusal_of_signal(session::Ticket ticket, session::Rank rank) const;
  // The place counts as down for a moment, even if its head answers pings.
  void note_timeout(Place place);
  [[nodiscard]] bool any() const { return !failing_.empty(); }
  [[nodiscard]] bool is_failing(session::ClientId client) const { return any() && failing_.contains(client); }

  // Whether one of the places cannot serve, as far as this router knows. An empty list stands for all slots.
  [[nodiscard]] bool is_down(std::span<const Place> places) const;
  // What this router can do at present [cannot-serve], and when that changes by the clock alone.
  [[nodiscard]] session::Availability::Sight sight() const;
  [[nodiscard]] Micros next_change() const { return hears_leader() ? leader_heard_until() : kNever; }
  // The deadline of a request that is sent on now.
  [[nodiscard]] Micros renewed_deadline() const { return now_.mono + timeout_; }
  // The deadline of the client's latest request. For a failing client, the time in its input buffer counts.
  [[nodiscard]] Micros arrival_deadline(session::ClientId client) const;
  // protocol::kFailsFast if a transaction with this deadline has waited as long as its leader would wait, or else 0.
  [[nodiscard]] uint16_t flags_for(session::ClientId client, Micros deadline) const {
    return is_failing(client) && deadline <= now_.mono + timeout_ / 4 ? protocol::kFailsFast : 0;
  }

  void tick();  // at the end of each turn, while any()

 private:
  struct Failing {
    Micros failed_at = 0;
    // The rest of a long pipeline waits in the network, where nobody notes its time. It counts as arrived at this one.
    Micros backlog_since = kNever;
    Micros drained_at = kNever;              // since when that backlog seems to be used up
    uint64_t refused_position = UINT64_MAX;  // of the first write that got TRYAGAIN
    Micros refused_at = 0;                   // when the last one did
    uint64_t parsed_end = 0;                 // the position of the first request that was not parsed by then
  };

  [[nodiscard]] bool is_down(Place place) const;
  [[nodiscard]] bool has_working_head(Place place) const;
  [[nodiscard]] Micros leader_heard_until() const {
    return links_.lease() == 0 ? kNever : links_.granted_at() + links_.lease();
  }
  [[nodiscard]] bool hears_leader() const { return now_.mono < leader_heard_until(); }

  session::Clients& clients_;
  Links& links_;
  const ring::Table& table_;
  const Now& now_;
  const Micros& timeout_;  // request-timeout-ms
  std::unordered_map<session::ClientId, Failing> failing_;
  std::unordered_map<Place, Micros> down_until_;  // by note_timeout()
  Micros any_down_until_ = 0;
};

}  // namespace chainring::router
