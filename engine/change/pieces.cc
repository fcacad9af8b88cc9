#include "engine/change/pieces.h"

#include <algorithm>

#include "engine/change/staging.h"
#include "engine/op_layout.h"
#include "engine/string/combination.h"
#include "engine/value.h"

namespace chainring::engine {
namespace {

constexpr size_t kShortBytesMax = 512;  // so few ops are never long
constexpr size_t kLongBytes = kPiecesInOneRecord * kPieceBytes;
static_assert(kLongBytes == kLongTextBytes, "every text that values share arrives staged");
constexpr uint64_t kLongNanos = 5'000'000;
constexpr size_t kPartBytesMin = 256;  // a shorter string would change its encoding by being written in parts

// Of values that are too large for the processor's caches. Beside these, each byte counts as a nanosecond.
constexpr uint64_t kOpNanos = 500;
constexpr uint64_t kCopyNanos = 50'000;  // of a small value; a record clones at most one larger one (Call::copy)

OpLayout layout_of(OpCode code) {
  const int type = static_cast<uint8_t>(code) / kOpsPerType - 1;
  if (type <= static_cast<int>(ValueType::string) || type >= kValueTypeCount) return {};
  return type_ops(static_cast<ValueType>(type)).layout_of(code);
}

bool writes_string(const Op& op) {
  if (op.code == OpCode::put) return static_cast<ValueType>(op.payload[sizeof(Millis)]) == ValueType::string;
  return op.code == OpCode::set || op.code == kStringWrite;
}

// What an op that is not cut takes beside its bytes.
uint64_t nanos_of_whole(const Op& op) {
  if (op.code == OpCode::copy) return kCopyNanos;
  if (op.code == kStringCombine) return Combination::parse(op.payload).value_or(Combination()).nanos();
  const auto nanos = layout_of(op.code).nanos_of_whole;
  return nanos == nullptr ? 0 : nanos(op.payload);
}

Op take_op(std::string_view& ops) {
  ByteReader reader(ops);
  Op op;
  reader(op);
  ASSERT(!reader.failed(), "ops are made whole");
  ops = reader.rest();
  return op;
}

}  // namespace

// Each part repeats the key, so it is not shorter than that.
OpCutter::OpCutter(const Op& op, size_t bytes_max)
    : op_(op), bytes_max_(std::max({bytes_max, op.key.size(), kPartBytesMin})), done_(false) {
  const OpLayout layout = layout_of(op.code);
  ByteReader reader(op.payload);
  if (op.code == OpCode::put) skip_fields<Millis, ValueType>(reader);
  if (layout.skip_prefix != nullptr) layout.skip_prefix(reader);
  prefix_ = op.payload.substr(0, op.payload.size() - reader.rest().size());
  if (op.code == kStringWrite || layout.number == OpLayout::Number::index) position_ = reader.varint();
  if (layout.number == OpLayout::Number::count) reader.varint();
  rest_ = reader.rest();
}

OpCutter::Part OpCutter::next() {
  ASSERT(!done_, "a part is left");
  Part part;
  if (writes_string(op_)) {
    part = next_of_string();
  } else if (layout_of(op_.code).skip_element != nullptr) {
    part = next_of_elements();
  } else {
    part = {op_.code, {}, op_.payload, nanos_of_whole(op_)};
    rest_ = {};
  }
  part.nanos += kOpNanos + op_.key.size() + part.body.size();
  ++parts_;
  done_ = rest_.empty();
  return part;
}

OpCutter::Part OpCutter::next_of_string() {
  Part part;
  part.code = parts_ == 0 ? op_.code : kStringWrite;
  // The second part gives a new string its length, so that it is allocated once, and without room to spare.
  if (parts_ == 1 && op_.code != kStringWrite) {
    ByteWriter{part.head}.varint(position_ + rest_.size());
    return part;
  }
  part.code == kStringWrite ? ByteWriter{part.head}.varint(position_) : ByteWriter{part.head}.raw(prefix_);
  part.body = rest_.substr(0, bytes_max_);
  rest_.remove_prefix(part.body.size());
  position_ += part.body.size();
  return part;
}

OpCutter::Part OpCutter::next_of_elements() {
  using Number = OpLayout::Number;
  const OpLayout layout = layout_of(op_.code);
  Part part{op_.code, std::string(prefix_), {}, 0};
  ByteReader reader(rest_);
  // The first range of an op counts from the front of the list.
  if (layout.number == Number::first_gap) position_ += reader.varint();
  const uint64_t first = position_;
  const std::string_view elements = reader.rest();
  const size_t repeated = op_.key.size() + prefix_.size();
  uint64_t count = 0;
  size_t bytes = 0;
  while (bytes < elements.size() && (bytes < repeated || (bytes < bytes_max_ && part.nanos < kPieceNanos))) {
    if (layout.number == Number::first_gap && count > 0) position_ += reader.varint();
    layout.skip_element(reader);
    ++count;
    part.nanos += layout.element_nanos;
    bytes = elements.size() - reader.rest().size();
  }
  if (layout.number != Number::none) ByteWriter{part.head}.varint(layout.number == Number::count ? count : first);
  if (layout.number == Number::index) position_ += count;
  part.body = elements.substr(0, bytes);
  rest_ = reader.rest();
  return part;
}

void PieceCutter::next(std::string& out) {
  ASSERT(!done(), "a piece is left");
  if (staged_) return stage_next(out);
  const size_t begin = out.size();
  for (uint64_t nanos = 0; !done();) {
    if (op_.done()) op_ = OpCutter(take_op(rest_), bytes_max_);
    OpCutter after = op_;
    const OpCutter::Part part = after.next();
    const Op& op = op_.op();
    const size_t payload_bytes = part.head.size() + part.body.size();
    const size_t bytes = out.size() - begin;
    nanos += part.nanos;
    if (bytes > 0 && (nanos > kPieceNanos || bytes + op.key.size() + payload_bytes > bytes_max_)) return;
    op_ = after;
    const bool is_too_long = payload_bytes > kPiecesInOneRecord * std::max(bytes_max_, kPartBytesMin);
    if (is_too_long && !note_.empty() && can_be_staged(part.code)) {
      staged_ = part;
      staged_bytes_ = 0;
      return stage_next(out);
    }
    append_op_header(out, part.code, op.db, op.key, payload_bytes);
    out.append(part.head).append(part.body);
  }
}

void PieceCutter::stage_next(std::string& out) {
  const std::string_view head = staged_->head;
  const std::string_view body = staged_->body;
  const std::string_view run =
      staged_bytes_ < head.size() ? head.substr(staged_bytes_) : body.substr(staged_bytes_ - head.size());
  const StagedOp op{staged_->code, op_.op().db, op_.op().key, head.size() + body.size(), note_};
  if (op.append_next(run.substr(0, std::max(bytes_max_, kPartBytesMin)), staged_bytes_, out)) staged_.reset();
}

uint64_t nanos_to_apply(std::string_view ops, uint64_t nanos_max) {
  uint64_t nanos = 0;
  for (OpCutter op; nanos <= nanos_max && !(op.done() && ops.empty()); nanos += op.next().nanos) {
    if (op.done()) op = OpCutter(take_op(ops));
  }
  return nanos;
}

bool is_long(std::string_view ops) {
  if (ops.size() <= kShortBytesMax) return false;
  return ops.size() > kLongBytes || nanos_to_apply(ops, kLongNanos) > kLongNanos;
}

}  // namespace chainring::engine
