#include "session/client/window.h"

#include <utility>

namespace chainring::session {
namespace {

// A round should take half as long again as the quickest reply, and this time more.
constexpr Micros kQueueingDelay = 5 * kMicrosPerMilli;
// A reply that takes longer has waited behind those of other clients.
constexpr Micros kQuickestMax = 50 * kMicrosPerMilli;
constexpr size_t kAveragedReplies = 8;

}  // namespace

[[gnu::noinline]] void Window::mark(uint64_t end) {
  marks_.push_back({end, request_bytes_ - marked_bytes_});
  marked_bytes_ = request_bytes_;
  update();
}

[[gnu::noinline]] void Window::note_reply(size_t bytes) {
  reply_bytes_ = (reply_bytes_ * (kAveragedReplies - 1) + bytes) / kAveragedReplies;
  if (std::max(bytes, reply_bytes_) <= kSmallReplyBytesMax) reply_bytes_ = 0;
  update();
}

void Window::note_full(uint64_t head, size_t pending, Micros now) {
  if (round_began_at_ != kNever || requests_max_ == kRequestsMax) return;
  round_began_at_ = now;
  round_end_ = head + std::min(pending, replies_max());
}

void Window::limit(size_t bytes_max) {
  if (size_ <= bytes_max) return;
  size_ = std::max(bytes_max, kBytesMin);
  update();
}

[[gnu::noinline]] void Window::adapt(uint64_t head, size_t pending, Micros took, Micros now) {
  for (; !marks_.empty() && marks_.front().end <= head; marks_.pop_front()) {
    request_bytes_ -= marks_.front().bytes;
    marked_bytes_ -= marks_.front().bytes;
  }
  if (took > 0) quickest_ = std::min(quickest_, took);
  if (round_began_at_ != kNever && head >= round_end_) end_round(now - std::exchange(round_began_at_, kNever));
  if (pending == 0) {
    request_bytes_ = 0;
    quickest_ = kNever;
  }
  update();
}

// The smallest window builds no queue. If even that is too slow, the quickest reply was one of another kind.
void Window::end_round(Micros took) {
  if (size_ == kBytesMin) quickest_ = took;
  const auto wanted = static_cast<size_t>(std::min(quickest_, kQuickestMax) * 3 / 2 + kQueueingDelay);
  const size_t fitting = size_ * wanted / static_cast<size_t>(took + 1);
  size_ = std::clamp(fitting, std::max(size_ / 2, kBytesMin), std::min(size_ * 2, kBytesMax));
}

void Window::update() {
  requests_max_ = replies_in(size_ - std::min(size_, marked_bytes_));
  is_in_use_ = reply_bytes_ != 0 || !marks_.empty() || round_began_at_ != kNever;
}

}  // namespace chainring::session
