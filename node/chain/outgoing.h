// The messages of one turn to other members. Records travel in batches of up to about kBatchBytes.
//
// A batch has the records for one member from those chains in which this member has one position. Its acknowledgement
// then depends only on batches from later positions. If positions were mixed, three nodes that each head some chains
// would wait for each other's batches in a circle [batch-acks].
//
// Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/shared_bytes.h"
#include "node/chain/batches.h"
#include "node/chain/record.h"
#include "protocol/wire/chain_messages.h"
#include "protocol/wire/frame.h"

namespace chainring::node {

struct ChainMessage {
  enum class Way {
    dialled,
    accepted
  };  // on the link that this member dialled, or on the one that the other member dialled
  MemberId to = kNoMember;
  Way way = Way::dialled;
  protocol::FrameType type = protocol::FrameType::records;
  std::string payload;
  std::shared_ptr<const SharedBytes> tail = nullptr;  // the rest of the payload: the long ops of the last record
};

class Outgoing {
 public:
  static constexpr size_t kBatchBytes = 1 << 20;  // a single larger record makes a larger frame

  // Writes the head of a record, and returns the bytes to which BodyParts::front is to be appended.
  // end_record() follows.
  // `position`: SlotState::position.
  [[nodiscard]] std::string& begin_record(MemberId to, uint8_t position, const protocol::RecordHead& head) {
    ASSERT(to != kNoMember, "records go to somebody");
    auto batch = std::find_if(batches_.begin(), batches_.end(),
                              [&](const Batch& one) { return one.to == to && one.position == position; });
    if (batch == batches_.end() || batch->records.empty()) batch = begin_batch(batch, to, position);
    batch->records.push_back({head.slot, head.epoch, head.sequence});
    ByteWriter{batch->payload}(head);
    ++records_;
    open_ = static_cast<size_t>(batch - batches_.begin());
    return batch->payload;
  }
  void end_record(std::string_view long_ops) {
    if (!long_ops.empty()) return end_with_long_ops(long_ops);
    if (batches_[open_].payload.size() >= kBatchBytes) flush(batches_[open_]);
  }
  void add_record(MemberId to, uint8_t position, const protocol::RecordHead& head, BodyParts body) {
    begin_record(to, position, head).append(body.front);
    end_record(body.long_ops);
  }
  template <class Message>
  void add(MemberId to, ChainMessage::Way way, protocol::FrameType type, const Message& message) {
    messages_.push_back({to, way, type, encode(message)});
  }
  void add(ChainMessage message) { messages_.push_back(std::move(message)); }
  // Asks the predecessor, once, for the records behind those that are applied.
  [[gnu::noinline]] void request_gap(Slot slot, SlotState& state) {
    if (std::exchange(state.gap_requested, true)) return;
    add(state.predecessor, ChainMessage::Way::accepted, protocol::FrameType::gap,
        protocol::Gap{slot, state.epoch, state.applied + 1});
  }
  // Ends the frames of records. What is added next comes behind them.
  void flush_records() {
    if (!std::exchange(has_records_, false)) return;
    for (Batch& batch : batches_) {
      if (!batch.records.empty()) flush(batch);
    }
  }
  [[nodiscard]] bool any() const { return has_records_ || !messages_.empty(); }
  [[nodiscard]] std::vector<ChainMessage> take() {
    flush_records();
    return std::exchange(messages_, {});
  }

  [[nodiscard]] SentBatches& sent() { return sent_; }
  [[nodiscard]] const SentBatches& sent() const { return sent_; }
  [[nodiscard]] uint64_t records() const { return records_; }  // added since the start

 private:
  // A payload begins with the number of the batch and the count of its records, which are known last. A varint may have
  // more bytes than it needs.
  static constexpr size_t kCountBytes = 4;
  static constexpr uint64_t kCountMax = uint64_t{1} << (7 * kCountBytes);
  static_assert(kBatchBytes < kCountMax, "each record takes some bytes");
  static constexpr size_t kReservedBytesMin = 1024;
  static constexpr size_t kReservedBytesMax = size_t{32} << 10;
  struct Batch {
    MemberId to = kNoMember;
    uint8_t position = 0;
    std::vector<SentBatches::Record> records = {};
    std::string payload = {};
    size_t last_records = 0;  // the size of the batch before, so that this one seldom has to grow
    size_t last_bytes = 0;
  };

  using BatchAt = std::vector<Batch>::iterator;

  [[gnu::noinline]] BatchAt begin_batch(BatchAt batch, MemberId to, uint8_t position) {
    if (batch == batches_.end()) batch = batches_.insert(batches_.end(), Batch{to, position});
    batch->records.reserve(batch->last_records);
    batch->payload.reserve(std::clamp(2 * batch->last_bytes, kReservedBytesMin, kReservedBytesMax));
    batch->payload.assign(sizeof(uint64_t) + kCountBytes, '\0');
    has_records_ = true;
    return batch;
  }
  [[gnu::noinline]] void end_with_long_ops(std::string_view ops) {
    flush(batches_[open_]);
    messages_.back().tail = std::make_shared<SharedBytes>(SharedBytes::borrow(ops));  // it leaves in this turn
  }
  [[gnu::noinline]] void flush(Batch& batch) {
    batch.last_records = batch.records.size();
    batch.last_bytes = batch.payload.size();
    const uint64_t number = sent_.add(batch.to, std::exchange(batch.records, {}));
    std::memcpy(batch.payload.data(), &number, sizeof number);
    for (size_t i = 0; i < kCountBytes; ++i) {
      const uint64_t bits = (batch.last_records >> (7 * i)) & 0x7f;
      batch.payload[sizeof number + i] = static_cast<char>(i + 1 < kCountBytes ? bits | 0x80 : bits);
    }
    ChainMessage& message = messages_.emplace_back();
    message.to = batch.to;
    message.payload = std::exchange(batch.payload, {});
  }

  SentBatches sent_;
  std::vector<Batch> batches_;
  size_t open_ = 0;  // the batch of the record that was begun last
  std::vector<ChainMessage> messages_;
  uint64_t records_ = 0;
  bool has_records_ = false;  // in any batch
};

}  // namespace chainring::node
