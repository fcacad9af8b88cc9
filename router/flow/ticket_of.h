// Says for which request of a client something is in flight on a link.
//
// Thread-safety: pure functions.
#pragma once

#include "router/operation/operation.h"
#include "session/sender/joint_reads.h"

namespace chainring::router {

// Returns nullptr unless the item is a request to one place.
[[nodiscard]] inline const Outstanding* request_of(const InFlight& item) {
  return item.kind == InFlight::Kind::request ? &static_cast<const Outstanding&>(item) : nullptr;
}

// The client is 0 if the router works for itself.
[[nodiscard]] inline session::Ticket ticket_of(const InFlight& item) {
  if (const Outstanding* const request = request_of(item)) return request->to.ticket;
  if (item.kind == InFlight::Kind::joint_read) return static_cast<const session::JointReads::Call&>(item).ticket;
  return static_cast<const SlotsCall&>(item).owner->ticket();
}

}  // namespace chainring::router
