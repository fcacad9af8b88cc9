// One key with its value and deadline, in one allocation where the value is short.
//
//   [header 8 bytes][pointer 8: to a long string, to elements or to a dictionary][deadline 8: only when something of it
//   expires][key size 4: only of long keys][key][number 1 to 8, short string or compressed string]
//
// A string is stored as a number when its text is exactly how Redis prints that number. Other strings of up to
// kPackedBytesMax bytes are stored next to the key, and longer ones in an allocation of their own. Strings, small
// hashes and small lists that are seldom used may be compressed when memory is short.
//
// Ownership: make_*() makes an Entry, the holder of the pointer owns it, and destroy() frees it. The functions that
// reshape an entry take the old pointer and return the new one, which may be the same. Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/load_ahead.h"
#include "base/time.h"
#include "base/world/allocator.h"
#include "engine/compression/dictionary.h"
#include "engine/keyspace/long_string.h"
#include "engine/value.h"
#include "engine/value_type.h"

namespace chainring::engine {

inline constexpr size_t kEmbeddedBytesMax = 44;                    // Redis' limit, visible by OBJECT ENCODING
inline constexpr size_t kPackedBytesMax = 192;                     // of a string next to its key
inline constexpr uint64_t kStringBytesMax = 512ULL * 1024 * 1024;  // Redis' proto-max-bulk-len

// A note may hold the payload of an op with two strings of the greatest length (engine/change/staging.h).
inline constexpr uint64_t kNoteBytesMax = 2 * kStringBytesMax + (768 << 10);

// A buffer for the text of a number, so that a string that is stored as a number can be read as text without an
// allocation.
struct IntegerText {
  char bytes[24];
};

// Where the text of a string is written that is stored in another form: as a number, or compressed.
class TextScratch {
 public:
  [[nodiscard]] IntegerText& number() { return number_; }
  // Lifetime: until the next call.
  [[nodiscard]] char* room(size_t bytes) {
    room_ = std::make_unique_for_overwrite<char[]>(bytes);
    return room_.get();
  }

 private:
  IntegerText number_;
  std::unique_ptr<char[]> room_;
};

class Entry {
 public:
  // REQUIRES: a key of up to kStringBytesMax, and a text of up to kNoteBytesMax.
  [[nodiscard]] static Entry* make_string(std::string_view key, std::string_view text, Millis deadline);
  // `compressed` is what the dictionary made of a text of `size` bytes. REQUIRES: Redis calls the text raw.
  [[nodiscard]] static Entry* make_compressed(std::string_view key, size_t size, Dictionary& dictionary,
                                              std::string_view compressed, Millis deadline);
  // Takes the value. REQUIRES: not a string, value.data != nullptr.
  [[nodiscard]] static Entry* make_value(std::string_view key, ValueType type, Value value, Millis deadline);
  // The same value and deadline under another key.
  [[nodiscard]] static Entry* make_copy(const ValueContext& context, std::string_view key, const Entry& source);
  // Frees the entry with its whole value, whose time grows with its elements; see KeyStore::discard().
  static void destroy(Entry* entry);
  // The same in steps: frees about `elements_max` elements, returns their number, and sets the pointer to nullptr when
  // the whole entry is freed.
  static size_t free_some(Entry*& entry, size_t elements_max);

  [[nodiscard]] std::string_view key() const {
    const char* at = bytes() + key_offset();
    if (key_size_ != kLongKey) return {at, static_cast<size_t>(key_size_)};
    uint32_t size;
    std::memcpy(&size, at - sizeof size, sizeof size);
    return {at, size};
  }
  [[nodiscard]] ValueType type() const { return static_cast<ValueType>(type_); }
  [[nodiscard]] Encoding encoding() const { return static_cast<Encoding>(encoding_); }

  [[nodiscard]] bool has_deadline() const { return timed_ != 0 && deadline() != kNoDeadline; }
  // Of the key; kNoDeadline for none.
  [[nodiscard]] Millis deadline() const {
    Millis deadline = kNoDeadline;
    if (timed_ != 0) std::memcpy(&deadline, bytes() + timing_offset(), sizeof deadline);
    return deadline;
  }
  // Whether the key, or each of its elements, has expired.
  [[nodiscard]] bool expired(Millis now) const {
    return timed_ != 0 && (deadline() <= now || (type_ != 0 && elements_expired(now)));
  }
  // The earliest deadline of the key or one of its elements.
  [[nodiscard]] Millis next_deadline() const {
    if (timed_ == 0) return kNoDeadline;
    return type_ == 0 ? deadline() : std::min(deadline(), elements_deadline());
  }
  [[nodiscard]] bool has_expiring_elements() const {
    return timed_ != 0 && type_ != 0 && elements_deadline() != kNoDeadline;
  }
  // How many elements have expired by their own deadlines when the key is removed. REQUIRES: expired(now), or no
  // elements are left.
  [[nodiscard]] uint64_t elements_expired_with_key(Millis now) const { return deadline() > now ? elements() : 0; }
  // Whether the entry has room for a deadline. It has whenever the key or one of its elements expires.
  [[nodiscard]] bool timed() const { return timed_ != 0; }

  // How the key is used, in 39 bits; higher bits are dropped. See engine/keyspace/key_uses.h.
  [[nodiscard]] uint64_t usage() const { return usage_; }
  void set_usage(uint64_t usage) { usage_ = usage & ((uint64_t{1} << 39) - 1); }
  // Whether the key was created because it was absent, as locks are [protected-keys].
  [[nodiscard]] bool is_protected() const { return protected_ != 0; }
  void set_protected(bool is) { protected_ = is ? 1 : 0; }
  // Takes over what belongs to the key rather than to its value: the usage and the protection.
  void succeed(const Entry& old) {
    usage_ = old.usage_;
    protected_ = old.protected_;
  }

  // Of strings. Lifetime of the text: until the entry changes, and that of `scratch`.
  [[nodiscard]] std::string_view text(TextScratch& scratch) const;
  // Up to `size` bytes of the text, and none beyond its end. Only the pieces that have them are decompressed.
  [[nodiscard]] std::string_view text_part(size_t offset, size_t size, TextScratch& scratch) const;
  [[nodiscard]] size_t text_size() const;
  // Keeps text() alive and unchanged, whatever happens to the entry. Returns nullptr if the text has to be copied.
  [[nodiscard]] std::shared_ptr<const OfferedMemory> lend_text() const {
    return encoding() == Encoding::raw ? long_string()->lend() : nullptr;
  }
  // See LongString::memo(). Other strings remember nothing.
  [[nodiscard]] std::optional<uint64_t> memo() const {
    return encoding() == Encoding::raw ? long_string()->memo() : std::nullopt;
  }
  void set_memo(uint64_t number) const {
    if (encoding() == Encoding::raw) long_string()->set_memo(number);
  }
  // REQUIRES: encoding() == Encoding::integer.
  [[nodiscard]] int64_t integer() const;

  // Of other types. The entry keeps the value; after a change, set_value() stores what it has become. Its TypeOps
  // cannot read it while has_compressed_elements() (engine/compression/compressed_value.h).
  [[nodiscard]] Value value() const { return {encoding(), pointer()}; }
  void set_value(Value value);
  [[nodiscard]] bool has_compressed_elements() const { return encoding() == Encoding::compressed_listpack; }
  [[nodiscard]] uint64_t elements() const;  // of a string 1
  // The string or the listpack as it is stored. It has no dictionary if the value is not compressed. Lifetime: until
  // the entry changes.
  [[nodiscard]] CompressedText compressed() const;

  // Its memory with its value, rounded up as allocators do.
  [[nodiscard]] uint64_t memory_bytes() const;
  // Whether the value consists of so few blocks that it is cloned or freed at once, however many elements it has.
  [[nodiscard]] bool has_few_blocks() const;
  [[nodiscard]] uint64_t plain_bytes() const;  // the same without compression; never less
  // Starts to load the beginning of the value, which memory_bytes() reads too. Returns whether it is a long string.
  // A while later, load_long_string() starts to load more of such a string.
  bool load_value() const {
    if (has_pointer()) load_lines_ahead(pointer(), 2);
    return encoding() == Encoding::raw;
  }
  void load_long_string() const {
    constexpr size_t kLoadedBytesMax = 2048;  // the processor foresees the rest of a longer copy by itself
    const size_t bytes = sizeof(LongString) + std::min<size_t>(long_string()->text().size(), kLoadedBytesMax);
    load_ahead(static_cast<const char*>(pointer()) + bytes - 1);  // it may be in the next page
    load_lines_ahead(pointer(), bytes / kCacheLineBytes + 1);
  }
  // The memory of an entry with a string that is no number. `timed`: it has a deadline.
  [[nodiscard]] static uint64_t string_memory_bytes(size_t key_size, size_t text_size, bool timed);
  // What an entry with a compressed string has beside that string.
  [[nodiscard]] static size_t bytes_around_compressed(size_t key_size, size_t text_size, bool timed);

  // Replaces a short string without a TTL by one of the same length. Returns false, and does nothing,
  // otherwise.
  [[nodiscard]] bool replace_short_text(std::string_view text);
  // Reshaping.
  [[nodiscard]] static Entry* with_text(Entry* entry, std::string_view text, Millis deadline);
  [[nodiscard]] static Entry* with_deadline(Entry* entry, Millis deadline);
  [[nodiscard]] static Entry* made_timed(Entry* entry);
  // Moves the entry out of a sparse page, and its value too if that is one allocation.
  [[nodiscard]] static Entry* repacked(Entry* entry, Allocator& allocator);
  [[nodiscard]] static Entry* with_key(Entry* entry, std::string_view key);
  // Writes `text` at `offset` of the string, filling a gap with zeros; the string becomes raw, as in Redis.
  // REQUIRES: offset + text.size() <= kNoteBytesMax, and `text` is not part of the entry.
  [[nodiscard]] static Entry* with_overwritten(Entry* entry, size_t offset, std::string_view text);
  // Cuts the string. REQUIRES: it is raw, and size <= text_size().
  static void truncate(Entry* entry, size_t size);

 private:
  struct Shape {
    size_t key_size;
    bool timed;
    ValueType type;
    Encoding encoding;
    size_t value_size;  // of what is next to the key
    [[nodiscard]] bool has_pointer() const { return encoding >= Encoding::raw; }
  };
  static constexpr size_t kTimingBytes = sizeof(Millis);
  static constexpr uint8_t kLongKey = UINT8_MAX;  // the size stands before the key

  [[nodiscard]] static size_t allocation_bytes(const Shape& shape);
  [[nodiscard]] static Entry* allocate(std::string_view key, const Shape& shape, Millis deadline);
  static void deallocate(Entry* entry);  // without its value
  // Moves the value to a new entry of another shape, and frees the old one.
  [[nodiscard]] static Entry* rebuilt(Entry* entry, std::string_view key, Millis deadline, bool timed);
  // Moves the text to a new entry with a raw string, and frees the old one. REQUIRES: the string is not raw yet.
  [[nodiscard]] static Entry* made_raw(Entry* entry, size_t capacity);
  // Of a string that is no number.
  [[nodiscard]] static Shape shape_of_characters(size_t key_size, size_t text_size, bool timed);
  [[nodiscard]] static Shape shape_of_text(std::string_view key, std::string_view text, bool timed, int64_t& integer);

  // These stand before the compressed bytes, in 16 bits each. For a long text both are 0, and follow in 32 bits each.
  struct CompressedSizes {
    uint32_t text;
    uint32_t compressed;
    [[nodiscard]] bool is_long() const { return text > UINT16_MAX; }
    [[nodiscard]] size_t stored_bytes() const { return 2 * sizeof(uint16_t) + (is_long() ? sizeof *this : 0); }
    [[nodiscard]] size_t saved_bytes() const { return text - compressed; }
  };
  [[nodiscard]] CompressedSizes compressed_sizes() const {
    uint16_t short_sizes[2];
    std::memcpy(short_sizes, beside_key(), sizeof short_sizes);
    CompressedSizes sizes{short_sizes[0], short_sizes[1]};
    if (sizes.text == 0) std::memcpy(&sizes, beside_key() + sizeof short_sizes, sizeof sizes);
    return sizes;
  }
  [[nodiscard, gnu::noinline]] std::string_view decompressed(size_t offset, size_t size, TextScratch& scratch) const;
  [[nodiscard]] Dictionary* dictionary() const { return static_cast<Dictionary*>(pointer()); }

  [[nodiscard]] Shape shape() const;
  [[nodiscard]] bool elements_expired(Millis now) const;
  [[nodiscard]] Millis elements_deadline() const;
  void fill(const Shape& shape, std::string_view text, int64_t integer);
  void take_value(const Entry& from, const Shape& shape);  // which has no use for it any more, or shares it
  void release_value();
  void write_deadline(Millis deadline);  // only if the entry has room for one

  [[nodiscard]] char* bytes() { return reinterpret_cast<char*>(this); }
  [[nodiscard]] const char* bytes() const { return reinterpret_cast<const char*>(this); }
  [[nodiscard]] bool has_pointer() const { return encoding_ >= static_cast<uint8_t>(Encoding::raw); }
  [[nodiscard]] size_t timing_offset() const { return sizeof(Entry) + (has_pointer() ? sizeof(void*) : 0); }
  [[nodiscard]] size_t key_offset() const {
    return timing_offset() + (timed_ != 0 ? kTimingBytes : 0) + (key_size_ == kLongKey ? sizeof(uint32_t) : 0);
  }
  [[nodiscard]] const char* beside_key() const {
    const std::string_view text = key();
    return text.data() + text.size();
  }
  [[nodiscard]] char* beside_key() { return const_cast<char*>(std::as_const(*this).beside_key()); }
  [[nodiscard]] void* pointer() const {
    void* pointer;
    std::memcpy(static_cast<void*>(&pointer), bytes() + sizeof(Entry), sizeof pointer);
    return pointer;
  }
  void set_pointer(void* pointer) {
    std::memcpy(bytes() + sizeof(Entry), static_cast<const void*>(&pointer), sizeof pointer);
  }
  [[nodiscard]] LongString* long_string() const { return static_cast<LongString*>(pointer()); }

  static constexpr int kTypeBits = 3;
  static constexpr int kEncodingBits = 4;
  static_assert(kValueTypeCount <= 1 << kTypeBits, "another type needs another bit");
  static_assert(static_cast<int>(Encoding::count_) <= 1 << kEncodingBits, "another encoding needs another bit");

  uint64_t type_ : kTypeBits;
  uint64_t encoding_ : kEncodingBits;
  uint64_t timed_ : 1;
  uint64_t key_size_ : 8;
  uint64_t value_size_ : 8;  // of a number or a short string next to the key
  uint64_t protected_ : 1;
  uint64_t usage_ : 39;
};
static_assert(sizeof(Entry) == 8, "the header is paid for by every key");

}  // namespace chainring::engine
