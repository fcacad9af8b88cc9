#include "engine/keyspace/long_string.h"

#include <algorithm>
#include <cstring>
#include <vector>

#include "base/check.h"
#include "base/long_memory.h"
#include "engine/allocated_bytes.h"

namespace chainring::engine {
namespace {

struct Memo {
  const LongString* string = nullptr;
  uint64_t number = 0;
};

// Few strings have a memo, so they share a small table. A memo counts only while its string has the flag.
Memo& place_of_memo(const LongString* string) {
  constexpr int kMemoIndexBits = 12;
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  thread_local std::vector<Memo> memos(size_t{1} << kMemoIndexBits);
  return memos[reinterpret_cast<uintptr_t>(string) * kGoldenRatio >> (64 - kMemoIndexBits)];
}

}  // namespace

// All borrowers of a string share one.
class LongString::Loan final : public OfferedMemory {
 public:
  explicit Loan(LongString& string) : OfferedMemory(string.room()), string_(string) { string.is_lent_ = 1; }
  Loan(const Loan&) = delete;
  Loan& operator=(const Loan&) = delete;
  ~Loan() {
    string_.is_lent_ = 0;
    if (owns_string_) destroy(&string_);
  }
  void take_string() const { owns_string_ = true; }

 private:
  LongString& string_;
  mutable bool owns_string_ = false;
};

LongString* LongString::with_capacity(LongString* old, size_t capacity) {
  ASSERT(capacity <= INT32_MAX, "a string longer than the limit");
  const size_t old_bytes = old == nullptr ? 0 : old->allocation_bytes();
  auto* made = static_cast<LongString*>(resize_long(old, old_bytes, sizeof(LongString) + capacity));
  made->capacity_ = static_cast<uint32_t>(capacity);
  made->is_lent_ = 0;
  return made;
}

LongString* LongString::make(std::string_view text, size_t capacity) {
  ASSERT(text.size() <= capacity, "a string longer than its room");
  LongString* made = with_capacity(nullptr, capacity);
  made->note_change(text.size());
  text.copy(made->bytes_, text.size());
  return made;
}

void LongString::destroy(LongString* string) {
  if (string->is_lent_ != 0) return string->leave_to_borrowers();
  free_long(string, string->allocation_bytes());
}

[[gnu::noinline]] void LongString::leave_to_borrowers() {
  const auto loan = std::static_pointer_cast<const Loan>(OfferedMemory::owner_of(room()));
  ASSERT(loan != nullptr, "a string is lent and freed by one thread");
  loan->take_string();
}

// Mapped memory is not rounded up to the allocator's size classes.
uint64_t LongString::memory_bytes(size_t capacity) {
  const size_t bytes = sizeof(LongString) + capacity;
  return bytes >= kMappedBytes ? bytes : allocated_bytes(bytes);
}

// Up to kCopiedBytesMax, a borrower that has to wait copies a text with much spare capacity by itself.
std::shared_ptr<const OfferedMemory> LongString::lend() {
  if (size_ > kMappedBytes || (size_ > kCopiedBytesMax && size_ < capacity() / 4 * 3)) return nullptr;
  if (is_lent_ != 0) return OfferedMemory::owner_of(room());
  return std::make_shared<Loan>(*this);
}

std::optional<uint64_t> LongString::memo() const {
  if (has_memo_ == 0) return std::nullopt;
  const Memo& memo = place_of_memo(this);
  return memo.string == this ? std::optional(memo.number) : std::nullopt;
}

void LongString::set_memo(uint64_t number) {
  place_of_memo(this) = {this, number};
  has_memo_ = 1;
}

bool LongString::replace(std::string_view text) {
  if (is_lent_ != 0) return false;
  if (text.size() != capacity() && (text.size() > capacity() || memory_bytes(text.size()) != memory_bytes(capacity())))
    return false;
  note_change(text.size());
  text.copy(bytes_, text.size());
  return true;
}

LongString* LongString::overwritten(LongString* string, size_t offset, std::string_view text, size_t grown_capacity) {
  const size_t size = std::max<size_t>(string->size_, offset + text.size());
  const size_t old_capacity = string->capacity();
  if (string->is_lent_ != 0) {
    LongString* const lent = string;
    string = make(lent->text(), size > old_capacity ? grown_capacity : old_capacity);
    lent->leave_to_borrowers();
  } else if (size > old_capacity) {
    string = with_capacity(string, grown_capacity);
  }
  // Memory that was just mapped has zeros already, so that a long gap takes no time.
  const size_t gap_end = string->allocation_bytes() >= kMappedBytes ? std::min(offset, old_capacity) : offset;
  if (gap_end > string->size_) std::memset(string->bytes_ + string->size_, 0, gap_end - string->size_);
  text.copy(string->bytes_ + offset, text.size());
  string->note_change(size);
  return string;
}

void LongString::truncate(size_t size) {
  ASSERT(size <= size_, "a string is cut within its text");
  note_change(size);
}

LongString* LongString::repacked(LongString* string, Allocator& allocator) {
  if (string->is_lent_ != 0 || string->allocation_bytes() >= kMappedBytes) return string;
  string->has_memo_ = 0;  // the table may have an old memo for the new address
  return static_cast<LongString*>(allocator.repack(string));
}

}  // namespace chainring::engine
