// The best candidates for eviction that random samples have shown, so that later samples begin with those that earlier
// ones left over.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "protocol/slot.h"

namespace chainring::engine {

class EvictionPool {
 public:
  struct Candidate {
    uint64_t hash = 0;
    Slot slot = 0;
    uint8_t db = 0;
    int64_t rank = 0;  // the least is evicted first
  };
  void add(const Candidate& candidate);
  // Whether add() would do anything.
  [[nodiscard]] bool takes(int64_t rank) const { return size_ < kCandidatesMax || rank < candidates_.back().rank; }
  // Takes out the candidate that is to go first; nullopt when there is none.
  std::optional<Candidate> take();
  [[nodiscard]] bool empty() const { return size_ == 0; }
  void clear() { size_ = 0; }

 private:
  static constexpr size_t kCandidatesMax = 16;
  std::array<Candidate, kCandidatesMax> candidates_{};  // by rank
  size_t size_ = 0;
};

}  // namespace chainring::engine
