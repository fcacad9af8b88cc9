// How records are dated for the stream to followers, and how a router reads them (docs/design/stream.md).
// All of it exists from kGrowthVersion on.
//
// Thread-safety: plain values. Lifetime of the views: that of the decoded bytes.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/text.h"
#include "protocol/wire/log_messages.h"
#include "protocol/wire/messages.h"

namespace chainring::protocol {

// The id of a stream has 40 hexadecimal digits. These first ones change when the cluster may have lost acknowledged
// writes [standby-kept]. The others change when it starts from its disks.
inline constexpr size_t kStreamHistoryDigits = 32;

[[nodiscard]] inline std::string stream_id(const TableMessage& table) {
  const auto digits = [](uint64_t value, size_t count) {
    const std::string text = concat(std::string(count, '0'), hex(value));
    return text.substr(text.size() - count);
  };
  return concat(digits(table.cluster_id, 16), digits(table.generation, 8),
                digits(std::max(table.last_loss, table.last_setback), 8), digits(table.last_start, 8));
}

// When a transaction was decided. The records that carry it out belong to that moment [decision-dates].
struct TransactionDate {
  Cut cut = kNoCut;  // kNoCut: it has no date
  uint64_t era = 0;
  bool only_moves = false;    // it changes no name or value [stream-goes-on]
  bool has_one_slot = false;  // all keys were at home
  void fields(auto& a) { a(cut, era, only_moves, has_one_slot); }
};

// A record may have an EarlierAnswer with this number, before that of its messages. The reply is a RecordStamp.
inline constexpr uint64_t kRecordStamp = UINT64_MAX - 2;
// A record without one belongs to the cut in its head, and has these defaults.
struct RecordStamp {
  Cut cut = 0;
  uint64_t era = 0;  // 0 unless a move may concern that cut [moves-in-order]
  bool is_left_out = false;
  bool has_one_slot = false;           // it names no key, and all keys were at home [flush-divides]
  std::vector<uint32_t> leaving = {};  // the ascending indexes of the ops on keys that now belong to another slot
  void fields(auto& a) { a(cut, era, is_left_out, has_one_slot, leaving); }
};

// The records of a segment are applied in the order of their stages. Within a stage, only each slot's order matters.
struct Stage {
  static constexpr uint64_t kFlush = UINT64_MAX;
  uint32_t flushes = 0;  // how many flushes and swaps of all slots came earlier in the segment [flush-divides]
  uint64_t step = 0;     // twice the era, less one for ops that are `leaving`; kFlush for the next flush itself
  void fields(auto& a) { a(flushes, step); }
  friend auto operator<=>(const Stage&, const Stage&) = default;
};

// Some ops of one record.
struct StreamEntry {
  Slot slot = 0;
  std::string_view ops;
  void fields(auto& a) { a(slot, ops); }
};

struct StreamPlace {
  Stage stage;
  uint64_t block = 0;
  void fields(auto& a) { a(stage, block); }
};

struct StreamRequest {
  uint64_t id = 0;
  Cut cut = 0;
  std::vector<SlotRange> slots = {};  // whose records are to be read; none: it asks which slots the node can give
  StreamPlace from = {};
  void fields(auto& a) { a(id, cut, slots, from); }
};

struct StreamReply {
  uint64_t id = 0;
  // The answer to the question.
  std::string stream = {};
  std::vector<SlotRange> closed = {};   // the node has all records of the cut in these slots, and they are committed
  std::vector<SlotRange> lacking = {};  // it heads these slots, but will never have all records of the cut
  Cut next = 0;                         // the closed slots have no further record before this cut
  bool has_records = false;
  Millis latest_time = 0;  // of keys, in those records
  // The answer to a read.
  bool is_lost = false;
  Stage stage = {};
  std::string_view entries = {};  // StreamEntry after StreamEntry
  std::optional<StreamPlace> rest = {};
  void fields(auto& a) {
    a(id, stream, closed, lacking, next, has_records, latest_time, is_lost, stage, entries, rest);
  }
};

}  // namespace chainring::protocol
