#include "engine/change/copying.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/load_ahead.h"
#include "engine/change/pieces.h"
#include "engine/change/staging.h"
#include "engine/compression/compressed_value.h"
#include "engine/ops.h"
#include "engine/string/combination.h"
#include "engine/zset/walk_order.h"

namespace chainring::engine {
namespace {

using Part = CopyCursor::Part;

constexpr size_t kUsualEntryLines = 3;  // of the processor's cache
constexpr size_t kEntriesLoadedAhead = 64;

// Gives the key its value, whatever it was before. Of a long value it is only the beginning.
// `payload` is scratch memory.
void add_beginning(const Entry& entry, Part& part, size_t piece_bytes, KeyOps ops, std::string& payload) {
  part = {true, {}};
  payload.clear();
  ByteWriter writer(payload);
  writer(entry.deadline(), entry.type());
  if (entry.type() == ValueType::string) {
    TextScratch scratch;
    const std::string_view piece = entry.text_part(0, piece_bytes, scratch);
    writer.raw(piece);
    part.place = {piece.size(), 0, piece.size() == entry.text_size()};
  } else {
    type_ops(entry.type()).describe(PlainValue(entry.value()).get(), payload, part.place);
  }
  ops.add(OpCode::put, payload);
  if (entry.is_protected()) ops.add(OpCode::protect, std::string_view());
}

std::string write_payload(size_t offset, std::string_view text) {
  std::string payload;
  ByteWriter writer(payload);
  writer.varint(offset);
  writer.raw(text);
  return payload;
}

void add_more(const Entry& entry, Part& part, size_t piece_bytes, KeyOps ops) {
  if (entry.type() != ValueType::string) {
    const size_t bytes = std::min(piece_bytes, kElementsPieceBytes);
    return type_ops(entry.type()).walk(PlainValue(entry.value()).get(), part.place, bytes, ops);
  }
  TextScratch scratch;
  const std::string_view piece = entry.text_part(part.place.at, piece_bytes, scratch);
  if (!piece.empty()) ops.add(kStringWrite, write_payload(part.place.at, piece));
  part.place.at += piece.size();
  part.place.end = part.place.at >= entry.text_size();
}

// One copy: what it has, and how it gets the rest.
class Copy {
 public:
  Copy(const KeyStore& store, Slot slot, CopyCursor& cursor, std::string& out, LongOps* long_ops)
      : store_(store), slot_(slot), cursor_(cursor), out_(out), long_ops_(long_ops) {}

  uint32_t send_more(size_t bytes_max);
  void send_whole(uint8_t db, const Entry& entry);
  void take_all(std::string_view ops);

 private:
  enum class Has { nothing, part, all };

  [[nodiscard]] bool walk_passed(uint8_t db, std::string_view key) const {
    if (db != cursor_.db) return cursor_.finished[db];
    return store_.hash_of(key) >> (64 - kPositionBits) < cursor_.position;
  }
  [[nodiscard]] Has has(uint8_t db, std::string_view name) const {
    if (!cursor_.parts.empty() || !cursor_.sent_early.empty()) {
      const CopyCursor::Key key(db, name);
      if (cursor_.parts.contains(key)) return Has::part;
      if (cursor_.sent_early.contains(key)) return Has::all;
    }
    return walk_passed(db, name) ? Has::all : Has::nothing;
  }
  // The copy has the whole key now. Until the walk has passed the key, it must not send the key again.
  void has_all(const CopyCursor::Key& key) {
    cursor_.parts.erase(key);
    if (!walk_passed(key.first, key.second)) cursor_.sent_early.insert(key);
  }

  [[nodiscard]] KeyOps ops_on(uint8_t db, std::string_view key) const { return {out_, db, key, long_ops_}; }
  [[nodiscard]] size_t bytes_made() const { return ops_on(0, {}).size(); }
  void pass(const Op& op) { ops_on(op.db, op.key).add(op.code, op.payload); }
  void put(uint8_t db, const Entry& entry, Part& part) {
    if (put_compressed(db, entry)) {
      part = {true, {.end = true}};
      return;
    }
    add_beginning(entry, part, cursor_.piece_bytes, ops_on(db, entry.key()), payload_);
  }
  [[nodiscard]] bool put_compressed(uint8_t db, const Entry& entry);
  void send_piece(uint8_t db, const Entry& entry, Part& part) {
    add_more(entry, part, cursor_.piece_bytes, ops_on(db, entry.key()));
  }
  bool send_parts();
  void load_next_entries(const HashTable<Entry>& table);
  uint32_t send_bucket();
  void send_later(const CopyCursor::Key& key);

  void take(const Op& op);
  void take_combination(const Op& op);
  void change_part(const CopyCursor::Key& key, Part& part, const Op& op);
  void rename_or_copy(const Op& op);
  void swap(const Op& op);
  void clear(const Op& op);

  const KeyStore& store_;
  Slot slot_;
  CopyCursor& cursor_;
  std::string& out_;
  LongOps* long_ops_;
  std::string payload_;
  std::vector<Entry*> bucket_;
  std::string_view taken_ops_;
  std::optional<bool> moves_values_;  // whether one of those gives a value another name or database
  uint64_t loaded_below_ = 0;         // a position in the database of the cursor
};

// An op after a long one waits in the cursor, and the receiver might forget its dictionary meanwhile.
bool Copy::put_compressed(uint8_t db, const Entry& entry) {
  if (cursor_.dictionaries == nullptr || db >= kDatabaseCount || !long_ops_->placed.empty()) return false;
  const CompressedText text = entry.compressed();
  if (text.dictionary == nullptr || !cursor_.dictionaries->add(*text.dictionary)) return false;
  payload_.clear();
  ByteWriter writer(payload_);
  writer(entry.deadline(), entry.type(), text.dictionary->id());
  writer.varint(text.plain_size);
  append_op_header(out_, OpCode::put_compressed, db, entry.key(), payload_.size() + text.bytes.size());
  out_.append(payload_).append(text.bytes);
  if (entry.is_protected()) append_op(out_, {OpCode::protect, db, entry.key(), {}});
  return true;
}

void Copy::send_whole(uint8_t db, const Entry& entry) {
  Part part;
  put(db, entry, part);
  while (!part.place.end) send_piece(db, entry, part);
}

// Sends one piece of a value of which the copy has a part. Returns false when there is none.
bool Copy::send_parts() {
  if (cursor_.parts.empty()) return false;
  const auto first = cursor_.parts.begin();
  const CopyCursor::Key key = first->first;
  const Entry* entry = store_.find(store_.key_in(slot_, key.second, key.first));
  ASSERT(entry != nullptr, "the cursor is told of removals");
  first->second.begun ? send_piece(key.first, *entry, first->second) : put(key.first, *entry, first->second);
  if (first->second.place.end) has_all(key);
  return true;
}

// The entries of a slot lie all over the memory. One bucket has too few of them for the waits to overlap.
void Copy::load_next_entries(const HashTable<Entry>& table) {
  bucket_.clear();
  loaded_below_ = cursor_.position;
  while (loaded_below_ != kEndPosition && bucket_.size() < kEntriesLoadedAhead)
    loaded_below_ = table.scan(loaded_below_, bucket_);
  for (const Entry* entry : bucket_) load_lines_ahead(entry, kUsualEntryLines);
}

uint32_t Copy::send_bucket() {
  const Keyspace* keyspace = cursor_.db == kGuestDatabase ? nullptr : store_.keyspace(slot_, cursor_.db);
  if (keyspace == nullptr || cursor_.position == kEndPosition || keyspace->table.size() == 0) {
    cursor_.finished.set(cursor_.db);
    cursor_.db = static_cast<uint8_t>(std::countr_one(cursor_.finished.to_ulong()));
    cursor_.position = loaded_below_ = 0;
    std::erase_if(cursor_.sent_early, [&](const CopyCursor::Key& key) { return cursor_.finished.test(key.first); });
    return 0;
  }
  if (cursor_.position >= loaded_below_) load_next_entries(keyspace->table);
  std::vector<Entry*>& found = bucket_;
  found.clear();
  const uint64_t next = keyspace->table.scan(cursor_.position, found);
  // When the table has shrunk since the last call, the bucket begins before the cursor, with keys that the copy has.
  std::erase_if(found, [&](const Entry* entry) { return has(cursor_.db, entry->key()) != Has::nothing; });
  // A long value is sent first and alone. The walk passes the bucket when all keys of it have been sent.
  const auto long_one = std::find_if(found.begin(), found.end(),
                                     [&](const Entry* entry) { return entry->plain_bytes() > cursor_.piece_bytes; });
  if (long_one != found.end()) {
    const CopyCursor::Key key{cursor_.db, std::string((*long_one)->key())};
    Part& part = cursor_.parts[key];
    put(cursor_.db, **long_one, part);
    if (part.place.end) has_all(key);
    return 1;
  }
  for (const Entry* entry : found) send_whole(cursor_.db, *entry);
  cursor_.position = next;
  return static_cast<uint32_t>(found.size());
}

uint32_t Copy::send_more(size_t bytes_max) {
  const size_t enough = bytes_made() + bytes_max;
  uint32_t keys = 0;
  while (!cursor_.walk_has_ended() && bytes_made() < enough) {
    if (!send_parts()) keys += send_bucket();
  }
  return keys;
}

// The key's value came from one that the copy lacks, or has in part: it will be sent from its beginning. What the copy
// has under the name goes; a removal alone would be an error when there is nothing, so the key is set first.
void Copy::send_later(const CopyCursor::Key& key) {
  const Has had = has(key.first, key.second);
  if (had == Has::nothing) return;  // the walk will come to it
  const auto part = cursor_.parts.find(key);
  if (part == cursor_.parts.end() || part->second.begun) {
    append_op(out_, {OpCode::set, key.first, key.second, {}});
    append_op(out_, {OpCode::drop, key.first, key.second, {}});
  }
  cursor_.parts[key] = {};
}

void Copy::rename_or_copy(const Op& op) {
  const CopyCursor::Key from{op.db, std::string(op.key)};
  const CopyCursor::Key to{static_cast<uint8_t>(op.payload[0]), std::string(op.payload.substr(1))};
  const Has had = has(from.first, from.second);
  if (had == Has::all) {
    append_op(out_, op);
    return has_all(to);
  }
  if (op.code == OpCode::rename && had == Has::part) {
    const Part part = cursor_.parts.at(from);
    cursor_.parts.erase(from);
    if (part.begun) {
      append_op(out_, op);
      cursor_.parts[to] = part;
      return;
    }
  }
  send_later(to);
}

void Copy::change_part(const CopyCursor::Key& key, Part& part, const Op& op) {
  // A key that is still to be sent from its beginning gets its protection with that.
  if (part.begun && (op.code == OpCode::set || op.code == OpCode::put)) {
    pass(op);
    return has_all(key);
  }
  if (op.code == OpCode::drop) {
    if (part.begun) pass(op);
    cursor_.parts.erase(key);
    return;
  }
  if (!part.begun) return;
  KeyOps ops = ops_on(op.db, op.key);
  if (op.code == kStringWrite) {
    ByteReader reader(op.payload);
    if (reader.varint() < part.place.at) pass(op);  // what is behind comes with the pieces
    return;
  }
  const auto type = static_cast<uint8_t>(op.code) / kOpsPerType;
  const auto pass_on = type == 0 ? nullptr : type_ops(static_cast<ValueType>(type - 1)).pass_on.value;
  if (pass_on == nullptr) {
    pass(op);
  } else {
    pass_on(part.place, op, ops);
  }
}

// The copy exchanges what it has of the two databases, and the progress of the walk moves with them [half-copied].
void Copy::swap(const Op& op) {
  const auto other = static_cast<uint8_t>(op.payload[0]);
  const auto swapped = [&](uint8_t db) { return db == op.db ? other : db == other ? op.db : db; };
  append_op(out_, op);
  cursor_.db = swapped(cursor_.db);
  if (cursor_.finished.test(op.db) != cursor_.finished.test(other)) cursor_.finished.flip(op.db).flip(other);
  for (const auto& [key, part] : std::exchange(cursor_.parts, {}))
    cursor_.parts[{swapped(key.first), key.second}] = part;
  for (const auto& [db, name] : std::exchange(cursor_.sent_early, {})) cursor_.sent_early.emplace(swapped(db), name);
}

void Copy::clear(const Op& op) {
  const auto is_cleared = [&](uint8_t db) { return op.code == OpCode::clear_slot ? db < kDatabaseCount : db == op.db; };
  std::erase_if(cursor_.parts, [&](const auto& part) { return is_cleared(part.first.first); });
  std::erase_if(cursor_.sent_early, [&](const CopyCursor::Key& key) { return is_cleared(key.first); });
}

// The copy may lack the sources, so it gets the result [combined-everywhere]. The store shows what later ops of the
// record have made of that. This does no harm, since the copy gets those ops too, unless one of them moves the value.
void Copy::take_combination(const Op& op) {
  if (has(op.db, op.key) == Has::nothing) return;
  if (!moves_values_) {
    moves_values_ = false;
    for_each_op(taken_ops_, [this](const Op& one, std::string_view) {
      if (one.code == OpCode::rename || one.code == OpCode::copy || one.code == OpCode::swap_databases)
        moves_values_ = true;
    });
  }
  if (moves_values_ == true) return send_later({op.db, std::string(op.key)});
  const Entry* const entry = store_.find(store_.key_in(slot_, op.key, op.db));
  const std::optional<Combination> combination = Combination::parse(op.payload);
  if (entry == nullptr || entry->type() != ValueType::string || !combination) return;
  TextScratch scratch;
  const std::string_view result = entry->text_part(combination->offset, combination->size, scratch);
  take({kStringWrite, op.db, op.key, write_payload(combination->offset, result)});
}

void Copy::take_all(std::string_view ops) {
  taken_ops_ = ops;
  for_each_op(ops, [this](const Op& op, std::string_view) { take(op); });
}

void Copy::take(const Op& op) {
  if (op.code == OpCode::staged) {
    // The copy may lack the note, or have a part of it.
    take({OpCode::drop, kNotesDatabase, staged_note(op), {}});
    return take({effective_code(op), op.db, op.key, store_.unstaged()});
  }
  if (is_message(op.code) || op.db == kGuestDatabase) return;
  if (op.code == OpCode::swap_databases) return swap(op);
  if (changes_whole_slot(op.code)) {
    append_op(out_, op);
    return clear(op);
  }
  if (op.code == OpCode::rename || op.code == OpCode::copy) return rename_or_copy(op);
  if (op.code == kStringCombine) return take_combination(op);
  switch (has(op.db, op.key)) {
    case Has::nothing:
      return;
    case Has::all:
      return pass(op);
    case Has::part:
      const CopyCursor::Key key(op.db, op.key);
      return change_part(key, cursor_.parts.at(key), op);
  }
}

// Moves the ops from the offset `from` on into the cursor's queue, unless they can be sent at once.
void queue_ops(CopyCursor& cursor, std::string& ops, size_t from, LongOps& long_ops) {
  if (cursor.queue.empty()) {
    if (long_ops.placed.empty()) return;
    from = long_ops.placed.front().at;
  }
  long_ops.interleave(
      ops, from, [&](std::string_view encoded) { cursor.queue.push_back({std::string(encoded), std::nullopt, 0}); },
      [&](LongOp& op) { cursor.queue.push_back({{}, std::move(op), 0}); });
  ops.resize(from);
}

// Appends queued ops until `out` has `enough` bytes or the queue is empty.
void send_queued(CopyCursor& cursor, size_t enough, std::string& out) {
  // Transactions add their id to the prefix, so this name is none of theirs.
  constexpr std::string_view kNote(&kStagedNotePrefix, 1);
  while (!cursor.queue.empty() && out.size() < enough) {
    auto& [ops, long_op, staged_bytes] = cursor.queue.front();
    if (long_op) {
      const StagedOp staged{long_op->code, long_op->db, long_op->key, long_op->payload.size(), kNote};
      const std::string_view bytes = long_op->payload.run_at(staged_bytes).substr(0, cursor.piece_bytes);
      if (!staged.append_next(bytes, staged_bytes, out)) continue;
    }
    out.append(ops);
    cursor.queue.pop_front();
  }
}

}  // namespace

uint32_t copy_out(const KeyStore& store, Slot slot, CopyCursor& cursor, size_t bytes_max, std::string& ops) {
  const size_t begin = ops.size();
  uint32_t keys = 0;
  if (cursor.queue.empty()) {
    LongOps long_ops;
    keys = Copy(store, slot, cursor, ops, &long_ops).send_more(bytes_max);
    queue_ops(cursor, ops, begin, long_ops);
  }
  send_queued(cursor, begin + bytes_max, ops);
  return keys;
}

void copy_key(const KeyStore& store, const Key& key, std::string& ops) {
  const Entry* entry = store.find(key);
  ASSERT(entry != nullptr, "what is copied is there");
  CopyCursor cursor;
  Copy(store, key.slot, cursor, ops, nullptr).send_whole(key.db, *entry);
}

void copy_piece(const Entry& entry, const Key& key, Part& part, size_t bytes, std::string& ops, LongOps& long_ops) {
  ASSERT(!part.place.end && bytes > 0, "a piece is left");
  const KeyOps out(ops, key.db, key.text, &long_ops);
  const size_t begin = out.size();
  for (uint64_t nanos = 0; !part.place.end && out.size() - begin < bytes && nanos < kPieceNanos;) {
    const size_t before = ops.size();
    std::string payload;
    if (entry.type() == ValueType::zset && part.place.at == 0) part.place.minor = kZsetWalkByRank;
    part.begun ? add_more(entry, part, bytes, out) : add_beginning(entry, part, bytes, out, payload);
    nanos += nanos_to_apply(std::string_view(ops).substr(before), kPieceNanos);
  }
}

void copy_ops(const KeyStore& store, Slot slot, CopyCursor& cursor, std::string_view ops, std::string& out) {
  const size_t begin = out.size();
  LongOps long_ops;
  Copy(store, slot, cursor, out, &long_ops).take_all(ops);
  queue_ops(cursor, out, begin, long_ops);
  send_queued(cursor, begin + ops.size(), out);  // so records cannot fill the queue faster than it drains
}

size_t whole_ops(std::string_view ops, size_t bytes_max) {
  if (ops.size() <= bytes_max) return ops.size();
  size_t taken = 0;
  bool full = false;
  for_each_op(ops, [&](const Op&, std::string_view bytes) {
    full = full || (taken != 0 && taken + bytes.size() > bytes_max);
    if (!full) taken += bytes.size();
  });
  return taken;
}

}  // namespace chainring::engine
