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

constexpr size_t kLzfLiteralsMax = 32;  // a smaller control byte counts literals
constexpr size_t kLzfWindowBytes = 8192;
constexpr size_t kLzfRatioMax = 88;  // a reference takes three bytes and gives 264 at most
constexpr size_t kLzfUncutBytesMax = size_t{1} << 20;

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

uint64_t RdbReader::begin_inflating(std::string& out, size_t bytes_max) {
  const uint64_t compressed_size = length();
  const uint64_t size = length();
  if (size > std::min<uint64_t>(bytes_max, inflated_max_ - inflated_)) {
    too_long_ = true;
    fail(kLongerThanAllowed);
    return 0;
  }
  inflated_ += size;
  lzf_ = {compressed_size, size};
  if (size > kLzfUncutBytesMax) return size;
  inflate(size, out);
  return 0;
}

// Decompresses LZF. We do not use liblzf, because it can neither yield to the event loop nor stop within a long string.
void RdbReader::inflate(uint64_t size, std::string& out) {
  out = lzf_.window;
  const size_t begin = out.size();
  out.reserve(begin + std::min<uint64_t>(size, rest_.size() * kLzfRatioMax));  // a wrong size costs little memory
  bool well_formed = true;
  for (; well_formed && out.size() - begin < size; steps_.step()) well_formed = inflate_token(out);
  if (!well_formed || (lzf_.output_left == 0 && lzf_.input_left > 0)) {
    out.clear();
    lzf_ = {};
    return fail("a compressed string is malformed");
  }
  if (lzf_.output_left > 0) lzf_.window = out.substr(out.size() - std::min(out.size(), kLzfWindowBytes));
  out.erase(0, begin);
}

bool RdbReader::inflate_token(std::string& out) {
  const auto take = [this](uint64_t input, uint64_t output) {
    if (failed() || input > lzf_.input_left || output > lzf_.output_left) return false;
    lzf_.input_left -= input;
    lzf_.output_left -= output;
    return true;
  };
  const size_t control = byte();
  if (control < kLzfLiteralsMax) {
    if (!take(control + 2, control + 1)) return false;
    out.append(raw(control + 1));
    return !failed();
  }
  const bool is_long = control >> 5 == 7;
  size_t count = (control >> 5) + 2 + (is_long ? byte() : 0);
  const size_t distance = ((control & 0x1f) << 8) + byte() + 1;
  if (distance > out.size() || !take(is_long ? 3 : 2, count)) return false;
  for (size_t from = out.size() - distance; count > 0; --count) out.push_back(out[from++]);  // may overlap
  return true;
}

uint64_t RdbReader::continue_string(uint64_t size, std::string& out) {
  if (lzf_.output_left == 0) {
    append_raw(size, out);
    return size;
  }
  inflate(size, out);
  return out.size();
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
      return begin_inflating(out, bytes_max);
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
