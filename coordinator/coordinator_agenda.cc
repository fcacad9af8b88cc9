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
    if (!leading_) return kNever;
    return std::min({leading_->founder.next_tick(), leading_->locks.next_tick(), leading_->group_changes.next_tick(),
                     group_.ready() ? leading_->grants.next_tick() : kNever});
  };
  agenda_.add(kLeading, {"locks and leases", all, [this] { lead_locks(); }, locks_due});
  const auto ring_due = [this] {
    if (!group_.ready()) return kNever;  // lead_ring() would do nothing, so what is due would stay due
    return std::min({leading_->ring.next_tick(), leading_->ring_requests.next_tick(), leading_->shared.next_tick()});
  };
  agenda_.add(kRing, {"ring", all, [this] { lead_ring(); }, ring_due});
}

// This is all that requests for locks and their Raft messages can cause [always-woken]. Any other event has woken all
// parts.
void Coordinator::wake_parts_with_work() {
  if (leading_) agenda_.wake(kLeading);
  if (clients_.count() > 0 || peers_.relays().any()) agenda_.wake(kClients);
}

}  // namespace chainring::coordinator
