#include "engine/rdb/crc64.h"

#include <array>
#include <cstring>

#ifdef __x86_64__
#include <wmmintrin.h>
#endif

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

uint64_t crc_by_tables(std::string_view bytes, uint64_t crc) {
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

#ifdef __x86_64__
constexpr size_t kCrcLanes = 4;
constexpr size_t kCrcBlockBytes = kCrcLanes * sizeof(__m128i);

// x to this power, modulo the polynomial, with reflected bits.
consteval int64_t power_of_x(size_t exponent) {
  uint64_t power = uint64_t{1} << 63;
  for (; exponent > 0; --exponent) power = (power >> 1) ^ ((power & 1) != 0 ? kPolynomial : 0);
  return static_cast<int64_t>(power);
}

// Folds each block into the next one by carry-less multiplication, which leaves the checksum as it is. The tables take
// the last block. REQUIRES: at least one block of bytes.
[[gnu::target("pclmul")]] uint64_t crc_by_folding(std::string_view bytes, uint64_t crc) {
  // A product of reflected numbers has an extra factor x, so both exponents are one less than the distance in bits.
  const __m128i factors = _mm_set_epi64x(power_of_x(8 * kCrcBlockBytes - 1), power_of_x(8 * kCrcBlockBytes + 63));
  __m128i lanes[kCrcLanes];
  std::memcpy(lanes, bytes.data(), kCrcBlockBytes);
  lanes[0] ^= _mm_set_epi64x(0, static_cast<int64_t>(crc));
  size_t at = kCrcBlockBytes;
  while (at + kCrcBlockBytes <= bytes.size()) {
#pragma GCC unroll 4
    for (__m128i& lane : lanes) {
      __m128i next;
      std::memcpy(&next, &bytes[at], sizeof next);
      at += sizeof next;
      lane = next ^ _mm_clmulepi64_si128(lane, factors, 0x00) ^ _mm_clmulepi64_si128(lane, factors, 0x11);
    }
  }
  char last[kCrcBlockBytes];
  std::memcpy(last, lanes, sizeof last);
  return crc_by_tables(bytes.substr(at), crc_by_tables({last, sizeof last}, 0));
}
#endif

}  // namespace

uint64_t crc64(std::string_view bytes, uint64_t crc) {
#ifdef __x86_64__
  if (bytes.size() >= 2 * kCrcBlockBytes && __builtin_cpu_supports("pclmul")) return crc_by_folding(bytes, crc);
#endif
  return crc_by_tables(bytes, crc);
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
