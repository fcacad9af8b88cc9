// The XXH3-64 checksum of bytes that come in pieces.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

struct XXH3_state_s;

namespace chainring::raft {

class RunningChecksum {
 public:
  RunningChecksum();
  void add(std::string_view bytes);
  [[nodiscard]] uint64_t value() const;  // of all bytes so far, as if they had come at once

 private:
  std::unique_ptr<XXH3_state_s, void (*)(XXH3_state_s*)> state_;
};

}  // namespace chainring::raft
