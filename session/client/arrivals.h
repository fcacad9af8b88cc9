// Remembers when the unanswered requests of one client came, and of which commands they are. Requests of one command
// that came in one turn share an entry, so a usual pipeline costs no more than a single request.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/check.h"
#include "base/fifo.h"
#include "base/time.h"
#include "protocol/command/command.h"

namespace chainring::session {

class Arrivals {
 public:
  // REQUIRES: positions ascend by one from 0, and times do not go back.
  void came(uint64_t position, protocol::CommandId command, Micros now) {
    if (batches_.empty() || batches_.back().at != now || batches_.back().command != command) {
      batches_.push_back({now, position + 1, command});
    } else {
      batches_.back().end = position + 1;
    }
  }

  // The last request begins now. REQUIRES: it came last, and its reply has not left.
  void restart(uint64_t position, Micros now) {
    ASSERT(!batches_.empty() && batches_.back().end == position + 1, "only the last request begins again");
    batches_.back().at = now;
  }

  // REQUIRES: the reply of this position has not left.
  [[nodiscard]] protocol::CommandId command_at(uint64_t position) const {
    if (!batches_.empty() && position < batches_[0].end) return batches_[0].command;
    const auto at = std::partition_point(batches_.begin(), batches_.end(),
                                         [=](const Batch& batch) { return batch.end <= position; });
    ASSERT(at != batches_.end(), "a request that is answered has come");
    return at->command;
  }

  // The replies of all positions below `head` have left. Calls count(command, duration, requests) for them.
  template <class Count>
  void left(uint64_t head, Micros now, Count&& count) {
    while (first_ < head) {
      const Batch& batch = batches_.front();
      const uint64_t end = std::min(batch.end, head);
      count(batch.command, now - batch.at, end - first_);
      first_ = end;
      last_left_came_at_ = batch.at;
      if (first_ == batch.end) batches_.pop_front();
    }
  }

  // Whether the first unanswered request came in the same turn as the one whose reply has left last.
  [[nodiscard]] bool is_within_pipeline() const { return !batches_.empty() && batches_[0].at == last_left_came_at_; }

 private:
  struct Batch {
    Micros at = 0;
    uint64_t end = 0;                                           // the position behind its last
    protocol::CommandId command = protocol::CommandId::count_;  // count_: of a request that was refused
  };
  Fifo<Batch> batches_;
  Micros last_left_came_at_ = kNever;
  uint64_t first_ = 0;  // the first position whose reply has not left
};

}  // namespace chainring::session
