#include "transfer/spill_buffer.h"

#include <utility>

namespace chainring::transfer {

void SpillBuffer::append(std::string_view bytes) {
  memory_.append(bytes);
  if (memory_.size() <= memory_bytes_max_) return;
  if (file_ == nullptr) {
    const auto created = TemporaryFile::create();
    if (!created) {
      memory_bytes_max_ = SIZE_MAX;
      return;
    }
    file_ = *created;
  }
  if (status_.ok()) status_ = file_->append(memory_);
  memory_.clear();
}

engine::RdbSource SpillBuffer::take() {
  return [taken = std::exchange(*this, SpillBuffer(memory_bytes_max_)),
          at = uint64_t{0}]() mutable -> Result<std::string> {
    if (!taken.status_.ok()) return taken.status_;
    if (taken.file_ == nullptr || at == taken.file_->size()) return std::exchange(taken.memory_, {});
    Result<std::string> piece = taken.file_->read(at, UINT64_MAX);
    if (piece) at += piece->size();
    return piece;
  };
}

}  // namespace chainring::transfer
