#include "engine/eviction/eviction_pool.h"

#include <algorithm>

namespace chainring::engine {

void EvictionPool::add(const Candidate& candidate) {
  for (size_t i = 0; i < size_; ++i) {
    const Candidate& known = candidates_[i];
    if (known.hash == candidate.hash && known.slot == candidate.slot && known.db == candidate.db) return;
  }
  size_t at = size_;
  while (at > 0 && candidates_[at - 1].rank > candidate.rank) --at;
  if (at == kCandidatesMax) return;
  const size_t moved = std::min(size_, kCandidatesMax - 1);
  std::copy_backward(candidates_.begin() + static_cast<ptrdiff_t>(at),
                     candidates_.begin() + static_cast<ptrdiff_t>(moved),
                     candidates_.begin() + static_cast<ptrdiff_t>(moved + 1));
  candidates_[at] = candidate;
  size_ = std::min(size_ + 1, kCandidatesMax);
}

std::optional<EvictionPool::Candidate> EvictionPool::take() {
  if (size_ == 0) return std::nullopt;
  const Candidate first = candidates_.front();
  std::copy(candidates_.begin() + 1, candidates_.begin() + static_cast<ptrdiff_t>(size_), candidates_.begin());
  --size_;
  return first;
}

}  // namespace chainring::engine
