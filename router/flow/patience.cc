#include "router/flow/patience.h"

#include <algorithm>
#include <unordered_map>

#include "router/flow/ticket_of.h"

namespace chainring::router {

// A request of a slot that is served may be parked behind others, or because its head has had no room for it. A parked
// slot also waits for the requests that this router has asked its head to hold back.
bool Patience::is_in_queue(const Outstanding& request, const std::set<Place>& held_in) const {
  if (request.out()) return is_busy(request.lane) || (request.is_write() && is_busy(links_.member_lane(request.tail)));
  if (!request.waits() || request.deferred || !is_slot(request.place)) return false;
  const std::span<Lane* const> chain = links_.chain(request.place);
  return !chain.empty() && chain.front()->open() && table_.range(request.place).next_epoch == 0 &&
         (held_in.contains(request.place) ||
          std::ranges::any_of(chain, [this](const Lane* lane) { return is_busy(lane); }));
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
  std::set<Place> held_in;
  for (const Lane* const lane : links_.open_node_lanes()) {
    for (const uint64_t id : lane->held()) {
      const InFlight* const item = lane->find(id);
      if (item == nullptr) continue;
      note(ticket_of(*item));
      if (const Outstanding* const request = request_of(*item)) held_in.insert(request->place);
    }
    if (!is_busy(lane)) continue;
    is_any_busy = true;
    for (const InFlight* const item : lane->in_flight()) {
      if (request_of(*item) == nullptr) note(ticket_of(*item));
    }
  }
  if (is_any_busy || !first_waiting.empty()) {
    // Nodes remember a write only for so long [run-once].
    const Micros oldest = now + timeout - kRequestTimeoutMsMax * kMicrosPerMilli;
    for (const Outstanding& request : dispatcher_.requests()) {
      if ((!request.is_write() || request.came_at > oldest) && is_in_queue(request, held_in)) note(request.to.ticket);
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
