// Requests of routers for slots that are busy with an execution that takes long, or for locked keys, and writes during
// CLIENT PAUSE. Those of one link
// and slot are executed in the order in which they came (R10, R50, T12).
//
// Thread-safety: none; one owner. Memory: kBytesMax at most.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "base/transport.h"

namespace chainring::node {

class WaitingRequests {
 public:
  static constexpr size_t kBytesMax = size_t{64} << 20;

  struct Request {
    ConnId link = kNoConn;
    Micros came_at = 0;
    std::string payload;  // of the frame
    std::string script;   // it waits for what is known of this (KnownScripts); empty: for its slot
    uint64_t place = 0;   // in the line for locked keys (TransactionLocks); 0: in none
    uint64_t paused = 0;  // CLIENT PAUSE holds it back, as of this NodeState::shared_revision; 0: it does not
  };
  using Queue = std::deque<Request>;  // never empty

  // Returns false, and does not take the request, when too many bytes wait already.
  [[nodiscard]] bool add(Slot slot, Request request) {
    if (bytes_ + cost(request) > kBytesMax) return false;
    bytes_ += cost(request);
    slots_[slot].push_back(std::move(request));
    return true;
  }
  // The same, before all that wait for the slot.
  [[nodiscard]] bool add_first(Slot slot, Request request) {
    if (bytes_ + cost(request) > kBytesMax) return false;
    bytes_ += cost(request);
    slots_[slot].push_front(std::move(request));
    return true;
  }
  // Whether requests of this link wait for the slot.
  [[nodiscard]] bool has(Slot slot, ConnId link) const {
    if (slots_.empty()) return false;
    const auto at = slots_.find(slot);
    return at != slots_.end() && std::any_of(at->second.begin(), at->second.end(),
                                             [link](const Request& waits) { return waits.link == link; });
  }
  [[nodiscard]] bool empty() const { return slots_.empty(); }
  [[nodiscard]] const std::map<Slot, Queue>& slots() const { return slots_; }

  // The slot's requests; nullptr when none waits.
  [[nodiscard]] const Queue* queue(Slot slot) const {
    const auto at = slots_.find(slot);
    return at == slots_.end() ? nullptr : &at->second;
  }
  // Removes and returns a request. REQUIRES: queue(slot) has so many.
  [[nodiscard]] Request take(Slot slot, size_t index) {
    const auto at = slots_.find(slot);
    Request taken = std::move(at->second[index]);
    at->second.erase(at->second.begin() + static_cast<ptrdiff_t>(index));
    if (at->second.empty()) slots_.erase(at);
    bytes_ -= cost(taken);
    return taken;
  }

 private:
  static size_t cost(const Request& request) { return sizeof(Request) + request.payload.size(); }

  std::map<Slot, Queue> slots_;
  size_t bytes_ = 0;
};

}  // namespace chainring::node
