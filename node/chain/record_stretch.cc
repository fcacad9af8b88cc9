#include "node/chain/record_stretch.h"

#include <algorithm>

namespace chainring::node {

bool RecordStretch::passes(protocol::SlotPosition position) const {
  if (position.sequence <= base().sequence) return position == base();
  bool is_passed = false;
  for_each_after(position.sequence - 1, [&](const protocol::RecordHead& head, std::string_view) {
    is_passed = protocol::position_of(head) == position;
    return false;
  });
  return is_passed;
}

void RecordStretch::for_each_after(Sequence sequence, const Visit& visit) const {
  ASSERT(sequence >= base().sequence, "the stretch has all later records");
  if (sequence >= last_.sequence) return;
  const auto later =
      std::ranges::upper_bound(blocks_, sequence, {}, [](const Block& one) { return one.after.sequence; });
  protocol::RecordHead head;
  std::string_view body;
  for (auto block = std::prev(later); block != blocks_.end(); ++block) {
    for (ByteReader reader(block->records); !reader.complete();) {
      reader(head, body);
      ASSERT(!reader.failed(), "a block has whole records");
      if (head.sequence > sequence && !visit(head, body)) return;
    }
  }
}

// Blocks grow with the stretch, so that thousands of slots with a few records each waste little memory.
void RecordStretch::push_back(const protocol::RecordHead& head, BodyParts body) {
  constexpr size_t kBlockBytesMax = size_t{32} << 10, kGrowthParts = 8, kLengthBytesMax = 5;
  ASSERT(head.sequence == last_.sequence + 1, "a stretch has no gap");
  const size_t needed = sizeof(head) + kLengthBytesMax + body.size();
  if (empty() || blocks_.back().records.size() + needed > blocks_.back().records.capacity()) {
    Block block{last_, {}};
    block.records.reserve(needed * std::max<size_t>(1, std::min(bytes_ / kGrowthParts, kBlockBytesMax) / needed));
    add_block(std::move(block));
  }
  Block& block = blocks_.back();
  bytes_ -= block.bytes();
  ByteWriter writer(block.records);
  writer(head);
  writer.varint(body.size());
  block.records.append(body.front).append(body.long_ops);
  bytes_ += block.bytes();
  last_ = protocol::position_of(head);
}

void RecordStretch::add_block(Block block) {
  bytes_ += block.bytes();
  blocks_.push_back(std::move(block));
}

void RecordStretch::append(RecordStretch later) {
  ASSERT(later.base() == last_, "a stretch has no gap");
  for (Block& block : later.blocks_) add_block(std::move(block));
  last_ = later.last_;
}

void RecordStretch::end_at(protocol::SlotPosition position) {
  RecordStretch all = std::exchange(*this, RecordStretch(position));
  for (Block& block : all.blocks_) {
    if (block.after.sequence < position.sequence) add_block(std::move(block));
  }
  if (empty()) return;
  Block& block = blocks_.back();
  ByteReader reader(block.records);
  protocol::RecordHead head;
  std::string_view body;
  for (Sequence read = block.after.sequence; read < position.sequence; ++read) reader(head, body);
  block.records.resize(block.records.size() - reader.rest().size());
}

bool RecordStretch::drop_oldest(Sequence through) {
  if (empty() || (blocks_.size() > 1 ? blocks_[1].after : last_).sequence > through) return false;
  bytes_ -= blocks_.front().bytes();
  blocks_.pop_front();
  return true;
}

}  // namespace chainring::node
