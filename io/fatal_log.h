// The last lines of a process: an error that ends it, a failed assertion or a crash. They have the format of its log,
// but they need no Logger, which may not exist yet or may be damaged.
#pragma once

#include <array>
#include <charconv>
#include <string_view>

#include "io/log_format.h"

namespace chainring::io {

// A line of the level `error` in a fixed buffer. Text that does not fit is cut off. In JSON, each byte that is not
// printable ASCII becomes a question mark.
//
// Thread-safety: none. It allocates no memory and takes no lock, so a signal handler may use it.
class FatalLine {
 public:
  // Begins the line as io/logger.cc does, but in UTC: looking up the time zone takes a lock.
  FatalLine(std::string_view name, LogFormat format);

  FatalLine& text(std::string_view more);
  // Pads the number with zeros to `width` digits.
  template <class Number>
  FatalLine& number(Number value, size_t width = 0, int base = 10) {
    std::array<char, 24> digits{};
    const std::string_view written(digits.data(), std::to_chars(digits.begin(), digits.end(), value, base).ptr);
    for (size_t i = written.size(); i < width; ++i) text("0");
    return text(written);
  }

  // The line so far, without its end.
  [[nodiscard]] std::string_view beginning(bool has_priority) const;
  // Writes the whole line with one system call, after the queued lines of the log. If `fd` stays blocked, the line is
  // dropped. `has_priority` is for the journal.
  void write_to(int fd, bool has_priority);

 private:
  FatalLine& append(std::string_view bytes);

  const LogFormat format_;
  std::array<char, 1024> bytes_{};
  size_t size_ = 0;
};

// Writes the error with which the program ends to standard error: "chainring: text", or one JSON object.
// Thread-safety: that of stdio.
void print_fatal_error(std::string_view name, LogFormat format, std::string_view text);

// From now on, failed assertions and uncaught exceptions are written after the queued lines of the log. An assertion
// has the form of a log line if the log is JSON or goes to the journal.
// Thread-safety: call it before other threads exist.
void log_bugs_as(std::string_view name, LogFormat format);

}  // namespace chainring::io
