// The process that RING RESTART has ordered to exit, until its successor is back [one-at-a-time]. The cluster has no
// list of its routers, so nothing else would show that one is missing. The order is forgotten after kKeptFor, because
// the operator may have given the process up.
//
// Thread-safety: none; one owner. Times are monotonic. Only the leader's memory has the order.
#pragma once

#include "base/settings/worker_name.h"
#include "base/time.h"
#include "peer/handshake.h"

namespace chainring::coordinator {

class OrderedRestart {
 public:
  static constexpr Micros kKeptFor = 600 * kMicrosPerSecond;

  void begin(const peer::PeerIdentity& who, Micros now) {
    who_ = who;
    until_ = now + kKeptFor;
  }
  // A coordinator has linked, or a node or router has become ready.
  void on_arrival(const peer::PeerIdentity& who) {
    if (who.role == who_.role && who.incarnation != who_.incarnation && parent_of(who.id) == parent_of(who_.id)) end();
  }
  void end() { until_ = INT64_MIN; }

  // Its role and name, as in "router r1".
  [[nodiscard]] std::optional<std::string> awaited(Micros now) const {
    return now < until_ ? std::optional(concat(peer::role_name(who_.role), ' ', who_.id)) : std::nullopt;
  }

 private:
  // The number of workers may change with the restart.
  static std::string_view parent_of(std::string_view name) {
    return parse_worker_name(name).value_or(WorkerName{name}).parent;
  }

  peer::PeerIdentity who_;
  Micros until_ = INT64_MIN;
};

}  // namespace chainring::coordinator
