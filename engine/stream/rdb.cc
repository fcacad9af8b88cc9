// Streams in Redis' RDB format.
#include <algorithm>
#include <any>
#include <map>
#include <optional>
#include <vector>

#include "base/text.h"
#include "engine/rdb/type_rdb.h"
#include "engine/snapshot/frozen_value.h"
#include "engine/stream/changes.h"
#include "engine/stream/rdb_stream_reader.h"
#include "engine/stream/stream.h"

namespace chainring::engine {
namespace {

constexpr RdbForm kStreamForms[] = {RdbForm::stream_first, RdbForm::stream_with_counters,
                                    RdbForm::stream_with_active_times, RdbForm::stream_with_producers,
                                    RdbForm::stream_with_released};

void begin_reading_stream(RdbReading& in, RdbValue&) {
  in.state.emplace<RdbStreamReader>(in.reader, in.form, in.keeps_packed);
}

bool read_stream_part(RdbReading& in, RdbValue& piece) {
  auto& parts = std::any_cast<RdbStreamReader&>(in.state);
  if (!parts.read_part(piece.stream, in.unpacked_bytes)) return false;
  in.left = parts.done() ? 0 : 1;
  return true;
}

StreamId stream_id(const RdbStreamId& id) { return {id.ms, id.sequence}; }

void add_group(RdbBuilding& to, const RdbStream::Group& group) {
  Stream& stream = *static_cast<Stream*>(to.value.data);
  StreamGroup& made = stream.add_group(group.name);
  made.last_id = stream_id(group.last);
  made.entries_read = group.entries_read;
  std::vector<StreamConsumer*> consumers;
  for (const RdbStream::Consumer& consumer : group.consumers) {
    consumers.push_back(&made.add(consumer.name, stream.bytes()));
    consumers.back()->seen = consumer.seen_at;
    consumers.back()->active = consumer.active_at;
    to.steps.step(RdbSteps::kElement);
  }
  for (const RdbStream::Pending& one : group.pending) {
    StreamGroup::Pending pending{stream_id(one.id), one.delivered_at, one.deliveries, nullptr};
    if (one.consumer == RdbStream::kNoConsumer) {
      // The ranks of later releases must fit, too.
      pending.delivered = std::clamp<int64_t>(pending.delivered, 0, StreamGroup::kRankMax / 2);
    } else {
      pending.consumer = consumers[one.consumer];
    }
    made.set_pending(pending, stream.bytes());
    to.steps.step(RdbSteps::kElement);
  }
}

bool set_active_times(RdbBuilding& to, const RdbStream& piece) {
  for (const RdbStream::ActiveTime& one : piece.active_times) {
    const StreamGroup* group = static_cast<Stream*>(to.value.data)->group(one.group);
    StreamConsumer* consumer = group == nullptr ? nullptr : group->find(one.consumer);
    if (consumer == nullptr) return false;
    consumer->active = one.time;
    to.steps.step(RdbSteps::kElement);
  }
  return true;
}

bool add_to_stream(RdbBuilding& to, const RdbValue& value) {
  to.make_if_missing(ValueType::stream);
  const RdbStream& piece = value.stream;
  Stream& stream = *static_cast<Stream*>(to.value.data);
  for (const auto& [id, bytes] : piece.blocks) {
    if (stream_id(id) <= stream.top_id()) return false;
    if (!stream.put_block(stream_id(id), Storable(bytes, to.steps).text())) return false;
    to.steps.step(2 * bytes.size());
  }
  for (const RdbStream::Entry& entry : piece.entries) {
    const auto payload = as_payload(entry.fields.size() / 2, entry.fields, to.steps);
    ByteReader reader(*payload);
    const auto fields = EntryFields::read(reader);
    if (!fields) return false;
    stream.append(to.context.limits, stream_id(entry.id), *fields);
    to.steps.step(RdbSteps::kElement);
  }
  stream.counters = {stream_id(piece.last), piece.entries_added, stream_id(piece.max_deleted)};
  for (const RdbStream::Group& group : piece.groups) add_group(to, group);
  return set_active_times(to, piece);
}

void write_id(RdbWriter& writer, const StreamId& id) {
  writer.big_endian(id.ms, 8);
  writer.big_endian(id.seq, 8);
  writer.raw({});  // lets it drain, and give way
}

void write_lengths(RdbWriter& writer, const StreamId& id) {
  writer.length(id.ms);
  writer.length(id.seq);
}

// See kRdbStandInPrefix.
void write_stand_in_head(RdbWriter& writer, const StreamGroup& group) {
  std::string name(kRdbStandInPrefix);
  for (size_t number = 2; group.find(name) != nullptr; ++number) {
    name = concat(kRdbStandInPrefix, '-', number);
    writer.steps().step(RdbSteps::kElement);
  }
  writer.string(name);
  writer.little_endian(0, 8);
  writer.length(group.released().size());
}

void write_consumer_head(RdbWriter& writer, const StreamConsumer& consumer) {
  writer.string(consumer.name);
  writer.little_endian(static_cast<uint64_t>(consumer.seen), 8);
  writer.length(consumer.pending.size());
}

void write_group_head(RdbWriter& writer, const StreamGroup& group) {
  writer.string(group.name);
  write_lengths(writer, group.last_id);
  writer.length(static_cast<uint64_t>(group.entries_read));
  writer.length(group.pending().size());
}

// Returns about its size.
size_t write_pending_entry(RdbWriter& writer, const StreamGroup::Pending& pending) {
  write_id(writer, pending.id);
  writer.little_endian(static_cast<uint64_t>(pending.delivered), 8);
  writer.length(pending.deliveries);
  return sizeof pending;
}

// The consumers and the stand-in.
uint64_t count_owners(const StreamGroup& group) {
  return group.consumers().size() + (group.released().empty() ? 0 : 1);
}

void write_group(RdbWriter& writer, const StreamGroup& group) {
  write_group_head(writer, group);
  const auto& pending = group.pending();
  for (auto at = pending.first(); at != pending.end(); at = pending.next(at)) write_pending_entry(writer, pending[at]);
  writer.length(count_owners(group));
  for (const auto& consumer : group.consumers()) {
    write_consumer_head(writer, *consumer);
    const auto& owned = consumer->pending;
    for (auto at = owned.first(); at != owned.end(); at = owned.next(at)) write_id(writer, owned[at].id);
  }
  const auto& released = group.released();
  if (!released.empty()) write_stand_in_head(writer, group);
  for (auto at = released.first(); at != released.end(); at = released.next(at))
    write_id(writer, released[at].id.entry);
}

// Blocks go as they are, so that a member which loads them trims like one that has kept them. Returns about its size.
size_t write_stream_block(RdbWriter& writer, const Stream::Block& block) {
  writer.length(sizeof(StreamId));
  write_id(writer, block.id);
  Rope bytes;
  block.view().write_to(bytes);
  writer.length(bytes.size());
  bytes.for_each_run([&](std::string_view run) { writer.raw(run); });
  return bytes.size();
}

// All that stands between the blocks and the groups.
void write_stream_counters(RdbWriter& writer, const Stream& stream) {
  writer.length(stream.size());
  write_lengths(writer, stream.counters.last_id);
  write_lengths(writer, stream.first_id());
  write_lengths(writer, stream.counters.max_deleted_id);
  writer.length(stream.counters.entries_added);
  writer.length(stream.groups().size());
}

void write_blocks_and_groups(RdbWriter& writer, const Stream& stream) {
  const auto& blocks = stream.blocks();
  writer.length(blocks.size());
  for (auto at = blocks.first(); at != blocks.end(); at = blocks.next(at)) write_stream_block(writer, blocks[at]);
  write_stream_counters(writer, stream);
  for (const auto& group : stream.groups()) write_group(writer, *group);
}

// Without them, a consumer was active when it was seen.
void write_active_times(RdbWriter& writer, const Stream& stream) {
  AuxItems times(writer, kAuxActiveTimes);
  for (const auto& group : stream.groups()) {
    for (const auto& consumer : group->consumers()) {
      writer.steps().step();
      if (consumer->active != consumer->seen) times.add({group->name, consumer->name}, consumer->active);
    }
  }
  times.flush();
}

void write_stream(RdbWriting& out, const Value& value) {
  const Stream& stream = *static_cast<const Stream*>(value.data);
  out.begin(RdbForm::stream_with_counters);
  write_blocks_and_groups(out.writer, stream);
  write_active_times(out.writer, stream);
}

// The first item behind the one that was `passed`, or nullptr.
template <class Item>
const Item* item_behind(const IdMap<Item>& items, const std::optional<typename IdMap<Item>::Id>& passed) {
  auto at = passed ? items.at_least(*passed) : items.first();
  if (at != items.end() && items[at].id == passed) at = items.next(at);
  return at == items.end() ? nullptr : &items[at];
}

// Writes the blocks or the pending entries that an IdMap had when it was frozen, in the order of their ids.
template <class Item, size_t (&write)(RdbWriter&, const Item&)>
class FrozenIds {
 public:
  // It adds its memory to `held_bytes`.
  FrozenIds(const IdMap<Item>& items, QueuedTexts& texts, uint64_t& held_bytes)
      : texts_(texts), held_bytes_(held_bytes), last_(items.empty() ? std::nullopt : std::optional(items.back().id)) {}

  [[nodiscard]] bool is_read() const { return passed_ == last_; }
  [[nodiscard]] bool has_passed(const StreamId& id) const { return id <= passed_; }
  [[nodiscard]] bool is_unchanged(const StreamId& id) const { return id <= last_ && !changed_.contains(id); }

  // Call it before the item with this id is added, changed or removed. Returns the item if it is still the old one.
  const Item* save(const IdMap<Item>& items, const StreamId& id) {
    if (!is_unchanged(id)) return nullptr;
    RdbQueue& old = changed_[id];
    const Item* const item = items.find(id);
    if (item != nullptr && !has_passed(id)) {
      RdbWriter writer = old.writer(texts_);
      write(writer, *item);
    }
    held_bytes_ += kChangedBytes + old.held_bytes();
    texts_.count_copy(kChangedBytes + old.held_bytes());
    return item;
  }

  // Returns the bytes that it has copied. `items` is nullptr if the map is gone. REQUIRES: !is_read().
  size_t read_one(const IdMap<Item>* items, RdbQueue& out) {
    const Item* const item = items == nullptr ? nullptr : item_behind(*items, passed_);
    const auto old = passed_ ? changed_.upper_bound(*passed_) : changed_.begin();
    if (old != changed_.end() && (item == nullptr || old->first <= item->id)) {
      passed_ = old->first;
      held_bytes_ -= old->second.held_bytes();
      out.append(old->second);
      return 0;
    }
    ASSERT(item != nullptr && item->id <= last_, "an old item is either saved or still there");
    passed_ = item->id;
    RdbWriter writer = out.writer(texts_);
    return write(writer, *item);
  }

  bool free_some() {
    if (!changed_.empty()) held_bytes_ -= kChangedBytes;
    return erase_last(changed_);
  }

 private:
  static constexpr size_t kChangedBytes = kMapNodeBytes + sizeof(RdbQueue);

  QueuedTexts& texts_;
  uint64_t& held_bytes_;
  const std::optional<StreamId> last_;
  std::optional<StreamId> passed_;
  std::map<StreamId, RdbQueue> changed_;  // with their old bytes, unless they are new or have been read
};

// A file has each pending entry twice: in the group's list, and in any order in the list of its consumer.
class FrozenGroup {
 public:
  FrozenGroup(const StreamGroup& group, QueuedTexts& texts, uint64_t& held_bytes)
      : texts_(texts),
        held_bytes_(held_bytes),
        pending_(group.pending(), texts, held_bytes),
        owner_count_(count_owners(group)) {
    keep(head_, [&](RdbWriter& writer) { write_group_head(writer, group); });
    for (const auto& consumer : group.consumers())
      keep(add_owner(consumer->name, consumer->pending.size()),
           [&](RdbWriter& to) { write_consumer_head(to, *consumer); });
    if (!group.released().empty())
      keep(add_owner(std::nullopt, group.released().size()), [&](RdbWriter& to) { write_stand_in_head(to, group); });
  }

  void save(const StreamGroup& group, const StreamId& id) {
    const StreamGroup::Pending* const old = owners_.empty() ? nullptr : pending_.save(group.pending(), id);
    if (old == nullptr) return;
    const auto owner = owners_.find(old->is_released() ? Name() : old->consumer->name);
    if (owner == owners_.end() || Order{old->is_released() ? old->delivered : 0, id} <= owner->second.passed) return;
    keep(owner->second.written, [&](RdbWriter& writer) { write_id(writer, id); });
    --owner->second.unwritten;
  }

  // Takes one small step, and returns false if none was left. `group` is the one that has the name now, or nullptr.
  bool read_one(const StreamGroup* group, RdbQueue& out) {
    if (!head_.empty()) {
      give(head_, out);
    } else if (!pending_.is_read()) {
      pending_.read_one(group == nullptr ? nullptr : &group->pending(), out);
    } else if (owner_count_) {
      out.writer(texts_).length(*owner_count_);
      owner_count_.reset();
    } else if (!owners_.empty()) {
      read_of_first_owner(group, out);
    } else {
      return pending_.free_some();
    }
    return true;
  }

  bool free_some() { return pending_.free_some() || erase_last(owners_); }

 private:
  using Name = std::optional<std::string>;   // of a consumer; none for the stand-in
  using Order = StreamGroup::Queued::Order;  // the rank is 0 in the list of a consumer
  struct Owner {
    RdbQueue written;
    uint64_t unwritten = 0;  // ids
    std::optional<Order> passed;
  };
  static constexpr size_t kOwnerBytes = kMapNodeBytes + sizeof(Name) + sizeof(Owner);

  template <class Write>
  void keep(RdbQueue& queue, const Write& write) {
    held_bytes_ -= queue.held_bytes();
    RdbWriter writer = queue.writer(texts_);
    write(writer);
    held_bytes_ += queue.held_bytes();
  }
  void give(RdbQueue& queue, RdbQueue& out) {
    held_bytes_ -= queue.held_bytes();
    out.append(queue);
  }
  RdbQueue& add_owner(Name name, uint64_t ids) {
    held_bytes_ += kOwnerBytes;
    return owners_.emplace_hint(owners_.end(), std::move(name), Owner{{}, ids, {}})->second.written;
  }

  void read_of_first_owner(const StreamGroup* group, RdbQueue& out) {
    auto& [name, owner] = *owners_.begin();
    if (!owner.written.empty()) give(owner.written, out);
    if (owner.unwritten == 0) {
      held_bytes_ -= kOwnerBytes;
      owners_.erase(owners_.begin());
      return;
    }
    ASSERT(group != nullptr, "the entries of a removed group are saved");
    const Order next = next_of_owner(*group, name, owner.passed);
    owner.passed = next;
    if (!pending_.is_unchanged(next.entry)) return;
    RdbWriter writer = out.writer(texts_);
    write_id(writer, next.entry);
    --owner.unwritten;
  }

  static Order next_of_owner(const StreamGroup& group, const Name& name, const std::optional<Order>& passed) {
    if (!name) {
      if (const auto* next = item_behind(group.released(), passed)) return next->id;
    } else if (const StreamConsumer* consumer = group.find(*name)) {
      const auto passed_id = passed ? std::optional(passed->entry) : std::nullopt;
      if (const auto* next = item_behind(consumer->pending, passed_id)) return {0, next->id};
    }
    ASSERT(false, "an entry that has not changed is still with its owner");
  }

  QueuedTexts& texts_;
  uint64_t& held_bytes_;
  RdbQueue head_;
  FrozenIds<StreamGroup::Pending, write_pending_entry> pending_;
  std::optional<uint64_t> owner_count_;  // until it is written
  std::map<Name, Owner> owners_;         // that are not completely written
};

// It copies the counters, groups and consumers at once, as TypeOps::describe does.
class FrozenStream final : public FrozenValue {
 public:
  FrozenStream(const Stream& stream, QueuedTexts& texts)
      : stream_(stream), blocks_(stream.blocks(), texts, held_bytes_) {
    RdbWriter counters = counters_.writer(texts);
    write_stream_counters(counters, stream);
    for (const auto& group : stream.groups()) groups_.try_emplace(group->name, *group, texts, held_bytes_);
    RdbWriter times = active_times_.writer(texts);
    write_active_times(times, stream);
  }

  void before_change(const Entry&, const ValueChange& change) override {
    const auto op = static_cast<StreamOp>(static_cast<uint8_t>(change.code) % kOpsPerType);
    switch (op) {
      case StreamOp::append:
      case StreamOp::block:
      case StreamOp::erase:
      case StreamOp::trim:
        return save_blocks(op, change.payload);
      case StreamOp::drop_group:
      case StreamOp::drop_consumer:
      case StreamOp::deliver:
      case StreamOp::acknowledge:
      case StreamOp::release:
        return save_pending(op, change.payload);
      case StreamOp::count:  // what these change was copied at once
      case StreamOp::set_group:
      case StreamOp::set_consumer:
      case StreamOp::restore:  // these roll back the change of a block, which was saved then
      case StreamOp::remove_last:
      case StreamOp::count_:
        return;
    }
  }

  bool read(const Entry&, size_t work_max, RdbQueue& out) override {
    for (size_t work = 0; work < work_max; work += 2 * kItemWorkBytes) {
      if (!blocks_.is_read()) {
        work += blocks_.read_one(&stream_.blocks(), out);
      } else if (!counters_.empty()) {
        out.append(counters_);
      } else if (!groups_.empty()) {
        auto& [name, group] = *groups_.begin();
        if (!group.read_one(stream_.group(name), out)) groups_.erase(groups_.begin());
      } else if (!blocks_.free_some()) {
        out.append(active_times_);
        return false;
      }
    }
    return true;
  }

  [[nodiscard]] uint64_t held_bytes() const override { return held_bytes_ + active_times_.held_bytes(); }
  bool free_some() override {
    return blocks_.free_some() || (!groups_.empty() && groups_.rbegin()->second.free_some()) || erase_last(groups_);
  }

 private:
  template <class Fields>
  static Fields first_of(std::string_view payload) {
    Fields fields;
    ByteReader{payload}(fields);
    return fields;
  }

  void save_blocks(StreamOp op, std::string_view payload) {
    const auto& blocks = stream_.blocks();
    const auto save = [&](const StreamId& block) {
      if (!blocks_.has_passed(block)) blocks_.save(blocks, block);
    };
    if (op == StreamOp::erase) {
      for (const StreamId& id : first_of<std::vector<StreamId>>(payload)) {
        if (const auto at = stream_.block_of(id); at != blocks.end()) save(blocks[at].id);
      }
    } else if (const auto id = first_of<StreamId>(payload); op == StreamOp::trim) {
      for (auto at = blocks.first(); at != blocks.end() && blocks[at].id <= id; at = blocks.next(at))
        save(blocks[at].id);
    } else {
      if (!blocks.empty()) save(blocks.back().id);
      save(id);  // after XSETID, a new block may begin among the old ids
    }
  }

  void save_pending(StreamOp op, std::string_view payload) {
    const StreamGroup* const group = stream_.group(first_of<NamedGroup>(payload).group);
    const auto frozen = group == nullptr ? groups_.end() : groups_.find(group->name);
    if (group == nullptr || frozen == groups_.end()) return;
    const auto save = [&](const StreamId& id) { frozen->second.save(*group, id); };
    const auto save_all = [&](const auto& pending) {
      for (auto at = pending.first(); at != pending.end(); at = pending.next(at)) save(pending[at].id);
    };
    if (op == StreamOp::deliver) {
      for (const auto& one : first_of<Delivery>(payload).entries) save(one.id);
    } else if (op == StreamOp::release) {
      for (const auto& one : first_of<Release>(payload).entries) save(one.entry.id);
    } else if (op == StreamOp::acknowledge) {
      for (const StreamId& id : first_of<Acknowledgement>(payload).ids) save(id);
    } else if (op == StreamOp::drop_group) {
      save_all(group->pending());
    } else if (const StreamConsumer* consumer = group->find(first_of<NamedConsumer>(payload).consumer)) {
      save_all(consumer->pending);
    }
  }

  const Stream& stream_;
  uint64_t held_bytes_ = 0;
  FrozenIds<Stream::Block, write_stream_block> blocks_;
  RdbQueue counters_;
  std::map<std::string, FrozenGroup> groups_;  // that are not completely written
  RdbQueue active_times_;
};

std::unique_ptr<FrozenValue> freeze_stream(RdbWriting& out, QueuedTexts& texts) {
  const Stream& stream = *static_cast<const Stream*>(out.entry.value().data);
  out.begin(RdbForm::stream_with_counters);
  out.writer.length(stream.blocks().size());
  return std::make_unique<FrozenStream>(stream, texts);
}

}  // namespace

extern constexpr TypeRdb kStreamRdb = {
    .forms = std::span<const RdbForm>(kStreamForms),
    .may_be_empty = true,
    .texts_per_element = 1,
    .begin_reading = begin_reading_stream,
    .read_part = read_stream_part,
    .add_piece = add_to_stream,
    .add_deadlines = nullptr,
    .finish = nullptr,
    .write = write_stream,
    .freeze = freeze_stream,
    .append_command = "XADD",
    .length_command = "XLEN",
    .read_request = "XINFO STREAM key FULL COUNT 0",
};

}  // namespace chainring::engine
