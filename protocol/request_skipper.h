// Finds the end of a request that is too long to be kept, while its bytes are discarded.
//
// Thread-safety: none; plain state of one request, which is an array of bulk strings.
#pragma once

#include <algorithm>

#include "protocol/resp.h"

namespace chainring::protocol {

class RequestSkipper {
 public:
  using State = RequestParser::State;

  // Removes the request's bytes from the front of `input`. With `need_more`, an unfinished line may remain, with which
  // the next input has to begin. REQUIRES: all earlier calls have returned `need_more`.
  [[nodiscard]] State skip(std::string_view& input) {
    for (;;) {
      const size_t skipped = std::min(bytes_left_, input.size());
      input.remove_prefix(skipped);
      bytes_left_ -= skipped;
      if (next_ == Line::length && args_left_ == 0) return State::ready;
      const size_t end = input.substr(0, kLineBytesMax).find('\n');
      if (end == std::string_view::npos) return input.size() < kLineBytesMax ? State::need_more : State::error;
      if (!take_line(input.substr(0, end + 1))) return State::error;
      input.remove_prefix(end + 1);
    }
  }

 private:
  static constexpr size_t kLineBytesMax = 32;
  enum class Line : uint8_t { count, length, end_of_argument };

  bool take_line(std::string_view line) {
    if (next_ == Line::end_of_argument) {
      next_ = Line::length;
      --args_left_;
      return line == "\r\n";
    }
    const bool is_count = next_ == Line::count;
    const auto number = static_cast<size_t>(take_number(is_count ? '*' : '$', line).value_or(-1));
    (is_count ? args_left_ : bytes_left_) = number;
    next_ = is_count ? Line::length : Line::end_of_argument;
    return number <= (is_count ? kRequestArgsMax : kBulkBytesMax);
  }

  Line next_ = Line::count;
  size_t args_left_ = 0;
  size_t bytes_left_ = 0;  // of the present argument
};

}  // namespace chainring::protocol
