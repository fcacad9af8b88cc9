// Writes to the leader's log when an append-only log falls behind or catches up, and when slots have gone back in time
// [log-behind, crash-kept].
//
// Volatile. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <set>

#include "base/log.h"
#include "coordinator/ring/log_book.h"

namespace chainring::coordinator {

class LogEvents {
 public:
  LogEvents(const RingState& ring, const LogBook& book, Log& log) : ring_(ring), book_(book), log_(log) {}

  // Call it in each turn of the leader. It does nothing unless the cluster map has changed.
  void follow(Micros now);
  // When the last start from logs has ended; kNever if that was before this term.
  [[nodiscard]] Micros went_back_at() const {
    return told_start_ == ring_.stop().append_logs.start().id ? went_back_at_ : kNever;
  }

 private:
  void follow_states();
  void follow_start(Micros now);

  const RingState& ring_;
  const LogBook& book_;
  Log& log_;
  TableVersion version_ = 0;
  std::set<MemberId> behind_;  // as last logged, like the next one
  uint32_t refused_slots_ = 0;
  TableVersion pending_start_ = 0;  // that was seen under way in this term
  TableVersion told_start_ = 0;
  Micros went_back_at_ = kNever;
};

}  // namespace chainring::coordinator
