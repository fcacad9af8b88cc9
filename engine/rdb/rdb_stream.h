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
#include "engine/rdb/rdb_format.h"
#include "engine/rdb/rdb_reader.h"

namespace chainring::engine {

struct RdbStreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;
  auto operator<=>(const RdbStreamId&) const = default;
};

struct RdbStream {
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
    Millis delivered_at = 0;
    uint64_t deliveries = 0;
    size_t consumer = 0;  // its index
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
  std::vector<Entry> entries;  // ids ascend
  std::vector<Block> blocks;   // instead of them, when listpacks are kept
  RdbStreamId last;
  RdbStreamId max_deleted;
  uint64_t entries_added = 0;
  std::vector<Group> groups;
};

// Reads a stream's parts in their order. Each function returns false when the bytes are malformed; the reader may have
// failed, too. Lifetime: that of the reader.
class RdbStreamReader {
 public:
  RdbStreamReader(RdbReader& reader, RdbForm form, bool keeps_packed)
      : reader_(reader), form_(form), keeps_packed_(keeps_packed) {}

  // One listpack of entries. Adds the memory that they take to `bytes`.
  [[nodiscard]] bool read_node(RdbStream& stream, uint64_t& bytes);
  [[nodiscard]] bool read_counters(RdbStream& stream);
  [[nodiscard]] bool read_group(RdbStream::Group& group);

 private:
  RdbReader& reader_;
  RdbForm form_;
  bool keeps_packed_;
  RdbStreamId top_;  // of the entries so far
  uint64_t entries_ = 0;
};

}  // namespace chainring::engine
