// Streams as values of the keyspace.
//
// A copy is made by whole blocks, from the first to the last, and with each the pending entries up to its end. An entry
// that is added meanwhile comes with the walk. All other ops are passed on: they do no harm to what is not there yet.
// So the blocks of a copy are the source's, byte by byte.
#include <xxhash.h>

#include <algorithm>

#include "base/bytes.h"
#include "base/check.h"
#include "engine/op_layout.h"
#include "engine/stream/changes.h"
#include "engine/stream/stream.h"
#include "engine/value.h"

namespace chainring::engine {
namespace {

Stream& stream_in(const Value& value) { return *static_cast<Stream*>(value.data); }

// All of a stream but its entries and what is pending.
struct StreamDescription {
  struct Consumer {
    std::string_view name;
    Millis seen = 0;
    Millis active = 0;
    void fields(auto& a) { a(name, seen, active); }
  };
  struct Group {
    GroupChange group;
    std::vector<Consumer> consumers;
    void fields(auto& a) { a(group, consumers); }
  };

  Stream::Counters counters;
  std::vector<Group> groups;
  void fields(auto& a) { a(counters, groups); }
};

Status make_stream(const ValueContext&, std::string_view contents, Value& value) {
  auto stream = std::make_unique<Stream>();
  if (!contents.empty()) {
    const auto description = decode<StreamDescription>(contents);
    if (!description) return {ErrorCode::corrupt, "no description of a stream"};
    stream->counters = description->counters;
    for (const auto& [change, consumers] : description->groups) {
      StreamGroup& group = stream->add_group(change.group);
      group.last_id = change.last_id;
      group.entries_read = change.entries_read;
      for (const auto& [name, seen, active] : consumers) {
        StreamConsumer& consumer = group.add(name, stream->bytes());
        consumer.seen = seen;
        consumer.active = active;
      }
    }
  }
  value = {Encoding::stream, stream.release()};
  return {};
}

void describe_stream(const Value& value, std::string& contents, Place& rest) {
  const Stream& stream = stream_in(value);
  rest = {0, 0, stream.size() == 0 && stream.pending() == 0};
  StreamDescription description{stream.counters, {}};
  for (const auto& group : stream.groups()) {
    auto& described = description.groups.emplace_back();
    described.group = {group->name, group->last_id, group->entries_read};
    for (const auto& consumer : group->consumers()) {
      described.consumers.push_back({consumer->name, consumer->seen, consumer->active});
    }
  }
  if (description.groups.empty() && description.counters == Stream::Counters{}) return;
  ByteWriter{contents}(description);
}

// How far the pending entries behind `from` may be sent at once: those of each group take about the same room.
StreamId end_of_pending(const Stream& stream, const StreamId& from, size_t bytes) {
  constexpr size_t kBytesOfPending = 8;
  StreamId end = kGreatestStreamId;
  for (const auto& group : stream.groups()) {
    const auto& pending = group->pending();
    size_t left = 1 + bytes / kBytesOfPending / stream.groups().size();
    for (auto at = pending.at_least(from); at != pending.end() && pending[at].id <= end; at = pending.next(at)) {
      if (pending[at].id == from) continue;
      if (--left == 0) end = pending[at].id;
    }
  }
  return end;
}

void walk_stream(const Value& value, Place& place, size_t bytes, KeyOps& out) {
  const Stream& stream = stream_in(value);
  const StreamId from{place.at, place.minor};
  StreamId through = end_of_pending(stream, from, bytes);
  const auto& blocks = stream.blocks();
  const size_t enough = out.size() + std::min(bytes, SIZE_MAX - out.size());
  auto at = stream.block_of(from);
  for (at = at == blocks.end() ? blocks.first() : at; at != blocks.end(); at = blocks.next(at)) {
    const StreamBlock block = blocks[at].view();
    const StreamId last = block.read(block.last()).id;
    if (last <= from) continue;
    if (blocks[at].id > through) break;
    Rope payload;
    payload.writer()(blocks[at].id);
    block.write_to(payload);
    out.add(stream_op(StreamOp::block), payload);
    if (out.size() < enough) continue;
    through = std::min(through, last);
    break;
  }
  for (const auto& group : stream.groups()) {
    each_op_of_pending(*group, from, through,
                       [&](StreamOp op, const auto& some) { out.add(stream_op(op), encode(some)); });
  }
  place = {through.ms, through.seq, through == kGreatestStreamId};
}

void pass_on_to_part(Place& place, const Op& op, KeyOps& out) {
  if (op.code != stream_op(StreamOp::append)) return out.add(op.code, op.payload);
  ByteReader reader(op.payload);
  StreamAppend append;
  reader(append);
  std::string counters_only = encode(append);
  ByteWriter{counters_only}.varint(0);
  out.add(op.code, counters_only);
  // After XSETID an id may come that the walk has passed, for something pending. It goes back there.
  if (append.id > StreamId{place.at, place.minor}) return;
  const StreamId before = id_before(append.id).value_or(StreamId{});
  place = {before.ms, before.seq, false};
}

uint64_t digest_of_stream(const Value& value) {
  const Stream& stream = stream_in(value);
  std::string bytes;
  Place rest;
  describe_stream(value, bytes, rest);
  uint64_t digest = 0;
  const auto add = [&] {
    digest = XXH3_64bits_withSeed(bytes.data(), bytes.size(), digest);
    bytes.clear();
  };
  add();
  ByteWriter writer(bytes);
  for (StreamReader reader(stream, {}, kGreatestStreamId); reader.next();) {
    writer(reader.id());
    reader.each_field([&](std::string_view name, std::string_view text) { writer(name, text); });
    add();
  }
  for (const auto& group : stream.groups()) {
    const auto& pending = group->pending();
    for (auto at = pending.first(); at != pending.end(); at = pending.next(at)) {
      writer(pending[at].id, pending[at].delivered_at(), pending[at].deliveries, pending[at].consumer_name());
      add();
    }
    // Their order counts, but not their ranks, which a file does not keep.
    const auto& released = group->released();
    for (auto at = released.first(); at != released.end(); at = released.next(at)) {
      writer(released[at].id.entry);
      add();
    }
  }
  return digest;
}

OpLayout layout_of_stream_op(OpCode code) {
  if (code == stream_op(StreamOp::erase))
    return {skip_fields<>, skip_fields<StreamId>, 4 * kOrderedElementNanos, OpLayout::Number::count};
  if (code == stream_op(StreamOp::acknowledge))
    return {skip_fields<std::string_view>, skip_fields<StreamId>, kOrderedElementNanos, OpLayout::Number::count};
  if (code == stream_op(StreamOp::release))
    return {skip_fields<std::string_view>, skip_fields<Release::Entry>, kOrderedElementNanos, OpLayout::Number::count};
  if (code == stream_op(StreamOp::deliver))
    return {skip_fields<std::string_view, std::string_view, Millis>, skip_fields<Delivery::Entry>, kOrderedElementNanos,
            OpLayout::Number::count};
  return {};
}

}  // namespace

extern const TypeEvents kStreamEvents;  // events.cc
extern const TypeRdb kStreamRdb;        // rdb.cc

const TypeOps* stream_ops() {
  static constexpr TypeOps kOps = {
      .make = make_stream,
      .describe = describe_stream,
      .walk = walk_stream,
      .run = *[](const ValueContext& context, Value& value, OpCode code, std::string_view payload,
                 KeyOps* inverse) { return change_stream(context, stream_in(value), code, payload, inverse); },
      .pass_on = pass_on_to_part,
      .elements = *[](const Value& value) { return stream_in(value).size() + stream_in(value).pending(); },
      .bytes = *[](const Value& value) { return stream_in(value).memory_bytes(); },
      .free_some =
          *[](Value& value, size_t elements_max) {
            const size_t freed = stream_in(value).free_some(elements_max);
            if (freed >= elements_max) return freed;
            delete static_cast<Stream*>(value.data);
            value.data = nullptr;
            return freed;
          },
      .clone = *[](const ValueContext&,
                   const Value& value) { return Value{Encoding::stream, stream_in(value).clone().release()}; },
      .digest = digest_of_stream,
      .next_deadline = nullptr,
      .expire = nullptr,
      .all_expired = nullptr,
      .look_ahead = nullptr,
      .layout_of = layout_of_stream_op,
      .events = kStreamEvents,
      .rdb = kStreamRdb,
  };
  return &kOps;
}

}  // namespace chainring::engine
