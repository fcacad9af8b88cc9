// Counts the work of reading or writing, and lets the pacer give way now and then. Without one nothing gives way.
//
// Thread-safety: none. Lifetime: that of the pacer.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "engine/paced_copy.h"
#include "engine/pacer.h"

namespace chainring::engine {

class RdbSteps {
 public:
  // Work is counted in bytes that could be copied in its time. So many are one of the pacer's elements.
  static constexpr size_t kElement = 256;

  explicit RdbSteps(Pacer* pacer) : pacer_(pacer) {}

  void step(size_t bytes = 0) {
    unpaced_ += kStep + bytes;
    if (unpaced_ >= kUnpacedMax && pacer_ != nullptr) pacer_->pace(std::exchange(unpaced_, 0) / kElement);
  }
  void append(std::string& out, std::string_view text) {
    step(append_in_parts(out, text, [this] { step(kBytesPerPace); }));
  }

 private:
  static constexpr size_t kStep = kElement / 4;
  static constexpr size_t kUnpacedMax = 64 * kElement;

  Pacer* pacer_;
  size_t unpaced_ = 0;
};

}  // namespace chainring::engine
