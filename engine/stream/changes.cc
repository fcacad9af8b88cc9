#include "engine/stream/changes.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/check.h"

namespace chainring::engine {
namespace {

// Collects the ops that take a change back, the last first.
class Inverse {
 public:
  explicit Inverse(KeyOps* out) : out_(out) {}
  ~Inverse() {
    for (auto step = steps_.rbegin(); step != steps_.rend(); ++step) out_->add(stream_op(step->first), step->second);
  }
  Inverse(const Inverse&) = delete;
  Inverse& operator=(const Inverse&) = delete;

  [[nodiscard]] bool wanted() const { return out_ != nullptr; }
  template <class Payload>
  void add(StreamOp op, const Payload& payload) {
    if (wanted()) steps_.emplace_back(op, Rope()).second.writer()(payload);
  }
  void add_block(const Stream::Block& block) {
    if (!wanted()) return;
    Rope& payload = steps_.emplace_back(StreamOp::block, Rope()).second;
    payload.writer()(block.id);
    block.view().write_to(payload);
  }

 private:
  KeyOps* out_;
  std::vector<std::pair<StreamOp, Rope>> steps_;
};

Status malformed(std::string_view what) { return {ErrorCode::corrupt, std::string(what)}; }

// One op on its way into the stream.
class StreamChange {
 public:
  StreamChange(const ValueContext& context, Stream& stream, std::string_view payload, KeyOps* inverse)
      : context_(context), stream_(stream), reader_(payload), inverse_(inverse) {}

  Status append() {
    StreamAppend append;
    reader_(append);
    const auto fields = EntryFields::read(reader_);
    if (!fields || !reader_.complete()) return malformed("no entry of a stream");
    inverse_.add(StreamOp::count, stream_.counters);
    // An id above the last one is new. Otherwise XSETID has lowered that, or this member has the entry.
    const bool is_new = append.id > stream_.counters.last_id || append.id > stream_.top_id();
    if (fields->count() != 0 && is_new) {
      stream_.append(context_.limits, append.id, *fields);
      inverse_.add(StreamOp::remove_last, NamedGroup{});
    }
    stream_.counters.last_id = append.id;
    stream_.counters.entries_added = append.entries_added;
    return {};
  }

  Status block() {
    StreamId id;
    reader_(id);
    if (reader_.failed() || !stream_.put_block(id, reader_.rest())) return malformed("no block of a stream");
    return {};
  }

  Status erase() {
    std::vector<StreamId> ids;
    reader_(ids);
    if (!reader_.complete()) return malformed("no ids of a stream");
    for (const StreamId& id : ids) {
      if (inverse_.wanted() && stream_.contains(id)) {
        const Stream::Block& block = stream_.blocks()[stream_.block_of(id)];
        block.view().live() == 1 ? inverse_.add_block(block) : inverse_.add(StreamOp::restore, id);
      }
      stream_.erase(id);
    }
    return {};
  }

  Status trim() {
    StreamId through;
    reader_(through);
    if (!reader_.complete()) return malformed("no id of a stream");
    const auto& blocks = stream_.blocks();
    for (auto at = blocks.first(); inverse_.wanted() && at != blocks.end() && blocks[at].id <= through;) {
      inverse_.add_block(blocks[at]);
      at = blocks.next(at);
    }
    stream_.trim(through);
    return {};
  }

  Status count() {
    Stream::Counters counters;
    reader_(counters);
    if (!reader_.complete()) return malformed("no counters of a stream");
    inverse_.add(StreamOp::count, std::exchange(stream_.counters, counters));
    return {};
  }

  Status restore() {
    StreamId id;
    reader_(id);
    if (!reader_.complete() || !stream_.restore(id)) return malformed("no erased entry of a stream");
    return {};
  }

  Status remove_last() {
    if (stream_.size() == 0) return malformed("no entry to remove from a stream");
    stream_.remove_last();
    return {};
  }

  Status set_group() {
    GroupChange change;
    reader_(change);
    if (!reader_.complete()) return malformed("no group of a stream");
    StreamGroup* group = stream_.group(change.group);
    if (group == nullptr) {
      inverse_.add(StreamOp::drop_group, NamedGroup{change.group});
      group = &stream_.add_group(change.group);
    } else {
      inverse_.add(StreamOp::set_group, GroupChange{group->name, group->last_id, group->entries_read});
    }
    group->last_id = change.last_id;
    group->entries_read = change.entries_read;
    return {};
  }

  Status drop_group() {
    NamedGroup named;
    reader_(named);
    StreamGroup* group = find(named.group);
    if (group == nullptr) return malformed("no group to remove from a stream");
    if (inverse_.wanted()) {
      add_deliveries(*group);
      for (const auto& consumer : group->consumers()) add_consumer(*group, *consumer);
      inverse_.add(StreamOp::set_group, GroupChange{group->name, group->last_id, group->entries_read});
    }
    stream_.remove_group(*group);
    return {};
  }

  Status set_consumer() {
    ConsumerChange change;
    reader_(change);
    StreamGroup* group = find(change.group);
    if (group == nullptr) return malformed("no group for a stream's consumer");
    if (const StreamConsumer* known = group->find(change.consumer)) {
      add_consumer(*group, *known);
    } else {
      inverse_.add(StreamOp::drop_consumer, NamedConsumer{group->name, change.consumer});
    }
    StreamConsumer& consumer = group->add(change.consumer, stream_.bytes());
    consumer.seen = change.seen;
    consumer.active = change.active;
    return {};
  }

  Status drop_consumer() {
    NamedConsumer named;
    reader_(named);
    StreamGroup* group = find(named.group);
    StreamConsumer* consumer = group == nullptr ? nullptr : group->find(named.consumer);
    if (consumer == nullptr) return malformed("no consumer to remove from a stream");
    if (inverse_.wanted()) {
      for (auto at = consumer->pending.first(); at != consumer->pending.end(); at = consumer->pending.next(at)) {
        add_pending(*group, *group->pending().find(consumer->pending[at].id));
      }
      add_consumer(*group, *consumer);
    }
    group->remove(*consumer, stream_.bytes());
    return {};
  }

  Status deliver() {
    Delivery delivery;
    reader_(delivery);
    StreamGroup* group = find(delivery.group);
    StreamConsumer* consumer = group == nullptr ? nullptr : group->find(delivery.consumer);
    if (consumer == nullptr) return malformed("no consumer for a stream's delivery");
    Acknowledgement new_ones{group->name, {}};
    for (const Delivery::Entry& entry : delivery.entries) {
      set_pending(*group, {entry.id, delivery.delivered, entry.deliveries, consumer}, new_ones);
    }
    if (!new_ones.ids.empty()) inverse_.add(StreamOp::acknowledge, new_ones);
    return {};
  }

  Status release() {
    Release release;
    reader_(release);
    StreamGroup* group = find(release.group);
    if (group == nullptr) return malformed("no group for a stream's released entries");
    const auto has_rank = [](const Release::Entry& one) { return one.rank >= 0 && one.rank <= StreamGroup::kRankMax; };
    if (!std::ranges::all_of(release.entries, has_rank)) return malformed("no rank of a stream's released entry");
    Acknowledgement new_ones{group->name, {}};
    for (const auto& [entry, rank] : release.entries) {
      set_pending(*group, {entry.id, rank, entry.deliveries, nullptr}, new_ones);
    }
    if (!new_ones.ids.empty()) inverse_.add(StreamOp::acknowledge, new_ones);
    return {};
  }

  Status acknowledge() {
    Acknowledgement done;
    reader_(done);
    StreamGroup* group = find(done.group);
    if (group == nullptr) return malformed("no group for a stream's acknowledgement");
    for (const StreamId& id : done.ids) {
      const StreamGroup::Pending* pending = group->pending().find(id);
      if (pending == nullptr) continue;
      add_pending(*group, *pending);
      group->acknowledge(id, stream_.bytes());
    }
    return {};
  }

 private:
  // nullptr also when the payload was malformed.
  [[nodiscard]] StreamGroup* find(std::string_view group) const {
    return reader_.complete() ? stream_.group(group) : nullptr;
  }
  // If an inverse is wanted, `new_ones` collects the ids that were not pending.
  void set_pending(StreamGroup& group, const StreamGroup::Pending& pending, Acknowledgement& new_ones) {
    if (inverse_.wanted()) {
      const StreamGroup::Pending* known = group.pending().find(pending.id);
      known == nullptr ? new_ones.ids.push_back(pending.id) : add_pending(group, *known);
    }
    group.set_pending(pending, stream_.bytes());
  }
  void add_consumer(const StreamGroup& group, const StreamConsumer& consumer) {
    inverse_.add(StreamOp::set_consumer, ConsumerChange{group.name, consumer.name, consumer.seen, consumer.active});
  }
  void add_pending(const StreamGroup& group, const StreamGroup::Pending& pending) {
    if (!inverse_.wanted()) return;
    const Delivery::Entry entry{pending.id, pending.deliveries};
    if (pending.is_released())
      return inverse_.add(StreamOp::release, Release{group.name, {{entry, pending.delivered}}});
    inverse_.add(StreamOp::deliver, Delivery{group.name, pending.consumer->name, pending.delivered, {entry}});
  }
  void add_deliveries(const StreamGroup& group) {
    each_op_of_pending(group, {}, kGreatestStreamId, [&](StreamOp op, const auto& some) { inverse_.add(op, some); });
  }

  const ValueContext& context_;
  Stream& stream_;
  ByteReader reader_;
  Inverse inverse_;
};

}  // namespace

Status change_stream(const ValueContext& context, Stream& stream, OpCode code, std::string_view payload,
                     KeyOps* inverse) {
  using Change = Status (StreamChange::*)();
  static constexpr Change kRuns[] = {
      &StreamChange::append,        &StreamChange::block,     &StreamChange::erase,       &StreamChange::trim,
      &StreamChange::count,         &StreamChange::set_group, &StreamChange::drop_group,  &StreamChange::set_consumer,
      &StreamChange::drop_consumer, &StreamChange::deliver,   &StreamChange::acknowledge, &StreamChange::restore,
      &StreamChange::remove_last,   &StreamChange::release,
  };
  static_assert(std::size(kRuns) == static_cast<size_t>(StreamOp::count_));
  const size_t index = static_cast<uint8_t>(code) % kOpsPerType;
  if (index >= std::size(kRuns)) return malformed("unknown op of a stream");
  StreamChange change(context, stream, payload, inverse);
  return (change.*kRuns[index])();
}

}  // namespace chainring::engine
