#include "engine/keyspace/reshaper.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "engine/compression/compressed_value.h"
#include "engine/keyspace/key_store.h"
#include "engine/keyspace/keyspace_change.h"
#include "engine/table/hash_table_impl.h"

namespace chainring::engine {
namespace {

constexpr uint64_t kMemoryPartsPerDictionary = 128;

std::string_view bytes_of_listpack(const Value& listpack) {
  uint32_t size = 0;  // a listpack begins with its size
  std::memcpy(&size, listpack.data, sizeof size);
  return {static_cast<const char*>(listpack.data), size};
}

}  // namespace

void Reshaper::fit_dictionary(uint64_t maxmemory) {
  compressor_.set_dictionary_bytes(maxmemory / kMemoryPartsPerDictionary);
}

size_t Reshaper::learn_from(const Entry& entry) {
  if (!compressor_.is_learning()) return 0;
  const auto learn = [this](std::string_view text) {
    compressor_.learn(text);
    return text.size();
  };
  if (entry.has_compressed_elements()) return learn(bytes_of_listpack(PlainValue(entry.value()).get()));
  TextScratch scratch;
  return entry.encoding() == Encoding::compressed ? learn(entry.text_part(0, kCompressedPieceBytes, scratch)) : 0;
}

// What replaces a compressed string is mostly no more in use than that was. A short string may have been a lease.
bool Reshaper::compresses_successor(const Entry& old) {
  return loads_ || old.encoding() == Encoding::embedded || (old.encoding() == Encoding::compressed && !expands_one());
}

// A listpack within the limit shares no long text, so its bytes are all that it has.
bool Reshaper::is_compressible(const Entry& entry) {
  if (entry.type() == ValueType::hash || entry.type() == ValueType::list) {
    return entry.encoding() == Encoding::listpack && entry.memory_bytes() <= kCompressedPieceBytes;
  }
  return (entry.encoding() == Encoding::packed || entry.encoding() == Encoding::raw) &&
         entry.text_size() <= kCompressedTextMax;
}

Entry* Reshaper::make_compressed(const Key& key, std::string_view text, Millis deadline, Compressor::Source source) {
  if (text.size() <= kEmbeddedBytesMax || text.size() > kCompressedTextMax || key.db >= kDatabaseCount) return nullptr;
  const bool timed = deadline != kNoDeadline;
  const std::string_view compressed =
      compressor_.compress(text, Entry::bytes_around_compressed(key.text.size(), text.size(), timed),
                           Entry::string_memory_bytes(key.text.size(), text.size(), timed), source);
  if (compressed.empty()) return nullptr;
  return Entry::make_compressed(key.text, text.size(), compressor_.dictionary(), compressed, deadline);
}

// Replaces the entry of the key by another form of the same value.
void Reshaper::reshape(const Key& key, Entry* fresh) {
  Keyspace& keys = store_.keyspace_for_writing(key.slot, key.db);
  HashedPointer<Entry>* const place = keys.table.place(key.hash, key.text);
  KeyStore::Change change(store_, key, keys);
  Entry* const old = std::exchange(*place, fresh);
  fresh->succeed(*old);
  change.forget(old);
  change.learn(fresh);
  Entry::destroy(old);
}

uint64_t Reshaper::compress(const Key& key, Compressor::Source source) {
  ASSERT(store_.recording() == nullptr, "an undone change would bring back the entry that was there");
  Entry* const entry = store_.find(key);
  ASSERT(entry != nullptr && is_compressible(*entry), "the key has a value that can be compressed");
  if (store_.is_pinned(entry)) return 0;
  if (entry->type() != ValueType::string) return compress_elements(key, *entry, source);
  TextScratch scratch;
  Entry* const compressed = make_compressed(key, entry->text(scratch), entry->deadline(), source);
  if (compressed == nullptr) return 0;
  const uint64_t saved = entry->memory_bytes() - std::min(entry->memory_bytes(), compressed->memory_bytes());
  reshape(key, compressed);
  return saved;
}

uint64_t Reshaper::compress_elements(const Key& key, Entry& entry, Compressor::Source source) {
  Value plain = entry.value();
  const std::string_view listpack = bytes_of_listpack(plain);
  const TypeOps& type = type_ops(entry.type());
  const uint64_t before = type.bytes(plain);
  const std::string_view compressed = compressor_.compress(listpack, sizeof(CompressedValue), before, source);
  if (compressed.empty()) return 0;
  CompressedValue* const value =
      CompressedValue::make(compressor_.dictionary(), compressed, listpack.size(), entry.elements());
  KeyStore::Change change(store_, key, store_.keyspace_for_writing(key.slot, key.db));
  change.forget(&entry);
  entry.set_value({Encoding::compressed_listpack, value});
  change.learn(&entry);
  type.free_some(plain, SIZE_MAX);
  return before - value->memory_bytes();
}

bool Reshaper::keeps_as_received(const CompressedText& text) {
  const bool keeps = received_bytes_max_ && received_.adopt(*text.dictionary, *received_bytes_max_);
  if (keeps) ++values_received_;
  return keeps;
}

void Reshaper::set_received(const Key& key, std::string_view plain, const CompressedText& text, Millis deadline) {
  Entry* entry = nullptr;
  if (keeps_as_received(text)) {
    entry = Entry::make_compressed(key.text, plain.size(), *text.dictionary, text.bytes, deadline);
  } else if (received_bytes_max_) {
    entry = make_compressed(key, plain, deadline);
  }
  store_.before_change(key);
  store_.install(key, entry != nullptr ? entry : Entry::make_string(key.text, plain, deadline));
}

void Reshaper::put_received(const Key& key, ValueType type, Value plain, const CompressedText& text, Millis deadline) {
  if (keeps_as_received(text)) {
    const TypeOps& ops = type_ops(type);
    auto* const value = CompressedValue::make(*text.dictionary, text.bytes, text.plain_size, ops.elements(plain));
    ops.free_some(plain, SIZE_MAX);
    store_.put(key, type, {Encoding::compressed_listpack, value}, deadline);
    return;
  }
  store_.put(key, type, plain, deadline);
  if (received_bytes_max_ && is_compressible(*store_.find(key))) compress(key);
}

void Reshaper::expand_elements(const Key& key, Entry& entry) {
  auto* const compressed = static_cast<CompressedValue*>(entry.value().data);
  KeyStore::Change change(store_, key, store_.keyspace_for_writing(key.slot, key.db));
  change.forget(&entry);
  entry.set_value(compressed->expanded());
  change.learn(&entry);
  CompressedValue::destroy(compressed);
}

bool Reshaper::expands_one() {
  constexpr uint32_t kUsesForOne = 61;  // a prime, so that each key of an MGET has its turn
  return expands_ && store_.recording() == nullptr && ++compressed_uses_ % kUsesForOne == 0;
}

void Reshaper::after_reading(const Key& key) {
  if (!expands_one()) return;
  const Entry* const entry = store_.find(key);
  if (entry == nullptr || entry->encoding() != Encoding::compressed || store_.is_pinned(entry)) return;
  TextScratch scratch;
  reshape(key, Entry::make_string(key.text, entry->text(scratch), entry->deadline()));
}

size_t Reshaper::repack(Slot slot, CopyCursor& cursor, size_t keys_max, Allocator& allocator, const HeldKeys& held) {
  size_t looked_at = 0;
  const auto move = [&](Entry* entry) {
    ++looked_at;
    if (held && held(slot, store_.hash_of(entry->key()))) return entry;
    return store_.is_pinned(entry) ? entry : Entry::repacked(entry, allocator);
  };
  while (cursor.db < kDatabaseCount && looked_at < keys_max) {
    Keyspace* const keys = store_.keyspace(slot, cursor.db);
    cursor.position = keys == nullptr ? kEndPosition : keys->table.repack_segment(cursor.position, allocator, move);
    if (cursor.position != kEndPosition) continue;
    cursor.position = 0;
    const bool has_others = store_.slots_[slot] != nullptr && store_.slots_[slot]->others != nullptr;
    cursor.db = has_others ? static_cast<uint8_t>(cursor.db + 1) : kDatabaseCount;
  }
  return looked_at;
}

}  // namespace chainring::engine
