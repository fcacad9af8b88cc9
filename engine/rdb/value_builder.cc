#include "engine/rdb/value_builder.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/shared_bytes.h"
#include "engine/hash/hash_value.h"
#include "engine/list/list.h"
#include "engine/set/intset.h"
#include "engine/set/set_value.h"
#include "engine/stream/stream.h"
#include "engine/zset/zset.h"

namespace chainring::engine {
namespace {

StreamId stream_id(const RdbStreamId& id) { return {id.ms, id.sequence}; }

// A text that a value can store without a long copy: a long one is first copied into offered memory, in steps.
class Storable {
 public:
  Storable(std::string_view text, RdbSteps& steps) : text_(text) {
    if (!is_long_text(text.size())) return;
    gathered_ = gather({text}, [&steps] { steps.step(kBytesPerPace); });
    text_ = *gathered_;
  }
  [[nodiscard]] std::string_view text() const { return text_; }

 private:
  std::shared_ptr<const std::string> gathered_;
  std::string_view text_;
};

// The texts as ops carry them, behind a number.
template <class All>
std::shared_ptr<const std::string> as_payload(uint64_t number, const All& texts, RdbSteps& steps) {
  std::string payload;
  ByteWriter writer(payload);
  writer.varint(number);
  for (const std::string& text : texts) {
    writer.varint(text.size());
    steps.append(payload, text);
  }
  return offer(std::move(payload));
}

}  // namespace

ValueBuilder::~ValueBuilder() {
  if (has_value() && store_ != nullptr) store_->free_later(type_, std::exchange(value_, {}));
  while (has_value()) type_ops(type_).free_some(value_, SIZE_MAX);
}

bool ValueBuilder::add(const RdbValue& piece) {
  type_ = piece.type;
  if (!piece.packed.empty()) return adopt(piece.packed);
  if (!has_value()) begin();
  if (type_ == ValueType::stream) return add_to_stream(piece.stream);
  if (piece.elements.empty()) return true;
  if (type_ == ValueType::list) add_to_list(piece);
  if (type_ == ValueType::set) add_to_set(piece);
  if (type_ == ValueType::zset) add_to_zset(piece);
  if (type_ == ValueType::hash) add_to_hash(piece);
  return true;
}

bool ValueBuilder::adopt(std::string_view packed) {
  ASSERT(!has_value(), "a packed value is a whole one");
  if (type_ == ValueType::set) {
    value_ = {Encoding::intset, Intset::make(packed)};
  } else if (type_ == ValueType::zset) {
    value_ = make_zset_value(context_, packed);
  } else {
    value_ = {Encoding::listpack, Listpack::make(packed)};
  }
  steps_.step(packed.size() * (type_ == ValueType::zset ? 16 : 2));  // each element was checked
  return has_value() && (type_ != ValueType::hash || Listpack(value_.data).size() % 2 == 0);
}

// A sorted set is packed only in the end: inserting into a listpack reads all scores before the place.
void ValueBuilder::begin() {
  if (type_ == ValueType::zset) {
    value_ = {Encoding::skiplist, new LargeZset(context_.hash_seed)};
    return;
  }
  const Status status = type_ops(type_).make(context_, {}, value_);
  ASSERT(status.ok(), "an empty value can always be made");
}

Value ValueBuilder::take() {
  const Value value = std::exchange(value_, {});
  if (value.encoding != Encoding::skiplist) return value;
  return make_zset_value(context_, std::unique_ptr<LargeZset>(static_cast<LargeZset*>(value.data)));
}

// A listpack is searched from its beginning.
void ValueBuilder::step_after_search(size_t bytes) {
  const bool is_listpack = value_.encoding == Encoding::listpack || value_.encoding == Encoding::listpackex;
  steps_.step(bytes + (is_listpack ? Listpack(value_.data).total_bytes() : RdbSteps::kElement));
}

void ValueBuilder::add_to_list(const RdbValue& piece) {
  const auto payload = as_payload(elements(), piece.elements, steps_);
  const Status status = type_ops(type_).run(context_, value_, kListInsert, *payload, nullptr);
  ASSERT(status.ok(), "elements can always be appended");
}

void ValueBuilder::add_to_set(const RdbValue& piece) {
  SetValue set(context_, value_);
  if (set.size() == 0) set.expect(std::max<uint64_t>(piece.size, piece.elements.size()), piece.elements.front());
  value_ = set.value();  // a step may throw
  for (const std::string& member : piece.elements) {
    set.add(Storable(member, steps_).text());
    value_ = set.value();
    step_after_search(member.size());
  }
}

void ValueBuilder::add_to_zset(const RdbValue& piece) {
  for (size_t i = 0; i < piece.elements.size(); ++i) {
    static_cast<LargeZset*>(value_.data)->set(Storable(piece.elements[i], steps_).text(), piece.scores[i]);
    step_after_search(piece.elements[i].size() + RdbSteps::kElement);
  }
}

void ValueBuilder::add_to_hash(const RdbValue& piece) {
  HashValue hash(context_, value_);
  hash.expect(std::max<uint64_t>(piece.size, piece.elements.size() / 2));
  value_ = hash.value();  // a step may throw
  for (size_t i = 0; i < piece.elements.size(); i += 2) {
    Millis deadline = piece.deadlines.empty() ? kNoDeadline : piece.deadlines[i / 2];
    if (deadline != kNoDeadline) deadline -= clock_.wall_ahead;
    const Storable field(piece.elements[i], steps_);
    const Storable value(piece.elements[i + 1], steps_);
    if (deadline > clock_.now) hash.set(field.text(), value.text(), deadline);
    value_ = hash.value();
    step_after_search(piece.elements[i].size() + piece.elements[i + 1].size());
  }
}

bool ValueBuilder::set_field_deadlines(const RdbValue& piece) {
  HashValue hash(context_, value_);
  for (size_t i = 0; i < piece.elements.size(); ++i) {
    if (!hash.set_deadline(piece.elements[i], piece.deadlines[i])) return false;
    value_ = hash.value();
    step_after_search(piece.elements[i].size() + RdbSteps::kElement);
  }
  return true;
}

bool ValueBuilder::add_to_stream(const RdbStream& piece) {
  Stream& stream = *static_cast<Stream*>(value_.data);
  for (const auto& [id, bytes] : piece.blocks) {
    if (stream_id(id) <= stream.top_id()) return false;
    if (!stream.put_block(stream_id(id), Storable(bytes, steps_).text())) return false;
    steps_.step(2 * bytes.size());
  }
  for (const RdbStream::Entry& entry : piece.entries) {
    const auto payload = as_payload(entry.fields.size() / 2, entry.fields, steps_);
    ByteReader reader(*payload);
    const auto fields = EntryFields::read(reader);
    if (!fields) return false;
    stream.append(context_.limits, stream_id(entry.id), *fields);
    steps_.step(RdbSteps::kElement);
  }
  stream.counters = {stream_id(piece.last), piece.entries_added, stream_id(piece.max_deleted)};
  for (const RdbStream::Group& group : piece.groups) add_group(group);
  return set_active_times(piece);
}

void ValueBuilder::add_group(const RdbStream::Group& group) {
  Stream& stream = *static_cast<Stream*>(value_.data);
  StreamGroup& made = stream.add_group(group.name);
  made.last_id = stream_id(group.last);
  made.entries_read = group.entries_read;
  std::vector<StreamConsumer*> consumers;
  for (const RdbStream::Consumer& consumer : group.consumers) {
    consumers.push_back(&made.add(consumer.name, stream.bytes()));
    consumers.back()->seen = consumer.seen_at;
    consumers.back()->active = consumer.active_at;
    steps_.step(RdbSteps::kElement);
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
    steps_.step(RdbSteps::kElement);
  }
}

bool ValueBuilder::set_active_times(const RdbStream& piece) {
  for (const RdbStream::ActiveTime& one : piece.active_times) {
    const StreamGroup* group = static_cast<Stream*>(value_.data)->group(one.group);
    StreamConsumer* consumer = group == nullptr ? nullptr : group->find(one.consumer);
    if (consumer == nullptr) return false;
    consumer->active = one.time;
    steps_.step(RdbSteps::kElement);
  }
  return true;
}

OwnedEntry build_entry(std::string_view key, const RdbValue& value, Millis deadline) {
  if (value.type == ValueType::string) return OwnedEntry(Entry::make_string(key, value.text, deadline));
  const ValueContext context;
  ValueBuilder builder(context);
  if (!builder.add(value) || builder.is_empty()) return nullptr;
  return OwnedEntry(Entry::make_value(key, value.type, builder.take(), deadline));
}

}  // namespace chainring::engine
