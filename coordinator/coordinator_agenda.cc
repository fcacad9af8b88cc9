// The part of Coordinator that says which parts work in a turn, and in which order (docs/design/event-loop.md).
#include <algorithm>

#include "coordinator/coordinator.h"

namespace chainring::coordinator {

// Raft and its links are no part of the agenda, because they have work in every turn.
void Coordinator::fill_agenda() {
  using enum Agenda::Wakes;
  const auto serve_clients = [this] {
    peers_.relays().tick(env_.now.mono);
    clients_.flush(env_.now);
  };
  agenda_.add(kClients,
              {"clients", all, serve_clients, [this] { return std::min(clients_.next_tick(), peers_.next_tick()); }});
  const auto locks_due = [this] {
    if (!group_.leading()) return kNever;
    return std::min({founder_.next_tick(), locks_.next_tick(), group_changes_.next_tick(),
                     group_.ready() ? grants_.next_tick() : kNever});
  };
  agenda_.add(kLeading, {"locks and leases", all, [this] { lead_locks(); }, locks_due});
  const auto ring_due = [this] {
    return group_.leading() ? std::min({leader_.next_tick(), ring_requests_.next_tick(), shared_.next_tick()}) : kNever;
  };
  agenda_.add(kRing, {"ring", all, [this] { lead_ring(); }, ring_due});
}

// This is all that requests for locks and their Raft messages can cause [always-woken]. Any other event has woken all
// parts.
void Coordinator::wake_parts_with_work() {
  if (group_.leading()) agenda_.wake(kLeading);
  if (clients_.count() > 0 || peers_.relays().any()) agenda_.wake(kClients);
}

}  // namespace chainring::coordinator
