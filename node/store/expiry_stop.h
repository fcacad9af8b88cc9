// The time of keys after which this node lets no deadline pass, because an import holds expiry [import-holds-expiry].
// A standby lets none pass at all [standby-state].
// It changes only when the coordinators say so, and has no timer: a node that does not hear them serves nothing.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/time.h"

namespace chainring::node {

class ExpiryStop {
 public:
  // `told`: protocol::Shared::expiry_stops_at. `served_until`: the time of keys up to which this node has served. A
  // node that hears late of a stop does not go back to it, because its clients may have seen later deadlines pass. It
  // goes back to 0 only, which it is told when every head has removed all that had expired.
  void follow(Millis told, Millis served_until) {
    if (std::exchange(told_, told) != told) of_import_ = told == 0 ? 0 : std::max(told, limit(served_until));
    set_standby(is_standby_);
  }
  void set_standby(bool is_standby) {
    is_standby_ = is_standby;
    at_ = is_standby ? 0 : of_import_;
  }

  [[nodiscard]] Millis at() const { return at_; }  // INT64_MAX while expiry is not held
  // The time by which deadlines are judged at `now`.
  [[nodiscard]] Millis limit(Millis now) const { return std::min(now, at_); }

 private:
  Millis told_ = INT64_MAX;
  Millis at_ = INT64_MAX;
  Millis of_import_ = INT64_MAX;
  bool is_standby_ = false;
};

}  // namespace chainring::node
