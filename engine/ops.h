// An op describes one change that a command has made, such as "this key now holds this string". The head of a chain
// executes the command, and sends the resulting ops down the chain in a record. The other members only apply the ops.
//
// An op has no conditions, and its times are absolute. Members that start from the same state therefore reach the same
// state, and applying an op never fails [ops-never-fail].
//
// An op is encoded as its code (u8), its database (u8), its key and its payload. The key and the payload are each a
// varint length followed by the bytes. Numbers in a payload are encoded by ByteWriter.
//
// Nodes keep ops in their append-only logs, so a code never changes its meaning or its payload [log-format].
//
// Thread-safety: value types.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/ids.h"
#include "base/short_bytes.h"
#include "engine/long_texts.h"
#include "engine/removed_elements.h"
#include "engine/value_type.h"

namespace chainring::engine {

inline constexpr uint8_t kDatabaseCount = 16;
// What the keeper of a slot notes in it, as strings: no command reads or changes it. Records, copies and memory cover
// it like any database, but it stays when all keys of the slot are cleared.
inline constexpr uint8_t kNotesDatabase = kDatabaseCount;
// Values of other slots that have travelled here for one command (ExecContext::guests). They are this member's alone:
// not copied, digested, walked, expired, evicted or compressed. Like the notes they stay when all keys are cleared.
inline constexpr uint8_t kGuestDatabase = kNotesDatabase + 1;
// The traces of moved keys (engine/change/move_trace.h). They are treated like notes, but may be many, and of any type.
inline constexpr uint8_t kFallbackDatabase = kGuestDatabase + 1;
inline constexpr uint8_t kArrivalDatabase = kFallbackDatabase + 1;
inline constexpr uint8_t kKeyspaceCount = kArrivalDatabase + 1;  // with notes, guests and traces
[[nodiscard]] constexpr bool holds_traces(uint8_t db) { return db >= kFallbackDatabase; }

// The codes up to 15 are those of whole keys: only they make and remove keys. Each type has 16 codes of its own behind
// them, for changes of its elements; they are declared in the type's folder.
enum class OpCode : uint8_t {
  set = 1,   // the key holds this string, without a deadline; payload: the text
  put = 2,   // the key holds this value; payload: deadline i64, type u8, then what TypeOps::make reads (of a string
             // its text)
  drop = 3,  // the key is removed
  expire_at = 4,  // payload: deadline i64; kNoDeadline for none
  rename = 5,     // payload: database u8 and the new key, whatever that held
  copy = 6,       // the same
  // Of the slot; their key is empty.
  clear_database = 7,
  clear_slot = 8,
  swap_databases = 9,  // payload: the other database u8
  // A message of PUBLISH or SPUBLISH; key: the channel, payload: the message. Changes nothing (engine/audience.h).
  publish = 10,
  publish_sharded = 11,
  // Runs an op on this key whose payload was staged in a note, and removes the note (engine/change/staging.h).
  // Payload: the code of that op u8, then the name of the note.
  staged = 12,
  protect = 13,  // eviction spares the key from now on [protected-keys]; no payload
  // Like `put`, and only in copies of slots [copied-as-stored]. Payload: deadline i64, type u8, Dictionary::id() u64,
  // the size of the string or listpack as a varint, and then what Dictionary::compress() has made of it.
  put_compressed = 14,
  used = 15,  // when and how often the key was used [usage-travels]; payload: Entry::usage() u64
};
inline constexpr uint8_t kOpsPerType = 16;
static_assert(kOpsPerType * (1 + kValueTypeCount) <= UINT8_MAX + 1, "the code of an op is one byte");

// The code of a type's own op. REQUIRES: index < kOpsPerType.
[[nodiscard]] constexpr OpCode element_op(ValueType type, uint8_t index) {
  return static_cast<OpCode>(kOpsPerType * (1 + static_cast<uint8_t>(type)) + index);
}
// Whether the op changes elements of this type.
[[nodiscard]] constexpr bool is_op_of(ValueType type, OpCode code) {
  return static_cast<uint8_t>(code) / kOpsPerType == 1 + static_cast<uint8_t>(type);
}
[[nodiscard]] constexpr bool changes_whole_slot(OpCode code) {
  return code == OpCode::clear_database || code == OpCode::clear_slot || code == OpCode::swap_databases;
}

[[nodiscard]] constexpr bool is_message(OpCode code) {
  return code == OpCode::publish || code == OpCode::publish_sharded;
}

// Of strings: the text at an offset; zeros fill a gap behind the string's end. Payload: offset varint, then the text.
inline constexpr OpCode kStringWrite = element_op(ValueType::string, 0);
// Of strings: a part is computed from other strings. Payload: a Combination (engine/string/combination.h).
inline constexpr OpCode kStringCombine = element_op(ValueType::string, 1);

struct Op {
  OpCode code = OpCode::set;
  uint8_t db = 0;
  std::string_view key;
  std::string_view payload;
  void fields(auto& a) { a(code, db, key, payload); }
};

inline void append_op(std::string& out, const Op& op) { ByteWriter{out}(op); }
// The code of the op that takes effect, which differs for a staged op.
[[nodiscard]] inline OpCode effective_code(const Op& op) {
  return op.code == OpCode::staged ? static_cast<OpCode>(op.payload[0]) : op.code;
}
// All of an op but the bytes of its payload, which the caller appends.
inline void append_op_header(std::string& out, OpCode code, uint8_t db, std::string_view key, size_t payload_bytes) {
  if (constexpr size_t kShortKey = 100; key.size() <= kShortKey) {  // one append is enough
    ShortBytes<kShortKey + 2 * kVarintBytesMax> header;
    header.fixed(code);
    header.fixed(db);
    header.text(key);
    header.varint(payload_bytes);
    out.append(header.bytes());
    return;
  }
  ByteWriter writer(out);
  writer(code, db, key);
  writer.varint(payload_bytes);
}

// Calls visit(database, key) for each key that the op changes: COPY only reads its first one. REQUIRES:
// !changes_whole_slot(op.code).
template <class Visit>
void for_each_changed_key(const Op& op, Visit&& visit) {
  if (op.code != OpCode::copy) visit(op.db, op.key);
  const bool names_two = op.code == OpCode::rename || op.code == OpCode::copy;
  if (names_two) visit(static_cast<uint8_t>(op.payload[0]), op.payload.substr(1));
}

// An op whose payload shares long texts with a value. It is kept apart from the encoded ops, so that its owner can copy
// or send it in pieces [long-elements].
struct LongOp {
  OpCode code = OpCode::set;
  uint8_t db = 0;
  std::string key;
  Rope payload;
};

// The long ops that belong between some encoded ops.
struct LongOps {
  struct Placed {
    size_t at;  // the offset in the encoded ops before which this op runs
    LongOp op;
  };
  std::vector<Placed> placed;
  size_t bytes = 0;  // of their payloads
  // Only in the inverse of an op, which then has no ops.
  std::unique_ptr<RemovedElements> removed;

  // Calls on_encoded(bytes) and on_long(op) in the order in which the ops run, from the offset `from` on.
  template <class OnEncoded, class OnLong>
  void interleave(std::string_view encoded, size_t from, OnEncoded&& on_encoded, OnLong&& on_long) {
    for (Placed& one : placed) {
      if (one.at > from) on_encoded(encoded.substr(from, one.at - from));
      on_long(one.op);
      from = one.at;
    }
    if (encoded.size() > from) on_encoded(encoded.substr(from));
  }
};

// Appends ops on one key. An op that can share a long text goes to `long_ops`; if that is nullptr, the text is copied
// into `out`. Lifetime: that of the constructor's arguments.
class KeyOps {
 public:
  KeyOps(std::string& out, uint8_t db, std::string_view key, LongOps* long_ops = nullptr)
      : out_(out), long_ops_(long_ops), db_(db), key_(key) {}
  void add(OpCode code, std::string_view payload) {
    if (is_long_text(payload.size())) return add_long(code, payload);
    append_op(out_, {code, db_, key_, payload});
  }
  void add(OpCode code, const Rope& payload);
  // The bytes of all ops in `out` and `long_ops`.
  [[nodiscard]] size_t size() const { return out_.size() + (long_ops_ == nullptr ? 0 : long_ops_->bytes); }
  // Hands them to the undo log, in place of inverse ops. REQUIRES: there are `long_ops`.
  void keep(std::unique_ptr<RemovedElements> removed) { long_ops_->removed = std::move(removed); }

 private:
  void add_long(OpCode code, std::string_view payload);

  std::string& out_;
  LongOps* long_ops_;
  uint8_t db_;
  std::string_view key_;
};

// Appends the encoded op, and calls give_way() after each kBytesPerPace. The op is incomplete during those calls.
template <class GiveWay>
void append_op_in_parts(std::string& out, const LongOp& op, const GiveWay& give_way) {
  reserve_in_parts(out, op.key.size() + op.payload.size(), give_way);
  append_op_header(out, op.code, op.db, op.key, op.payload.size());
  op.payload.for_each_run([&](std::string_view run) { append_in_parts(out, run, give_way); });
}

// The ops of one execution, by slot.
class Ops {
 public:
  struct OfSlot {
    Slot slot;
    std::string bytes;
  };

  void add(Slot slot, const Op& op) { append_op(bytes_of(slot), op); }
  // The bytes of one slot's ops, to append to. Lifetime: until another slot is touched.
  [[nodiscard]] std::string& bytes_of(Slot slot) {
    return !slots_.empty() && slots_.back().slot == slot ? slots_.back().bytes : find_or_add(slot);
  }
  [[nodiscard]] bool empty() const { return slots_.empty(); }
  // What came of the command beside its changes. It moves with them, since a command may be suspended.
  enum Note : uint8_t {
    kEvent = 1,    // an op tells an event of a key
    kMessage = 2,  // an op is a message that a client has published
  };
  void note(Note what) { notes_ = static_cast<uint8_t>(notes_ | what); }
  [[nodiscard]] bool noted(Note what) const { return (notes_ & what) != 0; }
  // One entry for each slot touched, in order of first touch. Most commands touch one.
  [[nodiscard]] const std::vector<OfSlot>& slots() const { return slots_; }
  // How much there is now, to come back to when a part is undone.
  using Sizes = std::vector<size_t>;
  [[nodiscard]] Sizes sizes() const;
  void cut_back(const Sizes& sizes);
  // A little memory is kept, so that the next short command allocates nothing.
  void clear() {
    if (!slots_.empty() && slots_.front().bytes.capacity() <= kKeptBytesMax) spare_ = std::move(slots_.front().bytes);
    slots_.clear();
    index_.clear();
    marked_.clear();
    notes_ = 0;
    borrowed_ = {};
  }
  // The next op of the slot does what cannot be seen from it: it drops a key that has expired, or makes a consumer that
  // was not there. For keyspace events; an op is known by its place in the bytes.
  void mark(Slot slot) { marked_.push_back(bytes_of(slot).size()); }
  [[nodiscard]] bool marked_at(size_t place) const {
    return std::find(marked_.begin(), marked_.end(), place) != marked_.end();
  }

  // One op may borrow the end of its payload from the request, so that a long string is not copied (see
  // ExecContext::lent). slots() has that op without the text. This is enough to see which keys have changed, but the
  // ops must be completed by one of the two functions below before they are applied or stored.
  //
  // The next op borrows the text. REQUIRES: none does yet, and all ops are of this slot.
  void borrow(Slot slot, std::string_view text) { borrowed_ = {bytes_of(slot).size(), text}; }
  [[nodiscard]] std::string_view borrowed() const { return borrowed_.text; }
  // The bytes that are the complete ops when borrowed() follows them. There are none if other ops follow that text.
  // REQUIRES: an op borrows.
  [[nodiscard]] std::optional<std::string> before_borrowed() const;
  // Copies the text into its op, if one borrows. Marks are not valid afterwards.
  void copy_borrowed();

 private:
  struct Borrowed {
    size_t at = 0;  // the offset of the op
    std::string_view text;
  };
  static constexpr size_t kKeptBytesMax = size_t{64} << 10;

  [[nodiscard]] std::string& find_or_add(Slot slot);
  // Appends what stands before the borrowed text, and returns what follows it.
  std::string_view split_at_borrowed(std::string& before) const;

  std::vector<OfSlot> slots_;
  std::string spare_;  // only its memory counts
  std::vector<size_t> marked_;
  uint8_t notes_ = 0;
  Borrowed borrowed_;
  std::vector<uint16_t> index_;  // by slot, the index in slots_; used only when there are many slots
};

// Calls visit(op, bytes) for each op of one slot. `bytes` is the op's own part. REQUIRES: `bytes` were made by Ops, or
// applied.
template <class Visit>
void for_each_op(std::string_view bytes, Visit&& visit) {
  ByteReader reader(bytes);
  while (!reader.rest().empty()) {
    const std::string_view from = reader.rest();
    Op op;
    reader(op);
    ASSERT(!reader.failed(), "ops are made whole");
    visit(op, from.substr(0, from.size() - reader.rest().size()));
  }
}

// Whether the op may give something to clients that wait for elements of its key, or tell them that they wait in vain.
[[nodiscard]] bool may_end_waiting(OpCode code);

}  // namespace chainring::engine
