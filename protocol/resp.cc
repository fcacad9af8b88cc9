#include "protocol/resp.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace chainring::protocol {
namespace {

// How much capacity next() keeps, so that one request with a million arguments does not occupy its memory for ever.
constexpr size_t kKeptArgsMax = 1024;
// Each idle connection has a parser, so it keeps little memory between requests [state-has-room].
constexpr size_t kIdleArgsMax = 16;
constexpr size_t kKeptUnpackedBytesMax = 128;

// Fast path for a complete line with a canonical, non-negative decimal of up to 9 digits: the form of every valid count
// and length. Returns the line's length in bytes, or 0 for any other line.
size_t parse_short_number(const char* at, size_t available, int64_t& number) {
  constexpr size_t kDigitsMax = 9;
  int64_t value = 0;
  size_t i = 0;
  for (; i < available && i < kDigitsMax; ++i) {
    const auto digit = static_cast<unsigned char>(at[i] - '0');
    if (digit > 9) break;
    value = value * 10 + digit;
  }
  const bool leading_zero = i > 1 && at[0] == '0';
  if (i == 0 || leading_zero || available - i < kLineEndBytes || at[i] != '\r' || at[i + 1] != '\n') return 0;
  number = value;
  return i + kLineEndBytes;
}

bool is_space(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

int hex_digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

// Appends the character that the escape at line[at] == '\\' means. Returns the position after the escape.
// REQUIRES: at + 1 < line.size().
size_t unpack_escape(std::string_view line, size_t at, std::string& out) {
  if (line[at + 1] == 'x' && at + 3 < line.size()) {
    const int high = hex_digit(line[at + 2]);
    const int low = hex_digit(line[at + 3]);
    if (high >= 0 && low >= 0) {
      out.push_back(static_cast<char>(high * 16 + low));
      return at + 4;
    }
  }
  const char c = line[at + 1];
  switch (c) {
    case 'n':
      out.push_back('\n');
      break;
    case 'r':
      out.push_back('\r');
      break;
    case 't':
      out.push_back('\t');
      break;
    case 'b':
      out.push_back('\b');
      break;
    case 'a':
      out.push_back('\a');
      break;
    default:
      out.push_back(c);
      break;
  }
  return at + 2;
}

// Unpacks the quoted part that begins at line[at]. Returns the position after its closing quote, or npos when the quote
// is missing or is not followed by a space.
size_t unpack_quoted(std::string_view line, size_t at, std::string& out) {
  const char quote = line[at++];
  while (at < line.size() && line[at] != quote) {
    const bool escaped = line[at] == '\\' && at + 1 < line.size();
    if (escaped && quote == '"') {
      at = unpack_escape(line, at, out);
    } else if (escaped && line[at + 1] == '\'') {
      out.push_back('\'');
      at += 2;
    } else {
      out.push_back(line[at++]);
    }
  }
  if (at == line.size()) return std::string_view::npos;
  ++at;
  return at == line.size() || is_space(line[at]) ? at : std::string_view::npos;
}

}  // namespace

RequestParser::State RequestParser::parse(std::string_view input) {
  if (!in_multibulk_) {
    if (input.empty()) return need(1);
    if (input.front() != '*') return parse_inline(input);
  }
  return parse_multibulk(input);
}

[[gnu::flatten]] std::vector<std::string_view> RequestParser::take_args() {
  if (args_.size() > kKeptArgsMax) return std::move(args_);
  return args_;
}

void RequestParser::reset() {
  position_ = 0;
  scanned_ = 0;
  bytes_needed_ = 1;
  args_left_ = 0;
  bulk_size_ = -1;
  in_multibulk_ = false;
  if (ranges_.capacity() > kIdleArgsMax) ranges_ = std::vector<Range>();
  if (args_.capacity() > kIdleArgsMax) args_ = std::vector<std::string_view>();
  if (unpacked_.capacity() > kKeptUnpackedBytesMax) std::string().swap(unpacked_);
  ranges_.clear();
  args_.clear();
}

[[gnu::flatten]] RequestParser::State RequestParser::parse_multibulk(std::string_view input) {
  if (!in_multibulk_) {
    position_ = 1;  // behind '*'
    int64_t count = 0;
    switch (read_number(input, count)) {
      case Line::need_more:
        position_ = 0;
        return need(input.size() + 1);
      case Line::too_long:
        return fail("Protocol error: too big mbulk count string");
      case Line::malformed:
        return fail("Protocol error: invalid multibulk length");
      case Line::number:
        break;
    }
    if (count > 0 && static_cast<uint64_t>(count) > limits_.args_max) {
      return fail(limits_.authenticated ? "Protocol error: invalid multibulk length"
                                        : "Protocol error: unauthenticated multibulk length");
    }
    in_multibulk_ = true;
    args_left_ = args_declared_ = count > 0 ? static_cast<uint64_t>(count) : 0;
  }
  while (args_left_ > 0) {
    if (bulk_size_ < 0) {
      const State header = parse_bulk_header(input);
      if (header != State::ready) return header;
    }
    const auto size = static_cast<size_t>(bulk_size_);
    const size_t end = position_ + size + kLineEndBytes;
    if (input.size() < end) return need(end);
    if (input[end - 2] != '\r' || input[end - 1] != '\n') {
      return fail("Protocol error: expected CRLF after a bulk string");
    }
    if (ranges_.size() < kKeptArgsMax) {
      // Each transaction has a new parser, which should not grow in the smallest steps.
      if (ranges_.size() == ranges_.capacity()) [[unlikely]]
        ranges_.reserve(std::max<size_t>(8, 2 * ranges_.size()));
      ranges_.push_back({position_, size});
    }
    position_ = end;
    bulk_size_ = -1;
    --args_left_;
  }
  const State state = ready(input);
  if (args_declared_ > kKeptArgsMax) find_further_args(input);
  return state;
}

// Adds the arguments that have no range. Their form has been checked.
[[gnu::noinline]] void RequestParser::find_further_args(std::string_view input) {
  args_.reserve(args_declared_);
  size_t at = ranges_.back().offset + ranges_.back().size + kLineEndBytes;
  while (at < position_) {
    size_t size = 0;
    for (++at; input[at] != '\r'; ++at) size = size * 10 + static_cast<size_t>(input[at] - '0');
    args_.push_back(input.substr(at + kLineEndBytes, size));
    at += size + 2 * kLineEndBytes;
  }
  ASSERT(args_.size() == args_declared_, "both passes find the same arguments");
}

// Reads "$<length>\r\n" at position_ into bulk_size_. Returns `ready` when it has done so.
RequestParser::State RequestParser::parse_bulk_header(std::string_view input) {
  if (position_ == input.size()) return need(input.size() + 1);
  if (input[position_] != '$') return fail(concat("Protocol error: expected '$', got '", input[position_], "'"));
  const size_t start = position_++;  // behind '$'
  int64_t size = 0;
  switch (read_number(input, size)) {
    case Line::need_more:
      position_ = start;
      return need(input.size() + 1);
    case Line::too_long:
      return fail("Protocol error: too big bulk count string");
    case Line::malformed:
      return fail("Protocol error: invalid bulk length");
    case Line::number:
      break;
  }
  if (size < 0) return fail("Protocol error: invalid bulk length");
  if (static_cast<uint64_t>(size) > limits_.bulk_bytes_max) {
    return fail(limits_.authenticated ? "Protocol error: invalid bulk length"
                                      : "Protocol error: unauthenticated bulk length");
  }
  if (position_ + static_cast<size_t>(size) + kLineEndBytes > limits_.request_bytes_max) {
    too_big_ = true;
    return fail("Protocol error: request exceeds client-query-buffer-limit");
  }
  bulk_size_ = size;
  return State::ready;
}

// Reads "<number>\r\n" at position_ and advances past it.
RequestParser::Line RequestParser::read_number(std::string_view input, int64_t& number) {
  const size_t size = parse_short_number(input.data() + position_, input.size() - position_, number);
  if (size == 0) return find_number(input, number);
  position_ += size;
  scanned_ = position_;
  return Line::number;
}

// The slow path of read_number(), for lines that are incomplete, malformed or negative.
[[gnu::noinline]] RequestParser::Line RequestParser::find_number(std::string_view input, int64_t& number) {
  const size_t from = std::max(scanned_, position_);
  const size_t end = from < input.size() ? input.find('\r', from) : std::string_view::npos;
  scanned_ = std::min(end, input.size());
  if (scanned_ - position_ > limits_.inline_bytes_max) return Line::too_long;
  if (end == std::string_view::npos || end + 1 == input.size()) return Line::need_more;
  const std::optional<int64_t> value = parse_int(input.substr(position_, end - position_));
  if (!value || input[end + 1] != '\n') return Line::malformed;
  number = *value;
  position_ = end + kLineEndBytes;
  scanned_ = position_;
  return Line::number;
}

RequestParser::State RequestParser::parse_inline(std::string_view input) {
  const size_t end = input.find('\n', scanned_);
  scanned_ = std::min(end, input.size());
  if (scanned_ > limits_.inline_bytes_max) return fail("Protocol error: too big inline request");
  if (end == std::string_view::npos) return need(input.size() + 1);

  const std::string_view line = input.substr(0, end > 0 && input[end - 1] == '\r' ? end - 1 : end);
  const bool plain = line.find_first_of("\"'") == std::string_view::npos;
  unpacked_.clear();
  for (size_t at = 0; at < line.size();) {
    if (is_space(line[at])) {
      ++at;
      continue;
    }
    const size_t start = plain ? at : unpacked_.size();
    while (at < line.size() && !is_space(line[at])) {
      if (plain) {
        ++at;
      } else if (line[at] == '"' || line[at] == '\'') {
        at = unpack_quoted(line, at, unpacked_);
        if (at == std::string_view::npos) return fail("Protocol error: unbalanced quotes in request");
      } else {
        unpacked_.push_back(line[at++]);
      }
    }
    ranges_.push_back({start, (plain ? at : unpacked_.size()) - start});
  }
  position_ = end + 1;
  return ready(plain ? input : unpacked_);
}

RequestParser::State RequestParser::ready(std::string_view source) {
  args_.resize(ranges_.size());
  for (size_t i = 0; i < ranges_.size(); ++i) args_[i] = {source.data() + ranges_[i].offset, ranges_[i].size};
  return State::ready;
}

RequestParser::State RequestParser::need(size_t bytes) {
  bytes_needed_ = bytes;
  return State::need_more;
}

[[gnu::noinline]] RequestParser::State RequestParser::fail(std::string text) {
  error_ = std::move(text);
  return State::error;
}

// An append costs more than a short copy, so lines and short arguments are gathered first.
void append_request(std::string& out, std::span<const std::string_view> args) {
  constexpr size_t kGatheredBytes = 512, kDigitsMax = 20, kLineBytesMax = 1 + kDigitsMax + kLineEndBytes;
  std::array<char, kGatheredBytes + kLineBytesMax + 2 * kLineEndBytes> gathered;
  char* at = gathered.data();
  const auto size = [&] { return static_cast<size_t>(at - gathered.data()); };
  const auto end_line = [&] {
    *at++ = '\r';
    *at++ = '\n';
  };
  const auto add_line = [&](char type, size_t number) {
    *at++ = type;
    at = std::to_chars(at, at + kDigitsMax, number).ptr;
    end_line();
  };
  add_line('*', args.size());
  for (const std::string_view arg : args) {
    add_line('$', arg.size());
    if (size() + arg.size() <= kGatheredBytes) {
      at += arg.copy(at, arg.size());
    } else {
      if (arg.size() > kGatheredBytes) out.reserve(out.size() + arg.size() + 2 * gathered.size());
      out.append(gathered.data(), size()).append(arg);
      at = gathered.data();
    }
    end_line();
  }
  out.append(gathered.data(), size());
}

std::string request_bytes(std::span<const std::string_view> args) {
  std::string bytes;
  append_request(bytes, args);
  return bytes;
}

}  // namespace chainring::protocol
