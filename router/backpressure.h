// Backpressure: clients that are held while too many bytes are parked, or requests are still to be
// routed by new rules [memory-backpressure, read-fallback].
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>
#include <set>

#include "router/operation/operation.h"
#include "session/client/connections.h"

namespace chainring::router {

class Backpressure {
 public:
  Backpressure(session::Clients& clients, Dispatcher& dispatcher, const Settings& settings)
      : clients_(clients), dispatcher_(dispatcher), settings_(settings) {}

  [[nodiscard]] bool holds_any() const { return !by_cause_.empty(); }
  // REQUIRES: the cause is `parked` or `placement`.
  [[gnu::noinline]] void hold(session::ClientId client, session::HoldReason cause) {
    by_cause_[cause].push_back(client);
    clients_.hold(client, cause);
  }
  // Calls submit(), and holds the client when that has added to what is too much.
  template <class Submit>
  void throttle(session::ClientId client, Submit&& submit) {
    const size_t parked_before = dispatcher_.parked_bytes();
    submit();
    if (dispatcher_.parked_bytes() > parked_before && dispatcher_.parked_bytes() > parked_bytes_max()) {
      hold(client, session::HoldReason::parked);
    }
  }
  // Releases all clients whose cause is gone.
  void tick() {
    // The client's next request may use keys of a request that is still to be routed again [client-order].
    if (dispatcher_.misplaced() > 0) return release_rerouted();
    for (auto& [cause, held] : by_cause_) {
      // The parked requests of a slow reader hold up no client whose own ones are answered.
      std::erase_if(held, [&, cause = cause, is_over = is_gone(cause)](session::ClientId id) {
        const session::Client* const client = clients_.connections().find(id);
        if (!is_over && client != nullptr && client->replies.pending() > 0) return false;
        clients_.release(id, cause);
        return true;
      });
    }
    std::erase_if(by_cause_, [](const auto& entry) { return entry.second.empty(); });
  }
  [[nodiscard]] Micros next_tick(Micros now) const { return by_cause_.empty() ? kNever : now + kRecheck; }

 private:
  static constexpr Micros kRecheck = kMicrosPerMilli;

  // No client waits for the misplaced requests of others [clients-wait-apart]. This visits all requests, so the visits
  // are spaced by the number of those.
  [[gnu::noinline]] void release_rerouted() {
    const auto held = by_cause_.find(session::HoldReason::placement);
    const Micros now = clients_.env().now.mono;
    if (held == by_cause_.end() || now < visit_at_) return;
    visit_at_ = now + kRecheck + static_cast<Micros>(dispatcher_.outstanding());
    std::set<session::ClientId> waiting;
    for (const Outstanding& request : dispatcher_.requests()) {
      if (request.misplaced) waiting.insert(request.to.ticket.client);
    }
    std::erase_if(held->second, [&](session::ClientId client) {
      if (waiting.contains(client)) return false;
      clients_.release(client, session::HoldReason::placement);
      return true;
    });
  }
  [[nodiscard]] size_t parked_bytes_max() const {
    return static_cast<size_t>(
        std::min(settings_.number(Setting::parked_bytes_max), settings_.memory_budget().in_flight));
  }
  [[nodiscard]] bool is_gone(session::HoldReason cause) const {
    return cause == session::HoldReason::placement || dispatcher_.parked_bytes() <= parked_bytes_max() / 4 * 3;
  }

  session::Clients& clients_;
  Dispatcher& dispatcher_;
  const Settings& settings_;
  std::map<session::HoldReason, std::vector<session::ClientId>> by_cause_;
  Micros visit_at_ = 0;
};

}  // namespace chainring::router
