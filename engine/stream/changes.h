// The ops of streams. Each is an assignment: a member that has it done already stays as it is. What they carry is
// declared below; ids are as StreamId writes them.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "engine/ops.h"
#include "engine/stream/stream.h"

namespace chainring::engine {

enum class StreamOp : uint8_t {
  // Of entries.
  append,  // StreamAppend, then EntryFields
  block,   // an id, then the bytes of the block that begins with it
  erase,   // ids; each may be gone
  trim,    // an id: all entries up to it are gone
  count,   // Stream::Counters
  // Of consumer groups.
  set_group,      // GroupChange; makes it
  drop_group,     // its name
  set_consumer,   // ConsumerChange; makes it
  drop_consumer,  // group and name
  deliver,        // Delivery
  acknowledge,    // Acknowledgement
  // These only take changes back, and are not sent.
  restore,      // an id that was erased from a block
  remove_last,  // nothing
  // Of consumer groups again, because the numbers of the others are stored.
  release,  // Release
  count_,   // not an op
};
[[nodiscard]] constexpr OpCode stream_op(StreamOp op) {
  return element_op(ValueType::stream, static_cast<uint8_t>(op));
}

// Whether the op, or its rollback [undo-wakes], may bring forward the time at which CLAIM finds a pending entry.
[[nodiscard]] constexpr bool changes_idle_times(OpCode code) {
  return is_op_of(ValueType::stream, code) && code != stream_op(StreamOp::set_consumer);
}

// An entry without fields changes the counters only.
struct StreamAppend {
  StreamId id;  // becomes the last id
  uint64_t entries_added = 0;
  void fields(auto& a) {
    a(id);
    varint_field(a, entries_added);
  }
};

struct GroupChange {
  std::string_view group;
  StreamId last_id;
  int64_t entries_read = StreamGroup::kReadUnknown;
  void fields(auto& a) { a(group, last_id, entries_read); }
};

struct ConsumerChange {
  std::string_view group;
  std::string_view consumer;
  Millis seen = 0;
  Millis active = -1;
  void fields(auto& a) { a(group, consumer, seen, active); }
};

// What one consumer was given at one time.
struct Delivery {
  struct Entry {
    StreamId id;
    uint64_t deliveries = 0;
    void fields(auto& a) {
      a(id);
      varint_field(a, deliveries);
    }
  };

  std::string_view group;
  std::string_view consumer;
  Millis delivered = 0;
  std::vector<Entry> entries;  // each id once
  void fields(auto& a) { a(group, consumer, delivered, entries); }
};

// Pending entries that have no consumer from now on.
struct Release {
  struct Entry {
    Delivery::Entry entry;
    int64_t rank = 0;  // among the group's released entries; from 0 to StreamGroup::kRankMax
    void fields(auto& a) { a(entry, rank); }
  };

  std::string_view group;
  std::vector<Entry> entries;  // each id once
  void fields(auto& a) { a(group, entries); }
};

struct NamedGroup {
  std::string_view group;
  void fields(auto& a) { a(group); }
};

struct NamedConsumer {
  std::string_view group;
  std::string_view consumer;
  void fields(auto& a) { a(group, consumer); }
};

struct Acknowledgement {
  std::string_view group;
  std::vector<StreamId> ids;
  void fields(auto& a) { a(group, ids); }
};

// TypeOps::run. An error means that the payload is malformed, or names a group or consumer that is not there.
[[nodiscard]] Status change_stream(const ValueContext& context, Stream& stream, OpCode code, std::string_view payload,
                                   KeyOps* inverse);

// Calls add(op, payload) for ops that together say what is pending in the group behind `from` and up to `through`.
template <class Add>
void each_op_of_pending(const StreamGroup& group, const StreamId& from, const StreamId& through, Add&& add) {
  constexpr size_t kEntriesMax = 1000;
  Delivery delivery{group.name, {}, 0, {}};
  Release release{group.name, {}};
  const auto flush = [&](StreamOp op, auto& payload) {
    if (!payload.entries.empty()) add(op, payload);
    payload.entries.clear();
  };
  const auto& pending = group.pending();
  for (auto at = pending.at_least(from); at != pending.end() && pending[at].id <= through; at = pending.next(at)) {
    const StreamGroup::Pending& one = pending[at];
    if (one.id == from) continue;
    if (one.is_released()) {
      if (release.entries.size() == kEntriesMax) flush(StreamOp::release, release);
      release.entries.push_back({{one.id, one.deliveries}, one.delivered});
      continue;
    }
    const bool joins = delivery.consumer == one.consumer->name && delivery.delivered == one.delivered;
    if (!joins || delivery.entries.size() == kEntriesMax) flush(StreamOp::deliver, delivery);
    delivery.consumer = one.consumer->name;
    delivery.delivered = one.delivered;
    delivery.entries.push_back({one.id, one.deliveries});
  }
  flush(StreamOp::deliver, delivery);
  flush(StreamOp::release, release);
}

}  // namespace chainring::engine
