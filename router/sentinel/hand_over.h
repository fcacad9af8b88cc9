// The first part of a router's graceful shutdown, in which its clients move to the other routers [sentinel-drain].
//
// **[jobs-drain]** A worker loses a job if its connections close between the pop and its next write. So with
// `outage-reply loading`, a router hands out no more jobs once its graceful shutdown has begun. It serves all other
// requests until the workers have stopped acknowledging jobs, but for at most a quarter of drain-timeout-ms. In that
// time, waiting pops end as if they had timed out. New blocking pops are held back, unless they are in the middle of a
// pipeline. BullMQ's BZPOPMIN of a key that ends in ":marker" is not, because it takes no job.
//
// Some libraries close their busy connections at a switch, and send the unanswered commands again. So the router first
// answers the present pipeline of each Sentinel client, and pauses the writes behind it. It ends blocking commands as
// if they had timed out, and gives the clients time to read these replies. Only then does it tell the leader that it
// drains. The list shows it as down when all its workers have done so, and all routers name another master. A write
// whose connection ends meanwhile never runs.
//
// Other libraries ask a Sentinel again only when they find their connection closed, and they report an error if they
// have sent a request on it. So the remaining writes run after a while, and each busy client is then closed together
// with a reply, as an HTTP server does. The clients that are left at the end are mostly idle.
//
// These steps take a few leases, and at most half of drain-timeout-ms. A short stop-within shortens all these times.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. All times are monotonic.
#pragma once

#include <map>
#include <optional>

#include "router/sentinel/sentinel.h"

namespace chainring::router {

class HandOver {
 public:
  HandOver(session::Clients& clients, Sentinel& sentinel, LeaderLink& leader)
      : clients_(clients), sentinel_(sentinel), choice_(sentinel.choice()), leader_(leader) {}

  // The hand-over takes `limit` at most. No client moves if no other router is up.
  void begin(Micros now, Micros lease, Micros limit);
  [[nodiscard]] bool in_progress() const { return phase_ != Phase::none; }
  // Call it for each new connection to the data port, before its first request.
  void on_accepted(ConnId conn);
  // Call it in each turn, after the clients have been served and before Sentinel::tick(). Returns true once, when the
  // hand-over ends. It ends early if no other router is up.
  [[nodiscard]] bool tick(Micros now);
  [[nodiscard]] Micros next_tick() const { return std::min(phase_ends_at_, quiet_at_); }

 private:
  enum class Phase : uint8_t {
    none,
    working,     // workers get no more jobs, and acknowledge those that they have
    answering,   // what Sentinel clients have begun is answered
    delivering,  // they get time to read these replies
    reporting,   // the leader lists the router as down when all its workers have come this far
    switching,   // the switch is announced, and clients get time to close their connections
    closing,     // writes run again, and busy clients are closed with a reply
  };

  // How far a Sentinel client has come in the phase `answering`.
  struct Settling {
    bool has_whole_pipeline = false;
    std::optional<uint64_t> paused_from;  // the position of the first request after that pipeline
  };

  void stop_handing_out_jobs();
  void note_acknowledgements(Micros now);
  [[nodiscard]] Micros workers_done_at() const;
  void begin_moving_clients(Micros now);
  void enter(Phase phase, Micros now);
  [[nodiscard]] bool follows_sentinels(const session::Client& client) const;
  void pause_clients(Micros now);
  [[nodiscard]] bool settle(session::Client& client, Settling& progress, Micros now);
  [[nodiscard]] bool has_sent_pipeline(const session::Client& client, Micros now);
  [[nodiscard]] Micros delivery_time() const;
  void drop_abandoned_writes();
  void close_busy_clients(Micros now);
  [[nodiscard]] bool can_close(const session::Client& client) const;

  session::Clients& clients_;
  Sentinel& sentinel_;
  const RouterChoice& choice_;
  LeaderLink& leader_;
  RouterChoice before_;  // as of begin_moving_clients()
  Phase phase_ = Phase::none;
  Micros phase_ends_at_ = kNever;
  Micros span_ = 0;  // a lease, or less if time is short; the phases are measured in it
  Micros ends_by_ = 0;
  Micros began_at_ = 0;            // of the phase `working`, and later of begin_moving_clients()
  uint64_t acknowledgements_ = 0;  // how many commands clients have sent that may acknowledge a job
  Micros workers_idle_at_ = 0;     // unless another such command comes; 0: none has come
  Micros interrupt_at_ = 0;        // when the router stops waiting for clients that keep sending
  Micros quiet_at_ = kNever;       // when the next client will have been silent for long enough
  Micros unlisted_at_ = kNever;    // when the closing of busy clients began
  // The Sentinel clients that may have a write in flight.
  std::map<session::ClientId, Settling> unsettled_;
};

}  // namespace chainring::router
