// A stream's consumer groups: how far each has read, and what was delivered to whom and not acknowledged yet.
//
// A pending entry belongs to a consumer, or it is *released*: XNACK has taken it from its consumer. CLAIM of XREADGROUP
// takes the released entries first, in the order of their release, and then those that have been idle for longest.
// Entries that were delivered in the same millisecond are ordered by their ids.
//
// An entry that was removed from the stream may stay pending, and CLAIM passes over it. A group remembers how far each
// of its two queues begins with such entries, so that they are not looked at again. Only speed depends on that, so no
// op carries it.
//
// Thread-safety: none. Ownership: a group owns its consumers. Functions that take `bytes` add what memory grows to it,
// or take it away.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "engine/stream/id_map.h"
#include "engine/stream/stream_id.h"

namespace chainring::engine {

struct StreamConsumer {
  struct Pending {
    StreamId id;
  };

  explicit StreamConsumer(std::string_view text) : name(text) {}

  std::string name;
  Millis seen = 0;     // when it last asked for something
  Millis active = -1;  // when it last got something; -1: never
  IdMap<Pending> pending;
};

class StreamGroup {
 public:
  static constexpr int64_t kReadUnknown = -1;
  static constexpr uint64_t kDeliveriesMax = INT64_MAX;  // the count stays there; XNACK FATAL sets it
  static constexpr int64_t kRankMax = int64_t{1} << 62;
  struct Pending {
    StreamId id;
    Millis delivered = 0;  // the last time; of a released entry, its rank among the released ones
    uint64_t deliveries = 0;
    StreamConsumer* consumer = nullptr;  // nullptr: it is released

    [[nodiscard]] bool is_released() const { return consumer == nullptr; }
    // What clients and files are told. A released entry counts as delivered at time 0 to a consumer without a name.
    [[nodiscard]] Millis delivered_at() const { return is_released() ? 0 : delivered; }
    [[nodiscard]] std::string_view consumer_name() const { return is_released() ? std::string_view() : consumer->name; }
    [[nodiscard]] uint64_t next_deliveries() const { return deliveries < kDeliveriesMax ? deliveries + 1 : deliveries; }
  };
  // A pending entry in the order in which CLAIM takes it.
  struct Queued {
    struct Order {
      int64_t rank = 0;  // Pending::delivered
      StreamId entry;
      friend constexpr auto operator<=>(const Order&, const Order&) = default;
    };
    Order id;
  };
  struct Queue {
    static constexpr Queued::Order kFront{INT64_MIN, {}};
    IdMap<Queued> items;
    Queued::Order from = kFront;  // the entries before it are not in the stream any more

    [[nodiscard]] IdMap<Queued>::Position first() const { return items.at_least(from); }
  };

  explicit StreamGroup(std::string_view text) : name(text) {}

  [[nodiscard]] const std::vector<std::unique_ptr<StreamConsumer>>& consumers() const { return consumers_; }  // by name
  [[nodiscard]] StreamConsumer* find(std::string_view consumer) const;
  [[nodiscard]] const IdMap<Pending>& pending() const { return pending_; }
  [[nodiscard]] const IdMap<Queued>& released() const { return released_.items; }
  // The rank of the entry that is released next.
  [[nodiscard]] int64_t next_rank() const { return released().empty() ? 0 : released().back().id.rank + 1; }
  // Each pending entry is in one of them. CLAIM takes from the first one first.
  [[nodiscard]] std::array<const Queue*, 2> queues() const { return {&released_, &by_time_}; }
  // Pending::delivered_at() of the entry that CLAIM would look at first; nullopt when there is none.
  [[nodiscard]] std::optional<Millis> idle_since() const;

  // For Stream::pass_over() and its opposite. REQUIRES: the entry is the first() of its queue.
  void pass_over(const Pending& pending);
  void forget_passed() { released_.from = by_time_.from = Queue::kFront; }

  // Finds the consumer, or makes it.
  StreamConsumer& add(std::string_view consumer, uint64_t& bytes);
  // With all that is pending for it.
  void remove(StreamConsumer& consumer, uint64_t& bytes);
  // Whatever was known of this id.
  void set_pending(const Pending& pending, uint64_t& bytes);
  // The entry becomes the last of the released ones, whatever was known of it.
  void release(const StreamId& id, uint64_t deliveries, uint64_t& bytes) {
    set_pending({id, next_rank(), deliveries, nullptr}, bytes);
  }
  // REQUIRES: the id is pending.
  void acknowledge(const StreamId& id, uint64_t& bytes);
  // Frees up to a few hundred items, and returns their number; 0 when nothing is left.
  size_t free_some(uint64_t& bytes);

  const std::string name;
  StreamId last_id;                     // of the last entry delivered
  int64_t entries_read = kReadUnknown;  // how many entries were ever added up to last_id

 private:
  [[nodiscard]] Queue& queue_of(const Pending& pending) { return pending.is_released() ? released_ : by_time_; }
  void dequeue(const Pending& pending, uint64_t& bytes);

  std::vector<std::unique_ptr<StreamConsumer>> consumers_;
  IdMap<Pending> pending_;
  Queue released_;
  Queue by_time_;
};

// Memory of a group or a consumer with its name, without what is pending.
template <class Named>
[[nodiscard]] uint64_t bytes_of_named(const Named& named) {
  const bool is_long = named.name.capacity() > std::string().capacity();
  return allocated_bytes(sizeof(Named)) + (is_long ? allocated_bytes(named.name.capacity() + 1) : 0) + sizeof(void*);
}

// Where in a list that is sorted by name this name is, or belongs.
template <class Named>
[[nodiscard]] auto place_of_name(const std::vector<std::unique_ptr<Named>>& sorted, std::string_view name) {
  return std::partition_point(sorted.begin(), sorted.end(), [&](const auto& other) { return other->name < name; });
}
template <class Named>
[[nodiscard]] Named* find_named(const std::vector<std::unique_ptr<Named>>& sorted, std::string_view name) {
  const auto found = place_of_name(sorted, name);
  return found == sorted.end() || (*found)->name != name ? nullptr : found->get();
}

}  // namespace chainring::engine
