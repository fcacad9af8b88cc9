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
  count_,       // not an op
};
[[nodiscard]] constexpr OpCode stream_op(StreamOp op) {
  return element_op(ValueType::stream, static_cast<uint8_t>(op));
}

// An entry without fields changes the counters only.
struct StreamAppend {
  StreamId id;  // becomes the last id
  uint64_t entries_added = 0;
  template <class A>
  void fields(A& a) {
    a(id);
    if constexpr (A::kReads) {
      entries_added = a.varint();
    } else {
      a.varint(entries_added);
    }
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
    template <class A>
    void fields(A& a) {
      a(id);
      if constexpr (A::kReads) {
        deliveries = a.varint();
      } else {
        a.varint(deliveries);
      }
    }
  };

  std::string_view group;
  std::string_view consumer;
  Millis delivered = 0;
  std::vector<Entry> entries;  // each id once
  void fields(auto& a) { a(group, consumer, delivered, entries); }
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

// Calls add(delivery) for deliveries that together say what is pending in the group behind `from` and up to `through`.
template <class Add>
void each_delivery(const StreamGroup& group, const StreamId& from, const StreamId& through, Add&& add) {
  constexpr size_t kEntriesMax = 1000;
  Delivery delivery{group.name, {}, 0, {}};
  const auto& pending = group.pending();
  for (auto at = pending.at_least(from); at != pending.end() && pending[at].id <= through; at = pending.next(at)) {
    const StreamGroup::Pending& one = pending[at];
    if (one.id == from) continue;
    const bool joins = delivery.consumer == one.consumer->name && delivery.delivered == one.delivered;
    if (!delivery.entries.empty() && (!joins || delivery.entries.size() == kEntriesMax)) {
      add(delivery);
      delivery.entries.clear();
    }
    delivery.consumer = one.consumer->name;
    delivery.delivered = one.delivered;
    delivery.entries.push_back({one.id, one.deliveries});
  }
  if (!delivery.entries.empty()) add(delivery);
}

}  // namespace chainring::engine
