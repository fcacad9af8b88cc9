// The files of an append-only log. Later releases read this format, so nothing here may change its meaning
// [log-format]. Numbers and strings are encoded by base/bytes.h.
//
// A file is named like "n1-log-8c31f0a2de01b457-51f09c3e7a2b44d8-3.aof", after the node, the cluster, the writing
// process and its number. It is a sequence of frames (base/world/log_frame.h). The first frame has the type 2, and is a
// LogFileHead. Each further one has the type 1, and is a batch: the time of keys (i64), and then items.
//
// An item is its type (u8), a slot (u16; 0 where it has none), and:
//
//   1 record      varints: sequence, time, age, number. The age is the number of the last mark minus the cut number
//                 under which the head made the record. With a number follow the sender (u64), the varint
//                 number - answered_below, the earlier answers and the reply. Then come the ops (engine/ops.h).
//   2 mark        a LogMark
//   3 copy_begin  nothing
//   4 copy_ops    ops that belong to the copy of the slot that began last
//   5 copy_end    a protocol::SlotSummary, as a string
//   6 left        nothing; the node no longer has the slot
//   7 rules       the placement rules, a vector of strings, as a string (ring::Table::stored_rules())
//   8 closed      nothing; the process applies no more records
//   9 outdated    the time of keys (i64) at which the slot's chain went on without the node; 0: it has caught up
//  10 sealed      the id of a seal (u64); the log has all records of the node's slots under that seal
//
// Releases up to 0.5.0 wrote format 1. Format 2 adds:
//
//  11 dated       varints: the epoch in which a record was made, and by how much that of the slot's previous record is
//                 lower. The fields of type 1 follow [logged-positions].
//  12 position    the protocol::SlotPosition that the slot has here
//  13 inherited   a LogInheritance; it stands for all ops of the copy that began last [log-inherits]
//  14 dictionary  a zstd dictionary, as a string. Later ops in the same file may need it [copied-as-stored].
//  15 memory      bytes (u64). At the marks that follow in this file, the node's data would take no more without
//                 compression. Before the first such item, that limit is kUnstatedMemoryBytes [loads-compressed].
//
// A *position* counts the bytes of all items since the process began, across files. Bytes that were dropped count too,
// so a reader sees a gap wherever a file does not begin at the end of the one before. Each file begins with the latest
// mark and the rules.
//
// Thread-safety: pure functions and plain values.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "node/chain/record.h"
#include "protocol/wire/log_messages.h"

namespace chainring::node {

using LogPosition = uint64_t;

inline constexpr uint8_t kLogBatchFrame = 1;
inline constexpr uint8_t kLogHeadFrame = 2;
inline constexpr uint32_t kFirstLogFormat = 1;
inline constexpr uint32_t kLogFormat = 2;
// A file ends at about this size. Removing a larger one would keep the file system from the syncs for too long.
inline constexpr uint64_t kLogFileBytes = uint64_t{64} << 20;
inline constexpr uint64_t kUnstatedMemoryBytes = uint64_t{1} << 20;

struct LogFileName {
  std::string node;
  uint64_t cluster_id = 0;
  Incarnation writer = 0;
  uint64_t number = 0;  // from 1
  void fields(auto& a) { a(node, cluster_id, writer, number); }
  friend bool operator==(const LogFileName&, const LogFileName&) = default;

  [[nodiscard]] std::string text() const;
  // Returns nullopt for the name of any other file.
  [[nodiscard]] static std::optional<LogFileName> parse(std::string_view name);
  [[nodiscard]] uint64_t frame_seed() const { return writer + number; }  // FramePlace::file
};

struct LogFileHead {
  uint32_t format = kLogFormat;  // a later format may have other fields after this one
  LogFileName name;
  LogPosition begins_at = 0;
  void fields(auto& a) { a(format, name, begins_at); }
};

enum class LogItemType : uint8_t {
  record = 1,
  mark = 2,
  copy_begin = 3,
  copy_ops = 4,
  copy_end = 5,
  left = 6,
  rules = 7,
  closed = 8,
  outdated = 9,
  sealed = 10,
  dated = 11,  // read_item() returns it as a record
  position = 12,
  inherited = 13,
  dictionary = 14,
  memory = 15,
};

// The items of one slot that a loader applies: those of a copy, and then the records before `stops_at`.
struct LogSpan {
  LogPosition copy_begins_at = 0;
  LogPosition copy_ends_at = 0;  // the position of its last item
  LogPosition stops_at = 0;
  void fields(auto& a) { a(copy_begins_at, copy_ends_at, stops_at); }
};

// Where the log of an earlier process, in the same directory, has the keys of a slot. That copy is not inherited
// itself.
struct LogInheritance {
  static constexpr uint64_t kFilesMax = uint64_t{1} << 16;
  Incarnation writer = 0;
  uint64_t first_file = 0;
  uint64_t last_file = 0;
  LogSpan span;
  void fields(auto& a) { a(writer, first_file, last_file, span); }
};

// The files that have the last records of a log [recent-records].
struct LogEnd {
  std::vector<LogFileName> files;
  Millis since = 0;                   // earlier records are of no interest
  LogPosition stops_at = UINT64_MAX;  // later items may still be on their way to the disk
};

struct LogMark {
  protocol::Cut number = 0;
  Millis time = 0;  // of keys, when the number was reached
  // The node is a learner, so chains may have committed records that have not reached it yet [one-cut].
  bool is_learning = false;
  void fields(auto& a) { a(number, time, is_learning); }
};

// An item as it is read. Only the fields of its type are set. Lifetime of the views: that of the batch.
struct LogItem {
  LogItemType type = LogItemType::record;
  protocol::RecordHead head;  // every type sets its slot
  uint64_t age = 0;
  std::vector<protocol::EarlierAnswer> earlier;
  std::string_view reply;
  std::string_view bytes;  // the ops, the summary, the rules or the dictionary
  LogMark mark;
  uint64_t seal = 0;
  uint64_t memory_bytes = 0;
  std::optional<Epoch> previous_epoch;  // only a dated record has this and `head.epoch`
  LogInheritance inheritance;
};

// By how much the record's cut number is below this one. Records have only the low bits of theirs.
[[nodiscard]] inline uint64_t age_of(const protocol::RecordHead& head, protocol::Cut number) {
  return head.cut == 0 ? number : static_cast<uint32_t>(static_cast<uint32_t>(number) - head.cut);
}

struct RecordEpochs {
  Epoch own = 0;  // 0: the record is not dated
  Epoch previous = 0;
};
void append_record_item(std::string& out, const protocol::RecordHead& head, const RecordBody& body, uint64_t age,
                        RecordEpochs epochs = {});
// Appends an item of any other type. `fields` are those that the table above lists.
template <class... Fields>
void append_item(std::string& out, LogItemType type, Slot slot, const Fields&... fields) {
  ByteWriter{out}(type, slot, fields...);
}
// Reads the item at the front of `reader`. Returns false when it is malformed.
[[nodiscard]] bool read_item(ByteReader& reader, LogItem& item);

// Names an item for operators, such as "51f09c3e7a2b44d8:00000000000186a0" [log-stop-at].
[[nodiscard]] std::string place_text(Incarnation writer, LogPosition position);
// The positions in this writer's log that a comma-separated list of such names has.
[[nodiscard]] std::vector<LogPosition> positions_in(std::string_view places, Incarnation writer);

}  // namespace chainring::node
