// Puts the replies of one client into the order of its requests.
//
// A position is opened for each request. The reply of the first open position goes straight to the output; a reply that
// comes early waits here. Open positions without a reply take no memory, so a client whose replies come in order costs
// two counters.
//
// What is pushed to a client, and answers no request, comes behind all replies that came before it, also those that
// wait. Otherwise a client could cache an old value after the message that it is outdated [invalidation-order].
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/fifo.h"
#include "base/shared_bytes.h"
#include "base/world/transport.h"
#include "session/client/turn_share.h"

namespace chainring::session {

// A connection's output, to which large replies are not copied.
struct ReplyOutput {
  Transport& transport;
  ConnId conn;
  std::string* out;        // transport.output(conn)
  bool has_reply = false;  // the only one was written there, and is only counted
  size_t added = 0;

  void append(std::string_view bytes) {
    added += bytes.size();
    if (has_reply) return;
    if (bytes.size() <= kCopiedBytesMax) return static_cast<void>(out->append(bytes));
    transport.write(conn, bytes);
    out = transport.output(conn);
  }
};

class ReplyQueue {
 public:
  // With `muted`, the reply of this position is dropped when its turn comes (CLIENT REPLY).
  uint64_t open(bool muted) {
    if (muted) waiting_at(next_).muted = true;
    return next_++;
  }

  // Requests without a reply, or whose reply waits for an earlier one.
  [[nodiscard]] size_t pending() const { return next_ - head_; }
  // The first position whose reply has not left.
  [[nodiscard]] uint64_t head() const { return head_; }
  [[nodiscard]] size_t waiting_count() const { return waiting_.size(); }
  [[nodiscard]] size_t waiting_bytes() const { return waiting_bytes_; }
  [[nodiscard]] bool is_first(uint64_t position) const { return position == head_; }

  // Keeps a reply that came before its turn. REQUIRES: the position is open and not answered yet, and
  // !is_first(position).
  void keep(uint64_t position, std::string_view reply) {
    check_open(position);
    Waiting& waiting = waiting_at(position);
    ASSERT(!waiting.answered, "a request is answered once");
    waiting.answered = true;
    if (waiting.muted) return;
    waiting.reply.assign(reply);
    waiting_bytes_ += reply.size();
  }

  // Appends the pushed bytes to `out`, or puts them behind the last reply that waits.
  template <class Out>
  void push(std::string_view bytes, Out& out) {
    for (size_t i = waiting_.size(); i-- > 0;) {
      if (!waiting_[i].answered) continue;
      waiting_[i].pushed.append(bytes);
      waiting_bytes_ += bytes.size();
      return;
    }
    out.append(bytes);
  }

  // Appends the first reply and all replies that waited for it. REQUIRES: the position is open, and is_first(position).
  template <class Out>
  void send(uint64_t position, std::string_view reply, Out& out) {
    check_open(position);
    ASSERT(is_first(position), "only the first reply can leave");
    ++head_;
    if (waiting_.empty()) {
      out.append(reply);
      return;
    }
    if (!waiting_.front().muted) out.append(reply);
    waiting_.pop_front();
    while (!waiting_.empty() && waiting_.front().answered) {
      out.append(waiting_.front().reply.view());
      if (!waiting_.front().pushed.empty()) out.append(waiting_.front().pushed);
      waiting_bytes_ -= waiting_.front().reply.size() + waiting_.front().pushed.size();
      waiting_.pop_front();
      ++head_;
    }
  }

 private:
  struct Waiting {
    SharedBytes reply;   // empty when it is muted
    std::string pushed;  // behind it
    bool answered = false;
    bool muted = false;
  };

  void check_open(uint64_t position) const {
    ASSERT(position >= head_, "a request is answered once");
    ASSERT(position < next_, "only a request that came is answered");
  }
  Waiting& waiting_at(uint64_t position) {
    const size_t index = position - head_;
    if (waiting_.empty()) waiting_.reserve(std::min(pending(), kTurnRequestsMax));
    while (waiting_.size() <= index) waiting_.push_back({});
    return waiting_[index];
  }

  uint64_t head_ = 0;      // the first position whose reply has not left
  uint64_t next_ = 0;      // the position of the next request
  Fifo<Waiting> waiting_;  // of the positions from head_ on, up to the last that has something to keep
  size_t waiting_bytes_ = 0;
};

}  // namespace chainring::session
