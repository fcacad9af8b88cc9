// Collects a few short fields on the stack, so that they are appended to a string in one step. The encoding is that of
// base/bytes.h.
//
// Thread-safety: a plain value. REQUIRES: the fields take at most kBytesMax bytes.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace chainring {

inline constexpr size_t kVarintBytesMax = 10;

template <size_t kBytesMax>
class ShortBytes {
 public:
  template <class Number>
  void fixed(Number value) {
    std::memcpy(bytes_.data() + size_, &value, sizeof(value));
    size_ += sizeof(value);
  }
  void varint(uint64_t value) {
    for (; value >= 0x80; value >>= 7) fixed(static_cast<uint8_t>(value | 0x80));
    fixed(static_cast<uint8_t>(value));
  }
  void text(std::string_view text) {
    varint(text.size());
    size_ += text.copy(bytes_.data() + size_, text.size());
  }
  [[nodiscard]] std::string_view bytes() const { return {bytes_.data(), size_}; }

 private:
  size_t size_ = 0;
  std::array<char, kBytesMax> bytes_;
};

}  // namespace chainring
