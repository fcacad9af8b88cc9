// Changes how the values of a KeyStore are stored, but not what they are: it compresses, expands and repacks them.
//
// Thread-safety: none. Ownership: it is a part of its KeyStore.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/ids.h"
#include "engine/compression/compressor.h"
#include "engine/compression/dictionary_exchange.h"
#include "engine/copying_cursor.h"
#include "engine/keyspace/entry.h"
#include "engine/table/key_place.h"

namespace chainring::engine {

class KeyStore;
struct Key;

class Reshaper {
 public:
  explicit Reshaper(KeyStore& store) : store_(store) {}

  // Compresses a string, or a small hash or list. The value stays what it was for all commands. Returns how many bytes
  // that has saved; 0: nothing has changed. REQUIRES: is_compressible(), and no changes are recorded.
  uint64_t compress(const Key& key, Compressor::Source source = Compressor::Source::arriving);
  // Shows a compressed value to the next dictionary, which would otherwise learn only from those that have stayed
  // plain. Returns how many bytes it has decompressed for that.
  size_t learn_from(const Entry& entry);
  // The dictionary grows with maxmemory. Call it again when the cluster version has changed.
  void fit_dictionary(uint64_t maxmemory);
  // This includes hashes and lists, and the values that have arrived compressed.
  [[nodiscard]] uint64_t strings_compressed() const { return compressor_.count() + values_received_; }
  [[nodiscard]] static bool is_compressible(const Entry& entry);
  // Gives a compressed hash or list its listpack back. The entry stays where it is. REQUIRES: it is the key's.
  void expand_elements(const Key& key, Entry& entry);
  // Whether strings of new keys are compressed at once, and those that are read often are expanded.
  // A store that `loads` slots also compresses hashes, lists and replaced strings at once [loads-compressed].
  void set_compression(bool compresses_new, bool expands, bool loads = false) {
    loads_ = loads;
    compresses_new_ = compresses_new;
    expands_ = expands;
  }
  [[nodiscard]] bool compresses_new() const { return compresses_new_; }
  [[nodiscard]] bool loads() const { return loads_; }
  // A string was read that was compressed. What is read often gets back the form that is read fastest, in a new entry.
  void after_reading(const Key& key);

  // These give the key a string, or a hash or list, that another store has compressed [copied-as-stored]. The second
  // one takes `plain`. REQUIRES: `text` decompresses to `plain`, key.db < kDatabaseCount, and no changes are recorded.
  void set_received(const Key& key, std::string_view plain, const CompressedText& text, Millis deadline);
  void put_received(const Key& key, ValueType type, Value plain, const CompressedText& text, Millis deadline);
  // Such values stay as they are while their dictionaries fit into `bytes`, and the others are compressed again. With
  // nullopt, which is the default, all are stored plain.
  void set_received_bytes_max(std::optional<uint64_t> bytes) { received_bytes_max_ = bytes; }
  [[nodiscard]] uint64_t received_bytes() const { return compressor_.totals()->received_bytes; }
  [[nodiscard]] ReceivedDictionaries& received() { return received_; }

  // Moves entries of the cursor's slot out of sparse pages, about `keys_max` of them, and advances the cursor. Returns
  // how many it has looked at. Notes and guests stay. REQUIRES: nobody holds a pointer into the slot.
  size_t repack(Slot slot, CopyCursor& cursor, size_t keys_max, Allocator& allocator, const HeldKeys& held);

  // Whether a string that replaces this entry is compressed like that of a new key.
  [[nodiscard]] bool compresses_successor(const Entry& old);
  // Returns a new entry, or nullptr if the text would hardly become smaller.
  [[nodiscard]] Entry* make_compressed(const Key& key, std::string_view text, Millis deadline,
                                       Compressor::Source source = Compressor::Source::arriving);
  [[nodiscard]] size_t memory_bytes() const { return compressor_.memory_bytes(); }
  [[nodiscard]] uint64_t saved_bytes() const { return compressor_.saved_bytes(); }

 private:
  [[nodiscard]] bool keeps_as_received(const CompressedText& text);
  [[nodiscard]] uint64_t compress_elements(const Key& key, Entry& entry, Compressor::Source source);
  // Counts a use of a compressed string. Returns true for one use in many, whose string is then expanded.
  [[nodiscard]] bool expands_one();
  void reshape(const Key& key, Entry* fresh);

  KeyStore& store_;
  Compressor compressor_;
  bool compresses_new_ = false;
  bool expands_ = true;
  bool loads_ = false;
  uint32_t compressed_uses_ = 0;
  ReceivedDictionaries received_{compressor_.totals()};
  std::optional<uint64_t> received_bytes_max_;
  uint64_t values_received_ = 0;
};

}  // namespace chainring::engine
