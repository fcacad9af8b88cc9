#include "engine/ops.h"
#include "engine/stream/changes.h"

namespace chainring::engine {
namespace {
// With more slots than this, an index is used instead of a search. FLUSHALL touches many.
constexpr size_t kSearchedSlotsMax = 8;
constexpr uint16_t kNowhere = UINT16_MAX;
static_assert(kSlotCount < kNowhere, "places fit the index");
}  // namespace

void KeyOps::add(OpCode code, const Rope& payload) {
  if (long_ops_ != nullptr && payload.shares()) {
    long_ops_->placed.push_back({out_.size(), {code, db_, std::string(key_), payload}});
    long_ops_->bytes += payload.size();
    return;
  }
  append_op_header(out_, code, db_, key_, payload.size());
  payload.for_each_run([this](std::string_view run) { out_.append(run); });
}

void KeyOps::add_long(OpCode code, std::string_view payload) {
  Rope shared;
  shared.append(payload);
  add(code, shared);
}

std::string& Ops::find_or_add(Slot slot) {
  ASSERT(slot < kSlotCount, "slots come from keys and judged ranges");
  if (index_.empty()) {
    for (OfSlot& of_slot : slots_) {
      if (of_slot.slot == slot) return of_slot.bytes;
    }
    if (slots_.size() == kSearchedSlotsMax) {
      index_.assign(kSlotCount, kNowhere);
      for (size_t i = 0; i < slots_.size(); ++i) index_[slots_[i].slot] = static_cast<uint16_t>(i);
    }
  } else if (index_[slot] != kNowhere) {
    return slots_[index_[slot]].bytes;
  }
  if (!index_.empty()) index_[slot] = static_cast<uint16_t>(slots_.size());
  spare_.clear();
  OfSlot& added = slots_.emplace_back();
  added.slot = slot;
  added.bytes = std::move(spare_);
  return added.bytes;
}

Ops::Sizes Ops::sizes() const {
  Sizes sizes;
  for (const OfSlot& of_slot : slots_) sizes.push_back(of_slot.bytes.size());
  return sizes;
}

void Ops::cut_back(const Sizes& sizes) {
  while (slots_.size() > sizes.size()) {
    if (!index_.empty()) index_[slots_.back().slot] = kNowhere;
    slots_.pop_back();
  }
  for (size_t i = 0; i < sizes.size(); ++i) slots_[i].bytes.resize(sizes[i]);
  // Only commands of one slot mark their ops.
  std::erase_if(marked_, [&](size_t place) { return sizes.empty() || place >= sizes.front(); });
  if (sizes.empty() || borrowed_.at >= sizes.front()) borrowed_ = {};
}

std::string_view Ops::split_at_borrowed(std::string& before) const {
  ASSERT(slots_.size() == 1 && !borrowed_.text.empty(), "an op of the only slot borrows a text");
  const std::string_view all = slots_.front().bytes;
  ByteReader reader(all.substr(borrowed_.at));
  Op op;
  reader(op);
  ASSERT(!reader.failed(), "ops are made whole");
  before.append(all.substr(0, borrowed_.at));
  append_op_header(before, op.code, op.db, op.key, op.payload.size() + borrowed_.text.size());
  before.append(op.payload);
  return reader.rest();
}

std::optional<std::string> Ops::before_borrowed() const {
  std::string before;
  if (!split_at_borrowed(before).empty()) return std::nullopt;
  return before;
}

void Ops::copy_borrowed() {
  if (borrowed_.text.empty()) return;
  std::string complete;
  complete.reserve(slots_.front().bytes.size() + kVarintBytesMax + borrowed_.text.size());
  const std::string_view after = split_at_borrowed(complete);
  complete.append(borrowed_.text).append(after);
  slots_.front().bytes = std::move(complete);
  borrowed_ = {};
}

bool may_end_waiting(OpCode code) {
  if (!is_op_of(ValueType::stream, code)) return true;
  return code == stream_op(StreamOp::append) || code == stream_op(StreamOp::block) ||
         code == stream_op(StreamOp::drop_group);
}

}  // namespace chainring::engine
