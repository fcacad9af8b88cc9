// Clients that are held until a condition of the router is over, which is checked again and again [memory-backpressure,
// read-fallback].
//
// Thread-safety: none. Clients is not owned and outlives it.
#pragma once

#include <map>
#include <vector>

#include "base/ids.h"
#include "session/clients.h"

namespace chainring::router {

struct HoldCause {
  session::HoldReason reason;   // parked, link or placement
  MemberId member = kNoMember;  // of the link; kNoMember is the coordinators' leader
  friend auto operator<=>(const HoldCause&, const HoldCause&) = default;
};

class Holds {
 public:
  explicit Holds(session::Clients& clients) : clients_(clients) {}

  void hold(session::ClientId client, HoldCause cause) {
    by_cause_[cause].push_back(client);
    clients_.hold(client, cause.reason);
  }
  [[nodiscard]] bool any() const { return !by_cause_.empty(); }

  // Releases all clients whose cause is gone by `is_gone(cause)`.
  template <class IsGone>
  void release_if(IsGone&& is_gone) {
    std::erase_if(by_cause_, [&](const auto& entry) {
      if (!is_gone(entry.first)) return false;
      for (const session::ClientId client : entry.second) clients_.release(client, entry.first.reason);
      return true;
    });
  }

 private:
  session::Clients& clients_;
  std::map<HoldCause, std::vector<session::ClientId>> by_cause_;
};

}  // namespace chainring::router
