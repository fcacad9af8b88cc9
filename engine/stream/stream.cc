#include "engine/stream/stream.h"

#include <algorithm>
#include <map>

namespace chainring::engine {

Stream::~Stream() {
  while (free_some(SIZE_MAX) != 0) continue;
}

std::unique_ptr<Stream> Stream::clone() const {
  auto made = std::make_unique<Stream>();
  for (auto at = blocks_.first(); at != blocks_.end(); at = blocks_.next(at)) {
    made->add_block({blocks_[at].id, Listpack(blocks_[at].data).copy()});
  }
  made->first_id_ = first_id_;
  made->counters = counters;
  for (const auto& group : groups_) {
    StreamGroup& copy = made->add_group(group->name);
    copy.last_id = group->last_id;
    copy.entries_read = group->entries_read;
    std::map<const StreamConsumer*, StreamConsumer*> copies;
    for (const auto& consumer : group->consumers()) {
      StreamConsumer& of_copy = copy.add(consumer->name, made->bytes_);
      of_copy.seen = consumer->seen;
      of_copy.active = consumer->active;
      copies[consumer.get()] = &of_copy;
    }
    const auto& pending = group->pending();
    for (auto at = pending.first(); at != pending.end(); at = pending.next(at)) {
      StreamGroup::Pending one = pending[at];
      if (!one.is_released()) one.consumer = copies.at(one.consumer);
      copy.set_pending(one, made->bytes_);
    }
  }
  return made;
}

uint64_t Stream::pending() const {
  uint64_t sum = 0;
  for (const auto& group : groups_) sum += group->pending().size();
  return sum;
}

StreamId Stream::top_id() const { return blocks_.empty() ? StreamId{} : blocks_.back().view().last_live_id(); }

IdMap<Stream::Block>::Position Stream::block_of(const StreamId& id) const {
  const auto at = blocks_.at_least(id);
  if (at != blocks_.end() && blocks_[at].id == id) return at;
  return at == blocks_.first() ? blocks_.end() : blocks_.previous(at);
}

bool Stream::contains(const StreamId& id) const {
  const auto at = block_of(id);
  return at != blocks_.end() && blocks_[at].view().find(id).has_value();
}

template <class Change>
void Stream::change_block(Block& block, Change&& change) {
  StreamBlock view = block.view();
  bytes_ -= view.memory_bytes();
  change(view);
  bytes_ += view.memory_bytes();
  block.data = view.data();
}

void Stream::update_first_id() {
  first_id_ = {};
  if (blocks_.empty()) return;
  const StreamBlock block = blocks_[blocks_.first()].view();
  StreamEntry entry = block.read(block.first());
  while (entry.deleted) entry = block.read(block.next(entry));
  first_id_ = entry.id;
}

void Stream::pass_over(StreamGroup& group, const StreamGroup::Pending& pending) {
  group.pass_over(pending);
  passed_max_ = std::max(passed_max_, pending.id);
}

// A rollback brings entries back, and after XSETID an id may come again.
void Stream::note_added(const StreamId& from) {
  if (from > passed_max_) return;
  for (const auto& group : groups_) group->forget_passed();
  passed_max_ = {};
}

void Stream::append(const EncodingLimits& limits, const StreamId& id, const EntryFields& fields) {
  const auto is_full = [&](const StreamBlock& block) {
    const uint64_t bytes = block.total_bytes() + fields.text_bytes();
    if (limits.stream_node_max_bytes != 0 && bytes >= limits.stream_node_max_bytes) return true;
    if (!fits_block(fields.count(), bytes)) return true;
    return limits.stream_node_max_entries != 0 && block.live() + block.deleted() >= limits.stream_node_max_entries;
  };
  if (blocks_.empty() || is_full(blocks_.back().view())) {
    add_block({id, StreamBlock::make(fields)});
  }
  change_block(blocks_.back(), [&](StreamBlock& block) { block.append(id, fields); });
  if (++size_ == 1) first_id_ = id;
  note_added(id);
}

bool Stream::put_block(const StreamId& block, std::string_view bytes) {
  void* data = StreamBlock::make(block, bytes);
  if (data == nullptr) return false;
  if (const auto at = blocks_.at_least(block); at != blocks_.end() && blocks_[at].id == block) remove_block(at);
  add_block({block, data});
  note_added(block);
  update_first_id();
  return true;
}

void Stream::add_block(const Block& block) {
  blocks_.insert(block, bytes_);
  bytes_ += block.view().memory_bytes();
  size_ += block.view().live();
}

void Stream::remove_block(IdMap<Block>::Position at) {
  const StreamBlock view = blocks_[at].view();
  size_ -= view.live();
  bytes_ -= view.memory_bytes();
  Listpack::free(view.data());
  blocks_.erase(at, bytes_);
}

void Stream::erase(const StreamId& id) {
  const auto at = block_of(id);
  if (at == blocks_.end()) return;
  const StreamBlock view = blocks_[at].view();
  const std::optional<StreamEntry> entry = view.find(id);
  if (!entry) return;
  if (view.live() == 1) {
    remove_block(at);
  } else {
    change_block(blocks_[at], [&](StreamBlock& block) { block.set_deleted(*entry, true); });
    --size_;
  }
  if (id == first_id_) update_first_id();
}

bool Stream::restore(const StreamId& id) {
  const auto at = block_of(id);
  if (at == blocks_.end()) return false;
  bool found = false;
  change_block(blocks_[at], [&](StreamBlock& block) {
    // The last one counts: after XSETID a deleted entry's id may have come again.
    for (Listpack::Position place = block.last(); place != Listpack::kEnd && !found;) {
      const StreamEntry entry = block.read(place);
      found = entry.deleted && entry.id == id;
      if (found) block.set_deleted(entry, false);
      place = found ? Listpack::kEnd : block.previous(entry);
    }
  });
  if (!found) return false;
  ++size_;
  note_added(id);
  update_first_id();
  return true;
}

void Stream::trim(const StreamId& through) {
  while (!blocks_.empty()) {
    const auto first = blocks_.first();
    const auto second = blocks_.next(first);
    if (second == blocks_.end() || blocks_[second].id > through) {
      uint64_t deleted = 0;
      change_block(blocks_[first], [&](StreamBlock& block) { deleted = block.delete_through(through); });
      size_ -= deleted;
      if (blocks_[first].view().live() != 0) break;
    }
    remove_block(first);
  }
  update_first_id();
}

void Stream::remove_last() {
  Block& last = blocks_.back();
  change_block(last, [](StreamBlock& block) { block.remove_last(); });
  --size_;
  if (last.view().live() == 0) remove_block(blocks_.previous(blocks_.end()));
  update_first_id();
}

StreamGroup& Stream::add_group(std::string_view name) {
  const auto place = place_of_name(groups_, name);
  if (place != groups_.end() && (*place)->name == name) return **place;
  auto made = std::make_unique<StreamGroup>(name);
  bytes_ += bytes_of_named(*made);
  return **groups_.insert(place, std::move(made));
}

void Stream::remove_group(StreamGroup& group) {
  while (group.free_some(bytes_) != 0) continue;
  bytes_ -= bytes_of_named(group);
  groups_.erase(place_of_name(groups_, group.name));
}

size_t Stream::free_some(size_t elements_max) {
  size_t freed = 0;
  while (freed < elements_max) {
    if (!blocks_.empty()) {
      const auto last = blocks_.previous(blocks_.end());
      freed += std::min<uint64_t>(blocks_[last].view().live(), Listpack::kFreedLikeElements);
      remove_block(last);
    } else if (!groups_.empty()) {
      const size_t some = groups_.back()->free_some(bytes_);
      if (some == 0) remove_group(*groups_.back());
      freed += std::max<size_t>(some, 1);
    } else {
      return freed;
    }
  }
  return freed;
}

StreamReader::StreamReader(const Stream& stream, const StreamId& from, const StreamId& to, Direction direction)
    : blocks_(stream.blocks()), from_(from), to_(to), direction_(direction) {
  at_ = stream.block_of(direction == Direction::forwards ? from : to);
  if (at_ != blocks_.end()) return;
  // All ids are greater. Backwards nothing is in the range then.
  at_ = blocks_.first();
  ended_ = direction == Direction::backwards || blocks_.empty();
}

bool StreamReader::open_next_block() {
  if (ended_) return false;
  block_ = blocks_[at_].view();
  if (direction_ == Direction::forwards) {
    next_ = block_->first();
    at_ = blocks_.next(at_);
    ended_ = at_ == blocks_.end();
  } else {
    next_ = block_->last();
    ended_ = at_ == blocks_.first();
    if (!ended_) at_ = blocks_.previous(at_);
  }
  return true;
}

bool StreamReader::next() {
  const bool forwards = direction_ == Direction::forwards;
  while (true) {
    if (!knows_next_) next_ = forwards ? block_->next(entry_) : block_->previous(entry_);
    knows_next_ = true;
    if (next_ == Listpack::kEnd) {
      if (!open_next_block()) return false;
      continue;
    }
    entry_ = block_->read(next_);
    knows_next_ = false;
    if (entry_.deleted || entry_.id < from_ || entry_.id > to_) {
      const bool behind_range = !entry_.deleted && (forwards ? entry_.id > to_ : entry_.id < from_);
      if (!behind_range) continue;
      ended_ = true;
      next_ = Listpack::kEnd;
      knows_next_ = true;
      return false;
    }
    return true;
  }
}

}  // namespace chainring::engine
