#include "engine/set/intset.h"

#include <cstdlib>
#include <cstring>

#include "base/check.h"
#include "engine/allocated_bytes.h"
#include "engine/packed/packed_memory.h"

namespace chainring::engine {
namespace {

constexpr size_t kIntsetHeaderBytes = 8;
constexpr uint32_t kIntsetSizeMax = uint32_t{1} << 27;

uint32_t word_at(const void* at) {
  uint32_t word;
  std::memcpy(&word, at, sizeof word);
  return word;
}
void write_word(char* at, uint32_t word) { std::memcpy(at, &word, sizeof word); }

int64_t read_integer(const char* at, uint32_t width) {
  if (width == 2) {
    int16_t value;
    std::memcpy(&value, at, sizeof value);
    return value;
  }
  if (width == 4) {
    int32_t value;
    std::memcpy(&value, at, sizeof value);
    return value;
  }
  int64_t value;
  std::memcpy(&value, at, sizeof value);
  return value;
}

uint32_t width_of(int64_t value) {
  if (value == static_cast<int16_t>(value)) return 2;
  return value == static_cast<int32_t>(value) ? 4 : 8;
}

bool is_intset(std::string_view bytes) {
  if (bytes.size() < kIntsetHeaderBytes) return false;
  const uint32_t width = word_at(bytes.data());
  const uint32_t count = word_at(bytes.data() + 4);
  if ((width != 2 && width != 4 && width != 8) || count > kIntsetSizeMax) return false;
  if (bytes.size() != kIntsetHeaderBytes + uint64_t{width} * count) return false;
  const char* at = bytes.data() + kIntsetHeaderBytes;
  for (uint32_t i = 1; i < count; ++i, at += width) {
    if (read_integer(at, width) >= read_integer(at + width, width)) return false;
  }
  return true;
}

}  // namespace

void* Intset::make() {
  auto* data = static_cast<char*>(allocate_packed(kIntsetHeaderBytes));
  write_word(data, 2);
  write_word(data + 4, 0);
  return data;
}

void* Intset::make(std::string_view bytes) { return is_intset(bytes) ? copy_packed(bytes) : nullptr; }

void Intset::free(void* data) { std::free(data); }

void* Intset::copy() const { return copy_packed(bytes()); }

std::string_view Intset::bytes() const { return {data_, kIntsetHeaderBytes + size_t{width()} * size()}; }
uint64_t Intset::memory_bytes() const { return allocated_bytes(bytes().size()); }
uint32_t Intset::width() const { return word_at(data_); }
uint32_t Intset::size() const { return word_at(data_ + 4); }

int64_t Intset::at(uint32_t index) const {
  return read_integer(data_ + kIntsetHeaderBytes + size_t{index} * width(), width());
}

void Intset::write(uint32_t index, int64_t value) {
  std::memcpy(data_ + kIntsetHeaderBytes + size_t{index} * width(), &value, width());  // the low bytes come first
}

uint32_t Intset::lower_bound(int64_t value) const {
  const uint32_t count = size();
  if (count > 0 && at(count - 1) < value) return count;  // integers often come in ascending order
  uint32_t first = 0;
  for (uint32_t left = count; left > 0;) {
    const uint32_t half = left / 2;
    if (at(first + half) < value) {
      first += half + 1;
      left -= half + 1;
    } else {
      left = half;
    }
  }
  return first;
}

bool Intset::contains(int64_t value) const {
  const uint32_t index = lower_bound(value);
  return index < size() && at(index) == value;
}

void Intset::resize(size_t old_bytes, size_t bytes) {
  data_ = static_cast<char*>(resize_packed(data_, old_bytes, bytes));
}

// Integers are rewritten from behind, so that none is overwritten before it is read.
void Intset::widen(uint32_t width) {
  const uint32_t old_width = this->width();
  const uint32_t count = size();
  resize(bytes().size(), kIntsetHeaderBytes + size_t{width} * count);
  write_word(data_, width);
  for (uint32_t i = count; i-- > 0;)
    write(i, read_integer(data_ + kIntsetHeaderBytes + size_t{i} * old_width, old_width));
}

bool Intset::add(int64_t value) {
  const uint32_t index = lower_bound(value);
  const uint32_t count = size();
  if (index < count && at(index) == value) return false;
  ASSERT(count < kIntsetSizeMax, "large sets are hash tables");
  if (width_of(value) > width()) widen(width_of(value));
  const size_t old_bytes = bytes().size();
  resize(old_bytes, old_bytes + width());
  char* at = data_ + kIntsetHeaderBytes + size_t{index} * width();
  std::memmove(at + width(), at, size_t{count - index} * width());
  write(index, value);
  write_word(data_ + 4, count + 1);
  return true;
}

bool Intset::remove(int64_t value) {
  const uint32_t index = lower_bound(value);
  const uint32_t count = size();
  if (index == count || at(index) != value) return false;
  char* at = data_ + kIntsetHeaderBytes + size_t{index} * width();
  std::memmove(at, at + width(), size_t{count - index - 1} * width());
  const size_t old_bytes = bytes().size();
  write_word(data_ + 4, count - 1);
  resize(old_bytes, old_bytes - width());
  return true;
}

}  // namespace chainring::engine
