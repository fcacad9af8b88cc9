#include "router/flow/patience.h"

#include <algorithm>
#include <unordered_map>

#include "router/flow/ticket_of.h"

namespace chainring::router {

// A request of a slot that is served may be parked because its reply has no room, or because its head has had none for
// it.
bool Patience::is_in_queue(const Outstanding& request) const {
  if (request.out()) return is_busy(request.lane) || (request.is_write() && is_busy(links_.member_lane(request.tail)));
  if (request.stage != session::Stage::parked || !is_slot(request.place)) return false;
  const std::span<Lane* const> chain = links_.chain(request.place);
  return !chain.empty() && chain.front()->open() && table_.range(request.place).next_epoch == 0 &&
         (request.lacks_room || std::ranges::any_of(chain, [this](const Lane* lane) { return is_busy(lane); }));
}

void Patience::tick(Micros now) {
  const Micros timeout = settings_.number(Setting::request_timeout_ms) * kMicrosPerMilli;
  if (now < extended_at_ + timeout / 4) return;
  std::unordered_map<session::ClientId, uint64_t> first_waiting;
  const auto note = [&](session::Ticket ticket) {
    uint64_t& first = first_waiting.try_emplace(ticket.client, ticket.position).first->second;
    first = std::min(first, ticket.position);
  };
  bool is_any_busy = false;
  for (const Lane* const lane : links_.open_node_lanes()) {
    if (!is_busy(lane)) continue;
    is_any_busy = true;
    for (const InFlight* const item : lane->in_flight()) {
      if (request_of(*item) == nullptr) note(ticket_of(*item));
    }
  }
  if (is_any_busy || dispatcher_.any_lacks_room()) {
    // Nodes remember a write only for so long [run-once].
    const Micros oldest = now + timeout - kRequestTimeoutMsMax * kMicrosPerMilli;
    for (const Outstanding& request : dispatcher_.requests()) {
      if ((!request.is_write() || request.came_at > oldest) && is_in_queue(request)) note(request.to.ticket);
    }
    const auto waits = [&](session::Ticket ticket) {
      const auto first = first_waiting.find(ticket.client);
      return first != first_waiting.end() && first->second <= ticket.position;
    };
    dispatcher_.extend(waits, now + timeout);
    operations_.extend(waits, now + timeout);
  }
  extended_at_ = now;
}

}  // namespace chainring::router
