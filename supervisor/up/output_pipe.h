// A pipe to which a child process writes, and from which its parent takes whole lines.
//
// Thread-safety: none. It owns both ends, so one pipe serves a child and the processes that later replace it.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "io/fd.h"

namespace chainring::supervisor {

class OutputPipe {
 public:
  using OnLine = std::function<void(std::string_view line)>;  // the line is without its newline, and not empty

  static constexpr size_t kLineBytesMax = size_t{64} << 10;  // a longer line is split

  [[nodiscard]] static Result<OutputPipe> open();

  [[nodiscard]] int reading_end() const { return reading_.number(); }
  [[nodiscard]] int writing_end() const { return writing_.number(); }

  // Passes on the complete lines that have arrived. It does not block, and reads at most what the pipe can hold.
  void read_lines(const OnLine& on_line);
  // The same after the child has exited, when a line without a newline is complete too.
  void read_rest(const OnLine& on_line);

 private:
  OutputPipe(io::Fd reading, io::Fd writing) : reading_(std::move(reading)), writing_(std::move(writing)) {}

  void take(std::string_view bytes, const OnLine& on_line);
  void end_line(const OnLine& on_line);

  io::Fd reading_;
  io::Fd writing_;
  std::string unfinished_;
};

}  // namespace chainring::supervisor
