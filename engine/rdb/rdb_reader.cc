#include "engine/rdb/rdb_reader.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <limits>
#include <optional>

#include "base/text.h"

namespace chainring::engine {
namespace {

// How a string is encoded whose length has the marks of an encoded one.
enum : uint64_t { kInt8 = 0, kInt16 = 1, kInt32 = 2, kLzf = 3 };

}  // namespace

void RdbReader::fail() {
  failed_ = true;
  rest_ = {};
}

std::string_view RdbReader::raw(size_t size) {
  if (size > rest_.size()) {
    fail();
    return {};
  }
  const std::string_view taken = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return taken;
}

uint8_t RdbReader::byte() {
  const std::string_view one = raw(1);
  return one.empty() ? 0 : static_cast<uint8_t>(one.front());
}

uint64_t RdbReader::little_endian(size_t size) {
  uint64_t value = 0;
  const std::string_view bytes = raw(size);
  for (size_t i = bytes.size(); i > 0; --i) value = (value << 8) | static_cast<uint8_t>(bytes[i - 1]);
  return value;
}

uint64_t RdbReader::big_endian(size_t size) {
  uint64_t value = 0;
  for (const char one : raw(size)) value = (value << 8) | static_cast<uint8_t>(one);
  return value;
}

// The first two bits tell the form: 6 bits, 14 bits, 4 or 8 bytes, or an encoded string.
RdbReader::Length RdbReader::any_length() {
  steps_.step();
  const uint8_t first = byte();
  switch (first >> 6) {
    case 0:
      return {first, false};
    case 1:
      return {(static_cast<uint64_t>(first & 0x3f) << 8) | byte(), false};
    case 3:
      return {static_cast<uint64_t>(first & 0x3f), true};
    default:
      if (first == 0x80) return {big_endian(4), false};
      if (first == 0x81) return {big_endian(8), false};
      fail();
      return {};
  }
}

uint64_t RdbReader::length() {
  const Length length = any_length();
  if (length.encoded) fail();
  return failed_ ? 0 : length.value;
}

uint64_t RdbReader::count(size_t bytes_each) {
  const uint64_t count = length();
  if (count > rest_.size() / bytes_each) fail();
  return failed_ ? 0 : count;
}

std::string RdbReader::inflated() {
  const uint64_t compressed_size = length();
  const uint64_t size = length();
  if (size > inflated_left_) {
    too_long_ = !failed_;
    fail();
  }
  const std::string_view compressed = raw(compressed_size);
  std::string out;
  if (failed_ || !inflate_lzf(compressed, size, out, steps_)) {
    fail();
    return {};
  }
  inflated_left_ -= size;
  return out;
}

std::string RdbReader::string() {
  const Length length = any_length();
  if (!length.encoded) {
    std::string text;
    steps_.append(text, raw(failed_ ? 0 : length.value));
    return text;
  }
  switch (length.value) {
    case kInt8:
      return std::to_string(static_cast<int8_t>(little_endian(1)));
    case kInt16:
      return std::to_string(static_cast<int16_t>(little_endian(2)));
    case kInt32:
      return std::to_string(static_cast<int32_t>(little_endian(4)));
    case kLzf:
      return inflated();
    default:
      fail();
      return {};
  }
}

double RdbReader::binary_double() { return std::bit_cast<double>(little_endian(8)); }

double RdbReader::text_double() {
  const uint8_t size = byte();
  if (size == 255) return -std::numeric_limits<double>::infinity();
  if (size == 254) return std::numeric_limits<double>::infinity();
  const std::string_view text = size == 253 ? std::string_view() : raw(size);
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (text.empty() || error != std::errc{} || end != text.data() + text.size()) fail();
  return value;
}

bool inflate_lzf(std::string_view compressed, size_t size, std::string& out, RdbSteps steps) {
  constexpr size_t kLiteralsMax = 32;  // a smaller control byte counts literals
  // A reference takes three bytes and gives 264 at most. So no room is made for what cannot come.
  if (size / 264 > compressed.size()) return false;
  out.clear();
  out.reserve(size);
  for (size_t at = 0; at < compressed.size(); steps.step()) {
    const size_t control = static_cast<uint8_t>(compressed[at++]);
    if (control < kLiteralsMax) {
      const size_t literals = control + 1;
      if (literals > compressed.size() - at || literals > size - out.size()) return false;
      out.append(compressed.substr(at, literals));
      at += literals;
      continue;
    }
    size_t length = control >> 5;
    if (length == 7) {
      if (at == compressed.size()) return false;
      length += static_cast<uint8_t>(compressed[at++]);
    }
    length += 2;
    if (at == compressed.size()) return false;
    const size_t distance = ((control & 0x1f) << 8) + static_cast<uint8_t>(compressed[at++]) + 1;
    if (distance > out.size() || length > size - out.size()) return false;
    for (size_t from = out.size() - distance; length > 0; --length) out.push_back(out[from++]);  // may overlap
  }
  return out.size() == size;
}

}  // namespace chainring::engine
