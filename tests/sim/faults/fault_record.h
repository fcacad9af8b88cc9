// What the world has done to its hosts, and when. A checker takes its excuses from here. What a process logs, replies
// or believes may narrow an excuse, but never grants one. All times are the world's.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "base/time.h"

namespace chainring::sim {

using HostId = size_t;

enum class Harm : uint8_t {
  down,      // its process has exited, and the next one has not started
  stopping,  // its process was asked to stop
  frozen,    // it is paused, stalled or slowed
  network,   // a path is cut, slow or overloaded, or a stream on it breaks
  disk,      // its disk is slow or fails
  namesake,  // a second process has its name
};

class FaultRecord {
 public:
  struct Entry {
    Harm harm = Harm::down;
    HostId host = 0;
    HostId other = 0;  // the far end of a path; otherwise the same as `host`
    Micros from = 0;
    Micros until = kNever;

    [[nodiscard]] bool touches(HostId one) const { return host == one || other == one; }
  };

  // REQUIRES: entries are added and begun in the order of `from`.
  void add(const Entry& entry) { entries_.push_back(entry); }
  // Begins or ends a fault whose length is not known. It does nothing if the fault is in that state already.
  void set(Harm harm, HostId host, HostId other, bool lasts, Micros now) {
    const auto open = open_.find({harm, host, other});
    if (lasts == (open != open_.end())) return;
    if (lasts) {
      open_[{harm, host, other}] = entries_.size();
      return add({harm, host, other, now});
    }
    entries_[open->second].until = now;
    open_.erase(open);
  }
  void end_all(Harm harm, Micros now) {
    std::erase_if(open_, [&](const auto& open) {
      Entry& entry = entries_[open.second];
      if (entry.harm == harm) entry.until = now;
      return entry.harm == harm;
    });
  }

  [[nodiscard]] bool lasts(Harm harm, HostId host) const { return open_.contains({harm, host, host}); }
  // Whether a fault for which `counts(entry)` holds was in effect at some moment of this period.
  [[nodiscard]] bool has_any(Micros from, Micros until, const auto& counts) const {
    return std::ranges::any_of(
        entries_, [&](const Entry& entry) { return entry.from <= until && from <= entry.until && counts(entry); });
  }
  // For how much of this period at least one such fault was in effect.
  [[nodiscard]] Micros time_under(Micros from, Micros until, const auto& counts) const {
    Micros sum = 0;
    for (const Entry& entry : entries_) {
      const Micros begin = std::max(from, entry.from), end = std::min(until, entry.until);
      if (begin >= end || !counts(entry)) continue;
      sum += end - begin;
      from = end;
    }
    return sum;
  }

 private:
  std::vector<Entry> entries_;
  std::map<std::tuple<Harm, HostId, HostId>, size_t> open_;  // indexes of `entries_`
};

}  // namespace chainring::sim
