// Tells nodes which channels the clients of this process listen to, and confirms subscriptions when all know of them.
//
// A node whose link is down does not hold up a subscription for longer than kPatience: it may be gone for good.
//
// Thread-safety: none; one owner. The Subscriptions and the Transport are not owned and outlive it.
#pragma once

#include "session/pubsub/subscriptions.h"

namespace chainring::session {

class ListenerLinks {
 public:
  static constexpr Micros kPatience = 500 * kMicrosPerMilli;

  ListenerLinks(Subscriptions& subscriptions, Transport& transport)
      : subscriptions_(subscriptions), transport_(transport) {}

  // Tells what Subscriptions::take_changes() has returned. The changes are in force at `known_here` at the earliest.
  void change(const protocol::Listeners& changes, Micros now, Micros known_here = 0);
  // Whether there was any change. Before that, update() has nothing to do.
  [[nodiscard]] bool in_use() const { return version_ != 0; }
  // Call it once in a turn, behind change(). `open`: the links to nodes that are up; `nodes`: how many there should be.
  void update(std::span<const ConnId> open, size_t nodes, Micros now);
  // The node at the other end knows of the listeners up to that version.
  void known(ConnId link, uint64_t version);
  [[nodiscard]] Micros next_tick() const { return patient_until_; }

 private:
  void tell(ConnId link, const protocol::Listeners& told);
  void settle(size_t nodes, Micros now);

  Subscriptions& subscriptions_;
  Transport& transport_;
  std::map<ConnId, uint64_t> known_by_;  // links that were told all, and up to which version their nodes know it
  uint64_t version_ = 0;
  uint64_t settled_ = 0;
  Micros changed_at_ = 0;
  std::deque<std::pair<uint64_t, Micros>> known_here_;  // versions, and from when on they are in force here
  Micros patient_until_ = kNever;
};

}  // namespace chainring::session
