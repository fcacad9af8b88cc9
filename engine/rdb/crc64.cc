#include "engine/rdb/crc64.h"

#include <array>
#include <cstring>

namespace chainring::engine {
namespace {

constexpr uint64_t kPolynomial = 0x95ac9329ac4bc9b5;  // 0xad93d23594c935a9 reflected

// tables[k][b]: the checksum of the byte b with k zero bytes behind it, so that eight bytes are taken at once.
using Tables = std::array<std::array<uint64_t, 256>, 8>;
constexpr Tables make_tables() {
  Tables tables{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    uint64_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kPolynomial : 0);
    tables[0][byte] = crc;
  }
  for (size_t k = 1; k < 8; ++k) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint64_t before = tables[k - 1][byte];
      tables[k][byte] = tables[0][before & 0xff] ^ (before >> 8);
    }
  }
  return tables;
}
constexpr Tables kTables = make_tables();

}  // namespace

uint64_t crc64(std::string_view bytes, uint64_t crc) {
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    uint64_t word;
    std::memcpy(&word, bytes.data(), sizeof word);
    crc ^= word;
    uint64_t next = 0;
#pragma GCC unroll 8
    for (size_t k = 0; k < 8; ++k) next ^= kTables[7 - k][(crc >> (8 * k)) & 0xff];
    crc = next;
  }
  for (const char byte : bytes) crc = kTables[0][(crc ^ static_cast<uint8_t>(byte)) & 0xff] ^ (crc >> 8);
  return crc;
}

uint64_t crc64(std::string_view bytes, uint64_t crc, RdbSteps& steps) {
  for (size_t at = 0; at < bytes.size(); at += kBytesPerPace) {
    const std::string_view part = bytes.substr(at, kBytesPerPace);
    crc = crc64(part, crc);
    steps.step(part.size());
  }
  return crc;
}

}  // namespace chainring::engine
