#include "protocol/slot.h"

#include <xxhash.h>

#include <array>
#include <cstddef>

namespace chainring::protocol {
namespace {

constexpr uint16_t kCrc16Polynomial = 0x1021;  // XMODEM: initial value 0, no reflection

constexpr std::array<uint16_t, 256> make_crc16_table() {
  std::array<uint16_t, 256> table{};
  for (uint32_t byte = 0; byte < 256; ++byte) {
    auto crc = static_cast<uint16_t>(byte << 8);
    for (int bit = 0; bit < 8; ++bit) {
      const bool carry = (crc & 0x8000) != 0;
      crc = static_cast<uint16_t>(crc << 1);
      if (carry) crc ^= kCrc16Polynomial;
    }
    table[byte] = crc;
  }
  return table;
}

// Table i has the CRC of each byte with i zero bytes behind it. With four of them the CRC takes four bytes in a step
// (Kounavis and Berry, "Novel table lookup-based algorithms for high-performance CRC generation", 2008).
constexpr size_t kSlices = 4;
constexpr auto kCrc16Tables = [] {
  std::array<std::array<uint16_t, 256>, kSlices> tables{make_crc16_table()};
  for (size_t slice = 1; slice < kSlices; ++slice) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint16_t crc = tables[slice - 1][byte];
      tables[slice][byte] = static_cast<uint16_t>((crc << 8) ^ tables[0][crc >> 8]);
    }
  }
  return tables;
}();

}  // namespace

uint16_t crc16(std::string_view bytes) {
  const auto& [last, third, second, first] = kCrc16Tables;
  const auto* at = reinterpret_cast<const uint8_t*>(bytes.data());
  const uint8_t* const end = at + bytes.size();
  uint32_t crc = 0;
  for (; end - at >= static_cast<ptrdiff_t>(kSlices); at += kSlices) {
    crc = first[(crc >> 8) ^ at[0]] ^ second[(crc & 0xff) ^ at[1]] ^ third[at[2]] ^ last[at[3]];
  }
  for (; at != end; ++at) crc = ((crc << 8) & 0xffff) ^ last[(crc >> 8) ^ *at];
  return static_cast<uint16_t>(crc);
}

[[gnu::flatten]] Slot slot_of_tag(std::string_view tag) { return static_cast<Slot>(crc16(tag) % kSlotCount); }

[[gnu::flatten]] Slot slot_of(std::string_view key) { return slot_of_tag(hash_tag(key)); }

uint64_t key_hash(std::string_view key) { return XXH3_64bits(key.data(), key.size()); }

}  // namespace chainring::protocol
