// RDB bytes that wait until a snapshot gives them out. Long texts are shared instead of copied [long-elements].
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "engine/keyspace/snapshots.h"
#include "engine/rdb/rdb_writer.h"

namespace chainring::engine {

class RdbQueue {
 public:
  RdbQueue() = default;
  RdbQueue(RdbQueue&&) = default;  // a copy would refer to the chunks of the original
  RdbQueue& operator=(RdbQueue&&) = default;

  // The writer appends to the queue. Lifetime: until the queue is moved.
  [[nodiscard]] RdbWriter writer(QueuedTexts& texts);
  // Moves all bytes of `later` to the end of this queue. It copies at most a few kB.
  void append(RdbQueue& later);
  // Moves up to `bytes` from the front to `out`, and returns their number.
  size_t take(size_t bytes, std::string& out);
  // Drops some bytes. Returns false if there were none.
  bool free_some();

  [[nodiscard]] bool empty() const { return chunks_.empty() && tail_.empty(); }
  [[nodiscard]] uint64_t held_bytes() const { return chunk_bytes_ + tail_.size(); }  // without shared texts

 private:
  struct Chunk {
    std::string own;
    std::shared_ptr<const void> share;
    std::string_view rest;  // of either
  };
  void close_tail();

  std::list<Chunk> chunks_;
  std::string tail_;
  uint64_t chunk_bytes_ = 0;
};

}  // namespace chainring::engine
