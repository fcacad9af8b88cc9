// Streams in Redis' RDB format: listpacks of entries, and groups with what is pending for their consumers.
//
// Thread-safety: none.
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/time.h"

namespace chainring::engine {

struct RdbStreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;
  auto operator<=>(const RdbStreamId&) const = default;
};

struct RdbStream {
  static constexpr size_t kNoConsumer = SIZE_MAX;

  struct Entry {
    RdbStreamId id;
    std::vector<std::string> fields;  // each with its value behind it
  };
  struct Block {
    RdbStreamId id;
    std::string bytes;  // engine/stream/block.h; not checked yet
  };
  struct Pending {
    RdbStreamId id;
    Millis delivered_at = 0;  // without a consumer: its rank among the released entries, not checked yet
    uint64_t deliveries = 0;
    size_t consumer = 0;  // its index; kNoConsumer if XNACK has released the entry
  };
  struct Consumer {
    std::string name;
    Millis seen_at = 0;
    Millis active_at = -1;  // -1: never
  };
  struct Group {
    std::string name;
    RdbStreamId last;
    int64_t entries_read = -1;  // -1: unknown
    std::vector<Consumer> consumers;
    std::deque<Pending> pending;  // ids ascend
  };
  struct ActiveTime {
    std::string group;
    std::string consumer;
    Millis time = 0;
  };

  // Gathers all that the pieces of a long stream have beside their entries. REQUIRES: the pieces come in their order.
  void add_without_entries(const RdbStream& piece);

  std::vector<Entry> entries;  // ids ascend
  std::vector<Block> blocks;   // instead of them, when listpacks are kept
  RdbStreamId last;
  RdbStreamId max_deleted;  // may be greater than `last`, because XSETID of Redis 7.0 can set that back
  uint64_t entries_added = 0;
  std::vector<Group> groups;
  std::vector<ActiveTime> active_times;  // they replace `active_at` of consumers in this piece or an earlier one
};

}  // namespace chainring::engine
