// Keeps the output buffers of connections that have sent everything, so that the next reply needs no allocation.
// Internal to io.
//
// It keeps at most kBuffersMax buffers, each of at most kBufferBytesMax. Thread-safety: none; belongs to its Network.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace chainring::io {

class SpareOutputs {
 public:
  // Gives `output` a spare buffer, unless it has memory or bytes already.
  void lend(std::string& output) {
    if (output.capacity() > kInlineCapacity || !output.empty() || buffers_.empty()) return;
    output.swap(buffers_.back());
    buffers_.pop_back();
  }
  // Takes the memory of `output`, and keeps or frees it. REQUIRES: output.empty().
  void take_back(std::string& output) {
    const size_t capacity = output.capacity();
    if (capacity > kBufferBytesMax || buffers_.size() >= kBuffersMax) {
      std::string().swap(output);
    } else if (capacity > kInlineCapacity) {
      buffers_.push_back(std::move(output));
      output.clear();
    }
  }

 private:
  static constexpr size_t kBuffersMax = 64;
  static constexpr size_t kBufferBytesMax = size_t{64} << 10;
  static constexpr size_t kInlineCapacity = std::string().capacity();

  std::vector<std::string> buffers_;
};

}  // namespace chainring::io
