// Bytes that are appended and then read in order. Beyond a limit, they go to a TemporaryFile. They stay in memory if no
// such file can be created, as in a container whose file systems are all read-only.
//
// Thread-safety: none.
#pragma once

#include "engine/rdb/rdb_reader.h"
#include "transfer/input/temporary_file.h"

namespace chainring::transfer {

class SpillBuffer {
 public:
  explicit SpillBuffer(size_t memory_bytes_max) : memory_bytes_max_(memory_bytes_max) {}

  void append(std::string_view bytes);  // the source of take() returns its error
  [[nodiscard]] bool empty() const { return file_ == nullptr && memory_.empty(); }
  // Returns a source that owns all the bytes. The buffer is empty afterwards.
  [[nodiscard]] engine::RdbSource take();

 private:
  size_t memory_bytes_max_;
  std::shared_ptr<TemporaryFile> file_;
  std::string memory_;  // follows the bytes of the file
  Status status_;
};

}  // namespace chainring::transfer
