// Moves the deadlines of requests that wait for room, or for a busy link or node [queue-is-no-failure]. The later
// requests of the same client wait as long. It visits all requests, at most four times in a request-timeout-ms.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include "router/operation/operation.h"

namespace chainring::router {

class Patience {
 public:
  Patience(Links& links, Dispatcher& dispatcher, Operations& operations, const ring::Table& table,
           const Settings& settings)
      : links_(links), dispatcher_(dispatcher), operations_(operations), table_(table), settings_(settings) {}

  // Call it at least every Lane::kSilentAfter while a link is in use, or a request lacks room.
  void tick(Micros now);

 private:
  [[nodiscard]] bool is_busy(const Lane* lane) const { return lane != nullptr && lane->busy_at() > extended_at_; }
  [[nodiscard]] bool is_in_queue(const Outstanding& request) const;

  Links& links_;
  Dispatcher& dispatcher_;
  Operations& operations_;
  const ring::Table& table_;
  const Settings& settings_;
  Micros extended_at_ = 0;
};

}  // namespace chainring::router
