#include "engine/change/apply.h"

#include "base/bytes.h"
#include "base/text.h"
#include "engine/change/staging.h"
#include "engine/packed/listpack.h"
#include "engine/string/combination.h"

namespace chainring::engine {
namespace {

[[nodiscard]] Status corrupt(Slot slot, const Op& op, std::string_view why) {
  return {ErrorCode::corrupt, concat("op ", static_cast<int>(op.code), " in slot ", slot, ": ", why)};
}

// Whether a compressor could have made this. Entries and the estimates of replies rely on these limits.
bool has_possible_sizes(ValueType type, const CompressedText& text) {
  const size_t size = text.plain_size;
  if (text.bytes.size() >= size) return false;
  if (type == ValueType::hash || type == ValueType::list) return size <= kCompressedPieceBytes;
  if (type != ValueType::string || size <= kEmbeddedBytesMax || size > kCompressedTextMax) return false;
  return size <= kCompressedPieceBytes || text.bytes.size() >= size / kCompressionRatioMax;
}

// Lets the type check an untrusted listpack, as it does for the op `put`. Returns no data if that fails.
Value value_of_listpack(const ValueContext& context, const TypeOps& type, std::string_view listpack) {
  const Value unchecked{Encoding::listpack, Listpack::make(listpack)};
  if (unchecked.data == nullptr) return {};
  std::string contents;
  Place rest;
  const bool is_exact = Listpack(unchecked.data).bytes() == listpack;
  type.describe(unchecked, contents, rest);
  Listpack::free(unchecked.data);
  Value value;
  return is_exact && type.make(context, contents, value).ok() ? value : Value();
}

// An op with the keyspace that it changes. The head decides about the slot of a key: it may know newer placement rules
// than this member.
struct Application {
  KeyStore& store;
  Slot slot;
  const Op& op;

  [[nodiscard]] Key key() const { return store.key_in(slot, op.key, op.db); }
  [[nodiscard, gnu::noinline]] Status fault(std::string_view why) const { return corrupt(slot, op, why); }
  [[nodiscard]] uint64_t text_bytes_max() const { return op.db == kNotesDatabase ? kNoteBytesMax : kStringBytesMax; }

  [[nodiscard]] Status put() const {
    ByteReader reader(op.payload);
    Millis deadline = 0;
    auto type = ValueType::string;
    reader(deadline, type);
    if (reader.failed() || deadline < 0 || static_cast<uint8_t>(type) >= kValueTypeCount) return fault("no value");
    if (type == ValueType::string) return set(reader.rest(), deadline);
    Value value;
    if (Status status = type_ops(type).make(store.context(), reader.rest(), value); !status) return status;
    store.put(key(), type, value, deadline);
    return {};
  }

  [[nodiscard, gnu::noinline]] Status put_compressed() const {
    ByteReader reader(op.payload);
    Millis deadline = 0;
    auto type = ValueType::string;
    uint64_t dictionary = 0;
    reader(deadline, type, dictionary);
    const uint64_t size = reader.varint();
    if (reader.failed() || deadline < 0) return fault("no value");
    if (op.db >= kDatabaseCount || store.recording() != nullptr) return fault("this value cannot be compressed");
    const CompressedText text{store.reshaper().received().find(dictionary), reader.rest(), size};
    if (text.dictionary == nullptr)
      return {ErrorCode::not_found, std::string(fault("the dictionary is missing").message())};
    return put_checked(type, text, deadline) ? Status() : fault("the compressed value is malformed");
  }

  // The value is decompressed once, because a malformed one would otherwise crash the node when a client reads it.
  [[nodiscard]] bool put_checked(ValueType type, const CompressedText& text, Millis deadline) const {
    if (!has_possible_sizes(type, text)) return false;
    TextScratch scratch;
    char* const room = scratch.room(text.plain_size);
    if (!text.dictionary->try_decompress(text.bytes, room, text.plain_size)) return false;
    const std::string_view plain(room, text.plain_size);
    if (type == ValueType::string) {
      store.reshaper().set_received(key(), plain, text, deadline);
      return true;
    }
    const Value value = value_of_listpack(store.context(), type_ops(type), plain);
    if (value.data != nullptr) store.reshaper().put_received(key(), type, value, text, deadline);
    return value.data != nullptr;
  }

  [[nodiscard]] Status set(std::string_view text, Millis deadline) const {
    if (text.size() > text_bytes_max()) return fault("the string is too long");
    store.set(key(), text, deadline);
    return {};
  }

  [[nodiscard]] Status expire_at() const {
    ByteReader reader(op.payload);
    Millis deadline = 0;
    reader(deadline);
    if (!reader.complete() || deadline < 0) return fault("no deadline");
    store.set_deadline(key(), deadline);
    return {};
  }

  // The other key of RENAME and COPY.
  [[nodiscard]] Status to(std::string_view text, uint8_t db, Key& key) const {
    const bool among_guests = db == kGuestDatabase && op.db == kGuestDatabase;
    const bool may_get_keys = db < kDatabaseCount || among_guests || db == kFallbackDatabase;
    if (text.size() > kStringBytesMax || !may_get_keys) return fault("no key");
    if (text == op.key && db == op.db) return fault("both keys are the same");
    key = store.key_in(slot, text, db);
    return {};
  }

  [[nodiscard]] Status rename_or_copy() const {
    ByteReader reader(op.payload);
    uint8_t db = 0;
    reader(db);
    Key target{};
    if (reader.failed()) return fault("no key");
    if (Status status = to(reader.rest(), db, target); !status) return status;
    op.code == OpCode::rename ? store.rename(key(), target) : store.copy(key(), target);
    return {};
  }

  [[nodiscard]] Status swap_databases() const {
    const uint8_t other = op.payload.size() == 1 ? static_cast<uint8_t>(op.payload[0]) : kDatabaseCount;
    if (op.db >= kDatabaseCount || other >= kDatabaseCount || other == op.db) return fault("no other database");
    store.swap_databases(slot, op.db, other);
    return {};
  }

  [[nodiscard]] Status write() const {
    ByteReader reader(op.payload);
    const uint64_t offset = reader.varint();
    const std::string_view text = reader.rest();
    if (reader.failed() || offset > text_bytes_max() || text.size() > text_bytes_max() - offset) {
      return fault("the offset is out of range");
    }
    store.overwrite(key(), offset, text);
    return {};
  }

  [[nodiscard]] Status used() const {
    const std::optional<uint64_t> usage = decode<uint64_t>(op.payload);
    if (!usage) return fault("the usage is malformed");
    store.find(key())->set_usage(*usage);
    return {};
  }

  [[nodiscard]] Status element() const {
    const Entry* entry = store.find(key());
    if (!is_op_of(entry->type(), op.code)) return fault("the key holds another type");
    if (op.code == kStringWrite) return write();
    if (op.code == kStringCombine) return apply_combination(store, key(), op.payload);
    if (entry->type() == ValueType::string) return fault("unknown op");
    return store.change(key(), op.code, op.payload);
  }

  [[nodiscard]] Status staged() const {
    if (op.payload.empty() || !can_be_staged(effective_code(op))) return fault("no op that can be staged");
    const Key note = store.key_in(slot, staged_note(op), kNotesDatabase);
    const Entry* const entry = store.find(note);
    if (entry == nullptr || entry->type() != ValueType::string || store.recording() != nullptr) {
      return fault("no payload was staged");
    }
    const Op whole{effective_code(op), op.db, op.key, store.unstage(note)};
    return Application{store, slot, whole}.run();
  }

  [[nodiscard]] Status run() const {
    if (op.key.size() > kStringBytesMax) return fault("the key is too long");
    return op.code == OpCode::set ? set(op.payload, kNoDeadline) : run_other();
  }

  [[nodiscard, gnu::noinline]] Status run_other() const {
    switch (op.code) {
      case OpCode::put:
        return put();
      case OpCode::put_compressed:
        return put_compressed();
      case OpCode::clear_database:
        store.clear(slot, op.db);
        return {};
      case OpCode::clear_slot:
        store.clear(slot);
        return {};
      case OpCode::swap_databases:
        return swap_databases();
      case OpCode::staged:
        return staged();
      case OpCode::publish:
      case OpCode::publish_sharded:
        return {};
      default:
        break;
    }
    if (store.find(key()) == nullptr) return fault("the key is not there");
    switch (op.code) {
      case OpCode::drop:
        store.remove(key());
        return {};
      case OpCode::protect:
        store.set_protected(key(), true);
        return {};
      case OpCode::used:
        return used();
      case OpCode::expire_at:
        return expire_at();
      case OpCode::rename:
      case OpCode::copy:
        return rename_or_copy();
      default:
        return element();
    }
  }
};

void compress_created_values(KeyStore& store, Slot slot, std::string_view ops) {
  for_each_op(ops, [&](const Op& op, std::string_view) {
    if (op.code != OpCode::put || op.db >= kDatabaseCount) return;
    const Key key = store.key_in(slot, op.key, op.db);
    const Entry* const entry = store.find(key);
    if (entry != nullptr && entry->type() != ValueType::string && Reshaper::is_compressible(*entry))
      store.reshaper().compress(key);
  });
}

[[gnu::noinline]] Status malformed_ops(Slot slot) {
  if (slot >= kSlotCount) return {ErrorCode::corrupt, concat("ops for slot ", slot, ", which is none")};
  return {ErrorCode::corrupt, concat("ops in slot ", slot, " are cut short or malformed")};
}

}  // namespace

[[gnu::flatten]] Status apply_ops(KeyStore& store, Slot slot, std::string_view ops) {
  if (slot >= kSlotCount) return malformed_ops(slot);
  ByteReader reader(ops);
  while (!reader.complete()) {
    Op op;
    reader(op);
    if (reader.failed() || op.db >= kKeyspaceCount) {
      return malformed_ops(slot);
    }
    if (Status status = Application{store, slot, op}.run(); !status) return status;
  }
  return {};
}

[[gnu::noinline]] Status apply_ops_compressing(KeyStore& store, Slot slot, std::string_view ops) {
  Status applied = apply_ops(store, slot, ops);
  if (applied.ok() && store.recording() == nullptr) compress_created_values(store, slot, ops);
  return applied;
}

}  // namespace chainring::engine
