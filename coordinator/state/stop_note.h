// What the coordinators note of data that is kept over a stop (docs/design/persistence.md).
//
// **[held-epoch]** The epoch that is intended after a sealed one only holds the chain stopped. It is never activated,
// because members that have made their promise for it may have exited since. The slots resume through a new intention.
//
// Replicated, pure and deterministic. Thread-safety: a plain value.
#pragma once

#include "coordinator/state/append_logs.h"
#include "coordinator/state/final_saves.h"

namespace chainring::coordinator {

struct StopNote {
  // Of the stop of the whole cluster that is recorded.
  bool saves = false;
  bool by_command = false;  // RING SHUTDOWN; else processes were asked to end
  Epoch after = 0;          // later seals are its own

  std::vector<protocol::Seal> seals;  // until the last of their slots has another epoch [void-at-activation]
  Millis time = 0;                    // of keys, at the last seal

  FinalSaves final_saves;  // not among fields(), because snapshots have it only from format 10 on
  AppendLogs append_logs;  // the same from format 13 on

  void fields(auto& a) { a(saves, by_command, after, seals, time); }

  [[nodiscard]] const protocol::Seal* seal_of(const protocol::TableRange& range) const {
    return protocol::seal_of(seals, range);
  }
  // Whether the range is sealed, and its next chain has loaded it. Members that never ended go on from their memory.
  [[nodiscard]] bool starts_from_disk(const protocol::TableRange& range) const {
    const auto is_new = [&](MemberId id) { return !std::ranges::contains(range.chain, id); };
    return seal_of(range) != nullptr && std::ranges::any_of(range.next_chain, is_new);
  }
  // On how many disks the range is known to be.
  [[nodiscard]] size_t disks_with(const protocol::TableRange& range) const {
    const protocol::Seal* const seal = seal_of(range);
    return seal == nullptr ? 0 : std::ranges::count_if(range.chain, [&](MemberId id) { return has_files(*seal, id); });
  }
  // Whether the member is known to have a complete copy of the seal's slots on its disk.
  [[nodiscard]] bool has_files(const protocol::Seal& seal, MemberId member) const {
    return seal.is_saved_by(member) || final_saves.of(member) != nullptr;
  }
  // Whether a member of the range's chain has made a final save or writes a log, and the range is not sealed.
  [[nodiscard]] bool has_unsealed_log(const protocol::TableRange& range) const {
    return (final_saves.any_of(range.chain) || append_logs.any_of(range.chain)) && seal_of(range) == nullptr;
  }
  // The latest time of keys that slots on disks have seen; 0 when there are none.
  [[nodiscard]] Millis time_on_disks() const {
    Millis latest = seals.empty() ? 0 : std::max(time, append_logs.start().ends_at);
    for (const LogNote& note : final_saves.all()) latest = std::max(latest, note.ends_at);
    return latest;
  }

  void forget_void_seals(const Ranges& ranges) {
    std::erase_if(seals, [&](const protocol::Seal& seal) {
      return std::ranges::none_of(ranges,
                                  [&](const auto& one) { return one.epoch == seal.epoch && !one.chain.empty(); });
    });
    final_saves.forget_void(ranges, seals);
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
