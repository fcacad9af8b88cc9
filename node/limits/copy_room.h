// Decides for which copies of slots that it does not serve yet a member has memory [memory-backpressure, copy-stream].
// For copies in general it has none when less than an eighth of `maxmemory` is free, which is well before heads refuse
// writes because of it. The copies that protocol::CopyRoom::own names may use the room up to there, because the
// leader knows that they will fit. The member has room again when a little more is free, after a wait. The wait
// grows when the memory was used up soon after the last one.
//
// A full cluster holds a little more than that, so some copies may use all of `maxmemory`. These are the missing copies
// that are known to fit [full-repairs], and the slots whose only holder leaves: refused writes are better than lost
// slots. So may the slots that a member has kept, because they are in its memory already, and those that it has handed
// over when it was full.
//
// **[full-repairs]** A full cluster becomes whole again after a node has restarted or was replaced. The leader lets a
// member use all of its maxmemory for missing copies if the member's whole target fits there, and if another member has
// no more memory than this one. The same holds for the successor of a running node, so the removal of that node is not
// refused. A member that takes over from a node that may still return does not get this permission. If the last writes
// took the sources beyond their limit, the copy may exceed it too, by at most 1/32. Without sharding, a member that has
// the home needs no permission, because all other slots are empty. So this case also works during an upgrade from
// 0.6.0.
//
// **[whole-copy-fits]** A slot cannot be copied in part, so a slot that fills its source must fit into an equal node.
// The learner of the home [home-stays] may use all of its maxmemory, and 1/32 more under `noeviction`. No node drops a
// kept or reloaded copy [kept-copy] for an excess of less than 1/32 of that copy.
//
// Pure: time is an argument. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.h"
#include "protocol/near_limit.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

using protocol::kNearLimitParts;

class CopyRoom {
 public:
  static constexpr Micros kFirstWait = kMicrosPerSecond;
  static constexpr Micros kWaitMax = 60 * kMicrosPerSecond;

  // The room when `bytes` of `max` are used. `max` 0 means no limit. `rescues`: see Learner::rescues(). A rescue may
  // exceed `max` by `allowance`.
  protocol::CopyRoom update(uint64_t bytes, uint64_t max, Micros now, bool rescues = false, uint64_t allowance = 0) {
    const uint64_t free = max == 0 ? UINT64_MAX : max - std::min(bytes, max);
    const bool for_any = any_.update(free, max / 8, max / 4, now);
    const bool for_own = own_.update(free, kept_free(max), kept_free(max) + margin(max), now);
    const uint64_t free_for_rescue = max == 0 ? free : max + allowance - std::min(bytes, max + allowance);
    const bool for_rescue = rescues && rescue_.update(free_for_rescue, 1, margin(max) + 1, now);
    if (for_any) return protocol::CopyRoom::any;
    return for_own || for_rescue ? protocol::CopyRoom::own : protocol::CopyRoom::none;
  }
  // What copies leave free, but in a rescue. Those that arrive in one turn must not make the member refuse writes.
  [[nodiscard]] static uint64_t kept_free(uint64_t max) { return max / kNearLimitParts + margin(max); }

 private:
  static constexpr Micros kForgivenAfterWaits = 10;
  static constexpr uint64_t kMarginMax = uint64_t{4} << 20;
  static uint64_t margin(uint64_t max) { return std::min(max / 128, kMarginMax); }

  class Bound {
   public:
    // Whether there is room: from `again` free bytes on, until fewer than `least` are free.
    bool update(uint64_t free, uint64_t least, uint64_t again, Micros now) {
      const bool fits = free >= (has_room_ ? least : again);
      if (has_room_ && !fits) {
        const bool soon = wait_ != 0 && now - waits_until_ < kForgivenAfterWaits * wait_;
        wait_ = soon ? std::min(2 * wait_, kWaitMax) : kFirstWait;
        waits_until_ = now + wait_;
        has_room_ = false;
      } else if (!has_room_ && fits && now >= waits_until_) {
        has_room_ = true;
      }
      return has_room_;
    }

   private:
    bool has_room_ = true;
    Micros wait_ = 0;
    Micros waits_until_ = 0;
  };
  Bound any_, own_, rescue_;
};

}  // namespace chainring::node
