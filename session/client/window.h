// How much one client may have in flight [client-window]. The window counts the bytes of its unanswered requests, and
// the replies that they are expected to get. Its size follows the time in which the cluster answers a full window, so
// that the client keeps the links busy and their queues short. So does the number of its requests.
//
// The window grows or shrinks until a full one is answered in 1.5 times the client's quickest reply, plus 5 ms. The
// number of requests grows while such rounds take at most 4/3 of the quickest reply. Each request may bring
// kLightBytesMax for which nobody has made room, so that number grows only while such replies to all clients would fit
// into half of their budget.
//
// Thread-safety: none; plain state of one client. Units: bytes, and the positions of ReplyQueue.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/fifo.h"
#include "base/time.h"

namespace chainring::session {

class Window {
 public:
  static constexpr size_t kRequestsMin = 2, kFirstRequests = 1024, kRequestsMax = 8192;
  static constexpr size_t kBytesMin = size_t{128} << 10, kFirstBytes = size_t{1} << 20, kBytesMax = size_t{16} << 20;
  static constexpr size_t kSmallReplyBytesMax = 1024;        // the number of requests bounds such replies
  static constexpr size_t kLightBytesMax = size_t{8} << 10;  // more in a reply, or in pending requests, is heavy

  // The requests before position `end` have so many bytes more.
  void add_requests(size_t bytes, uint64_t end) {
    request_bytes_ += bytes;
    if (request_bytes_ - marked_bytes_ >= kMarkBytes) mark(end);
  }
  [[nodiscard]] bool takes_note_of(size_t reply_bytes) const {
    return reply_bytes + reply_bytes_ > kSmallReplyBytesMax;
  }
  void note_reply(size_t bytes);
  // The replies before `head` have left, and `pending` requests remain. The last reply has taken `took`.
  void advance(uint64_t head, size_t pending, Micros took, Micros now) {
    if (is_in_use_) return adapt(head, pending, took, now);
    if (pending == 0) request_bytes_ = 0;
  }
  // The window holds the client back. Only then does its size change.
  void note_full(uint64_t head, size_t pending, Micros now);
  // Neither takes the window below its minimum, which is kFirstRequests for the requests.
  void limit(size_t bytes_max);
  void limit_requests(size_t requests_max);
  [[nodiscard]] bool has_grown() const { return requests_ > kFirstRequests; }

  [[nodiscard]] bool is_full(size_t pending) const { return pending >= requests_max_; }
  // Whether a client that was held goes on. One with small requests waits until it can send many.
  [[nodiscard]] bool has_room(size_t pending) const {
    return pending < requests_max_ && pending + kFirstRequests / 2 <= requests_;
  }
  // How many replies of the expected size fit.
  [[nodiscard]] size_t replies_max() const { return replies_in(size_); }
  [[nodiscard]] size_t request_bytes() const { return request_bytes_; }
  [[nodiscard]] size_t reply_bytes() const { return reply_bytes_; }  // expected for each request
  [[nodiscard]] size_t size() const { return size_; }

 private:
  static constexpr size_t kMarkBytes = size_t{8} << 10;  // requests are counted in runs of about this size

  struct Mark {
    uint64_t end = 0;
    size_t bytes = 0;
  };

  [[nodiscard]] size_t replies_in(size_t bytes) const {
    return std::clamp(bytes / (reply_bytes_ + 1), kRequestsMin, requests_);
  }
  void mark(uint64_t end);
  void adapt(uint64_t head, size_t pending, Micros took, Micros now);
  void end_round(Micros took);
  void update();

  size_t requests_max_ = kFirstRequests;  // what the bytes leave of requests_
  size_t requests_ = kFirstRequests;
  size_t request_bytes_ = 0;
  size_t marked_bytes_ = 0;
  size_t reply_bytes_ = 0;  // a moving average
  bool is_in_use_ = false;
  bool round_lacks_bytes_ = false;  // Otherwise the number of requests has held the client back.
  size_t size_ = kFirstBytes;
  Fifo<Mark> marks_;
  // A round is the time in which a full window is answered.
  uint64_t round_end_ = 0;
  Micros round_began_at_ = kNever;
  Micros quickest_ = kNever;  // of the replies since the client last had nothing in flight
};

}  // namespace chainring::session
