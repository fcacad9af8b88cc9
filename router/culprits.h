// Names the clients behind slow commands and overload [slow-is-execution, overload-named]. A node knows what has taken
// its time, but only the router knows who has sent it.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>

#include "router/route/leader_link.h"
#include "session/diagnostics/overload_watch.h"

namespace chainring::router {

class Culprits {
 public:
  Culprits(session::Clients& clients, Links& links, LeaderLink& leader, const ring::Table& table)
      : clients_(clients), links_(links), leader_(leader), table_(table) {}

  // REQUIRES: the Clients have begun the turn.
  void begin_turn(const Now& now) {
    if (watch_.begin_turn(now)) report_own_load();
  }
  // These take the frames of the same names. Malformed ones are ignored.
  void on_ran_long(const Lane& lane, const protocol::Frame& frame);
  void on_overloaded(const Lane& lane, const protocol::Frame& frame);

 private:
  void report_own_load();
  // These return a clause for the log, which is empty if no client of this router is involved.
  [[nodiscard]] std::string cause_at(const Lane& lane, std::string_view node, uint64_t running) const;
  [[nodiscard]] std::string most_in_flight(std::span<const Lane* const> lanes) const;

  session::Clients& clients_;
  Links& links_;
  LeaderLink& leader_;
  const ring::Table& table_;
  session::OverloadWatch watch_{clients_};
  std::map<MemberId, Micros> quiet_until_;  // for the nodes that the log has named in the last minute
};

}  // namespace chainring::router
