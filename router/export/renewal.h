// Decides when a router renews what it has the coordinators hold for a short time: the write pause of a still export
// [still-export], or the hold on expiry of an import [import-holds-expiry]. Both thus end soon when the router dies.
// One request is in flight at a time.
//
// Pure. Thread-safety: none.
#pragma once

#include "base/time.h"

namespace chainring::router {

class Renewal {
 public:
  // `slack`: how long a renewal may be late. When a node has died, an OK also waits for the end of its lease.
  Renewal(Millis slack, Millis lease) : length_(slack + 2 * lease) {}

  [[nodiscard]] Millis length() const { return length_; }              // that each request asks for
  [[nodiscard]] Micros next_request() const { return next_request_; }  // kNever while one is in flight
  [[nodiscard]] Micros sent_at() const { return sent_at_; }            // the last request

  void sent(Micros now) {
    sent_at_ = now;
    next_request_ = kNever;
  }
  void answered() { next_request_ = sent_at_ + kInterval; }
  // Makes the next request due at once, unless one is in flight.
  void hurry() {
    if (next_request_ != kNever) next_request_ = 0;
  }

 private:
  static constexpr Micros kInterval = 250 * kMicrosPerMilli;

  const Millis length_;
  Micros next_request_ = 0;
  Micros sent_at_ = 0;
};

}  // namespace chainring::router
