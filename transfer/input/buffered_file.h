// Gathers many small appends to a temporary file, which it creates at the first flush. Thread-safety: none.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "transfer/input/temporary_file.h"

namespace chainring::transfer {

class BufferedFile {
 public:
  // Large pieces are not copied.
  [[nodiscard]] Status append(std::string_view bytes) {
    if (buffer_.size() + bytes.size() <= kBufferBytesMax) {
      buffer_ += bytes;
      return {};
    }
    const Result<std::shared_ptr<TemporaryFile>> file = flush();
    return file ? (*file)->append(bytes) : file.status();
  }

  // Returns the file, which then has all bytes.
  [[nodiscard]] Result<std::shared_ptr<TemporaryFile>> flush() {
    if (!file_) {
      Result<std::shared_ptr<TemporaryFile>> created = TemporaryFile::create();
      if (!created) return created;
      file_ = *created;
    }
    if (Status written = file_->append(buffer_); !written.ok()) return written;
    buffer_.clear();
    return file_;
  }

 private:
  static constexpr size_t kBufferBytesMax = size_t{256} << 10;

  std::string buffer_;
  std::shared_ptr<TemporaryFile> file_;
};

}  // namespace chainring::transfer
