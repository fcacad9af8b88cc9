#include "engine/snapshot/saved_keys.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "engine/rdb/type_rdb.h"

namespace chainring::engine {
namespace {

void write_key_prefix(RdbWriter& writer, const Entry& entry, uint8_t db, uint8_t selected) {
  if (selected != db) write_select(writer, db);
  if (entry.is_protected()) write_aux(writer, kAuxProtected, {});  // [protection-travels]
}

// About the size of the record. Most keys are short strings, for which this is quicker than plain_bytes().
size_t record_bytes(const Entry& entry) {
  return entry.type() == ValueType::string ? entry.key().size() + entry.text_size() : entry.plain_bytes();
}

}  // namespace

void SavedKeys::FrozenKey::before_value_change(const ValueChange& change) {
  owner.snapshots_.texts().set_room(owner.room_);
  try {
    value->before_change(*entry, change);
  } catch (const QueuedTexts::NoRoom&) {
    owner.has_lacked_room_ = true;
  }
  recount();
  owner.prefer(*this);
}

void SavedKeys::FrozenKey::on_dropped() {
  dropped_bytes = entry->memory_bytes();
  recount();
  owner.prefer(*this);
}

void SavedKeys::FrozenKey::read(size_t work) {
  if (value == nullptr || value->read(*entry, work, written)) return;
  has_deadlines = value->has_written_deadlines();
  value = nullptr;
  dropped_bytes = 0;
  owner.snapshots_.unpin(*this);
}

void SavedKeys::FrozenKey::recount() {
  const uint64_t bytes = sizeof *this + written.held_bytes() + deadline_ops.held_bytes() + dropped_bytes +
                         (value ? value->held_bytes() : 0);
  owner.held_bytes_ += bytes - std::exchange(counted_bytes, bytes);
}

// Long keys that hold memory are read before those that have not changed.
void SavedKeys::prefer(const FrozenKey& key) {
  if (key.is_long && key.place != long_.begin())
    long_.splice(std::next(long_.begin(), is_within_long_ ? 1 : 0), long_, key.place);
}

void SavedKeys::write(const Entry& entry, uint8_t db, Output& out) const {
  write_key_prefix(out.writer, entry, db, std::exchange(out.selected, db));
  out.piece.hashes_with_deadlines += write_record(out.writer, entry, clock_) ? 1 : 0;
  if (tells_deadlines_) append_deadline_ops(entry, db, clock_.now, out.piece.deadline_ops);
  ++out.piece.keys;
}

void SavedKeys::freeze(const Entry& entry, uint8_t db) {
  const bool is_long = record_bytes(entry) > whole_bytes_max_;
  std::list<FrozenKey>& keys = is_long ? long_ : whole_;
  FrozenKey& key = keys.emplace_back(*this);
  key.place = std::prev(keys.end());
  key.is_long = is_long;
  QueuedTexts& texts = snapshots_.texts();
  RdbWriter writer = key.written.writer(texts);
  write_key_prefix(writer, entry, db, kDatabaseCount);
  RdbWriting out{.writer = writer, .entry = entry, .clock = clock_, .in_file = true};
  const bool is_string = entry.type() == ValueType::string;
  key.value = is_string ? freeze_string(out, texts) : type_ops(entry.type()).rdb.freeze(out, texts);
  if (tells_deadlines_) key.value = key.deadline_ops.collect(entry, db, clock_.now, std::move(key.value), texts);
  if (key.value != nullptr) {
    snapshots_.pin(key, entry);
  } else {
    key.has_deadlines = write_record(writer, entry, clock_);
  }
  key.recount();
}

void SavedKeys::save(const Entry& entry, uint8_t db) {
  if (entry.expired(clock_.now)) return;
  if (record_bytes(entry) > copied_bytes_max_) return freeze(entry, db);
  if (batches_.empty() || batches_.back().piece.records.size() >= copied_bytes_max_) batches_.emplace_back();
  std::string& records = batches_.back().piece.records;
  const std::string& deadline_ops = batches_.back().piece.deadline_ops;
  held_bytes_ -= records.size() + deadline_ops.size();
  write(entry, db, batches_.back().out);
  held_bytes_ += records.size() + deadline_ops.size();
  if (records.size() >= copied_bytes_max_) records.shrink_to_fit();
}

void SavedKeys::write_or_save(const Entry& entry, uint8_t db, Output& out) {
  if (entry.expired(clock_.now)) return;
  record_bytes(entry) > whole_bytes_max_ ? freeze(entry, db) : write(entry, db, out);
}

size_t SavedKeys::written_bytes(const Entry& entry) const {
  const size_t bytes = record_bytes(entry);
  return bytes > whole_bytes_max_ ? sizeof(FrozenKey) : bytes;
}

void SavedKeys::finish_first(std::list<FrozenKey>& keys, Snapshot::Piece& piece) {
  ++piece.keys;
  piece.hashes_with_deadlines += keys.front().has_deadlines ? 1 : 0;
  held_bytes_ -= keys.front().counted_bytes;
  keys.pop_front();
}

size_t SavedKeys::take_whole(size_t work_max, Snapshot::Piece& piece) {
  size_t work = 0;
  for (; work < work_max && !batches_.empty(); batches_.pop_front()) {
    const Snapshot::Piece& batch = batches_.front().piece;
    piece.records += batch.records;
    piece.keys += batch.keys;
    piece.hashes_with_deadlines += batch.hashes_with_deadlines;
    piece.deadline_ops += batch.deadline_ops;
    held_bytes_ -= batch.records.size() + batch.deadline_ops.size();
    work += batch.records.size() + batch.deadline_ops.size();
  }
  while (work < work_max && !whole_.empty()) {
    FrozenKey& key = whole_.front();
    key.read(whole_bytes_max_);
    if (key.value == nullptr) {
      work += key.written.take(SIZE_MAX, piece.records) + key.deadline_ops.take(SIZE_MAX, piece.deadline_ops);
      finish_first(whole_, piece);
    } else {
      work += whole_bytes_max_;
      key.recount();
    }
  }
  return work;
}

void SavedKeys::take_long(size_t work_max, Snapshot::Piece& piece) {
  ASSERT(has_long(), "the caller asks has_long() first");
  FrozenKey& key = long_.front();
  for (size_t work = key.written.take(work_max, piece.long_part); work < work_max && key.value != nullptr;) {
    const size_t step = std::min(work_max - work, kBytesPerPace / 2);
    key.read(step);
    work += std::max(step, key.written.take(work_max - work, piece.long_part));
  }
  key.deadline_ops.take(work_max, piece.deadline_ops);
  is_within_long_ = key.value != nullptr || !key.written.empty() || !key.deadline_ops.empty();
  is_within_long_ ? key.recount() : finish_first(long_, piece);
}

void SavedKeys::clear() {
  if (empty()) return;
  whole_.splice(whole_.end(), long_);
  is_within_long_ = false;
  for (FrozenKey& key : whole_) snapshots_.unpin(key);
  held_bytes_ = 0;
  const auto batches = std::make_shared<std::list<Batch>>(std::exchange(batches_, {}));
  const auto keys = std::make_shared<std::list<FrozenKey>>(std::exchange(whole_, {}));
  const auto free_some = [batches, keys] {
    if (keys->empty()) return erase_last(*batches);
    FrozenKey& key = keys->back();
    return key.written.free_some() || key.deadline_ops.free_some() ||
           (key.value != nullptr && key.value->free_some()) || erase_last(*keys);
  };
  snapshots_.free_later(free_some);
}

}  // namespace chainring::engine
