// Puts the replies of one client into the order of its requests.
//
// A position is opened for each request. The reply of the first open position goes straight to the output; a reply that
// comes early waits here. A client whose replies come in order needs no memory for that.
//
// What is pushed to a client, and answers no request, comes behind all replies that came before it, also those that
// wait. Otherwise a client could cache an old value after the message that it is outdated [invalidation-order].
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/shared_bytes.h"
#include "base/world/transport.h"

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
    if (bytes.size() <= kUnsharedBytesMax) return static_cast<void>(out->append(bytes));
    transport.write(conn, bytes);
    out = transport.output(conn);
  }
  void append(const SharedBytes& bytes) {
    if (has_reply || !bytes.is_common()) return append(bytes.view());
    added += bytes.size();
    transport.write_common(conn, bytes);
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
  [[nodiscard]] size_t waiting_count() const { return std::max(waiting_below_, head_) - head_; }
  [[nodiscard]] size_t waiting_bytes() const { return waiting_bytes_; }
  [[nodiscard]] size_t common_bytes() const { return common_bytes_; }  // of the waiting ones
  [[nodiscard]] bool is_first(uint64_t position) const { return position == head_; }

  // Keeps a reply that came before its turn. REQUIRES: the position is open and not answered yet, and
  // !is_first(position).
  void keep(uint64_t position, std::string_view reply) {
    check_open(position);
    Waiting& waiting = waiting_at(position);
    ASSERT(!waiting.answered, "a request is answered once");
    waiting.answered = true;
    if (waiting.muted) return;
    waiting_bytes_ += reply.size();
    if (reply.size() > waiting.short_reply.size()) return more_of(waiting).reply.assign(reply);
    waiting.short_bytes = static_cast<uint8_t>(reply.copy(waiting.short_reply.data(), reply.size()));
  }

  // Drops the replies of this position and of all later open ones, and what was pushed after them. Each of them must
  // still be answered [fails-as-redis]. REQUIRES: the position is open, and open() and push() are not called again.
  void cut_off(uint64_t position) {
    check_open(position);
    const uint64_t end = std::min(next_, cut_at_);
    cut_at_ = std::min(position, cut_at_);
    for (; position < end; ++position) {
      Waiting& waiting = waiting_at(position);
      waiting.muted = true;
      waiting_bytes_ -= std::exchange(waiting.short_bytes, 0);
      if (const std::unique_ptr<More> more = std::move(waiting.more)) discount(*more);
    }
  }
  [[nodiscard]] bool is_cut_off() const { return cut_at_ != UINT64_MAX; }

  // Appends the pushed bytes to `out`, or puts them behind the last reply that waits. They are a view, or common bytes.
  template <class Bytes, class Out>
  void push(const Bytes& bytes, Out& out) {
    for (uint64_t position = waiting_below_; position-- > head_;) {
      if (cell(position).answered) return push_behind(position, bytes);
    }
    out.append(bytes);
  }
  // Puts them behind this reply, which need not have come. REQUIRES: the position is open.
  void push_behind(uint64_t position, std::string_view bytes) {
    check_open(position);
    more_of(waiting_at(position)).last_pushed.append(bytes);
    waiting_bytes_ += bytes.size();
  }
  void push_behind(uint64_t position, const SharedBytes& common) {
    check_open(position);
    More& more = more_of(waiting_at(position));
    if (!more.last_pushed.empty()) more.pushed.emplace_back(std::exchange(more.last_pushed, {}));
    if (more.pushed.empty() || !more.pushed.back().try_extend(common)) more.pushed.push_back(common.another_share());
    waiting_bytes_ += common.size();
    common_bytes_ += common.size();
  }

  // Appends the first reply and all replies that waited for it. REQUIRES: the position is open, and is_first(position).
  template <class Out>
  void send(uint64_t position, std::string_view reply, Out& out) {
    check_open(position);
    ASSERT(is_first(position), "only the first reply can leave");
    if (position >= waiting_below_) {
      out.append(reply);
    } else {
      Waiting& first = cell(position);
      if (!std::exchange(first.muted, false)) out.append(reply);
      if (first.more != nullptr) send_more(first, out);
    }
    for (++head_; head_ < waiting_below_ && cell(head_).answered; ++head_) {
      Waiting& waiting = cell(head_);
      out.append(std::string_view(waiting.short_reply.data(), waiting.short_bytes));
      waiting_bytes_ -= std::exchange(waiting.short_bytes, 0);
      waiting.answered = waiting.muted = false;
      if (waiting.more != nullptr) send_more(waiting, out);
    }
    if (head_ == next_ && cells_ != 0) resize(0);
  }

 private:
  struct More {
    SharedBytes reply;                // unless it is short
    std::vector<SharedBytes> pushed;  // behind the reply
    std::string last_pushed;          // behind those
  };
  struct Waiting {  // two cache lines
    std::unique_ptr<More> more;
    bool answered = false;
    bool muted = false;
    uint8_t short_bytes = 0;
    std::array<char, 117> short_reply;
  };

  void check_open(uint64_t position) const {
    ASSERT(position >= head_, "a request is answered once");
    ASSERT(position < next_, "only a request that came is answered");
  }
  [[nodiscard]] Waiting& cell(uint64_t position) { return ring_[position & (cells_ - 1)]; }
  Waiting& waiting_at(uint64_t position) {
    if (position - head_ >= cells_) resize(std::bit_ceil(std::max<size_t>(pending(), position - head_ + 1)));
    waiting_below_ = std::max(waiting_below_, position + 1);
    return cell(position);
  }
  [[gnu::noinline]] void resize(size_t cells) {
    std::unique_ptr<Waiting[]> ring = cells == 0 ? nullptr : std::make_unique_for_overwrite<Waiting[]>(cells);
    for (uint64_t position = head_; position < waiting_below_; ++position)
      ring[position & (cells - 1)] = std::move(cell(position));
    ring_ = std::move(ring);
    cells_ = cells;
  }
  [[gnu::noinline]] static More& more_of(Waiting& waiting) {
    if (waiting.more == nullptr) waiting.more = std::make_unique<More>();
    return *waiting.more;
  }
  template <class Out>
  [[gnu::noinline]] void send_more(Waiting& waiting, Out& out) {
    const std::unique_ptr<More> more = std::move(waiting.more);
    out.append(more->reply.view());
    for (const SharedBytes& part : more->pushed) out.append(part);
    if (!more->last_pushed.empty()) out.append(more->last_pushed);
    discount(*more);
  }
  void discount(const More& more) {
    waiting_bytes_ -= more.reply.size() + more.last_pushed.size();
    for (const SharedBytes& part : more.pushed) {
      waiting_bytes_ -= part.size();
      if (part.is_common()) common_bytes_ -= part.size();
    }
  }

  uint64_t head_ = 0;                // the first position whose reply has not left
  uint64_t next_ = 0;                // the position of the next request
  uint64_t waiting_below_ = 0;       // no later position has anything to keep
  std::unique_ptr<Waiting[]> ring_;  // for the positions from head_ on; it is freed when all are answered
  size_t cells_ = 0;                 // 0, or a power of two
  size_t waiting_bytes_ = 0;
  size_t common_bytes_ = 0;
  uint64_t cut_at_ = UINT64_MAX;  // see cut_off()
};

}  // namespace chainring::session
