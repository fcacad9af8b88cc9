// What the coordinators note of data that is kept over a stop (docs/design/stop-and-start.md).
//
// Replicated, pure and deterministic. Thread-safety: a plain value.
#pragma once

#include "coordinator/state/ranges.h"

namespace chainring::coordinator {

struct StopNote {
  // Of the stop of the whole cluster that is recorded.
  bool saves = false;
  bool by_command = false;  // RING SHUTDOWN; else processes were asked to end
  Epoch after = 0;          // later seals are its own

  std::vector<protocol::Seal> seals;  // until the last of their slots has another epoch [void-at-activation]
  Millis time = 0;                    // of keys, at the last seal

  void fields(auto& a) { a(saves, by_command, after, seals, time); }

  [[nodiscard]] const protocol::Seal* seal_of(const protocol::TableRange& range) const {
    return protocol::seal_of(seals, range);
  }
  // On how many disks the range is known to be.
  [[nodiscard]] size_t disks_with(const protocol::TableRange& range) const {
    const protocol::Seal* const seal = seal_of(range);
    return seal == nullptr ? 0 : std::ranges::count_if(range.chain, [&](MemberId id) { return seal->is_saved_by(id); });
  }

  void forget_void_seals(const Ranges& ranges) {
    std::erase_if(seals, [&](const protocol::Seal& seal) {
      return std::ranges::none_of(ranges,
                                  [&](const auto& one) { return one.epoch == seal.epoch && !one.chain.empty(); });
    });
  }

  // The ranges as the Barrier is to see them. A held epoch is not open [held-epoch]. Nobody serves under a sealed one,
  // so its chain need not be stopped.
  [[nodiscard]] Ranges for_barrier(Ranges ranges) const {
    for (protocol::TableRange& range : ranges) {
      const protocol::Seal* const seal = seal_of(range);
      if (seal == nullptr) continue;
      if (range.next_epoch == seal->held) range.next_epoch = 0;
      range.chain.clear();
    }
    return ranges;
  }
};

}  // namespace chainring::coordinator
