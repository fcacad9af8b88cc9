#include "session/client/window.h"

#include <utility>

namespace chainring::session {
namespace {

// A round of bytes should take half as long again as the quickest reply, and this time more. Short requests flow more
// evenly, so their number gets only a third more than the quickest reply.
constexpr Micros kQueueingDelay = 5 * kMicrosPerMilli;
// A reply that takes longer has waited behind those of other clients.
constexpr Micros kQuickestMax = 50 * kMicrosPerMilli;
constexpr size_t kAveragedReplies = 8;

// The limit with which a round takes the wanted time. It changes by a factor of two at most.
size_t fitted(size_t limit, Micros wanted, Micros took) {
  return std::clamp(limit * static_cast<size_t>(wanted) / static_cast<size_t>(took + 1), limit / 2, limit * 2);
}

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
  if (round_began_at_ != kNever || (requests_max_ == requests_ && pending < requests_)) return;
  round_lacks_bytes_ = requests_max_ < requests_;
  is_in_use_ = true;
  round_began_at_ = now;
  round_end_ = head + std::min(pending, replies_max());
}

void Window::limit(size_t bytes_max) {
  if (size_ <= bytes_max) return;
  size_ = std::max(bytes_max, kBytesMin);
  update();
}

void Window::limit_requests(size_t requests_max) {
  requests_ = std::clamp(requests_max, kFirstRequests, requests_);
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
  if (round_lacks_bytes_ && size_ == kBytesMin) quickest_ = took;
  const Micros quickest = std::min(quickest_, kQuickestMax);
  const size_t requests_max = round_lacks_bytes_ ? requests_ : kRequestsMax;  // only what was used up grows
  requests_ = std::clamp(fitted(requests_, quickest * 4 / 3, took), kFirstRequests, requests_max);
  if (round_lacks_bytes_)
    size_ = std::clamp(fitted(size_, quickest * 3 / 2 + kQueueingDelay, took), kBytesMin, kBytesMax);
}

void Window::update() {
  requests_max_ = replies_in(size_ - std::min(size_, marked_bytes_));
  is_in_use_ = reply_bytes_ != 0 || !marks_.empty() || round_began_at_ != kNever;
}

}  // namespace chainring::session
