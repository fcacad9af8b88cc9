// The quick way to read the usual lengths of RESP. Thread-safety: a pure function.
#pragma once

#include <bit>
#include <cstring>

#include "protocol/resp.h"

namespace chainring::protocol {

// Reads "<type><count>\r\n", and moves `at` after it. Returns false if the line is incomplete, or if the count has a
// sign, a leading zero or many digits. `at` is then undefined, and the caller asks a complete parser.
[[nodiscard]] inline bool take_count(const char*& at, const char* end, char type, size_t& count) {
  constexpr size_t kContinuedCountMax = size_t{64} << 10;  // no further digit may follow a larger number
  uint32_t line = 0;
  if (end - at < static_cast<ptrdiff_t>(sizeof line)) return false;
  // Most counts have one digit. It is all that is left when the line for 0 is subtracted.
  std::memcpy(&line, at, sizeof line);
  count = std::rotr(line - (static_cast<uint32_t>(type) | '0' << 8 | '\r' << 16 | '\n' << 24), 8);
  if (count <= 9) [[likely]] {
    at += sizeof line;
    return true;
  }
  count = static_cast<unsigned char>(at[1] - '0');
  if (at[0] != type || count > 9) return false;
  if (const auto second = static_cast<unsigned char>(at[2] - '0');
      second <= 9 && count != 0 && end - at > 4 && std::memcmp(at + 3, "\r\n", kLineEndBytes) == 0) {
    count = count * 10 + second;
    at += 3 + kLineEndBytes;
    return true;
  }
  for (at += 2; *at != '\r'; ++at) {  // two bytes are left at the start of each round
    const auto digit = static_cast<unsigned char>(*at - '0');
    if (digit > 9 || count == 0 || count > kContinuedCountMax || end - at < 3) return false;
    count = count * 10 + digit;
  }
  at += kLineEndBytes;
  return at[-1] == '\n';
}

}  // namespace chainring::protocol
