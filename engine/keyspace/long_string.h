// The bytes of a string that has an allocation of its own.
//
// They can be *lent* to replies, which send them from here [sent-from-storage]. Lent bytes neither change nor move. A
// change goes to a new allocation, and the last borrower frees the old one. Only this class can reach the memory, so
// its users need not know about loans.
//
// Ownership: the holder of the pointer owns it, and destroy() ends that. The functions that take the pointer return the
// new one, which may be the same. Thread-safety: none; the borrowers are in the same thread. Limits: less than 2 GiB.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "base/shared_bytes.h"
#include "base/world/allocator.h"

namespace chainring::engine {

class LongString {
 public:
  [[nodiscard]] static LongString* make(std::string_view text, size_t capacity);
  static void destroy(LongString* string);

  [[nodiscard]] std::string_view text() const { return {bytes_, size_}; }
  [[nodiscard]] size_t capacity() const { return capacity_; }
  // The memory of a string with this capacity, rounded up as allocators do.
  [[nodiscard]] static uint64_t memory_bytes(size_t capacity);

  // Offers text() for as long as the result has an owner. Returns nullptr for a string that is too long to be copied
  // at once when it changes, or whose spare capacity would stay alive without being counted.
  [[nodiscard]] std::shared_ptr<const OfferedMemory> lend();

  // A number that a reader has computed from the text. It is forgotten when the text changes, and may be at any time.
  [[nodiscard]] std::optional<uint64_t> memo() const;
  void set_memo(uint64_t number);

  // Puts the text in the place of the string. Returns false if the string is lent, if the text does not fit, or if it
  // would waste memory here.
  [[nodiscard]] bool replace(std::string_view text);
  // Writes `text` at `offset`, and fills a gap with zeros. If that does not fit, the string gets `grown_capacity`.
  [[nodiscard]] static LongString* overwritten(LongString* string, size_t offset, std::string_view text,
                                               size_t grown_capacity);
  void truncate(size_t size);  // REQUIRES: size <= text().size()
  // Moves the string out of a sparse page, unless it is lent.
  [[nodiscard]] static LongString* repacked(LongString* string, Allocator& allocator);

 private:
  class Loan;

  // For nullptr it makes a string whose size is not set. REQUIRES: `old` is not lent.
  [[nodiscard]] static LongString* with_capacity(LongString* old, size_t capacity);
  void leave_to_borrowers();
  void note_change(size_t size) {
    size_ = static_cast<uint32_t>(size);
    has_memo_ = 0;
  }
  [[nodiscard]] std::string_view room() const { return {bytes_, capacity()}; }
  [[nodiscard]] size_t allocation_bytes() const { return sizeof(LongString) + capacity(); }

  uint32_t size_ : 31;
  uint32_t has_memo_ : 1;
  uint32_t capacity_ : 31;
  uint32_t is_lent_ : 1;
  char bytes_[];
};
static_assert(sizeof(LongString) == 8, "the header is paid for by every long string");

}  // namespace chainring::engine
