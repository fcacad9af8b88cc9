#include "engine/rdb/rdb_reader.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <limits>
#include <utility>

#include "base/text.h"
#include "engine/rdb/crc64.h"

namespace chainring::engine {
namespace {

// How a string is encoded whose length has the marks of an encoded one.
enum : uint64_t { kInt8 = 0, kInt16 = 1, kInt32 = 2, kLzf = 3 };

constexpr std::string_view kLongerThanAllowed = "a string is longer than allowed";

// Decompresses LZF. Returns false unless the result has exactly `size` bytes. We do not use liblzf, because it cannot
// yield to the event loop within a long string, and because we need only this small decoder.
bool inflate_lzf(std::string_view compressed, size_t size, std::string& out, RdbSteps& steps) {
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

}  // namespace

void RdbReader::fail(std::string_view why, ErrorCode code) {
  if (!failed()) status_ = {code, concat(why, ", at byte ", offset())};
  rest_ = {};
}

std::string_view RdbReader::cut_short() {
  rest_ = {};
  fail("the file is truncated");
  return {};
}

std::string_view RdbReader::read_since(size_t& from) const {
  const size_t begin = std::exchange(from, buffer_.size() - rest_.size());
  return std::string_view(buffer_).substr(begin, from - begin);
}

uint64_t RdbReader::checksum() {
  crc_ = crc64(read_since(summed_), crc_, steps_);
  return crc_;
}

void RdbReader::capture(std::string* out) {
  const std::string_view read = read_since(captured_);
  if (capture_ != nullptr) steps_.append(*capture_, read);
  capture_ = out;
}

bool RdbReader::fetch(size_t bytes) {
  while (rest_.size() < bytes) {
    if (!source_ || failed()) return false;
    Result<std::string> more = source_();
    if (!more) {
      status_ = more.status();
      rest_ = {};
      return false;
    }
    if (more->empty()) source_ = nullptr;
    static_cast<void>(checksum());
    capture(capture_);
    fetched_ += more->size();
    buffer_ = rest_.empty() ? std::move(*more) : concat(rest_, *more);
    rest_ = buffer_;
    summed_ = captured_ = 0;
  }
  return true;
}

void RdbReader::append_raw(uint64_t size, std::string& out) {
  while (size > 0 && has(1)) {
    const std::string_view part = raw(std::min<uint64_t>(size, rest_.size()));
    steps_.append(out, part);
    size -= part.size();
  }
  if (size > 0) cut_short();
}

void RdbReader::skip_raw(uint64_t size) {
  while (size > 0 && has(1)) size -= raw(std::min<uint64_t>(size, rest_.size())).size();
  if (size > 0) cut_short();
}

bool RdbReader::skip_if_next(std::string_view bytes) {
  for (size_t i = 0; i < bytes.size(); ++i) {
    if (!has(i + 1) || rest_[i] != bytes[i]) return false;
  }
  rest_.remove_prefix(bytes.size());
  return true;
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
  return failed() ? 0 : length.value;
}

void RdbReader::inflate(std::string& out, size_t bytes_max) {
  const uint64_t compressed_size = length();
  const uint64_t size = length();
  if (size > std::min<uint64_t>(bytes_max, inflated_max_ - inflated_)) {
    too_long_ = true;
    return fail(kLongerThanAllowed);
  }
  std::string compressed;
  if (compressed_size <= 2 * size) append_raw(compressed_size, compressed);  // each byte a literal of its own
  inflated_ += size;
  if (compressed.size() == compressed_size && inflate_lzf(compressed, size, out, steps_)) return;
  out.clear();
  fail("a compressed string is malformed");
}

uint64_t RdbReader::begin_string(std::string& out, size_t bytes_max) {
  out.clear();
  const Length length = any_length();
  if (!length.encoded) {
    if (length.value > bytes_max) fail(kLongerThanAllowed);
    return failed() ? 0 : length.value;
  }
  switch (length.value) {
    case kInt8:
      append_text(out, static_cast<int8_t>(little_endian(1)));
      break;
    case kInt16:
      append_text(out, static_cast<int16_t>(little_endian(2)));
      break;
    case kInt32:
      append_text(out, static_cast<int32_t>(little_endian(4)));
      break;
    case kLzf:
      inflate(out, bytes_max);
      break;
    default:
      fail();
  }
  return 0;
}

std::string RdbReader::string(size_t bytes_max) {
  std::string text;
  string(text, bytes_max);
  return text;
}

void RdbReader::skip_string() {
  const Length first = any_length();
  if (!first.encoded) return skip_raw(first.value);
  if (first.value <= kInt32) return skip_raw(uint64_t{1} << first.value);
  if (first.value != kLzf) return fail();
  const uint64_t compressed_size = length();
  length();
  skip_raw(compressed_size);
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

}  // namespace chainring::engine
