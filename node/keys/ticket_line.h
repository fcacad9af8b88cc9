// The tickets of those who wait for keys of one slot, ordered for each key [key-queue]. Keys are hashes, and an empty
// list stands for all keys of the slot. A call takes logarithmic time for each key, however many wait for that key.
//
// Pure. Thread-safety: none; one owner. Limits: the owner bounds the number of tickets.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <span>
#include <utility>

namespace chainring::node {

class TicketLine {
 public:
  using Keys = std::span<const uint64_t>;

  void add(uint64_t ticket, Keys keys) {
    all_.insert(ticket);
    if (keys.empty()) whole_slot_.insert(ticket);
    for (const uint64_t key : keys) by_key_.emplace(key, ticket);
  }
  // REQUIRES: `keys` are those with which the ticket was added.
  void remove(uint64_t ticket, Keys keys) {
    all_.erase(ticket);
    whole_slot_.erase(ticket);
    for (const uint64_t key : keys) by_key_.erase({key, ticket});
  }

  // Whether a lower ticket waits for one of these keys.
  [[nodiscard]] bool has_before(uint64_t ticket, Keys keys) const {
    if (all_.empty() || *all_.begin() >= ticket) return false;
    if (keys.empty() || (!whole_slot_.empty() && *whole_slot_.begin() < ticket)) return true;
    return std::ranges::any_of(keys, [&](uint64_t key) {
      const auto first = by_key_.lower_bound({key, 0});
      return first != by_key_.end() && first->first == key && first->second < ticket;
    });
  }

  // Calls visit(ticket) for the first ticket of each of these keys. It also calls it for a ticket that waits for the
  // whole slot, if that is the first one of all. A ticket may be visited several times.
  template <class Visit>
  void for_each_first(Keys keys, const Visit& visit) const {
    if (all_.empty()) return;
    if (whole_slot_.contains(*all_.begin())) visit(*all_.begin());
    for (const uint64_t key : keys) {
      const auto first = by_key_.lower_bound({key, 0});
      if (first != by_key_.end() && first->first == key) visit(first->second);
    }
    if (!keys.empty()) return;
    for (auto at = by_key_.begin(); at != by_key_.end(); at = by_key_.upper_bound({at->first, UINT64_MAX})) {
      visit(at->second);
    }
  }

 private:
  std::set<uint64_t> all_;
  std::set<uint64_t> whole_slot_;
  std::set<std::pair<uint64_t, uint64_t>> by_key_;  // the key, then the ticket
};

}  // namespace chainring::node
