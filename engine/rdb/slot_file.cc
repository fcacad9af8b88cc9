#include "engine/rdb/slot_file.h"

#include <bitset>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/text.h"
#include "engine/keyspace/key_store.h"
#include "engine/rdb/value_builder.h"
#include "engine/rdb/value_writer.h"

namespace chainring::engine {
namespace {

void write_note(RdbWriter& writer, const Entry& note) {
  ASSERT(note.type() == ValueType::string, "notes are strings");
  std::string head;
  ByteWriter{head}(note.key(), note.deadline());
  TextScratch scratch;
  write_aux(writer, kAuxNote, head, note.text(scratch));
}

// Other readers must not take a trace for a key, so it is stored as ops in AUX fields.
void write_trace(RdbWriter& writer, const Database& database, const Key& key) {
  for (CopyCursor::Part part; !part.place.end;) {
    std::string ops;
    LongOps long_ops;
    database.copy_piece(key.slot, key.text, key.db, part, kCopyPieceBytes, ops, long_ops);
    const auto write = [&](std::string_view encoded) { write_aux(writer, kAuxTrace, {}, encoded); };
    long_ops.interleave(ops, 0, write, [&](const LongOp& op) {
      std::string encoded;
      append_op_in_parts(encoded, op, [] {});
      write(encoded);
    });
  }
}

// Puts the records behind a file's head into the store.
class SlotLoader {
 public:
  SlotLoader(Database& database, Pacer& pacer, const std::function<bool(Slot, std::string_view)>& on_slot)
      : database_(database), store_(database.store()), on_slot_(on_slot), steps_(&pacer), builder_(store_, pacer, {}) {}

  // Returns false when the record does not fit those before it.
  [[nodiscard]] bool load(const RdbRecord& record) {
    using enum RdbRecord::Kind;
    if (record.kind == field_deadlines) return skips_ || builder_.set_field_deadlines(record.value);
    if (builder_.has_value() && (record.kind != key || record.first) && !put_value()) return false;
    switch (record.kind) {
      case slot:
        if (seen_[record.slot]) return false;
        seen_[record.slot] = true;
        slot_ = record.slot;
        skips_ = !on_slot_(record.slot, record.text);
        return true;
      case key:
        return slot_ && record.db < kDatabaseCount && (skips_ || load_key(record));
      case note:
        if (slot_ && !skips_)
          store_.set(store_.key_in(*slot_, record.key, kNotesDatabase), record.text, record.deadline);
        return slot_.has_value();
      case aux:
        if (record.key == kAuxTrace) return slot_ && (skips_ || load_trace(record.text));
        protects_next_ = record.key == kAuxProtected && !skips_;
        return true;
      default:
        return record.kind == function || record.kind == end;
    }
  }

 private:
  bool load_trace(std::string_view ops) {
    steps_.step(RdbSteps::kElement + ops.size());
    return database_.apply(*slot_, ops).ok();
  }

  bool load_key(const RdbRecord& record) {
    const auto db = static_cast<uint8_t>(record.db);
    if (record.value.type == ValueType::string) {
      load_string(store_.key_in(*slot_, record.key, db), record);
      return true;
    }
    if (record.first) {
      key_ = record.key;
      db_ = db;
      deadline_ = record.deadline;
    }
    return builder_.add(record.value);
  }

  void load_string(const Key& key, const RdbRecord& record) {
    const std::string& text = record.value.text;
    const uint64_t compressed = store_.reshaper().strings_compressed();
    if (record.first) {
      text_bytes_ = 0;
      store_.set(key, text, record.deadline);
      protect_if_announced(key);
      if (!record.last) store_.overwrite(key, record.value.size, {});  // allocates it once
    } else {
      store_.overwrite(key, text_bytes_, text);
      if (record.last) compress(key);
    }
    text_bytes_ += text.size();
    constexpr size_t kCompressingCost = 8;  // beside copying
    const bool copied = store_.reshaper().strings_compressed() == compressed;
    steps_.step(copied ? text.size() : kCompressingCost * (RdbSteps::kElement + text.size()));
  }

  void protect_if_announced(const Key& key) {
    if (std::exchange(protects_next_, false)) store_.set_protected(key, true);
  }

  bool put_value() {
    if (builder_.is_empty()) return false;
    const Key key = store_.key_in(*slot_, key_, db_);
    store_.put(key, builder_.type(), builder_.take(), deadline_);
    protect_if_announced(key);
    compress(key);
    return true;
  }

  // A full cache may have saved several times its memory [loads-compressed].
  void compress(const Key& key) {
    if (const Entry& entry = *store_.find(key);
        store_.reshaper().compresses_new() && Reshaper::is_compressible(entry)) {
      const uint64_t bytes = entry.memory_bytes();
      store_.reshaper().compress(key);
      steps_.step(RdbSteps::kElement + bytes);
    }
  }

  Database& database_;
  KeyStore& store_;
  const std::function<bool(Slot, std::string_view)>& on_slot_;
  RdbSteps steps_;
  std::bitset<kSlotCount> seen_;
  std::optional<Slot> slot_;
  bool skips_ = false;
  bool protects_next_ = false;
  size_t text_bytes_ = 0;  // of a long string, so far
  // A value waits here until no more of its AUX fields come.
  ValueBuilder builder_;
  std::string key_;
  uint8_t db_ = 0;
  Millis deadline_ = kNoDeadline;
};

}  // namespace

struct SlotFileWriter::State {
  State(Database& keys, Pacer& pacer, std::function<void(std::string)> to)
      : database(keys), store(keys.store()), sink(std::move(to)), writer(file.out_, &pacer, [this] { drain(); }) {}

  void drain() {
    constexpr size_t kNumbersBytes = 256;  // they are written without a look at the size
    sink(file.take());
    file.out_.reserve(kBytesPerPace + kNumbersBytes);
  }

  const Database& database;
  const KeyStore& store;
  std::function<void(std::string)> sink;
  RdbFileWriter file;
  RdbWriter writer;
};

SlotFileWriter::SlotFileWriter(Database& database, Pacer& pacer, const SlotFileHead& head,
                               std::function<void(std::string)> sink)
    : state_(std::make_unique<State>(database, pacer, std::move(sink))) {
  state_->file.aux(kAuxHead, encode(head));
}

SlotFileWriter::~SlotFileWriter() = default;

uint64_t SlotFileWriter::add(Slot slot, std::string_view state) {
  ASSERT(slot < kSlotCount, "a slot of the ring");
  RdbWriter& writer = state_->writer;
  write_aux(writer, kAuxSlot, encode(slot), state);
  uint64_t count = 0;
  std::vector<Entry*> found;
  for (uint8_t db = 0; db < kKeyspaceCount; ++db) {
    const Keyspace* keys = state_->store.keyspace(slot, db);
    if (keys == nullptr || keys->table.size() == 0 || db == kGuestDatabase) continue;
    if (db < kDatabaseCount) write_select(writer, db);
    for (uint64_t position = 0; position != kEndPosition;) {
      position = scan_ahead(keys->table, position, found);
      for (const Entry* entry : found) {
        if (db == kNotesDatabase) {
          write_note(writer, *entry);
        } else if (holds_traces(db)) {
          write_trace(writer, state_->database, state_->store.key_in(slot, entry->key(), db));
        } else {
          if (entry->is_protected()) write_aux(writer, kAuxProtected, {}, {});
          write_record(writer, *entry, {});
          ++count;
          entry_bytes_ += entry->memory_bytes();
        }
      }
    }
  }
  return count;
}

void SlotFileWriter::finish() {
  state_->file.finish();
  state_->sink(state_->file.take());
}

Status load_slot_file(Database& database, Pacer& pacer, const RdbSource& source,
                      const std::function<Status(const SlotFileHead&)>& on_head,
                      const std::function<bool(Slot, std::string_view state)>& on_slot) {
  RdbFileReader reader(std::cref(source), {.keeps_packed = true, .pacer = &pacer});
  const RdbRecord& record = reader.record();
  const auto fault = [&](std::string_view why) {
    return Status(ErrorCode::corrupt, concat(why, ", at byte ", record.offset));
  };
  if (Status read = reader.next(); !read) return read;
  if (record.kind != RdbRecord::Kind::head) return fault("not a file of saved slots: its header record is missing");
  if (reader.version().is_newer())
    return {ErrorCode::invalid_argument, concat(newer_version_text(reader.version()), ", at byte 0")};
  if (Status accepted = on_head(record.head); !accepted) return accepted;
  SlotLoader loader(database, pacer, on_slot);
  while (record.kind != RdbRecord::Kind::end) {
    if (Status read = reader.next(); !read) return read;
    if (!loader.load(record)) return fault("a record is malformed or out of place");
  }
  return {};
}

}  // namespace chainring::engine
