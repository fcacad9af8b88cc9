#include "node/chain/stream_backlog.h"

#include <algorithm>
#include <bitset>

#include "engine/change/staging.h"
#include "engine/ops.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

constexpr size_t kStreamBlockBytes = size_t{64} << 10;
constexpr size_t kStreamBlocksPerRead = 4;
// What a segment, a stage or a block takes beside its entries.
constexpr size_t kStreamPartBytes = 256;

// A staged payload belongs to the op that runs it. A draft that becomes a key cannot be translated, which the router
// has to notice.
bool followers_need(const engine::Op& op) {
  if (op.db == engine::kNotesDatabase) return op.key.starts_with(engine::kStagedNotePrefix);
  if (op.db > engine::kNotesDatabase)
    return op.code == engine::OpCode::rename && static_cast<uint8_t>(op.payload[0]) < engine::kDatabaseCount;
  return !engine::is_message(op.code) && op.code != engine::OpCode::used && op.code != engine::OpCode::protect;
}

}  // namespace

void StreamBacklog::note_table(const ring::Table& table) {
  table_ = &table;
  table_came_in_ = number_;
}

void StreamBacklog::turn_on() {
  is_on_ = true;
  slots_.resize(kSlotCount);
  first_ = number_ + 1;
}

void StreamBacklog::turn_off() {
  is_on_ = false;
  std::exchange(slots_, {});
  segments_.clear();
  bytes_ = 0;
}

void StreamBacklog::set_bytes_max(size_t bytes) {
  bytes_max_ = bytes;
  drop_oldest_cuts();
}

void StreamBacklog::drop_oldest_cuts() {
  for (; bytes_ > bytes_max_; segments_.erase(segments_.begin())) {
    first_ = segments_.begin()->first + 1;
    bytes_ -= segments_.begin()->second.bytes;
  }
}

protocol::TransactionDate StreamBacklog::date_now(bool only_moves) const {
  if (!has_dates_ || number_ == 0 || table_ == nullptr) return {};
  return {number_, table_->era(), only_moves, table_->placement().has_one_slot()};
}

// [moves-in-order]. Within one slot and one cut, the records without an era come first. That also holds after a
// failover, because the new head has applied a cluster map in this cut or a later one.
[[gnu::noinline]] std::string_view StreamBacklog::make_stamp(Slot slot, std::string_view ops, bool names_no_key) {
  const protocol::Placement& placement = table_->placement();
  const bool is_dated = date_.cut != protocol::kNoCut;
  protocol::RecordStamp stamp{is_dated ? date_.cut : number_};
  const bool has_era = placement.is_moving() || stamp.cut <= table_came_in_;
  stamp.is_left_out = date_.only_moves;
  stamp.has_one_slot = names_no_key && (is_dated ? date_.has_one_slot : placement.has_one_slot());
  if (stamp.cut == number_ && !has_era && !stamp.is_left_out && !stamp.has_one_slot) return {};
  if (has_era) stamp.era = is_dated ? date_.era : table_->era();
  if (placement.is_moving() && stamp.era == table_->era() && !stamp.is_left_out) {
    uint32_t index = 0;
    engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
      const bool is_on_key = op.db < engine::kDatabaseCount && !engine::changes_whole_slot(op.code);
      if (is_on_key && placement.slot_of(op.key) != slot) stamp.leaving.push_back(index);
      ++index;
    });
  }
  stamp_.clear();
  ByteWriter{stamp_}(stamp);
  return stamp_;
}

[[gnu::noinline]] void StreamBacklog::add(const protocol::RecordHead& head, std::string_view stamp_bytes,
                                          std::string_view ops) {
  protocol::RecordStamp stamp{number_ - (static_cast<uint32_t>(number_) - head.cut)};
  if (!stamp_bytes.empty()) {
    ByteReader reader(stamp_bytes);
    reader(stamp);
    if (!reader.complete()) return begin(head.slot);
  }
  if (stamp.is_left_out || !keeps(head.slot, stamp.cut)) return;
  auto leaving = stamp.leaving.begin();
  uint32_t index = 0;
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view bytes) {
    const bool is_leaving = leaving != stamp.leaving.end() && *leaving == index;
    leaving += is_leaving ? 1 : 0;
    ++index;
    if (!followers_need(op)) return;
    if (engine::changes_whole_slot(op.code)) {
      if (!stamp.has_one_slot) return add_entry(stamp.cut, head, protocol::Stage::kFlush, {head.slot, bytes});
      if (head.slot != protocol::kHomeSlot) return;  // the slot was empty, and the home has the same op
    }
    add_entry(stamp.cut, head, 2 * stamp.era - (is_leaving ? 1 : 0), {head.slot, bytes});
  });
  drop_oldest_cuts();
}

void StreamBacklog::add_entry(Cut cut, const protocol::RecordHead& head, uint64_t step,
                              const protocol::StreamEntry& entry) {
  const bool is_newest = !segments_.empty() && segments_.rbegin()->first == cut;
  Segment& segment = is_newest ? segments_.rbegin()->second : segments_[cut];
  segment.latest_time = std::max(segment.latest_time, head.time);
  protocol::Stage stage{0, step};
  size_t added = 0;
  if (step == protocol::Stage::kFlush) {
    stage.flushes = segment.flushes[head.slot]++;  // [flush-divides]
    added = stage.flushes == 0 ? 4 * sizeof(uint32_t) : 0;
  } else if (!segment.flushes.empty()) {
    if (const auto found = segment.flushes.find(head.slot); found != segment.flushes.end())
      stage.flushes = found->second;
  }
  std::vector<std::string>& blocks = segment.blocks[stage];
  const size_t needed = sizeof(entry.slot) + kVarintBytesMax + entry.ops.size();
  if (blocks.empty() || blocks.back().size() + needed > kStreamBlockBytes) {
    const size_t room = blocks.empty() ? needed : std::max(needed, kStreamBlockBytes);
    blocks.emplace_back().reserve(room);
    added += kStreamPartBytes + blocks.back().capacity();
  }
  const size_t before = blocks.back().capacity();
  ByteWriter{blocks.back()}(entry);
  added += blocks.back().capacity() - before;
  segment.bytes += added;
  bytes_ += added;
}

// The records that this member has missed had numbers that it has heard of.
void StreamBacklog::begin(Slot slot) {
  if (is_on_) slots_[slot] = {number_ + 1, 0, true};
}

void StreamBacklog::end(Slot slot) {
  if (is_on_) slots_[slot].is_current = false;
}

bool StreamBacklog::may_join(Slot slot) const {
  return !is_on_ || (has_begun(slot) && slots_[slot].since + protocol::kCutWindow <= number_);
}

void StreamBacklog::describe(Cut cut, protocol::StreamReply& reply) const {
  const auto later = segments_.upper_bound(cut);
  reply.next = later == segments_.end() ? protocol::kNoCut : later->first;
  for (Slot slot = 0; slot < static_cast<Slot>(slots_.size()); ++slot) {
    if (closed_below(slot) <= cut || !keeps(slot, cut)) continue;
    protocol::append_run(reply.closed, protocol::SlotRange{slot, slot});
    reply.next = std::min(reply.next, closed_below(slot));
  }
  const auto found = segments_.find(cut);
  reply.has_records = found != segments_.end();
  if (reply.has_records) reply.latest_time = found->second.latest_time;
}

// A block may still grow, but not by entries of closed slots.
void StreamBacklog::read(const protocol::StreamRequest& request, std::string& out, protocol::StreamReply& reply) const {
  std::bitset<kSlotCount> wanted;
  for (const auto& [first, last] : request.slots) {
    for (uint32_t slot = first; slot <= last && slot < kSlotCount; ++slot) {
      wanted.set(slot);
      reply.is_lost |= !keeps(static_cast<Slot>(slot), request.cut) || slots_[slot].closed_below <= request.cut;
    }
  }
  const auto segment = segments_.find(request.cut);
  if (reply.is_lost || segment == segments_.end()) return;
  auto stage = segment->second.blocks.lower_bound(request.from.stage);
  if (stage == segment->second.blocks.end()) return;
  reply.stage = stage->first;
  const std::vector<std::string>& blocks = stage->second;
  size_t block = stage->first == request.from.stage ? request.from.block : 0;
  for (size_t scanned = 0; block < blocks.size() && scanned < kStreamBlocksPerRead * kStreamBlockBytes; ++block) {
    scanned += blocks[block].size();
    for (ByteReader reader(blocks[block]); !reader.rest().empty();) {
      const std::string_view from = reader.rest();
      protocol::StreamEntry entry;
      reader(entry);
      if (wanted[entry.slot]) out.append(from.substr(0, from.size() - reader.rest().size()));
    }
  }
  reply.entries = out;
  if (block < blocks.size()) {
    reply.rest = {reply.stage, block};
  } else if (++stage != segment->second.blocks.end()) {
    reply.rest = {stage->first, 0};
  }
}

}  // namespace chainring::node
