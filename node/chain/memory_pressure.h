// The members that are short of memory, or have a member behind them in the slot's chain that is [memory-backpressure].
// Members say so with their acknowledgements. A report counts only under the epoch in force.
//
// Pure. Thread-safety: none; one owner. Limits: one entry for each slot and successor that is short of memory.
#pragma once

#include <iterator>
#include <map>
#include <utility>

#include "base/ids.h"

namespace chainring::node {

class MemoryPressure {
 public:
  // Notes what a member says. It may speak under an epoch that is not in force here yet. A report that comes late, from
  // an earlier epoch than the member's last one, is ignored.
  // `revision`: of the settings by which it speaks.
  void update(Slot slot, MemberId member, Epoch epoch, bool memory_pressure, uint64_t revision = 0) {
    const auto at = reports_.find({slot, member});
    if (at != reports_.end() && at->second.epoch > epoch) return;
    if (memory_pressure) {
      reports_[{slot, member}] = {epoch, revision};
    } else if (at != reports_.end()) {
      reports_.erase(at);
    }
  }

  [[nodiscard]] bool any(Slot slot, Epoch epoch) const {
    for (auto at = first_of(slot); at != reports_.end() && at->first.first == slot; ++at) {
      if (at->second.epoch == epoch) return true;
    }
    return false;
  }
  [[nodiscard]] bool empty() const { return reports_.empty(); }

  // Forgets reports about the slot from epochs before `epoch`.
  void forget_before(Slot slot, Epoch epoch) {
    for (auto at = first_of(slot); at != reports_.end() && at->first.first == slot;) {
      at = at->second.epoch < epoch ? reports_.erase(at) : std::next(at);
    }
  }
  // Forgets all reports of the member, and calls lost(slot) for each slot that had one.
  template <class Lost>
  void forget(MemberId member, Lost&& lost) {
    forget_if([member](const auto& report) { return report.first.second == member; }, lost);
  }
  // The same of all reports that were said by settings of earlier revisions.
  template <class Lost>
  void forget_under(uint64_t revision, Lost&& lost) {
    forget_if([revision](const auto& report) { return report.second.revision < revision; }, lost);
  }

 private:
  struct Report {
    Epoch epoch = 0;
    uint64_t revision = 0;
  };
  using Reports = std::map<std::pair<Slot, MemberId>, Report>;

  template <class Fits, class Lost>
  void forget_if(Fits&& fits, Lost&& lost) {
    for (auto at = reports_.begin(); at != reports_.end();) {
      if (!fits(*at)) {
        ++at;
        continue;
      }
      const Slot slot = at->first.first;
      at = reports_.erase(at);
      lost(slot);
    }
  }
  [[nodiscard]] Reports::const_iterator first_of(Slot slot) const { return reports_.lower_bound({slot, kNoMember}); }

  Reports reports_;
};

}  // namespace chainring::node
