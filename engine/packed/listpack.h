// A listpack: short texts and integers one behind the other in one allocation. Small lists, sets, hashes and sorted
// sets are stored so, and the blocks of long lists and streams.
//
// The bytes are those of Redis' listpacks, which are part of its RDB format: a value is dumped and restored as it is.
//   [total bytes u32][count u16, 65535: unknown] ([kind and length][text or integer][bytes of both, readable from
//   behind])* [0xff]
// A text that is exactly how Redis prints an integer is stored as one.
//
// Lists and streams insert by insert_or_share(), which stores a pointer in place of a very long text
// (engine/long_texts.h). Such a listpack differs from Redis' format in memory, and write_to() restores that format.
//
// Thread-safety: none. Ownership: a Listpack does not own its bytes. Whoever keeps data() frees them by free(), and
// takes data() anew after each change, since the bytes may move.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/keyspace/entry.h"
#include "engine/long_texts.h"

namespace chainring::engine {

class Listpack {
 public:
  // The offset of an element within the bytes; good until an element before it changes.
  using Position = uint32_t;
  static constexpr Position kEnd = 0;  // no element
  // Freeing a listpack takes about as long as freeing so many elements that have their own allocations.
  static constexpr uint32_t kFreedLikeElements = 8;

  // An element as it is stored.
  struct Element {
    bool is_integer = false;
    int64_t integer = 0;
    std::string_view text;
    // The text of either kind.
    [[nodiscard]] std::string_view as_text(IntegerText& scratch) const;
  };

  // Elements that are encoded ahead, so that one insertion takes all of them.
  class Batch {
   public:
    // Adds nothing and returns false if the batch would then take more than `bytes_max`, or if it is full.
    [[nodiscard]] bool add(std::string_view text, size_t bytes_max);
    [[nodiscard]] uint32_t size() const { return size_; }

   private:
    friend class Listpack;
    std::array<uint8_t, 2048> bytes_;
    uint32_t used_ = 0;
    uint32_t size_ = 0;
  };

  [[nodiscard]] static void* make();  // an empty one
  // A copy of bytes that came from elsewhere; nullptr when they are no listpack.
  [[nodiscard]] static void* make(std::string_view bytes);
  // The same, but long texts are shared.
  [[nodiscard]] static void* make_sharing(std::string_view bytes);
  // A view of bytes that came from elsewhere, only for reading; nullopt when they are no listpack.
  [[nodiscard]] static std::optional<const Listpack> view(std::string_view bytes);
  static void free(void* data);
  [[nodiscard]] void* copy() const;
  explicit Listpack(void* data) : data_(static_cast<uint8_t*>(data)) {}

  [[nodiscard]] void* data() const { return data_; }
  [[nodiscard]] std::string_view bytes() const;  // REQUIRES: it shares no text
  void write_to(Rope& out) const;                // appends the listpack in Redis' format
  // The size in Redis' format, and the memory. Both include shared texts, and take O(1) if there are none.
  [[nodiscard]] uint32_t total_bytes() const;
  [[nodiscard]] uint64_t memory_bytes() const;
  // In O(1) up to 65,534 elements.
  [[nodiscard]] uint32_t size() const;

  [[nodiscard]] Position first() const { return element_or_end(kHeaderBytes); }
  [[nodiscard]] Position last() const;
  // REQUIRES: `at` is an element.
  [[nodiscard, gnu::always_inline]] Position next(Position at) const {
    return element_or_end(at + whole_bytes(data_ + at));
  }
  [[nodiscard]] Position previous(Position at) const;
  // The element at this index; from the end when it is negative. kEnd when there is none.
  [[nodiscard]] Position at(int64_t index) const;
  [[nodiscard, gnu::always_inline]] Element get(Position at) const {
    const uint8_t first = data_[at];
    if (first < kShortText) return {true, first, {}};
    if (first >= kInteger13) return get_other(data_ + at);
    return {false, 0, {reinterpret_cast<const char*>(data_) + at + 1, size_t{first} - kShortText}};
  }
  // The first element from `from` on with this text, when only every `step`-th is compared; kEnd when there is none.
  [[nodiscard]] Position find(std::string_view text, Position from, uint32_t step = 1) const;

  // Bytes that an element with this text takes.
  [[nodiscard]] static size_t element_bytes(std::string_view text);

  // Inserts before the element; kEnd: at the end. Returns where the new element is. REQUIRES: the listpack stays below
  // 1 GiB; `text` is not part of it.
  Position insert(Position before, std::string_view text);
  // Returns the element after the new ones, or kEnd. The same limit applies.
  Position insert(Position before, const Batch& batch);
  void append(std::string_view text) { insert(kEnd, text); }
  Position insert_or_share(Position before, std::string_view text) {
    return is_long_text(text.size()) ? insert_shared(before, text) : insert(before, text);
  }
  void append_or_share(std::string_view text) { insert_or_share(kEnd, text); }
  void append_integer(int64_t value);
  // Returns where the new element is. The same requirements.
  Position replace(Position at, std::string_view text);
  Position replace_by_integer(Position at, int64_t value);
  // Removes `count` elements from `at` on. Returns what comes behind them, or kEnd. REQUIRES: there are as many.
  Position erase(Position at, uint32_t count = 1);

  // REQUIRES for these two: no listpack shares a text.
  // Moves the elements from `at` on, `count` of them, into a listpack of their own, and returns it.
  [[nodiscard]] void* split(Position at, uint32_t count);
  // Appends the elements of another one. REQUIRES: both together stay below 1 GiB.
  void join(const Listpack& other);

 private:
  struct Encoded;

  static constexpr uint32_t kHeaderBytes = 6;
  // The first byte tells an element's kind. Of some kinds it has a part of the length or of the integer too.
  static constexpr uint8_t kShortText = 0x80, kInteger13 = 0xc0, kText12 = 0xe0, kText32 = 0xf0, kInteger16 = 0xf1,
                           kInteger24 = 0xf2, kInteger32 = 0xf3, kInteger64 = 0xf4, kTerminator = 0xff;
  static constexpr uint8_t kSharedText = 0xf5;  // a pointer to a long text; it exists only in memory

  // The bytes of an element with the size after it, if its first byte tells them. Otherwise it returns 0.
  [[nodiscard, gnu::always_inline]] static uint32_t short_bytes(uint8_t first) {
    if (first < kShortText) return 2;
    if (first < kInteger13) return first - kShortText + 2U;
    if (first < kText12) return 3;
    if (first >= kInteger16 && first <= kInteger32) return first - kInteger16 + 4U;
    return first == kInteger64 ? 10 : 0;
  }
  // The same for any element.
  [[nodiscard, gnu::always_inline]] static uint32_t whole_bytes(const uint8_t* at) {
    const uint32_t bytes = short_bytes(*at);
    return bytes != 0 ? bytes : long_bytes(at);
  }
  // These are for the remaining kinds.
  [[nodiscard, gnu::pure]] static uint32_t long_bytes(const uint8_t* at);
  [[nodiscard, gnu::pure]] static Element get_other(const uint8_t* at);
  [[nodiscard]] static std::string_view long_text(const uint8_t* at);  // REQUIRES: kText12 or kText32
  // Whether bytes from elsewhere are a listpack, with every element in its place.
  [[nodiscard]] static bool is_listpack(std::string_view bytes);

  [[nodiscard]] Position element_or_end(Position at) const { return data_[at] == kTerminator ? kEnd : at; }
  [[nodiscard]] bool shares() const;
  [[nodiscard]] uint32_t stored_bytes() const;  // of the allocation
  [[nodiscard]] uint32_t total_bytes_with_shares() const;
  [[nodiscard]] uint64_t memory_bytes_with_shares() const;
  Position insert_shared(Position before, std::string_view text);
  // Calls visit(pointer) with the place of each shared text among the elements at offsets from `from` to before `end`.
  template <class Visit>
  void for_each_share(Position from, Position end, Visit&& visit) const;
  // Releases the shared texts of elements that are about to be removed.
  void release_shares(Position from, Position end);
  // Writes an element over the `removed` bytes at the offset.
  void write(Position at, size_t removed, const Encoded& element);
  // Makes `removed` bytes at the offset `added` bytes, and moves what is behind them.
  void resize_gap(Position at, size_t removed, size_t added);
  void set_size(int64_t change);

  uint8_t* data_;
};

}  // namespace chainring::engine
