#include "engine/snapshot/rdb_queue.h"

#include <utility>

namespace chainring::engine {

RdbWriter RdbQueue::writer(QueuedTexts& texts) {
  const auto share = [this, &texts](std::string_view text) {
    std::shared_ptr<const void> shared = texts.share(text);
    if (shared == nullptr) return false;
    close_tail();
    chunks_.push_back({{}, std::move(shared), text});
    return true;
  };
  const auto drain = [this] {
    // With its terminator, a full chunk would take the allocator's next size, which is a quarter larger.
    std::string rest = tail_.substr(kBytesPerPace - 1);
    tail_.resize(kBytesPerPace - 1);
    tail_.shrink_to_fit();
    close_tail();
    tail_ = std::move(rest);
  };
  return RdbWriter(tail_, nullptr, drain, share);
}

void RdbQueue::close_tail() {
  if (tail_.empty()) return;
  Chunk& chunk = chunks_.emplace_back();
  chunk.own.swap(tail_);
  chunk.rest = chunk.own;
  chunk_bytes_ += chunk.own.capacity();
}

void RdbQueue::append(RdbQueue& later) {
  constexpr size_t kJoinedBytesMax = 2048;
  if (later.chunks_.empty() && tail_.size() + later.tail_.size() <= kJoinedBytesMax) {
    tail_ += std::exchange(later.tail_, {});
    return;
  }
  // A list that is popped at its end puts one element after the other before the same bytes.
  if (!later.chunks_.empty() && tail_.size() + later.chunks_.front().rest.size() <= kJoinedBytesMax) {
    tail_ += later.chunks_.front().rest;
    later.free_some();
  }
  close_tail();
  chunks_.splice(chunks_.end(), later.chunks_);
  chunk_bytes_ += std::exchange(later.chunk_bytes_, 0);
  tail_.swap(later.tail_);
}

size_t RdbQueue::take(size_t bytes, std::string& out) {
  close_tail();
  size_t taken = 0;
  while (taken < bytes && !chunks_.empty()) {
    std::string_view& rest = chunks_.front().rest;
    const std::string_view part = rest.substr(0, bytes - taken);
    out += part;
    taken += part.size();
    rest.remove_prefix(part.size());
    if (rest.empty()) free_some();
  }
  return taken;
}

bool RdbQueue::free_some() {
  if (chunks_.empty()) return !std::exchange(tail_, {}).empty();
  if (chunks_.front().share == nullptr) chunk_bytes_ -= chunks_.front().own.capacity();
  chunks_.pop_front();
  return true;
}

}  // namespace chainring::engine
