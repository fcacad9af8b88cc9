// The router as a Sentinel. It answers the SENTINEL commands from the leading coordinator's list of routers.
//
// **[sentinel-fresh]** A client whose router has died asks at once, and may be faster than the leader's new list. Some
// clients never recover from being sent to a dead master. So an answer that names a master or replicas waits for a
// round trip to the leader that began after the question arrived. Questions share round trips, and wait for half a
// heartbeat at most. At a router that is starting, they wait for up to kStartHeartbeatsMax heartbeats.
//
// **[sentinel-switch]** When a client's router is down, the client gets +sdown and then +switch-master, if it has
// subscribed to them. Other clients get nothing. There is one message for each of sentinel-master-names, and for each
// name that clients have asked this router for. On the data port, patterns receive these messages only after some
// client has asked for a name. So an application that subscribes to `*` in a cluster without Sentinel clients sees none
// of them.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
// Limits: it remembers kMasterNamesMax names that clients have asked for, and forgets the least recent one first.
#pragma once

#include <deque>

#include "router/route/leader_link.h"
#include "router/sentinel/sentinel_replies.h"
#include "session/clients.h"

namespace chainring::router {

class Sentinel {
 public:
  Sentinel(session::Clients& clients, const Links& links, LeaderLink& leader, const Settings& settings, Log& log)
      : clients_(clients), links_(links), leader_(leader), settings_(settings), log_(log) {}

  // `port_clients` are the clients of the sentinel-port. They are not owned, and live as long as this is used.
  void start(uint16_t port, session::Clients& port_clients);

  // `from` gets the reply, now or in a later tick(). REQUIRES: protocol::is_sentinel_query() for the command.
  void request(session::Clients& from, const session::ClientRequest& request);
  void on_list(const protocol::Frame& frame);
  // The leader has answered the heartbeat that was sent at that time.
  void on_grant(Micros sent_at) { fresh_as_of_ = std::max(fresh_as_of_, sent_at); }

  // From the next tick() on, this router names the others, whatever the leader says.
  void withdraw() { is_withdrawn_ = true; }

  // Call it in each turn, after all frames have been handled.
  void tick(Micros now);
  [[nodiscard]] Micros next_tick() const;

  [[nodiscard]] const RouterChoice& choice() const { return choice_; }
  [[nodiscard]] SentinelView view() const;

 private:
  // Many queries share one round trip, so that they cannot overload the leader.
  static constexpr Micros kAskLeaderEvery = kMicrosPerMilli;
  // A router that is starting would name the wrong master, so it lets questions wait for this long.
  static constexpr int64_t kStartHeartbeatsMax = 3;

  struct Waiting {
    session::Clients* clients;
    session::Ticket ticket;
    SentinelQuery query;
    Micros came_at;
  };

  void remember_name(const std::string& name);
  void announce_switches(session::Clients& clients, const RouterChoice& before, bool to_patterns) const;
  void answer(session::Clients& clients, session::Ticket ticket, const SentinelQuery& query);
  void renew_assignments(Micros now);
  [[nodiscard]] Micros wait_limit() const;
  [[nodiscard]] bool needs_round_trip() const { return !waiting_.empty() && waiting_.back().came_at > asked_at_; }

  session::Clients& clients_;
  session::Clients* port_clients_ = nullptr;
  const Links& links_;
  LeaderLink& leader_;
  const Settings& settings_;
  Log& log_;
  RouterChoice choice_;
  std::optional<RouterChoice> announced_;  // what the subscribers know, if choice_ has changed since
  std::vector<std::string> master_names_;  // from the setting
  std::deque<std::string> asked_names_;    // the most recent last
  std::deque<Waiting> waiting_;
  bool has_list_ = false;
  bool has_started_ = false;  // it has had a list and reached a node
  bool is_withdrawn_ = false;
  Micros renew_at_ = 0;
  Micros asked_at_ = -kAskLeaderEvery;  // when the last round trip began
  Micros fresh_as_of_ = -1;             // choice_ has all that the leader knew at that time
};

}  // namespace chainring::router
