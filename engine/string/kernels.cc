#include "engine/string/kernels.h"

#include <algorithm>
#include <bit>
#include <cstring>

// The choice among clones is made before the thread sanitizer has started, which that does not survive.
#if defined(__clang__) || defined(__SANITIZE_THREAD__)
#define CHAINRING_KERNEL
#elif defined(__x86_64__)
#define CHAINRING_KERNEL [[gnu::target_clones("arch=x86-64-v3", "arch=x86-64-v2", "default"), gnu::optimize("O3")]]
#else
#define CHAINRING_KERNEL [[gnu::optimize("O3")]]
#endif

namespace chainring::engine {

CHAINRING_KERNEL uint64_t count_bits(std::string_view text) {
  constexpr size_t kWordsAtOnce = 8;
  uint64_t count = 0;
  for (; text.size() >= kWordsAtOnce * sizeof count; text.remove_prefix(kWordsAtOnce * sizeof count)) {
    for (size_t i = 0; i < kWordsAtOnce; ++i) {
      uint64_t word;
      std::memcpy(&word, &text[i * sizeof word], sizeof word);
      count += static_cast<uint64_t>(std::popcount(word));
    }
  }
  for (const char byte : text) count += static_cast<uint64_t>(std::popcount(static_cast<uint8_t>(byte)));
  return count;
}

CHAINRING_KERNEL void combine_bytes(BitOperation operation, std::string_view text, char* result, char* seen) {
  const size_t size = text.size();
  switch (operation) {
    case BitOperation::combine_and:
    case BitOperation::first_and_others:
      for (size_t i = 0; i < size; ++i) result[i] = static_cast<char>(result[i] & text[i]);
      return;
    case BitOperation::combine_or:
      for (size_t i = 0; i < size; ++i) result[i] = static_cast<char>(result[i] | text[i]);
      return;
    case BitOperation::combine_xor:
      for (size_t i = 0; i < size; ++i) result[i] = static_cast<char>(result[i] ^ text[i]);
      return;
    case BitOperation::invert:
      for (size_t i = 0; i < size; ++i) result[i] = static_cast<char>(~text[i]);
      return;
    case BitOperation::first_only:
      for (size_t i = 0; i < size; ++i) result[i] = static_cast<char>(text[i] & ~result[i]);
      return;
    case BitOperation::others_only:
      for (size_t i = 0; i < size; ++i) result[i] = static_cast<char>(result[i] & ~text[i]);
      return;
    case BitOperation::exactly_one:
      for (size_t i = 0; i < size; ++i) result[i] = static_cast<char>((result[i] & ~text[i]) | (text[i] & ~seen[i]));
      for (size_t i = 0; i < size; ++i) seen[i] = static_cast<char>(seen[i] | text[i]);
      return;
  }
}

// Each group of three bytes gets a word of its own, in which its four registers are then moved apart.
CHAINRING_KERNEL void raise_to_packed(const char* packed, Registers& registers) {
  using Bytes [[gnu::vector_size(16)]] = uint8_t;
  using Words [[gnu::vector_size(16)]] = uint32_t;
  for (size_t at = 0; at < kRegisterCount; at += sizeof(Bytes)) {
    Bytes bytes, old;
    std::memcpy(&bytes, packed + at / 4 * 3 - kBytesBeforePacked, sizeof bytes);
    std::memcpy(&old, &registers[at], sizeof old);
    const auto groups = reinterpret_cast<Words>(
        __builtin_shufflevector(bytes, bytes, 4, 5, 6, 6, 7, 8, 9, 9, 10, 11, 12, 12, 13, 14, 15, 15));
    const Words halves = (groups & 0xfff) | (groups << 4 & 0xfff0000);
    bytes = reinterpret_cast<Bytes>((halves & 0x3f003f) | (halves << 2 & 0x3f003f00));
    bytes = bytes > old ? bytes : old;
    std::memcpy(&registers[at], &bytes, sizeof bytes);
  }
}

// Three bytes hold four registers.
CHAINRING_KERNEL void pack_registers(const Registers& registers, char* packed) {
  for (size_t i = 0; i < kRegisterCount / 4; ++i) {
    packed[3 * i] = static_cast<char>(registers[4 * i] | registers[4 * i + 1] << 6);
    packed[3 * i + 1] = static_cast<char>(registers[4 * i + 1] >> 2 | registers[4 * i + 2] << 4);
    packed[3 * i + 2] = static_cast<char>(registers[4 * i + 2] >> 4 | registers[4 * i + 3] << 2);
  }
}

// The registers have few different values, so a vector pass for each value is faster than one scalar pass.
CHAINRING_KERNEL RegisterHistogram histogram_of(const Registers& registers) {
  constexpr size_t kLanes = 128;
  static_assert(kRegisterCount / kLanes <= UINT8_MAX, "a lane counts in one byte");
  RegisterHistogram histogram{};
  for (uint32_t value = 0, counted = 0; counted < kRegisterCount; counted += histogram[value++]) {
    std::array<uint8_t, kLanes> lanes{};
    for (size_t at = 0; at < kRegisterCount; at += kLanes) {
      for (size_t i = 0; i < kLanes; ++i) lanes[i] += registers[at + i] == static_cast<uint8_t>(value) ? 1 : 0;
    }
    for (const uint8_t count : lanes) histogram[value] += count;
  }
  return histogram;
}

}  // namespace chainring::engine
