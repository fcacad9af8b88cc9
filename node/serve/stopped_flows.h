// Remembers which requests of one link this node has sent back, so that the later ones of their flows do not overtake
// them [client-order]. A router before kGrowthVersion names no flows. Its whole slot stops until the next attempt.
//
// Pure. Thread-safety: none; one owner. Limits: it keeps twice kFlowsMax flows. Any flow that may be among the
// forgotten ones stops once.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

#include "node/execution/execution.h"

namespace chainring::node {

class StoppedFlows {
 public:
  static constexpr size_t kFlowsMax = 2048;

  void add(Slot slot, const Destination& sent_back) {
    if (sent_back.flow == 0) {
      if (!sent_back.any_member) attempts_[slot] = std::max(attempts_[slot], sent_back.attempt);
      return;
    }
    if (recent_.size() == kFlowsMax) {
      forgotten_ = std::exchange(newest_of_older_, newest_);
      older_ = std::exchange(recent_, {});
    }
    uint64_t& last = recent_[{slot, sent_back.flow}];
    last = std::max(last, sent_back.request);
    newest_ = std::max(newest_, last);
  }

  // A quick test that rules out stops() for most requests.
  [[nodiscard]] bool may_stop(const Destination& to, uint64_t since) const {
    return to.flow == 0 || (since != 0 && since <= newest_);
  }
  // Whether the request has to go back too. `since`: see protocol::InFlow.
  [[nodiscard]] bool stops(Slot slot, const Destination& to, uint64_t since) const {
    if (to.flow != 0) return may_stop(to, since) && has_stopped({slot, to.flow}, since);
    const auto attempt = attempts_.find(slot);
    return !to.any_member && attempt != attempts_.end() && to.attempt <= attempt->second;
  }

 private:
  using LastIds = boost::unordered_flat_map<std::pair<Slot, uint32_t>, uint64_t>;

  [[gnu::noinline]] [[nodiscard]] bool has_stopped(LastIds::key_type flow, uint64_t since) const {
    const auto is_in = [&](const LastIds& ids) {
      const auto last = ids.find(flow);
      return last != ids.end() && last->second >= since;
    };
    return since <= forgotten_ || is_in(recent_) || is_in(older_);
  }

  LastIds recent_;
  LastIds older_;
  // The highest ids of all, of older_, and of those that are forgotten.
  uint64_t newest_ = 0;
  uint64_t newest_of_older_ = 0;
  uint64_t forgotten_ = 0;
  boost::unordered_flat_map<Slot, uint32_t> attempts_;
};

}  // namespace chainring::node
