#include "node/keys/slot_notes.h"

#include <utility>

#include <algorithm>

#include "base/bytes.h"
#include "base/check.h"
#include "base/short_bytes.h"
#include "engine/change/move_trace.h"
#include "engine/change/staging.h"
#include "engine/keyspace/entry.h"
#include "engine/ops.h"

namespace chainring::node {
namespace {

constexpr char kLock = 'l';
constexpr char kDecision = 'd';
constexpr char kPiece = 'p';
constexpr uint64_t kEraOfDrafts = UINT64_MAX;

using NoteName = ShortBytes<1 + sizeof(protocol::TransactionId) + sizeof(uint64_t)>;

// The kind, followed by the encoded id.
NoteName name_of(char kind, const protocol::TransactionId& id) {
  NoteName name;
  name.fixed(kind);
  auto add_fields = [&name](auto... fields) { (name.fixed(fields), ...); };
  protocol::TransactionId(id).fields(add_fields);
  return name;
}

}  // namespace

std::string LockNote::text() const {
  std::string encoded = encode(*this);
  if (databases != kEveryDatabase) ByteWriter{encoded}(databases);
  return encoded;
}

LockNote LockNote::of(std::string_view text) {
  LockNote note;
  ByteReader reader(text);
  reader(note);
  if (!reader.complete()) reader(note.databases);
  ASSERT(reader.complete(), "a lock's note has its keys and ops");
  return note;
}

std::string Decision::text() const {
  std::string encoded = encode(slots);
  if (date.cut != protocol::kNoCut) ByteWriter{encoded}(date);
  return encoded;
}

std::string draft_name(const protocol::TransactionId& id, uint64_t number) {
  return engine::MoveTrace{kEraOfDrafts, engine::kArrivalDatabase, encode(id) + encode(number)}.name();
}

std::optional<protocol::TransactionId> author_of_draft(std::string_view name) {
  const std::optional<engine::MoveTrace> trace = engine::MoveTrace::named(name);
  if (!trace || trace->era != kEraOfDrafts) return std::nullopt;
  protocol::TransactionId id;
  ByteReader{trace->key}(id);
  return id;
}

std::string lock_note_name(const protocol::TransactionId& id) { return std::string(name_of(kLock, id).bytes()); }
std::string decision_note_name(const protocol::TransactionId& id) {
  return std::string(name_of(kDecision, id).bytes());
}
std::string staged_note_name(const protocol::TransactionId& id) {
  return std::string(name_of(engine::kStagedNotePrefix, id).bytes());
}

// The highest byte of the index comes first, so that names sort as pieces do.
std::string piece_note_name(const protocol::TransactionId& id, uint64_t index) {
  NoteName name = name_of(kPiece, id);
  name.fixed(__builtin_bswap64(index));
  return std::string(name.bytes());
}

std::vector<std::string> piece_note_names(const engine::Database& database, Slot slot,
                                          const protocol::TransactionId& id) {
  const NoteName prefix = name_of(kPiece, id);
  std::vector<std::string> names;
  database.for_each_note(slot, [&](std::string_view name, std::string_view) {
    if (name.starts_with(prefix.bytes())) names.emplace_back(name);
  });
  std::sort(names.begin(), names.end());
  return names;
}

void add_note(std::string& ops, std::string_view name, std::string_view text) {
  engine::append_op_header(ops, engine::OpCode::set, engine::kNotesDatabase, name, text.size());
  ops.append(text);
}

void remove_note(std::string& ops, std::string_view name) {
  engine::append_op_header(ops, engine::OpCode::drop, engine::kNotesDatabase, name, 0);
}

void add_rollbacks(std::string& ops, const engine::Database& database, Slot slot) {
  for (const TransactionLocks::Recorded& lock : read_notes(database, slot).locks) {
    add_note(ops, piece_note_name(lock.id, kIncompletePiece), {});
  }
  database.for_each_note(slot, [&](std::string_view name, std::string_view) {
    if (name.front() == engine::kStagedNotePrefix) remove_note(ops, name);
  });
}

std::string read_note(const engine::Database& database, Slot slot, std::string_view name) {
  engine::TextScratch scratch;
  const auto note = database.view(slot, name, engine::kNotesDatabase, scratch);
  return note ? std::string(note->text) : std::string();
}

void for_each_locked_key(const engine::Database& database, Slot slot,
                         const std::function<void(std::string_view)>& visit) {
  database.for_each_note(slot, [&](std::string_view name, std::string_view text) {
    if (name.front() == kDecision || name.front() == engine::kStagedNotePrefix) return;
    const std::string_view ops = name.front() == kPiece ? text : LockNote::of(text).ops;
    engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
      if (engine::is_message(engine::effective_code(op)) || engine::changes_whole_slot(op.code)) return;
      if (op.db == engine::kNotesDatabase) return;
      engine::for_each_changed_key(op, [&](uint8_t db, std::string_view key) {
        if (!engine::holds_traces(db)) visit(key);
      });
    });
  });
}

// Members of a chain run the same program, so a note that cannot be read is our own fault.
SlotNotes read_notes(const engine::Database& database, Slot slot) {
  SlotNotes notes;
  database.for_each_note(slot, [&notes](std::string_view name, std::string_view text) {
    if (name.front() == kPiece || name.front() == engine::kStagedNotePrefix) return;
    const auto id = decode<protocol::TransactionId>(name.substr(1));
    ASSERT(id.has_value(), "a note's name is a transaction's");
    if (name.front() == kLock) {
      LockNote lock = LockNote::of(text);
      notes.locks.push_back({*id, std::move(lock.keys), lock.databases});
    } else {
      Decision& decision = notes.decisions.emplace_back(*id);
      ByteReader reader(text);
      reader(decision.slots);
      if (!reader.complete()) reader(decision.date);
      ASSERT(reader.complete(), "a decision's note has its slots");
    }
  });
  return notes;
}

}  // namespace chainring::node
