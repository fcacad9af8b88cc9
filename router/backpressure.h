// Backpressure: clients that are held while too many bytes are parked, a link is congested, or requests are still to be
// routed by new rules [memory-backpressure, read-fallback].
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>

#include "router/operation/operation.h"

namespace chainring::router {

struct HoldCause {
  session::HoldReason reason;   // parked, link or placement
  MemberId member = kNoMember;  // of the link; kNoMember is the coordinators' leader
  friend auto operator<=>(const HoldCause&, const HoldCause&) = default;
};

class Backpressure {
 public:
  Backpressure(session::Clients& clients, Links& links, Dispatcher& dispatcher, const Settings& settings)
      : clients_(clients), links_(links), dispatcher_(dispatcher), settings_(settings) {}

  [[nodiscard]] bool holds_any() const { return !by_cause_.empty(); }
  [[gnu::noinline]] void hold(session::ClientId client, HoldCause cause) {
    by_cause_[cause].push_back(client);
    clients_.hold(client, cause.reason);
  }
  // Calls submit(), and holds the client when that has added to what is too much.
  template <class Submit>
  void throttle(session::ClientId client, Submit&& submit) {
    static_cast<void>(dispatcher_.take_congested_member());  // operations of others have congested that one
    const size_t parked_before = dispatcher_.parked_bytes();
    submit();
    const std::optional<MemberId> congested = dispatcher_.take_congested_member();
    if (dispatcher_.parked_bytes() > parked_before && dispatcher_.parked_bytes() > parked_bytes_max()) {
      hold(client, {session::HoldReason::parked});
    } else if (congested) {
      hold(client, {session::HoldReason::link, *congested});
    }
  }
  // Releases all clients whose cause is gone.
  void tick() {
    // The client's next request may use keys of a request that is still to be routed again [client-order].
    if (dispatcher_.misplaced() > 0) return;
    std::erase_if(by_cause_, [&](const auto& entry) {
      if (!is_gone(entry.first)) return false;
      for (const session::ClientId client : entry.second) clients_.release(client, entry.first.reason);
      return true;
    });
  }
  [[nodiscard]] Micros next_tick(Micros now) const { return by_cause_.empty() ? kNever : now + kRecheck; }

 private:
  static constexpr Micros kRecheck = kMicrosPerMilli;

  [[nodiscard]] size_t parked_bytes_max() const {
    return static_cast<size_t>(
        std::min(settings_.number(Setting::parked_bytes_max), settings_.memory_budget().in_flight));
  }
  [[nodiscard]] bool is_gone(const HoldCause& cause) const {
    using session::HoldReason;
    if (cause.reason == HoldReason::placement) return true;
    if (cause.reason == HoldReason::parked) return dispatcher_.parked_bytes() <= parked_bytes_max() / 4 * 3;
    const Lane* lane = cause.member == kNoMember ? &links_.leader() : links_.member_lane(cause.member);
    return lane == nullptr || lane->unsent() <= session::kLaneBacklogMax / 2;
  }

  session::Clients& clients_;
  Links& links_;
  Dispatcher& dispatcher_;
  const Settings& settings_;
  std::map<HoldCause, std::vector<session::ClientId>> by_cause_;
};

}  // namespace chainring::router
