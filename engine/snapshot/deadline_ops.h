// The deadlines of hash fields as ops, for Snapshot::Piece::deadline_ops. engine/hash/snapshot_deadlines.cc has the
// definitions, because they know how hashes are stored.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "engine/snapshot/frozen_value.h"

namespace chainring::engine {

// Appends an op for each field whose deadline is after `now`. The entry may have any type.
void append_deadline_ops(const Entry& entry, uint8_t db, Millis now, std::string& out);

// The ops of one frozen key, which wait until the snapshot gives them out.
class DeadlineOps {
 public:
  // Collects the ops of the entry as it is now, like append_deadline_ops(). `value` is what writes the entry in steps.
  // If there is one, this returns a replacement that collects the ops in further steps, and must not outlive this.
  [[nodiscard]] std::unique_ptr<FrozenValue> collect(const Entry& entry, uint8_t db, Millis now,
                                                     std::unique_ptr<FrozenValue> value, QueuedTexts& texts);
  // Moves about `bytes` of whole ops to `out`, and returns their size.
  size_t take(size_t bytes, std::string& out);
  // Drops some ops. Returns false if there were none.
  bool free_some() { return erase_last(chunks_); }

  [[nodiscard]] bool empty() const { return chunks_.empty(); }
  [[nodiscard]] uint64_t held_bytes() const { return bytes_; }

 private:
  void add(std::string_view ops);

  std::list<std::string> chunks_;
  uint64_t bytes_ = 0;
};

}  // namespace chainring::engine
