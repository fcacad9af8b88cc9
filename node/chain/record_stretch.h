// Successive records of one slot, each with the epoch in which it was made [missed-records].
//
// One slot may have millions of them. They are packed into blocks, so that no call has to move or free each record.
//
// Pure. Thread-safety: a plain value. Units: bytes.
#pragma once

#include <functional>

#include "base/fifo.h"
#include "node/chain/record.h"

namespace chainring::node {

class RecordStretch {
 public:
  // Gets a record's head and body, and returns whether it wants the next record.
  using Visit = std::function<bool(const protocol::RecordHead&, std::string_view)>;

  RecordStretch() = default;
  explicit RecordStretch(protocol::SlotPosition base) : last_(base) {}

  // The positions of the slot before the first record, and after the last one.
  [[nodiscard]] protocol::SlotPosition base() const { return empty() ? last_ : blocks_[0].after; }
  [[nodiscard]] protocol::SlotPosition last() const { return last_; }
  [[nodiscard]] bool empty() const { return blocks_.empty(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // Whether this is the base, or the position of one of the records.
  [[nodiscard]] bool passes(protocol::SlotPosition position) const;
  // REQUIRES: sequence >= base().sequence.
  void for_each_after(Sequence sequence, const Visit& visit) const;

  // REQUIRES: the record follows last().
  void push_back(const protocol::RecordHead& head, BodyParts body);
  // REQUIRES: later.base() == last().
  void append(RecordStretch later);
  // Removes the records after this position. REQUIRES: passes(position).
  void end_at(protocol::SlotPosition position);
  // Removes some of the oldest records, but none after `through`. Returns whether it has removed any.
  [[nodiscard]] bool drop_oldest(Sequence through);

 private:
  struct Block {
    protocol::SlotPosition after;
    std::string records;  // never empty

    [[nodiscard]] size_t bytes() const { return 2 * sizeof(Block) + records.capacity(); }  // blocks_ may be half empty
  };

  void add_block(Block block);

  Fifo<Block> blocks_;
  protocol::SlotPosition last_;
  size_t bytes_ = 0;
};

}  // namespace chainring::node
