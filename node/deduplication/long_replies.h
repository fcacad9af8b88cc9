// Limits the memory of long replies that slots remember for retries [run-once]. Receipts usually free them soon
// [replies-forgotten]. A member gets none while it loads its log or has no link with the router, so the oldest replies
// are forgotten at a limit. When a write whose answer was forgotten is sent again, its client is told that the outcome
// is unknown.
//
// Thread-safety: none; one owner.
#pragma once

#include "base/fifo.h"
#include "base/ids.h"

namespace chainring::node {

class LongReplies {
 public:
  static constexpr size_t kLongFrom = 1024;  // bytes; for shorter replies SlotDeduplication's limits are enough
  static constexpr size_t kBytesMax = size_t{128} << 20;  // the newest reply stays, however long it is

  struct Reply {
    Slot slot = 0;
    Incarnation sender = 0;
    uint64_t number = 0;
    size_t bytes = 0;
  };

  // A slot remembers one more reply. `is_known(reply)` is whether the slot still remembers a reply; `forget(reply)`
  // makes it forget one. A reply that the slot has forgotten by itself counts until all older ones are gone.
  // `has_room()` is whether the replies that are still remembered fit the node's memory.
  template <class IsKnown, class Forget, class HasRoom>
  void add(const Reply& reply, IsKnown&& is_known, Forget&& forget, HasRoom&& has_room) {
    if (reply.bytes >= kLongFrom) {
      replies_.push_back(reply);
      bytes_ += reply.bytes;
    }
    while (replies_.size() > 1) {
      const Reply oldest = replies_.front();
      if (is_known(oldest)) {
        if (bytes_ <= kBytesMax && has_room()) return;
        forget(oldest);
      }
      bytes_ -= oldest.bytes;
      replies_.pop_front();
    }
  }
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  Fifo<Reply> replies_;
  size_t bytes_ = 0;
};

}  // namespace chainring::node
