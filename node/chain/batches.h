// The batches of records that are in flight between this member and its neighbours [batch-acks]. A batch is one
// `records` frame. Its receiver acknowledges it by its number, so both ends remember what it contained.
//
// Neither class has a limit of its own. The oldest batch that is kept has an uncommitted record, and heads stop writes
// while there are too many of those [memory-backpressure].
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/fifo.h"
#include "base/time.h"
#include "node/chain/slot_state.h"

namespace chainring::node {

// What this member has sent.
class SentBatches {
 public:
  struct Record {
    Slot slot = 0;
    Epoch epoch = 0;
    Sequence sequence = 0;
  };

  // Returns the number of the batch. Numbers ascend from 1 and are never used again, also not on a new link.
  [[nodiscard]] uint64_t add(MemberId to, std::vector<Record> records);
  // Returns the records of an acknowledged batch, and forgets them. An unknown number has none.
  [[nodiscard]] std::vector<Record> take(MemberId to, uint64_t number);

  // Forgets the oldest batches, as far as none of their records still waits for an acknowledgement. Such a batch was
  // lost with a link, or its slots were acknowledged one by one.
  void forget_settled(MemberId to, const std::vector<SlotState>& slots);
  void forget_settled(const std::vector<SlotState>& slots);
  [[nodiscard]] size_t size() const;

 private:
  struct Batch {
    uint64_t number = 0;
    std::vector<Record> records;
  };

  std::map<MemberId, Fifo<Batch>> by_receiver_;
  uint64_t last_number_ = 0;
};

// What this member has received and cannot acknowledge yet.
class ReceivedBatches {
 public:
  struct Batch {
    MemberId from = kNoMember;
    uint64_t number = 0;
    size_t uncommitted = 0;        // records
    Micros committed_at = 0;       // of the record that was committed last
    std::vector<Slot> slots = {};  // of its records
  };

  // The caller counts the records of the batch in it. Lifetime of the reference: until the next call of this class.
  Batch& begin(MemberId from, uint64_t number) {
    batches_.push_back({from, number});
    return batches_.back();
  }
  [[nodiscard]] BatchId newest() const { return first_ + batches_.size() - 1; }
  // Returns nullptr if the batch has ended.
  [[nodiscard]] Batch* find(BatchId id) {
    return id < first_ || batches_[id - first_].from == kNoMember ? nullptr : &batches_[id - first_];
  }
  // REQUIRES: find(id).
  void end(BatchId id) {
    batches_[id - first_] = {};
    for (; !batches_.empty() && batches_.front().from == kNoMember; ++first_) batches_.pop_front();
  }
  [[nodiscard]] bool empty() const { return batches_.empty(); }
  [[nodiscard]] BatchId oldest() const { return first_; }

 private:
  Fifo<Batch> batches_;  // from first_ on; those that have ended have no sender
  BatchId first_ = kNoBatch + 1;
};

}  // namespace chainring::node
