// A file without a name, for data that does not fit into memory. It is in $TMPDIR, or else in /var/tmp. The system
// removes it when the object is destroyed or the process dies.
//
// Thread-safety: one thread may append while others read what size() has reported.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "io/fd.h"

namespace chainring::transfer {

class TemporaryFile {
 public:
  [[nodiscard]] static Result<std::shared_ptr<TemporaryFile>> create();
  TemporaryFile(io::Fd fd, std::string directory) : fd_(std::move(fd)), directory_(std::move(directory)) {}

  [[nodiscard]] Status append(std::string_view bytes);
  [[nodiscard]] uint64_t size() const { return size_; }
  // Returns the next piece from `offset` on, which ends at `end` at the latest. It is empty if there is nothing to
  // read.
  [[nodiscard]] Result<std::string> read(uint64_t offset, uint64_t end) const;
  // Frees the disk space of the bytes before `offset`, if the file system can do that. They must not be read again.
  void discard_before(uint64_t offset);

 private:
  const io::Fd fd_;
  const std::string directory_;
  std::atomic<uint64_t> size_ = 0;
};

}  // namespace chainring::transfer
