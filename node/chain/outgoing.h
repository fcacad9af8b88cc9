// The messages of one turn to other members. Records for one member share a frame of about kBatchBytes.
//
// Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "node/chain/slot_state.h"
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
};

class Outgoing {
 public:
  static constexpr size_t kBatchBytes = 1 << 20;  // a single larger record makes a larger frame

  // The bytes to which the next record for this member is to be appended: its head and its body. end_record() follows.
  [[nodiscard]] std::string& begin_record(MemberId to) {
    ASSERT(to != kNoMember, "records go to somebody");
    auto batch = std::find_if(batches_.begin(), batches_.end(), [&](const Batch& b) { return b.to == to; });
    if (batch == batches_.end()) batch = batches_.insert(batches_.end(), Batch{to, 0, {}});
    if (batch->count++ == 0) {
      batch->payload.reserve(kFirstBytes);
      batch->payload.assign(kCountBytes, '\0');
    }
    ++records_;
    open_ = static_cast<size_t>(batch - batches_.begin());
    return batch->payload;
  }
  void end_record() {
    if (batches_[open_].payload.size() >= kBatchBytes) flush(batches_[open_]);
  }
  void add_record(MemberId to, const protocol::RecordHead& head, std::string_view body) {
    ByteWriter writer(begin_record(to));
    writer(head);
    writer.raw(body);
    end_record();
  }
  template <class Message>
  void add(MemberId to, ChainMessage::Way way, protocol::FrameType type, const Message& message) {
    messages_.push_back({to, way, type, encode(message)});
  }
  void add(ChainMessage message) { messages_.push_back(std::move(message)); }
  // Asks the predecessor, once, for the records behind those that are applied.
  void request_gap(Slot slot, SlotState& state) {
    if (std::exchange(state.gap_requested, true)) return;
    add(state.predecessor, ChainMessage::Way::accepted, protocol::FrameType::gap,
        protocol::Gap{slot, state.epoch, state.applied + 1});
  }
  // Ends the frames of records. What is added next comes behind them.
  void flush_records() {
    for (Batch& batch : batches_) flush(batch);
  }
  [[nodiscard]] std::vector<ChainMessage> take() {
    flush_records();
    return std::exchange(messages_, {});
  }

  [[nodiscard]] uint64_t records() const { return records_; }  // added since the start

 private:
  // A frame's payload begins with the number of its records, which is known last. A varint may have more bytes than it
  // needs.
  static constexpr size_t kCountBytes = 4;
  static constexpr size_t kFirstBytes = 1024;  // of a payload's memory; most take no more
  static constexpr uint64_t kCountMax = uint64_t{1} << (7 * kCountBytes);
  static_assert(kBatchBytes < kCountMax, "each record takes some bytes");
  struct Batch {
    MemberId to = kNoMember;
    uint64_t count = 0;
    std::string payload;
  };

  void flush(Batch& batch) {
    if (batch.count == 0) return;
    for (size_t i = 0; i < kCountBytes; ++i) {
      const uint64_t bits = (batch.count >> (7 * i)) & 0x7f;
      batch.payload[i] = static_cast<char>(i + 1 < kCountBytes ? bits | 0x80 : bits);
    }
    ChainMessage& message = messages_.emplace_back();
    message.to = batch.to;
    message.payload = std::exchange(batch.payload, {});
    batch.count = 0;
  }

  std::vector<Batch> batches_;
  size_t open_ = 0;  // the batch of the record that was begun last
  std::vector<ChainMessage> messages_;
  uint64_t records_ = 0;
};

}  // namespace chainring::node
