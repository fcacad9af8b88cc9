// The work that an operation may still do in this event-loop iteration [splits-yield].
//
// Thread-safety: a plain value. Units: the time that copying one byte takes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

namespace chainring::router {

class WorkShare {
 public:
  static constexpr size_t kTurnBytes = size_t{8} << 20;  // of all operations together
  static constexpr size_t kKeyBytes = 256;
  static constexpr size_t kLegBytes = 8192;

  // The share of one among so many operations. REQUIRES: operations > 0.
  explicit WorkShare(size_t operations = 1) : left_(std::max(kTurnBytes / operations, kLegBytes)) {}

  [[nodiscard]] bool is_used_up() const { return left_ == 0; }
  void spend(size_t bytes) { left_ -= std::min(left_, bytes); }
  // Moves as many bytes as the share allows from the front of `bytes` to the end of `out`.
  void copy(std::string_view& bytes, std::string& out) {
    const std::string_view part = bytes.substr(0, left_);
    out.append(part);
    bytes.remove_prefix(part.size());
    left_ -= part.size();
  }

 private:
  size_t left_;
};

}  // namespace chainring::router
