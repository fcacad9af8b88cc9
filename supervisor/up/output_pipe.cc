#include "supervisor/up/output_pipe.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "base/text.h"

namespace chainring::supervisor {
namespace {

// A child's log stalls while its pipe is full, and the parent does not read while it waits for the cluster to answer.
constexpr int kPipeBytes = 256 << 10;

}  // namespace

Result<OutputPipe> OutputPipe::open() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
    return Status(ErrorCode::resource_exhausted, concat("cannot open a pipe: ", std::strerror(errno)));
  }
  ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
  ::fcntl(ends[0], F_SETPIPE_SZ, kPipeBytes);  // if the system refuses, the pipe keeps its smaller size
  return OutputPipe(io::Fd(ends[0]), io::Fd(ends[1]));
}

void OutputPipe::read_lines(const OnLine& on_line) {
  std::array<char, size_t{16} << 10> buffer{};
  for (ssize_t total = 0; total < kPipeBytes;) {
    const ssize_t got = ::read(reading_.number(), buffer.data(), buffer.size());
    if (got <= 0) return;
    take({buffer.data(), static_cast<size_t>(got)}, on_line);
    total += got;
  }
}

void OutputPipe::read_rest(const OnLine& on_line) {
  read_lines(on_line);
  end_line(on_line);
}

void OutputPipe::take(std::string_view bytes, const OnLine& on_line) {
  while (!bytes.empty()) {
    const size_t size = std::min({bytes.find('\n'), bytes.size(), kLineBytesMax - unfinished_.size()});
    unfinished_.append(bytes.substr(0, size));
    bytes.remove_prefix(size);
    if (bytes.empty()) return;
    if (bytes.front() == '\n') bytes.remove_prefix(1);
    end_line(on_line);
  }
}

void OutputPipe::end_line(const OnLine& on_line) {
  if (!unfinished_.empty()) on_line(unfinished_);
  unfinished_.clear();
}

}  // namespace chainring::supervisor
